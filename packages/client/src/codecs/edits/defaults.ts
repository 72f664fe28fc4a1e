/** Finds the fields that a schema shows although they are not stored, and stores those that are true defaults (SPEC, I1191). */
import { placesBeforeEdit } from "./elements.js";
import type { Part } from "./rebuild.js";
import type { Steps } from "./steps.js";
import { fieldsFrom, Frozen, hasFields, isList, isObject, member, namesIn, same, valueAt, type Path } from "./trees.js";

export interface Default {
  /** A schema may sort a list, so the stored path and the shown one can differ. */
  readonly at: Path;
  readonly shownAt: Path;
  readonly value: unknown;
}

/** The names of a JSON Pointer of a rule, an index or a patch. */
export type Pointer = readonly string[];

/** What a read gives if this is stored; undefined if the schema refuses it. */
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

/** Whether a pointer leads to this path of `stored`, or into it. An element is named by `*`, its index, or as in `sku=pen`. */
export function isNamed(stored: unknown, at: Path, pointers: readonly Pointer[]): boolean {
  const fits = (name: string | undefined, depth: number): boolean => {
    const step = at[depth];
    if (name === "*" || name === String(step)) return true;
    const [, field = "", id] = (typeof step === "number" && /^([^=]*)=(.*)$/s.exec(name ?? "")) || [];
    const own = member(valueAt(stored, at.slice(0, depth + 1)), field);
    return own !== undefined && (own === id || JSON.stringify(own) === id);
  };
  return pointers.some((names) => at.every((_, depth) => fits(names[depth], depth)));
}

/** Those defaults of `stored` for which `result`, which was made from it, has a value. */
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
  return defaults.filter(({ at }) => has(stored, result, at));
}

/**
 * A schema cannot be asked what its defaults are, so each field is tried twice. It must read the same when it is stored, which
 * a transform prevents. And another value there must make a difference, which it does not if the schema computes the field.
 */
export function* withDefaults(show: Show, stored: unknown, defaults: readonly Default[]): Steps<unknown> {
  let result = stored;
  for (const name of new Set(defaults.map(({ at }) => at.at(-1)))) {
    const all = defaults.filter(({ at }) => at.at(-1) === name);
    const filled = (valueOf: (value: unknown) => unknown): unknown =>
      withValues(
        result,
        all.map(({ at, value }) => [at, valueOf(value)]),
      );
    const isShown = (read: unknown): boolean => all.every(({ shownAt, value }) => same(valueAt(read, shownAt), value));
    const candidate = filled((value) => value);
    if (isShown(yield* show(candidate)) && !isShown(yield* show(filled(another)))) result = candidate;
  }
  return result;
}

function another(value: unknown): unknown {
  return typeof value === "number" ? value + 1 : typeof value === "boolean" ? !value : `${typeof value}?`;
}

/** Copies only the objects and lists on the way, each once. */
export function withValues(whole: unknown, values: readonly (readonly [at: Path, value: unknown])[]): unknown {
  const below = new Map<string | number, [Path, unknown][]>();
  for (const [[step, ...rest], value] of values) {
    if (step === undefined) return value;
    if (below.get(step)?.push([rest, value]) === undefined) below.set(step, [[rest, value]]);
  }
  const partAt = (step: string | number): unknown =>
    below.has(step) ? withValues(member(whole, step), below.get(step) ?? []) : member(whole, step);
  if (isList(whole)) return whole.map((_, step) => partAt(step));
  return fieldsFrom([...new Set([...namesIn(whole), ...(below.keys() as Iterable<string>)])], partAt);
}
