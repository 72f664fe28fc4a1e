/**
 * Every edit starts from the value that a read shows: migrated, and with its defaults (SPEC, I1190). The change record must know
 * that start, or it would take the schema's work for the writer's own. So it is noted beside the bytes that are written.
 */
import { defaultsIn, isNamed, keptIn, withDefaults, withValues } from "./defaults.js";
import type { Default, Pointer, Show } from "./defaults.js";
import { Part } from "./rebuild.js";
import type { Source } from "./source.js";
import { run, waited, type Steps } from "./steps.js";
import { fieldsFrom, hasFields, member, namesIn, same, valueAt } from "./trees.js";

/** The stored value and the shown one, without the members that are equal. */
type Difference = readonly [stored: unknown, shown: unknown];

interface Start {
  readonly difference: Difference;
  /** The difference, for a request. */
  readonly bytes: Uint8Array;
  /** The whole shown value, in its stored form. */
  whole(): Uint8Array;
}

/** A stored value, with what the schema makes of it. */
export interface Shown {
  readonly bytes: Uint8Array;
  readonly part: Part;
  readonly isMigrated: boolean;
}

/** What a patch applies to. `check` throws if a read would not show the patch. */
export interface Patchable {
  readonly bytes: Uint8Array;
  check(patched: Uint8Array, shown: unknown): void | Promise<void>;
}

export interface PatchPaths {
  readonly changed: readonly Pointer[];
  /** Those that it removes by a `null` which may have been meant as a value. */
  readonly nulls: readonly Pointer[];
}

/** The patch that stores a `null`, as a program would write it. */
export function patchStoringNull(names: Pointer): string {
  const pointer = names.map((name) => `/${name.replace(/~/g, "~0").replace(/\//g, "~1")}`).join("");
  return `{ set: { ${JSON.stringify(pointer)}: null } }`;
}

const starts = new WeakMap<Uint8Array, Start>();

/** Undefined if the value that these bytes replace was shown as it is stored. */
export function startOf(bytes: Uint8Array): Start | undefined {
  return starts.get(bytes);
}

export class Starts {
  constructor(
    private readonly exact: { decode(bytes: Uint8Array): unknown; encode(value: unknown, read: undefined): Uint8Array },
    private readonly show: Show,
  ) {}

  /** Adds the defaults that a rule or an index names, because the cluster knows no schema. `more`: further paths that need theirs. */
  *completed(part: Part, pointers: Source["pointers"], more: readonly Pointer[] = []): Steps<unknown> {
    const missing = defaultsIn(part);
    if (missing.length === 0) return part.stored;
    const named = [...more, ...((yield* waited(pointers?.())) ?? [])];
    const wanted = missing.filter(({ at }) => isNamed(part.stored, at, named));
    return yield* withDefaults(this.show, part.stored, wanted);
  }

  /** `written`: the bytes of `result`, which was made from `old`. */
  *note(old: Shown, result: unknown, written: Uint8Array): Steps<void> {
    const { stored } = old.part;
    this.#note(old, yield* withDefaults(this.show, stored, keptIn(result, stored, defaultsIn(old.part))), written);
  }

  *patchable(old: Shown, paths: PatchPaths, pointers: Source["pointers"]): Steps<Patchable> {
    const { exact } = this;
    const start = yield* this.completed(old.part, pointers, paths.changed);
    const bytes = start === old.part.stored && !old.isMigrated ? old.bytes : exact.encode(start, undefined);
    this.#note(old, start, bytes);
    const computed = defaultsIn(new Part(start, old.part.shown)).filter(({ at }) => isNamed(start, at, paths.changed));
    return { bytes, check: (patched, shown) => run(this.#checkPatched({ old, computed, ...paths }, patched, shown)) };
  }

  *#checkPatched(
    { old, computed, nulls }: PatchPaths & { readonly old: Shown; readonly computed: readonly Default[] },
    patched: Uint8Array,
    shown: unknown,
  ): Steps<void> {
    const refilled = nulls.filter((names) => (valueAt(shown, names) ?? null) !== null);
    const isDerived = old.isMigrated || !same(old.part.stored, old.part.shown) || starts.has(old.bytes);
    if (!isDerived && refilled.length === 0) return;
    const stored = this.exact.decode(patched);
    for (const { at, shownAt, value } of computed) {
      const set = valueAt(stored, at);
      if (set !== undefined && !same(set, value) && same(valueAt(shown, shownAt), value))
        throw new TypeError(`the schema computes ${shownAt.join(".")}, so it would not show the patch: use update`);
    }
    for (const names of refilled) {
      if (valueAt(yield* this.show(withValues(stored, [[names, null]])), names) !== null) continue;
      throw new TypeError(
        `null removes ${names.join(".")}, which then has its default: to store null, patch with ${patchStoringNull(names)}; ` +
          "to return to the default, pass the option { mergePatch: true }",
      );
    }
    yield* this.note(old, stored, patched);
  }

  #note({ bytes, part, isMigrated }: Shown, start: unknown, written: Uint8Array): void {
    // Updates that share a write are made from each other, so that write has the start of them all.
    const earlier = starts.get(bytes);
    if (start === part.stored && !isMigrated) return void (earlier && starts.set(written, earlier));
    // A migration may keep an old field, which the schema then hides. The new field stems from it all the same.
    const hidden = isMigrated ? part.hidden : [];
    const isShown = (name: string): boolean => !hidden.includes(name);
    const shown = hasFields(start) ? fieldsFrom(namesIn(start).filter(isShown), (name) => start[name]) : start;
    const own = differenceOf(isMigrated ? this.exact.decode(bytes) : part.stored, shown);
    const difference = earlier ? ([0, 1].map((at) => joined(earlier.difference[at], own[at])) as never) : own;
    const encode = (value: unknown): Uint8Array => this.exact.encode(value, undefined);
    starts.set(written, { difference, bytes: encode(difference), whole: () => encode(start) });
  }
}

function differenceOf(stored: unknown, shown: unknown): Difference {
  if (!hasFields(stored) || !hasFields(shown)) return [stored, shown];
  const names = namesIn(stored, shown).filter((name) => !same(member(stored, name), member(shown, name)));
  const parts = new Map(names.map((name) => [name, differenceOf(member(stored, name), member(shown, name))]));
  return [fieldsFrom(names, (name) => parts.get(name)?.[0]), fieldsFrom(names, (name) => parts.get(name)?.[1])];
}

function joined(first: unknown, second: unknown): unknown {
  if (!hasFields(first) || !hasFields(second)) return first === undefined ? second : first;
  return fieldsFrom(namesIn(first, second), (name) => joined(member(first, name), member(second, name)));
}
