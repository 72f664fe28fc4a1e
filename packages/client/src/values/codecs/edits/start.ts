/**
 * A read through a schema may migrate the stored value and add defaults. The migrated value, with those defaults that
 * the write stores, is an edit's *start*. The change record must be computed from the start, or the migration and the
 * defaults would count as changes by the writer. So this file remembers, for the bytes of a write, how its start
 * differs from the stored value (I1190).
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { Recent } from "../../../base/recent.js";
import { SchemaIssues } from "../schema-issues.js";
import { defaultsIn, isNamed, keptIn, storable, withDefaults } from "./defaults.js";
import type { Default, Pointer, Show } from "./defaults.js";
import type { Form } from "./form.js";
import { Part } from "./rebuild.js";
import type { Source } from "./source.js";
import { tried, waited, type Steps } from "./steps.js";
import {
  fieldsFrom,
  hasFields,
  member,
  namesIn,
  printOf,
  same,
  valueAt,
  withoutDigits,
  withValues,
  type Path,
} from "./trees.js";
import { isNearNow, varyingAmong } from "./varying.js";

/**
 * How a stored value differs from the same value after migration, and with those of the schema's defaults that a write
 * stores. It is a pair of the two values, each reduced to the fields that differ, such as `[{}, { qty: 1 }]` for an
 * added default. A write's change record is computed with it, so that this difference does not count as a change by the
 * writer.
 */
type Difference = readonly [stored: unknown, shown: unknown];

interface Start {
  readonly difference: Difference;
  /**
   * The encoded `difference` between the stored value and the form that the program has edited, as a write request
   * carries it. The node needs it to tell the writer's own changes from what the schema or a migration has changed.
   */
  readonly bytes: Uint8Array;
}

/** A stored value, together with the schema's output for it. */
export interface Shown {
  readonly bytes: Uint8Array;
  readonly part: Part;
  readonly isMigrated: boolean;
  /**
   * True if the schema rejects the value, as it may reject the `{}` that stands for a missing key. Only a patch can
   * start from such a value.
   */
  readonly isRefused?: boolean;
}

interface Completing {
  /**
   * Paths for which the schema's default must be stored, in addition to the paths that merge rules and indexes name.
   */
  readonly more?: readonly Pointer[];
  /**
   * The value that the program writes. If it has a value at the path of a random default, that value is stored instead
   * of a newly generated one, because the program may have used it already.
   */
  readonly seen?: unknown;
}

const starts = new WeakMap<Uint8Array, Start>();

/**
 * Given the encoded result of an edit, returns how the value that the program started from (migrated, and with those of
 * the schema's defaults that the write stores) differed from the stored one. The write's change record needs this, so
 * that the difference does not count as a change by the writer. Undefined if no difference was remembered, as when
 * there was none.
 */
export function startOf(bytes: Uint8Array): Start | undefined {
  return starts.get(bytes);
}

/** The most field paths of one schema for which `Starts.asksFor` remembers its answer. */
const ASKED_MAX = 1000;

export class Starts {
  readonly #asked = new Recent<true>(ASKED_MAX);

  /** `formFor` takes the value that the program writes. */
  constructor(
    readonly exact: { decode(bytes: Uint8Array): unknown; encode(value: unknown, read: undefined): Uint8Array },
    readonly show: Show,
    readonly schema: StandardSchemaV1,
    readonly formFor: (next: unknown) => Form,
  ) {}

