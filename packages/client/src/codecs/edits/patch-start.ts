/**
 * What a patch starts from under a schema: the migrated value, with the defaults that the patch needs (SPEC, I1190). That includes
 * the defaults of what the patch itself creates. With the default 100 for `credits`:
 *
 *     stored   nothing
 *     patch    { set: { "/name": "Ada" }, increment: { "/credits": -1 } }
 *     start    { "credits": 100 }
 */
import {
  ALL_BELOW,
  defaultsIn,
  isNamed,
  placeOf,
  storable,
  withValues,
  type Default,
  type Pointer,
} from "./defaults.js";
import { Part } from "./rebuild.js";
import type { Source } from "./source.js";
import type { Shown, Starts } from "./start.js";
import { run, type Steps } from "./steps.js";
import { isList, isObject, printOf, same, valueAt, type Path } from "./trees.js";

/** A patch, taken apart. */
export interface ParsedPatch {
  readonly bytes: Uint8Array;
  /** The paths that it assigns, each with the place of its value in the patch. */
  readonly assigned: readonly (readonly [names: Pointer, inPatch: Path])[];
  /** Those that it increments, adds to, or removes from. */
  readonly counted: readonly Pointer[];
  /** Those that it removes by a `null` which may have been meant as a value. */
  readonly nulls: readonly Pointer[];
  /** Undefined if the patch does not fit the value. */
  apply(patch: Uint8Array, value: Uint8Array): Uint8Array | undefined;
}

export interface Patchable {
  readonly bytes: Uint8Array;
  /** The patch, with the defaults that the values which it assigns must have. */
  readonly patch: Uint8Array;
  /** Throws if a read would not show the patch. */
  check(patched: Uint8Array, shown: unknown): void | Promise<void>;
}

/** Each costs one run of the schema. */
const PROBES_MAX = 64;

/** The patch that stores a `null`, as a program would write it. */
export function patchStoringNull(names: Pointer): string {
  const pointer = names.map((name) => `/${name.replace(/~/g, "~0").replace(/\//g, "~1")}`).join("");
  return `{ set: { ${JSON.stringify(pointer)}: null } }`;
}

export class PatchStart {
  readonly #changed: readonly Pointer[];
  readonly #givenBody: unknown;
  #body: unknown;
  #start: unknown;

  constructor(
    private readonly starts: Starts,
    private readonly old: Shown,
    private readonly patch: ParsedPatch,
  ) {
    this.#changed = [...patch.assigned.map(([names]) => names), ...patch.counted];
    this.#body = this.#givenBody = starts.exact.decode(patch.bytes);
  }

