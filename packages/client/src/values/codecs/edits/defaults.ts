/**
 * Finds the fields that are in a schema's output although they are not in the stored value. It distinguishes default
 * values, which a write may store, from fields that the schema computes, which it must not (I1191).
 */
import { sharedLimits } from "@kvorum/core/client";
import { placesBeforeEdit } from "./elements.js";
import type { Part } from "./rebuild.js";
import type { Steps } from "./steps.js";
import {
  Frozen,
  hasFields,
  isList,
  isObject,
  member,
  namesIn,
  printOf,
  same,
  valueAt,
  withValues,
  type Path,
} from "./trees.js";

export interface Default {
  /**
   * The path in the stored value at which this default of the schema belongs. It can differ from `shownAt`, its path in
   * the schema's output, because a schema may sort a list.
   */
  readonly at: Path;
  readonly shownAt: Path;
  readonly value: unknown;
}

/** The segments of a JSON Pointer from a merge rule, an index or a patch. */
export type Pointer = readonly string[];

/**
 * As many wildcard segments (`*`) as JSON values may have levels. If they are appended to the segments of a JSON
 * Pointer, it matches every path below the original one. Callers use this to fill in all of a schema's defaults below a
 * path, and not only those that a merge rule or an index needs.
 */
export const ALL_BELOW: Pointer = /* @__PURE__ */ Array<string>(sharedLimits.jsonDepthMax).fill("*");

/**
 * Runs the bucket's schema as a read would if `stored` were the stored value. Returns the schema's output, or undefined
 * if the schema rejects the value.
 */
export type Show = (stored: unknown) => Steps<unknown>;

export function defaultsIn(part: Part, at: Path = [], shownAt: Path = []): Default[] {
  const { stored, shown } = part;
  if (stored === undefined) return shown === undefined || !isData(shown) ? [] : [{ at, shownAt, value: shown }];
  if (same(stored, shown)) return [];
  if (isList(stored) && isList(shown)) {
    return part.places.flatMap((place, step) =>
      place === undefined ? [] : defaultsIn(part.below(step), [...at, place], [...shownAt, step]),
    );
  }
  const names = hasFields(stored) ? namesIn(shown) : [];
  return names.flatMap((name) => defaultsIn(part.below(name), [...at, name], [...shownAt, name]));
}

function isData(value: unknown): boolean {
  return !(value instanceof Frozen) && (!isObject(value) || Object.values(value).every(isData));
}

/**
 * Whether one of `pointers` refers to the path `at` of `stored`, or to something inside the value at that path. The
 * pointers come from merge rules, indexes or a patch. Their segments may be `*`, or select a list element by a field,
 * as in `sku=pen`. Callers use this to find the schema's defaults that must be stored, because the nodes apply those
 * rules, indexes and patches without running the program's schema.
 */
export function isNamed(stored: unknown, at: Path, pointers: readonly Pointer[]): boolean {
  const fits = (name: string | undefined, depth: number): boolean => {
    const step = at[depth];
    if (name === "*" || name === String(step)) return true;
    return typeof step === "number" && hasId(valueAt(stored, at.slice(0, depth + 1)), name ?? "");
  };
  return pointers.some((names) => at.every((_, depth) => fits(names[depth], depth)));
}

/**
 * Converts the segments of a patch's JSON Pointer (`names`) into a path of field names and list indexes in `whole`. In
 * a list, a segment such as `sku=pen` becomes the index of the first element whose `sku` is `pen`, or -1 if none is.
 */
export function placeOf(whole: unknown, names: Pointer): Path {
  let part = whole;
  return names.map((name) => {
    const step = !isList(part) ? name : /^\d+$/.test(name) ? Number(name) : part.findIndex((each) => hasId(each, name));
    part = member(part, step);
    return step;
  });
}

/** Whether a list's element matches a pointer's segment of the form `field=id`, such as `sku=pen`. */
function hasId(element: unknown, name: string): boolean {
  const [, field = "", id] = /^([^=]*)=(.*)$/s.exec(name) ?? [];
  const own = id === undefined ? undefined : member(element, field);
  return own !== undefined && (own === id || JSON.stringify(own) === id);
}

/**
 * Selects the schema defaults that a write stores along with its edit. `defaults` are the fields that the schema adds
 * when `stored` is read, and `result` is the value that the write stores. A default is selected if `result` has a value
 * at its path. The caller adds those to the old value from which it computes the write's change record, so that they do
 * not count as changes by the writer.
 *
 * The default of a list element that the edit has removed is selected too, if a remaining element keeps its default for
 * the same field. A concurrent writer stores the removed element with that default. If this writer's change record had
 * the element without it, the merge would not recognize which element was removed.
 */
export function keptIn(result: unknown, stored: unknown, defaults: readonly Default[]): Default[] {
  const known = new Map<unknown, Map<number | undefined, unknown>>();
  const has = (was: unknown, is: unknown, [step, ...rest]: Path): boolean => {
    if (step === undefined || is === undefined) return is !== undefined;
    if (!isList(was) || !isList(is)) return has(member(was, step), member(is, step), rest);
    if (!known.has(was)) {
      const places = placesBeforeEdit(was, is, Array.from({ length: is.length }));
      known.set(was, new Map(places.map((place, now) => [place, is[now]])));
    }
    return has(was[step as number], known.get(was)?.get(step as number), rest);
  };
  const patternOf = ({ at }: Default): string => printOf(at.map((step) => (typeof step === "number" ? 0 : step)));
  const kept = new Set(defaults.filter(({ at }) => has(stored, result, at)));
  const patterns = new Set([...kept].map(patternOf));
  const isOfRemoved = (each: Default): boolean =>
    patterns.has(patternOf(each)) && !has(stored, result, each.at.slice(0, -1));
  return defaults.filter((each) => kept.has(each) || isOfRemoved(each));
}

/**
 * `defaults` are fields that a schema's output has, but `stored` lacks. This selects those that are real default
 * values, and so may be stored. A schema cannot be asked for its defaults, so each field is tested by running the
 * schema (`show`) twice. With the field's value added to `stored`, the output must have that same value, which rules
 * out a field with a transform. With another value added, the output must differ, which rules out a field that the
 * schema computes.
 */
export function* storable(show: Show, stored: unknown, defaults: readonly Default[]): Steps<Default[]> {
  let found: Default[] = [];
  for (const name of new Set(defaults.map(({ at }) => at.at(-1)))) {
    const all = defaults.filter(({ at }) => at.at(-1) === name);
    const others = all.map((each) => ({ ...each, value: another(each.value) }));
    const isShown = (read: unknown): boolean => all.every(({ shownAt, value }) => same(valueAt(read, shownAt), value));
    const showWith = (more: readonly Default[]): Steps<unknown> => show(withDefaults(stored, [...found, ...more]));
    if (isShown(yield* showWith(all)) && !isShown(yield* showWith(others))) found = [...found, ...all];
  }
  return found;
}

/**
 * Returns a copy of `stored` with each of a schema's `defaults` set at its path, or `stored` itself if there are none.
 */
export function withDefaults(stored: unknown, defaults: readonly Default[]): unknown {
  return withValues(
    stored,
    defaults.map(({ at, value }) => [at, value]),
  );
}

/** Returns a value that differs from `value`, to test whether a schema reacts to a field. */
export function another(value: unknown): unknown {
  return typeof value === "number" ? value + 1 : typeof value === "boolean" ? !value : `${typeof value}?`;
}
