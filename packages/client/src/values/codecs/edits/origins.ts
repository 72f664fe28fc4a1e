/**
 * Remembers where each object in a decoded value came from, so that a write can match it to its stored form even after
 * the program has modified or moved it.
 */
import { isBytes } from "../../../base/is-bytes.js";
import { toRaw } from "../../../base/reactivity.js";
import { fieldsFrom, Frozen, hasFields, isList, isObject, printOf } from "./trees.js";

/**
 * One call of a codec's `decode`: its schema, its input and its result. A later write compares the program's value with
 * that result, to find out what the program has changed.
 */
export interface Decoding {
  readonly schema: object;
  readonly bytes: Uint8Array;
  /**
   * A copy of the decoded value as it was returned. The program never gets this copy, and so cannot modify it. An
   * object such as a Map is not copied, but held as a text for comparisons ({@link Frozen}).
   */
  shown: unknown;
}

export interface Origin {
  readonly reading: Decoding;
  readonly parent: Origin | undefined;
  readonly step: string | number;
}

const origins = new WeakMap<object, Origin>();

export function originOf(value: unknown): Origin | undefined {
  return isObject(value) ? origins.get(toRaw(value)) : undefined;
}

export function noteOrigins(value: unknown, schema: object, bytes: Uint8Array): void {
  const reading: Decoding = { schema, bytes, shown: undefined };
  const noted = (part: unknown, parent: Origin | undefined, step: string | number): unknown => {
    if (!isObject(part)) return part;
    // Stop at a cycle, which a schema's transform can create by linking an object to its parent.
    const known = origins.get(part);
    for (let above = known && parent; above; above = above.parent) if (above === known) return undefined;
    const origin = { reading, parent, step };
    origins.set(part, origin);
    if (isList(part)) return part.map((each, at) => noted(each, origin, at));
    // Objects such as a Map are kept only as a text, for comparisons (`Frozen`, below). Copy a date as a real `Date`
    // instead, because it may be a default value that a later write has to store.
    if (part instanceof Date) return new Date(part);
    if (!hasFields(part)) return new Frozen(printOf(part));
    const copy = { ...part };
    for (const name of Object.keys(copy)) if (isObject(copy[name])) copy[name] = noted(copy[name], origin, name);
    return copy;
  };
  reading.shown = noted(value, undefined, "");
}

/**
 * Makes a deep copy of a value's arrays, plain objects, dates and bytes. Other objects, such as a Map or an instance of
 * a class, are shared with the original. Each copied object keeps its origin, that is, the read and the path that it
 * was decoded from. A write needs such a copy if it must wait before it encodes, because the program may modify its
 * value meanwhile.
 */
export function copyWithOrigins<T>(value: T): T {
  let copy: object;
  if (isList(value)) copy = value.map(copyWithOrigins);
  else if (value instanceof Date) copy = new Date(value);
  else if (isBytes(value)) copy = Uint8Array.prototype.slice.call(value);
  else if (!hasFields(value) || Object.getPrototypeOf(value) !== Object.prototype) return value;
  else copy = fieldsFrom(Object.keys(value), (name) => copyWithOrigins(value[name]));
  return withOriginOf(value, copy) as T;
}

/**
 * Notes that `copy` came from the same read and path as `value`, if those are known, and returns `copy`. A write
 * through a schema uses that to find the stored object which corresponds to `copy`.
 */
export function withOriginOf<T extends object>(value: unknown, copy: T): T {
  const origin = originOf(value);
  if (origin !== undefined) origins.set(copy, origin);
  return copy;
}
