/**
 * Finds the parts of a value that encoding would silently change. For example, both JSON and MessagePack turn a Map
 * into `{}`, and JSON turns NaN into null.
 */
import { isBytes } from "../../base/is-bytes.js";
import { roundedBy, type ReadNumbers } from "./rounded.js";

/**
 * What JSON or MessagePack does with an object that is not an array. It writes the object's fields, or turns it into
 * something else, which `into` describes. `kept` means that the object may be written without a further check, like
 * bytes in MessagePack, or a date in JSON if there is a schema that can convert it back.
 */
type Fate = "fields" | "kept" | { readonly into: string };

export interface Format {
  readonly name: string;
  readonly keepsNaN: boolean;
  /**
   * Whether bigints that fit a JavaScript number may be written, although they are read back as numbers. Otherwise a
   * write rejects them. This flag does not affect larger bigints.
   */
  readonly keepsBigint?: boolean;
  /**
   * If the write replaces a value in which a read had to round a number: the stored texts of that value's numbers. They
   * let the check detect that a rounded number would be stored.
   */
  readonly read?: ReadNumbers;
  readonly fateOf: (value: object) => Fate;
}

/**
 * Describes which values JSON preserves, for the check that rejects a write of any other. `takesToJson` allows objects
 * with a `toJSON` method, and `keepsBigint` allows bigints that would be read back as numbers.
 */
export function jsonFormat(takesToJson: boolean, keepsBigint: boolean): Format {
  const fateWithToJson: Fate = takesToJson ? "kept" : { into: "the result of its toJSON method" };
  return {
    name: "JSON",
    keepsNaN: false,
    keepsBigint,
    fateOf: (value) => ("toJSON" in value && typeof value.toJSON === "function" ? fateWithToJson : fateOfFields(value)),
  };
}

export const msgpackFormat: Format = {
  name: "MessagePack",
  keepsNaN: true,
  fateOf: (value) => {
    if (isBytes(value)) return "kept";
    if (ArrayBuffer.isView(value)) return { into: "bytes" };
    if (value instanceof Date) return Number.isNaN(value.getTime()) ? { into: "another date" } : "kept";
    return fateOfFields(value);
  },
};

/**
 * Says what JSON or MessagePack does with an object for which it has no encoding of its own. A plain object or an
 * instance of a program's own class is written field by field. Built-in classes such as Map do not hold their content
 * in fields, so it would be lost.
 */
function fateOfFields(value: object): Fate {
  return Object.prototype.toString.call(value) === "[object Object]" ? "fields" : { into: "an empty object" };
}

/**
 * @throws TypeError if encoding `value` in this format would change a part of it, or would store a number that a read
 * has rounded and whose digits cannot be restored. The message names that part.
 */
export function refuseChange(format: Format, value: unknown, read: ReadNumbers | undefined): void {
  const change = changeBy(read instanceof Map ? { ...format, read } : format, value);
  if (change !== undefined) throw new TypeError(change(""));
}

/**
 * Builds the error message for a part of a value that encoding as JSON or MessagePack would silently change, such as a
 * Map that becomes `{}`. `place` is the part's path in the value. It is a function so that no path has to be built for
 * the parts that are fine.
 */
type Change = (place: string) => string;

/**
 * Finds the first part of `value` that the format would change, or that is a rounded number whose stored digits cannot
 * be restored. Undefined if there is none. Fields that are undefined are allowed, although they are left out. Call it
 * only after the value was encoded, because this function does not detect cycles, and encoding does.
 */
function changeBy(format: Format, value: unknown): Change | undefined {
  switch (typeof value) {
    case "string":
    case "boolean":
      return undefined;
    case "number":
      return changeOfNumber(format, value);
    case "bigint":
      if (format.keepsBigint === true || !Number.isSafeInteger(Number(value))) return undefined;
      return (place) =>
        `the bigint${place && ` at ${place}`} would be read as a number: convert it first, or use the option bigint: true`;
    case "object":
      if (value === null) return undefined;
      return Array.isArray(value) ? changeOfList(format, value) : changeOfObject(format, value);
    default:
      return changed(format, value, "nothing");
  }
}

function changeOfNumber(format: Format, value: number): Change | undefined {
  const stored = roundedBy(value, format.read);
  if (stored !== undefined) return rounded(stored, value);
  return format.keepsNaN || Number.isFinite(value) ? undefined : changed(format, value, "null");
}

function changeOfList(format: Format, list: readonly unknown[]): Change | undefined {
  for (let at = 0; at < list.length; at++) {
    const change = list[at] === undefined ? changed(format, undefined, "null") : changeBy(format, list[at]);
    if (change !== undefined) return within(at, change);
  }
  return undefined;
}

function changeOfObject(format: Format, value: object): Change | undefined {
  const fate = format.fateOf(value);
  if (fate === "kept") return undefined;
  if (fate !== "fields") return changed(format, value, fate.into);
  for (const name of Object.keys(value)) {
    const field = (value as Record<string, unknown>)[name];
    const change = field === undefined ? undefined : changeBy(format, field);
    if (change !== undefined) return within(name, change);
  }
  return undefined;
}

function within(step: string | number, change: Change): Change {
  return (place) => change(typeof step === "number" ? `${place}[${step}]` : `${place && `${place}.`}${step}`);
}

function rounded(stored: string, value: number): Change {
  return (place) =>
    `the stored number ${stored} was rounded when it was read, and would become ${value}${place && ` at ${place}`}: change such a value with bytes()`;
}

function changed(format: Format, value: unknown, into: string): Change {
  const hint = format !== msgpackFormat && isKeptByMsgpack(value) ? ", or use msgpack() or a schema" : "";
  return (place) =>
    `${format.name} would turn the ${nameOf(value)}${place && ` at ${place}`} into ${into}: convert it first${hint}`;
}

function isKeptByMsgpack(value: unknown): boolean {
  if (typeof value === "object" && value !== null) return msgpackFormat.fateOf(value) === "kept";
  return typeof value === "number";
}

function nameOf(value: unknown): string {
  if (typeof value === "object" && value !== null) return value.constructor?.name ?? "object";
  return typeof value === "number" ? String(value) : typeof value;
}
