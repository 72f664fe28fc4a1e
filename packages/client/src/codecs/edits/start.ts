/**
 * Every edit starts from the value that a read shows: migrated, and with its defaults (SPEC, I1190). The change record must know
 * that start, or it would take the schema's work for the writer's own. So it is noted beside the bytes that are written.
 */
import { defaultsIn, isNamed, keptIn, storable, withDefaults } from "./defaults.js";
import type { Default, Pointer, Show } from "./defaults.js";
import { Part } from "./rebuild.js";
import type { Source } from "./source.js";
import { waited, type Steps } from "./steps.js";
import { fieldsFrom, hasFields, member, namesIn, printOf, same } from "./trees.js";
import { varyingAmong } from "./varying.js";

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
  /** The schema refuses it, as it may refuse the `{}` that stands for a missing key. Only a patch goes on from such a value. */
  readonly isRefused?: boolean;
}

interface Completing {
  /** Further paths that need their defaults. */
  readonly more?: readonly Pointer[];
  /** The value as the program has it. Its defaults are those that the program has seen, and may have used. */
  readonly seen?: unknown;
}

const starts = new WeakMap<Uint8Array, Start>();

/** Undefined if the value that these bytes replace was shown as it is stored. */
export function startOf(bytes: Uint8Array): Start | undefined {
  return starts.get(bytes);
}

export class Starts {
  constructor(
    readonly exact: { decode(bytes: Uint8Array): unknown; encode(value: unknown, read: undefined): Uint8Array },
    readonly show: Show,
    readonly schema: object,
  ) {}

  /** The stored value with the defaults of {@link toStore}. */
  *completed(part: Part, pointers: Source["pointers"], how?: Completing): Steps<unknown> {
    return withDefaults(part.stored, yield* this.toStore(part, pointers, how));
  }

  /** The defaults that vary, and those that a rule or an index names, because the cluster knows no schema. */
  *toStore(part: Part, pointers: Source["pointers"], { more = [], seen }: Completing = {}): Steps<Default[]> {
    const { stored } = part;
    const missing = defaultsIn(part);
    if (missing.length === 0) return [];
    const ofProgram = new Map(defaultsIn(new Part(stored, seen)).map(({ at, value }) => [printOf(at), value]));
    const named = [...more, ...((yield* waited(pointers?.())) ?? [])];
    const varying = new Set(yield* varyingAmong(missing, stored, this));
    const wanted = missing.flatMap((each) => {
      if (varying.has(each)) return { ...each, value: ofProgram.get(printOf(each.at)) ?? each.value };
      return isNamed(stored, each.at, named) ? each : [];
    });
    return yield* storable(this.show, stored, wanted);
  }

  /** Whether a write that follows this value has a start. */
  isDerived({ bytes, part, isMigrated }: Shown): boolean {
    return isMigrated || !same(part.stored, part.shown) || starts.has(bytes);
  }

  /** `written`: the bytes of `result`, which was made from `old`. `from`: the stored value, if some defaults were added to it already. */
  *note(old: Shown, result: unknown, written: Uint8Array, from: unknown = old.part.stored): Steps<void> {
    const part = from === old.part.stored ? old.part : new Part(from, old.part.shown);
    const defaults = yield* storable(this.show, from, keptIn(result, from, defaultsIn(part)));
    this.noteExactly(old, withDefaults(from, defaults), written);
  }

  noteExactly({ bytes, part, isMigrated }: Shown, start: unknown, written: Uint8Array): void {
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
