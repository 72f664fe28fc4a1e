/**
 * Applies a patch to its start (patch-start.ts), and passes the values that it writes through the schema, so that they
 * are stored as a put would store them (I2860).
 *
 *     patch    { "email": " Ada@X " }
 *     stored   { "email": "ada@x" }      with a schema that trims and lowercases
 */
import type { Outcome } from "@kvorum/core/client";
import { SchemaIssues } from "../schema-issues.js";
import { assigned } from "./assigned.js";
import { placeOf, type Pointer } from "./defaults.js";
import { isInside, type ParsedPatch, type Prepared } from "./patch-start.js";
import { Part } from "./rebuild.js";
import { SetElements } from "./set-elements.js";
import type { Shown, Starts } from "./start.js";
import { tried, type Steps } from "./steps.js";
import {
  hasFields,
  isConverted,
  isList,
  isObject,
  partsIn,
  printOf,
  same,
  valueAt,
  withValues,
  type Path,
} from "./trees.js";

export interface Patched {
  /** The value to store. */
  readonly bytes: Uint8Array;
  /** The schema's output for that value. */
  readonly shown: unknown;
  /**
   * Returns an encoded patch that turns the start into that value, for a node to apply.
   * @throws SchemaIssues if no patch of the same form can.
   */
  asPatch(): Uint8Array;
}

/**
 * Returns the source text of a patch that stores `null` at the path `names`. Error messages suggest it, because in a
 * plain merge patch `null` removes the field.
 */
export function patchStoringNull(names: Pointer): string {
  const pointer = names.map((name) => `/${name.replace(/~/g, "~0").replace(/\//g, "~1")}`).join("");
  return `{ set: { ${JSON.stringify(pointer)}: null } }`;
}

export class PatchResult {
  readonly #old: Part;
  #body: unknown;
  #bodyBytes: Uint8Array;

  constructor(
    private readonly starts: Starts,
    private readonly before: Shown,
    private readonly patch: ParsedPatch,
    private readonly prepared: Prepared,
  ) {
    this.#old = new Part(prepared.start, before.part.shown);
    this.#body = prepared.body;
    this.#bodyBytes = prepared.bodyBytes;
  }

