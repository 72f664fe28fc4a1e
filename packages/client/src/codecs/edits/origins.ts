/** Notes where each object of a decoded value came from, so that a write recognises it after the program has modified or moved it. */
import { isBytes } from "../../base/is-bytes.js";
import { toRaw } from "../../base/reactivity.js";
import { fieldsFrom, Frozen, hasFields, isList, isObject, printOf } from "./trees.js";

/** One call of `decode`. */
export interface Decoding {
  readonly schema: object;
  readonly bytes: Uint8Array;
  /** A copy of what the program got. */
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
    // A transform may link an object to its parent.
    const known = origins.get(part);
    for (let above = known && parent; above; above = above.parent) if (above === known) return undefined;
    const origin = { reading, parent, step };
    origins.set(part, origin);
    if (isList(part)) return part.map((each, at) => noted(each, origin, at));
    // A date stays one, because an edit stores it if it is a default.
    if (part instanceof Date) return new Date(part);
    if (!hasFields(part)) return new Frozen(printOf(part));
    const copy = { ...part };
    for (const name of Object.keys(copy)) if (isObject(copy[name])) copy[name] = noted(copy[name], origin, name);
    return copy;
  };
  reading.shown = noted(value, undefined, "");
}

/** For a write that must wait before it encodes, while the program may go on modifying its value. */
export function copyWithOrigins<T>(value: T): T {
  let copy: object;
  if (isList(value)) copy = value.map(copyWithOrigins);
  else if (value instanceof Date) copy = new Date(value);
  else if (isBytes(value)) copy = Uint8Array.prototype.slice.call(value);
  else if (!hasFields(value) || Object.getPrototypeOf(value) !== Object.prototype) return value;
  else copy = fieldsFrom(Object.keys(value), (name) => copyWithOrigins(value[name]));
  return withOriginOf(value, copy) as T;
}

/** Notes that `copy` stands for `value`. */
export function withOriginOf<T extends object>(value: unknown, copy: T): T {
  const origin = originOf(value);
  if (origin !== undefined) origins.set(copy, origin);
  return copy;
}