  /**
   * Whether the schema looks for the field at `at` if `stored` lacks it. That tells a field of the schema's input from
   * one that a transform computes.
   */
  *asksFor(stored: unknown, at: Path): Steps<boolean> {
    const name = at.at(-1);
    const pattern = printOf(at.map((step) => (typeof step === "number" ? 0 : step)));
    if (typeof name !== "string" || this.#asked.get(pattern) === true) return true;
    const noting =
      <R>(trap: (target: object, key: string | symbol) => R) =>
      (target: object, key: string | symbol): R => {
        if (key === name) this.#asked.set(pattern, true);
        return trap(target, key);
      };
    const whole = withValues(withoutDigits(stored, Number), [[at, undefined]]);
    const above = at.slice(0, -1);
    const parent = new Proxy(valueAt(whole, above) as object, { get: noting(Reflect.get), has: noting(Reflect.has) });
    yield* tried(() => this.schema["~standard"].validate(withValues(whole, [[above, parent]])));
    return this.#asked.get(pattern) === true;
  }

  /**
   * Returns the stored value (`part.stored`), with those of the schema's defaults added that a write must store
   * ({@link toStore}). They are the ones that differ on each run of the schema, the ones that a merge rule or an index
   * names (`pointers`), and the ones at any further paths that the caller lists in `how.more`.
   */
  *completed(part: Part, pointers: Source["pointers"], how?: Completing): Steps<unknown> {
    return withDefaults(part.stored, yield* this.toStore(part, pointers, how));
  }

  /**
   * Among the defaults that the schema adds to the stored value of `part`, selects those that a write must store. They
   * are the ones that differ on each run of the schema, the ones at the paths in `more`, and the ones that a merge rule
   * or an index names (`pointers`), since the nodes cannot run the schema to compute them. `seen` is the value that the
   * program writes: a random default is taken from there, since the program may have used it already. A field that the
   * schema computes or transforms is never selected, because a read would not return the value that is stored for it.
   * @throws SchemaIssues if that leaves out a default which differs on each run, unless `more` has its path.
   */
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
    const found = yield* storable(this.show, stored, wanted);
    const kept = new Set(found.map(({ at }) => at));
    const unstored = [...varying].filter(({ at }) => !kept.has(at) && !isNamed(stored, at, more));
    for (const each of new Map(unstored.map((one) => [one.at.at(-1), one])).values())
      yield* this.#refuseDrifting(stored, each);
    return found;
  }

  /**
   * Refuses a write that cannot store a default such as the current time, because every read would show another one
   * (I2863). A field that a transform computes is meant to be new at each read, and passes.
   */
  *#refuseDrifting(stored: unknown, one: Default): Steps<void> {
    const { at, shownAt, value } = one;
    const isShownBy = (shown: unknown): boolean => same(valueAt(shown, shownAt), value);
    if (!(yield* this.asksFor(stored, at)) || isShownBy(yield* this.show(withDefaults(stored, [one])))) return;
    if (!isNearNow(value) && isShownBy(yield* this.show(stored))) return;
    throw SchemaIssues.at(
      shownAt,
      "the default differs at each read, and the schema would not read it back if it were stored: " +
        "set the field, or let the schema accept its own output",
    );
  }

  /**
   * Whether an edit of this value starts from something other than what is stored, because a migration or the schema
   * has changed it, either now or in an earlier update that shares the same write. That difference must then be
   * remembered, so that it does not count as a change by the writer.
   */
  isDerived({ bytes, part, isMigrated }: Shown): boolean {
    return isMigrated || !same(part.stored, part.shown) || starts.has(bytes);
  }

  /**
   * Remembers the value that an edit started from, so that the write's change record can be computed from it. The edit
   * has turned the stored value `old` into `result`, which is encoded as `written`. What is remembered is the stored
   * value plus those of the schema's defaults that `result` stores, so that these defaults do not count as changes by
   * the writer. `from` takes the place of the stored value if a patch has already added some defaults to it.
   */
  *note(old: Shown, result: unknown, written: Uint8Array, from: unknown = old.part.stored): Steps<void> {
    const part = from === old.part.stored ? old.part : new Part(from, old.part.shown);
    const defaults = yield* storable(this.show, from, keptIn(result, from, defaultsIn(part)));
    this.noteExactly(old, withDefaults(from, defaults), written);
  }

  noteExactly({ bytes, part, isMigrated }: Shown, start: unknown, written: Uint8Array): void {
    // If several updates are combined into one write, each edits the result of the one before, so `bytes` may be such a
    // result. `earlier` is then what the schema or a migration has changed for those updates. It is carried over to
    // `written`, so that the combined write does not count it as a change by the writer either.
    const earlier = starts.get(bytes);
    if (start === part.stored && !isMigrated) return void (earlier && starts.set(written, earlier));
    // A migration may copy an old field to a new name and leave the old one in place, which the schema then drops from
    // its output. Leave the old field out of the value that the edit started from, so that the remembered difference
    // shows that the new field has replaced it. If another writer changes the old field concurrently, a merge then
    // reports a conflict, because the new field lacks that change (I1190).
    const hidden = isMigrated ? part.hidden : [];
    const isShown = (name: string): boolean => !hidden.includes(name);
    const shown = hasFields(start) ? fieldsFrom(namesIn(start).filter(isShown), (name) => start[name]) : start;
    const own = differenceOf(isMigrated ? this.exact.decode(bytes) : part.stored, shown);
    const difference = earlier ? ([0, 1].map((at) => joined(earlier.difference[at], own[at])) as never) : own;
    starts.set(written, { difference, bytes: this.exact.encode(difference, undefined) });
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
