/**
 * Computes the value to which a patch is applied if there is a schema, its *start*. That is the migrated value plus the
 * defaults that the patch needs, including those of objects that the patch itself creates (I1190). For example, with
 * the default 100 for `credits`:
 *
 *     stored   nothing
 *     patch    { set: { "/name": "Ada" }, increment: { "/credits": -1 } }
 *     start    { "credits": 100 }
 */
import type { Outcome } from "@kvorum/core/client";
import { ALL_BELOW, defaultsIn, placeOf, storable, type Default, type Pointer } from "./defaults.js";
import { Part } from "./rebuild.js";
import type { Source } from "./source.js";
import type { Shown, Starts } from "./start.js";
import type { Steps } from "./steps.js";
import { isList, isObject, printOf, valueAt, withValues, type Path } from "./trees.js";

/** A patch, with the paths that it changes. */
export interface ParsedPatch {
  readonly bytes: Uint8Array;
  /**
   * The paths that the patch assigns. Each comes with the location of the assigned value in the patch's own JSON, such
   * as `["set", "/name"]` for `{ set: { "/name": "Ada" } }`.
   */
  readonly assigned: readonly (readonly [names: Pointer, inPatch: Path])[];
  /** The paths that the patch increments, adds elements to, or removes elements from. */
  readonly counted: readonly Pointer[];
  /** The patch's `add` and `remove` operations, each with the location of its list of elements in the patch. */
  readonly sets: readonly (readonly [names: Pointer, inPatch: Path])[];
  /** The paths at which a merge patch has an object, which it creates if the value has none there. */
  readonly objects: readonly Pointer[];
  /** The patch as the program has given it, if it has values that JSON converts, such as dates. */
  readonly given: unknown;
  /**
   * The paths that the patch removes by setting them to `null`. They are listed so that an error can point this out if
   * the program has probably meant to store `null`. The list is empty if the program has explicitly asked for a JSON
   * Merge Patch, in which `null` is known to remove a field.
   */
  readonly nulls: readonly Pointer[];
  /** Applies an encoded patch to an encoded value. It fails, for example, for an increment of a string. */
  apply(patch: Uint8Array, value: Uint8Array): Outcome<{ readonly bytes: Uint8Array }>;
}

/** A patch's start, and the patch to apply to it. Each is there both decoded and encoded. */
export interface Prepared {
  readonly start: unknown;
  readonly bytes: Uint8Array;
  /**
   * The patch. Where it assigns an object, that object also gets the schema's defaults that must be stored, such as
   * random IDs and the fields that a merge rule or an index names.
   */
  readonly body: unknown;
  readonly bodyBytes: Uint8Array;
}

/**
 * If a patch changes several missing paths, the most that are tested one by one for whether the schema has a default
 * for them. Each test costs a run of the schema.
 */
const PROBES_MAX = 64;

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

  *prepared(pointers: Source["pointers"]): Steps<Prepared> {
    const { starts, old, patch } = this;
    // If the patch assigns a whole list, the program has usually edited the list that it read, whose elements had the
    // schema's defaults. So add all defaults inside the old list to the value that the patch is applied to (`#start`).
    // Otherwise they would count as changes by this writer.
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
    const bodyBytes = this.#body === this.#givenBody ? patch.bytes : this.#encoded(this.#body);
    return { start: this.#start, bytes, body: this.#body, bodyBytes };
  }

  /**
   * Whether the patch may create objects or fields, or remove fields, so that its result may need more of the schema's
   * defaults than were added to the old value (`#start`). That is also assumed if the schema has rejected the old
   * value, and so has revealed no defaults. Most patches change only existing numbers and strings, and so need no
   * further run of the schema.
   */
  #createsParts(): boolean {
    const { assigned, nulls } = this.patch;
    const isMissing = (names: Pointer): boolean => valueAt(this.#start, placeOf(this.#start, names)) === undefined;
    const hasParts = assigned.some(([, inPatch]) => isObject(valueAt(this.#body, inPatch)));
    return hasParts || nulls.length > 0 || this.old.isRefused || this.#changed.some(isMissing);
  }

  /**
   * Finds the missing paths that the patch increments, adds elements to, removes elements from, or sets something
   * inside of, and fills them with the schema's defaults. An increment, for example, then starts from the default. One
   * call handles the paths that have `depth` segments. A schema reveals defaults only for a valid document, which the
   * old value may not be. So it is run on the patched value, with the missing paths removed again.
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
    // The schema has rejected the patch's result with all `missing` paths removed, probably because one of them is
    // required and has no default. Try removing each path on its own, to find the defaults of the others.
    for (const at of missing.length > 1 ? missing.slice(0, PROBES_MAX) : [])
      yield* this.#fillFrom(this.#result(), [at]);
  }

  /**
   * Finds the schema's defaults for the paths `missing`, by running the schema on `result`, the patched value, with
   * those paths removed. It adds these defaults to the value that the patch is applied to, or to the patch itself
   * (`#fill`). Returns false if the schema rejects the value without those paths.
   */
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

  /**
   * Adds each of the schema's `defaults` to the old value that the patch is applied to (`#start`). If the patch assigns
   * the default's path or one above it, and so would overwrite the default, the default is added to the patch instead.
   */
  #fill(result: unknown, defaults: readonly Default[]): void {
    const sets = this.patch.counted.map((names) => placeOf(result, names));
    const ofBody: [Path, unknown][] = [];
    const ofStart: [Path, unknown][] = [];
    for (const { at, value } of defaults) {
      // Skip defaults inside the elements of a list on which the patch has an `add` or a `remove`, which treat the list
      // as a set. Such elements are identified by their content, so an added field would turn them into different
      // elements. New elements get their defaults later (set-elements.ts).
      if (sets.some((set) => isInside(at, set))) continue;
      const inPatch = this.#inPatch(result, at);
      if (inPatch === undefined) ofStart.push([at, value]);
      else ofBody.push([inPatch, value]);
    }
    if (ofBody.length > 0) this.#body = withValues(this.#body, ofBody);
    if (ofStart.length > 0) this.#start = withValues(this.#start, ofStart);
  }

  /**
   * `at` is a path in `result`, the patched value. If the patch assigns that path or one above it, this returns where
   * the value for `at` is in the patch's own JSON. A default for `at` must be added there, since the patch would
   * overwrite one in the old value. Otherwise it returns undefined.
   */
  #inPatch(result: unknown, at: Path): Path | undefined {
    for (const [names, inPatch] of this.patch.assigned.toReversed()) {
      const place = names.length > at.length ? undefined : placeOf(result, names);
      if (place?.every((step, depth) => step === at[depth])) return [...inPatch, ...at.slice(place.length)];
    }
    return undefined;
  }

  /**
   * Applies the patch to the old value (`#start`), both with the schema's defaults that were added to them so far, and
   * returns the decoded result. Undefined if the patch does not fit that value.
   */
  #result(): unknown {
    const result = this.patch.apply(this.#encoded(this.#body), this.#encoded(this.#start));
    return result.ok ? this.starts.exact.decode(result.value.bytes) : undefined;
  }

  #encoded(value: unknown): Uint8Array {
    return this.starts.exact.encode(value, undefined);
  }
}

export function isInside(at: Path, outer: Path): boolean {
  return at.length > outer.length && outer.every((step, depth) => step === at[depth]);
}