  /**
   * Fails if the patch does not fit the value. `read` decodes a stored value, and runs the schema on it.
   * @throws SchemaIssues if the schema rejects the result, or if a read would not show what the patch asks for.
   */
  *computed(read: (bytes: Uint8Array) => Part | Promise<Part>): Steps<Outcome<Patched>> {
    const first = this.#applied();
    if (!first.ok) return first;
    const { bytes } = first.value;
    const part = this.patch.given === undefined ? yield* tried(() => read(bytes)) : undefined;
    const isTidy = part !== undefined && this.#isTidy(part);
    const result = isTidy
      ? { ok: true as const, value: { bytes, shown: part.shown, asPatch: () => this.#bodyBytes } }
      : yield* this.#tidied(bytes, part?.shown);
    if (result.ok) yield* this.#finish(result.value);
    return result;
  }

  #applied(body = this.#bodyBytes): ReturnType<ParsedPatch["apply"]> {
    return this.patch.apply(body, this.prepared.bytes);
  }

  /** Whether the schema shows all that the patch writes as it is, as for most patches. Nothing is then left to do. */
  #isTidy(result: Part): boolean {
    const { assigned: values, counted, sets, objects } = this.patch;
    const old = this.#old;
    const isShown = ({ stored, shown }: Part, names: Pointer): boolean => {
      const at = this.#placeOf(result.stored, names);
      return same(valueAt(stored, at), valueAt(shown, at));
    };
    const hidesNothing = (names: Pointer): boolean => !isObject(this.#oldAt(names)) || isShown(old, names);
    // An element that the list lacks may be another spelling of one that it has.
    const findsAll = ([names, inPatch]: ParsedPatch["sets"][number]): boolean => {
      const list = this.#oldAt(names);
      const prints = new Set(isList(list) ? list.map(printOf) : []);
      return (valueAt(this.#body, inPatch) as unknown[]).every((each) => prints.has(printOf(each)));
    };
    return (
      values.every(([names]) => isShown(result, names) && hidesNothing(names)) &&
      counted.every((names) => isShown(result, names)) &&
      sets.every((each) => each[1][0] === "add" || findsAll(each)) &&
      objects.every((names) => hasFields(this.#oldAt(names)) || hasFields(valueAt(result.shown, names)))
    );
  }

  /** `bytes` is the result of the patch as it was given, and `shown` the schema's output for it, if that is known. */
  *#tidied(bytes: Uint8Array, shown: unknown): Steps<Outcome<Patched>> {
    const { starts, patch } = this;
    let result = starts.exact.decode(bytes);
    const placeOfResult = (names: Pointer): Path => this.#placeOf(result, names);
    if (patch.sets.length > 0) {
      for (const [names, inPatch] of patch.sets) {
        const at = placeOfResult(names);
        const set = new SetElements(starts, result, at, this.#old.storedAt(at));
        const given = withValues(valueAt(this.#body, inPatch), this.#converted(inPatch, [])) as unknown[];
        const elements = yield* inPatch[0] === "add" ? set.toAdd(given) : set.toRemove(given);
        this.#body = withValues(this.#body, [[inPatch, elements]]);
      }
      this.#bodyBytes = starts.exact.encode(this.#body, undefined);
      const second = this.#applied();
      if (!second.ok) return second;
      result = starts.exact.decode(second.value.bytes);
      shown = undefined;
    }
    const lists = new Set(patch.sets.map(([names]) => names));
    const increments = patch.counted.filter((names) => !lists.has(names));
    const created = patch.objects.filter((names) => !hasFields(this.#oldAt(names)));
    // A later operation may have overwritten a value that the program has given.
    const converted = patch.assigned
      .flatMap(([names, inPatch]) => this.#converted(inPatch, placeOfResult(names)))
      .filter(([at, value]) => printOf(valueAt(result, at)) === printOf(value));
    const paths = [...patch.assigned.map(([names]) => names), ...increments].map(placeOfResult);
    const part = yield* assigned(starts, {
      old: this.#old,
      input: withValues(result, converted),
      paths,
      touched: [...lists, ...created].map(placeOfResult),
      output: shown,
    });
    const stored = part.bytes;
    return {
      ok: true,
      value: { bytes: stored, shown: part.shown, asPatch: () => this.#asPatch(result, stored, paths) },
    };
  }

  /** The dates, bigints and their like that the program has given at a location of the patch, with paths below `at`. */
  #converted(inPatch: Path, at: Path): [Path, unknown][] {
    return partsIn(valueAt(this.patch.given, inPatch), isConverted, at);
  }

  /** Rewrites the patch, whose result is `result`, so that it gives `bytes`, which differ from that at `paths`. */
  #asPatch(result: unknown, bytes: Uint8Array, paths: readonly Path[]): Uint8Array {
    const { exact } = this.starts;
    const stored = exact.decode(bytes);
    const counted = this.patch.counted.map((names) => this.#placeOf(result, names));
    const values = this.patch.assigned.map(([names, inPatch]) => {
      const at = this.#placeOf(result, names);
      // The patch counts after it has assigned, so a counter keeps the value from which it starts.
      const inside = counted
        .filter((each) => same(each, at) || isInside(each, at))
        .map((each) => each.slice(at.length));
      const starting = inside.map((below) => [below, valueAt(this.#body, [...inPatch, ...below])] as const);
      return [inPatch, withValues(valueAt(stored, at), starting)] as const;
    });
    const body = exact.encode(withValues(this.#body, values), undefined);
    const check = this.#applied(body);
    const patched = check.ok ? exact.decode(check.value.bytes) : undefined;
    const wrong = paths.find((at) => !same(valueAt(patched, at), valueAt(stored, at)));
    if (wrong === undefined) return body;
    const what = `the schema turns this into ${printOf(valueAt(stored, wrong))}, which this patch cannot store`;
    throw SchemaIssues.at(wrong, `${what}: assign it with set, or use update`);
  }

  /**
   * Refuses a `null` that removes a field, which then gets its default, although the schema would accept `null` there.
   * Otherwise it remembers the value that the patch started from, for the write's change record.
   */
  *#finish({ bytes, shown }: Patched): Steps<void> {
    const { starts, before } = this;
    const { start } = this.prepared;
    const refilled = this.patch.nulls.filter((names) => (valueAt(shown, names) ?? null) !== null);
    if (start === before.part.stored && !starts.isDerived(before) && refilled.length === 0) return;
    const stored = starts.exact.decode(bytes);
    for (const names of before.isRefused ? [] : refilled) {
      if (valueAt(yield* starts.show(withValues(stored, [[names, null]])), names) !== null) continue;
      throw new TypeError(
        `null removes ${names.join(".")}, which then has its default: to store null, patch with ${patchStoringNull(names)}; ` +
          "to return to the default, pass the option { mergePatch: true }",
      );
    }
    yield* starts.note(before, stored, bytes, start);
  }

  #oldAt(names: Pointer): unknown {
    return valueAt(this.#old.stored, placeOf(this.#old.stored, names));
  }

  /** The path of a pointer in the patch's `result`. If the patch changes the ID that selects an element, the old counts. */
  #placeOf(result: unknown, names: Pointer): Path {
    const at = placeOf(result, names);
    return at.includes(-1) ? placeOf(this.#old.stored, names) : at;
  }
}