  *prepared(pointers: Source["pointers"]): Steps<Patchable> {
    const { starts, old, patch } = this;
    // The elements of an assigned list have the defaults that its writer has read. Those must not pass for changes.
    const lists = patch.assigned.filter(([, inPatch]) => isList(valueAt(this.#body, inPatch)));
    const more = [...this.#changed, ...lists.map(([names]) => [...names, ...ALL_BELOW])];
    this.#start = yield* starts.completed(old.part, pointers, { more });
    if (this.#createsParts()) {
      const deepest = this.#changed.reduce((most, { length }) => Math.max(most, length), 0);
      for (let depth = 1; depth <= deepest; depth++) yield* this.#fillChanged(depth);
      const result = this.#result();
      const shown = result === undefined ? undefined : yield* starts.show(result);
      this.#fill(result, yield* starts.toStore(new Part(result, shown), pointers));
    }
    const bytes = this.#start === old.part.stored && !old.isMigrated ? old.bytes : this.#encoded(this.#start);
    starts.noteExactly(old, this.#start, bytes);
    return {
      bytes,
      patch: this.#body === this.#givenBody ? patch.bytes : this.#encoded(this.#body),
      check: (patched, shown) => run(this.#check(patched, shown)),
    };
  }

  /** Most patches change only numbers and texts that are there, and so need no further run of the schema. */
  #createsParts(): boolean {
    const { assigned, nulls } = this.patch;
    const isMissing = (names: Pointer): boolean => valueAt(this.#start, placeOf(this.#start, names)) === undefined;
    const hasParts = assigned.some(([, inPatch]) => isObject(valueAt(this.#body, inPatch)));
    return hasParts || nulls.length > 0 || this.old.isRefused || this.#changed.some(isMissing);
  }

  /**
   * Fills in the missing values that the patch counts from, or reaches into, at this depth. The schema tells their defaults only for
   * a valid document, so it is asked about the patch's result without them.
   */
  *#fillChanged(depth: number): Steps<void> {
    const { assigned, counted } = this.patch;
    const result = this.#result();
    const pointers = [
      ...assigned.map(([names]) => names).filter(({ length }) => length > depth),
      ...counted.filter(({ length }) => length >= depth),
    ];
    const places = pointers.map((names) => placeOf(result, names.slice(0, depth)));
    const missing = [...new Map(places.map((at) => [printOf(at), at])).values()].filter((at) => {
      const inPatch = this.#inPatch(result, at);
      return (inPatch === undefined ? valueAt(this.#start, at) : valueAt(this.#body, inPatch)) === undefined;
    });
    if (result === undefined || missing.length === 0 || (yield* this.#fillFrom(result, missing))) return;
    // One of them has no default, and is required.
    for (const at of missing.length > 1 ? missing.slice(0, PROBES_MAX) : [])
      yield* this.#fillFrom(this.#result(), [at]);
  }

  /** False if the schema refuses the result without these paths. */
  *#fillFrom(result: unknown, missing: readonly Path[]): Steps<boolean> {
    const { show } = this.starts;
    const without = withValues(
      result,
      missing.map((at) => [at, undefined]),
    );
    const shown = yield* show(without);
    const wanted = new Set(missing.map(printOf));
    const defaults = defaultsIn(new Part(without, shown)).filter(({ at }) => wanted.has(printOf(at)));
    this.#fill(result, yield* storable(show, without, defaults));
    return shown !== undefined;
  }

  /** A default goes into the start, unless the patch would overwrite it there. */
  #fill(result: unknown, defaults: readonly Default[]): void {
    const sets = this.patch.counted.map((names) => placeOf(result, names));
    const ofBody: [Path, unknown][] = [];
    const ofStart: [Path, unknown][] = [];
    for (const { at, value } of defaults) {
      // The elements of a set have no places, and another field would make other elements of them.
      if (sets.some((set) => isInside(at, set))) continue;
      const inPatch = this.#inPatch(result, at);
      if (inPatch === undefined) ofStart.push([at, value]);
      else ofBody.push([inPatch, value]);
    }
    if (ofBody.length > 0) this.#body = withValues(this.#body, ofBody);
    if (ofStart.length > 0) this.#start = withValues(this.#start, ofStart);
  }

  /** The place in the patch of a path that it assigns, or that lies inside a value which it assigns. */
  #inPatch(result: unknown, at: Path): Path | undefined {
    for (const [names, inPatch] of this.patch.assigned.toReversed()) {
      const place = names.length > at.length ? undefined : placeOf(result, names);
      if (place?.every((step, depth) => step === at[depth])) return [...inPatch, ...at.slice(place.length)];
    }
    return undefined;
  }

  /** The patched value as it would be stored now. */
  #result(): unknown {
    const bytes = this.patch.apply(this.#encoded(this.#body), this.#encoded(this.#start));
    return bytes && this.starts.exact.decode(bytes);
  }

  #encoded(value: unknown): Uint8Array {
    return this.starts.exact.encode(value, undefined);
  }

  *#check(patched: Uint8Array, shown: unknown): Steps<void> {
    const { starts, old } = this;
    const refilled = this.patch.nulls.filter((names) => (valueAt(shown, names) ?? null) !== null);
    if (this.#start === old.part.stored && !starts.isDerived(old) && refilled.length === 0) return;
    const stored = starts.exact.decode(patched);
    for (const { at, shownAt, value } of defaultsIn(new Part(this.#start, old.part.shown))) {
      const set = isNamed(this.#start, at, this.#changed) ? valueAt(stored, at) : undefined;
      if (set !== undefined && !same(set, value) && same(valueAt(shown, shownAt), value))
        throw new TypeError(`the schema computes ${shownAt.join(".")}, so it would not show the patch: use update`);
    }
    for (const names of old.isRefused ? [] : refilled) {
      if (valueAt(yield* starts.show(withValues(stored, [[names, null]])), names) !== null) continue;
      throw new TypeError(
        `null removes ${names.join(".")}, which then has its default: to store null, patch with ${patchStoringNull(names)}; ` +
          "to return to the default, pass the option { mergePatch: true }",
      );
    }
    yield* starts.note(old, stored, patched, this.#start);
  }
}

function isInside(at: Path, outer: Path): boolean {
  return at.length > outer.length && outer.every((step, depth) => step === at[depth]);
}
