/**
 * Helpers that compare and traverse a program's values, which may contain more than JSON can, such as dates and bytes.
 */
import { base64url, inFull } from "#platform";
import { isBytes } from "../../../base/is-bytes.js";

export type Fields = Readonly<Record<string, unknown>>;
export type Path = readonly (string | number)[];

/**
 * A stored JSON number, held as its original text because JavaScript would print it with other digits, as with `1.50`.
 */
export class Digits {
  constructor(readonly text: string) {}

  toJSON(): number {
    return Number(this.text);
  }
}

/**
 * A snapshot of an object such as a Map, as a canonical text from `printOf`. It is taken when a value is read, so that
 * a later write can tell whether the program has modified the object in place.
 */
export class Frozen {
  constructor(readonly print: string) {}
}

export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

export function isList(value: unknown): value is readonly unknown[] {
  return Array.isArray(value);
}

/** Whether a value is an object that is stored field by field, unlike an array, a date or bytes. */
export function hasFields(value: unknown): value is Fields {
  if (!isObject(value) || value instanceof Frozen || typeof (value as Fields)["toJSON"] === "function") return false;
  return Object.prototype.toString.call(value) === "[object Object]";
}

/** Whether a value is an instance of a class, other than those that the codecs know, such as `Date`. */
export function isInstance(value: unknown): boolean {
  if (!isObject(value) || isList(value)) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return false;
  return !(value instanceof Date || value instanceof Digits || isBytes(value));
}

/** Whether JSON stores a value as one of another type, as it stores a `Date` as a string, and a bigint as a number. */
export function isConverted(value: unknown): boolean {
  if (!isObject(value)) return typeof value === "bigint";
  return !isList(value) && !hasFields(value) && !(value instanceof Digits);
}

/** Whether a value consists only of data that both JSON and MessagePack read back as it was written. */
export function isPlain(value: unknown): boolean {
  if (!isObject(value)) return typeof value !== "bigint";
  return value instanceof Digits || (!isInstance(value) && !isConverted(value) && Object.values(value).every(isPlain));
}

/** Lists the parts of a value that pass a test, without looking inside them. Their paths begin with `at`. */
export function partsIn(value: unknown, test: (part: unknown) => boolean, at: Path = []): [Path, unknown][] {
  const found: [Path, unknown][] = [];
  const path = [...at];
  // A schema's transform can create a cycle, by linking an object to its parent.
  const above = new Set<unknown>();
  const visit = (part: unknown): void => {
    if (test(part)) return void found.push([[...path], part]);
    if ((!isList(part) && !hasFields(part)) || above.has(part)) return;
    above.add(part);
    for (const step of isList(part) ? part.keys() : Object.keys(part)) {
      path.push(step);
      visit(member(part, step));
      path.pop();
    }
    above.delete(part);
  };
  visit(value);
  return found;
}

export function member(value: unknown, step: string | number): unknown {
  return isObject(value) && Object.hasOwn(value, step) ? (value as Fields)[step] : undefined;
}

export function valueAt(value: unknown, path: Path): unknown {
  return path.reduce(member, value);
}

export function namesIn(...values: readonly unknown[]): string[] {
  return [...new Set(values.flatMap((value) => (hasFields(value) ? Object.keys(value) : [])))];
}

/**
 * Builds an object from `names` and their values, and leaves out those that are undefined. It uses `fromEntries`, so
 * that a field may be called `__proto__`.
 */
export function fieldsFrom(names: readonly string[], valueOf: (name: string) => unknown): Fields {
  return Object.fromEntries(
    names.map((name) => [name, valueOf(name)] as const).filter(([, value]) => value !== undefined),
  );
}

/**
 * Returns `whole` with each of `values` set at its path. An undefined value removes the field. Only the objects and
 * lists along those paths are copied, each once.
 */
export function withValues(whole: unknown, values: readonly (readonly [at: Path, value: unknown])[]): unknown {
  if (values.length === 0) return whole;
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

/** Deep equality. The order of fields makes no difference, and an undefined field counts as missing. */
export function same(a: unknown, b: unknown): boolean {
  if (a === b || Object.is(a, b)) return true;
  if (!isObject(a) || !isObject(b)) return false;
  if (isList(a)) return isList(b) && a.length === b.length && a.every((each, at) => same(each, b[at]));
  if (!hasFields(a)) return printOf(a) === printOf(b);
  return (
    hasFields(b) &&
    Object.keys(a).every((name) => same(a[name], member(b, name))) &&
    Object.keys(b).every((name) => b[name] === undefined || Object.hasOwn(a, name))
  );
}

/** Returns a canonical text of a value, which is equal for values that {@link same} finds equal. */
export function printOf(value: unknown): string {
  if (!isObject(value)) return typeof value === "string" ? JSON.stringify(value) : String(value);
  if (value instanceof Frozen) return value.print;
  if (value instanceof Digits) return String(value.toJSON());
  if (isBytes(value)) return `<${base64url(value)}>`;
  if (isList(value)) return `[${value.map(printOf).join()}]`;
  if (hasFields(value)) {
    const names = Object.keys(value).filter((name) => value[name] !== undefined);
    return `{${names
      .sort()
      .map((name) => printOf(name) + printOf(value[name]))
      .join()}}`;
  }
  if ("toJSON" in value) return printOf((value as { toJSON(): unknown }).toJSON());
  return inFull(value);
}

/**
 * Replaces each {@link Digits}, a JSON number that is held as its stored text, in a value with `numberOf(text)`,
 * because a schema would reject a `Digits`, and `JSON.stringify` would lose its digits. Only the objects and arrays
 * that contain one are copied.
 */
export function withoutDigits(value: unknown, numberOf: (text: string) => unknown): unknown {
  if (value instanceof Digits) return numberOf(value.text);
  if (!isList(value) && !hasFields(value)) return value;
  let copy: object | undefined;
  for (const name of Object.keys(value)) {
    const part = (value as Fields)[name];
    if (!isObject(part)) continue;
    const plain = withoutDigits(part, numberOf);
    if (!Object.is(plain, part)) Reflect.set((copy ??= isList(value) ? [...value] : { ...value }), name, plain);
  }
  return copy ?? value;
}
