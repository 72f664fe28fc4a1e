/**
 * Declares the fields (*members*, in Amazon's term) of a request with their types, bounds and enums, and validates a
 * request against that declaration. Like Amazon, it reports violated constraints together in one message, in the order
 * in which the fields are declared. The message has at most ten, and only those of the table's name if that is invalid.
 */
import { echo, invalid } from "./errors.js";
import { asArray, asBoolean, asNumber, asObject, asString, type JsonObject, setOwn } from "./json.js";

export interface Shape<T> {
  /**
   * Validates one JSON value of a request, and returns it typed. A violated constraint, such as a length, is normally
   * only recorded in `reading`, so that one error can list several. A wrong JSON type throws at once, and so does a
   * problem that has a message of its own, such as `missing`.
   */
  read(json: unknown, reading: ShapeCheck): T;
  readonly required?: boolean;
  /** The message for when this field is missing, if Amazon has a special one. */
  readonly missing?: string;
}

/** The TypeScript type of the value that a `Shape`, the validator of a request field, returns. */
export type Read<S> = S extends Shape<infer T> ? T : never;

export interface Bounds {
  readonly min?: number;
  readonly max?: number;
  /**
   * Selects the short form of the error for a violated bound, which Amazon uses for a few fields. It leaves the value
   * out, and spells field names as the request does (`Limit`), and not with a lower-case first letter.
   */
  readonly isTerse?: boolean;
}

const VIOLATIONS_MAX = 10;
/** How many elements of one list or map an error message quotes. */
const SHOWN_MAX = 200;
/**
 * When an error message quotes an invalid list or map, this is the most values that are formatted, counted over all
 * levels. It only saves work: the text of this many values is longer than what `echo` keeps of a quote anyway.
 */
const SHOWN_PARTS_MAX = 8192;
/**
 * The limit for the elements of all lists and maps in a request, apart from those inside items and attribute values. It
 * has room for all the parameters that a transaction of a hundred PartiQL statements of the maximum length can use.
 */
const ELEMENTS_MAX = 409_600;

/**
 * The state of validating one request: the current path, and the violations found so far. The path becomes text only
 * when a constraint is violated.
 */
export class ShapeCheck {
  readonly path: (string | number | { readonly name: string; readonly inMessages: string })[] = [];
  readonly violations: string[] = [];
  #elements = 0;

  /**
   * Records that `json`, the request field being validated, violates a constraint. Violations beyond `VIOLATIONS_MAX`
   * are dropped. `constraint` is Amazon's text for it, such as "Member must not be null".
   */
  violated(json: unknown, constraint: string, isTerse = false): void {
    if (this.violations.length === VIOLATIONS_MAX) return;
    const value = isTerse ? "" : json === undefined || json === null ? "null " : `'${echo(shown(json, 0))}' `;
    const steps = this.path.map((step) => (typeof step !== "object" ? step : isTerse ? step.name : step.inMessages));
    this.violations.push(`Value ${value}at '${echo(steps.join("."))}' failed to satisfy constraint: ${constraint}`);
  }

  bound(json: unknown, measure: "length" | "value", actual: number, { min, max, isTerse }: Bounds): void {
    if (min !== undefined && actual < min) this.violated(json, atLeast(measure, min), isTerse);
    if (max !== undefined && actual > max) this.violated(json, atMost(measure, max), isTerse);
  }

  /** Reads an element of a list or a map. `place` is its key, or its index counted from 1 as in Amazon's messages. */
  element<T>(shape: Shape<T>, json: unknown, place: string | number): T {
    if (++this.#elements > ELEMENTS_MAX)
      throw invalid(`The lists and maps of the request have more than ${ELEMENTS_MAX} elements`);
    this.path.push(place, "member");
    let value: T | undefined;
    if (json === null) this.violated(json, NOT_NULL);
    else value = shape.read(json, this);
    this.path.pop();
    this.path.pop();
    // `value` is undefined only after a violation, and `readRequest` then throws instead of returning it. So the cast
    // is safe for its callers, but a validator that looks at the elements of a list must allow for undefined.
    return value as T;
  }
}

const NOT_NULL = "Member must not be null";
export const atLeast = (measure: string, min: number): string =>
  `Member must have ${measure} greater than or equal to ${min}`;
export const atMost = (measure: string, max: number): string =>
  `Member must have ${measure} less than or equal to ${max}`;
export const matching = (pattern: string): string => `Member must satisfy regular expression pattern: ${pattern}`;

/**
 * Formats a value as Java prints it, which is how Amazon's messages quote it. Parts that are too deep or too long are
 * left out.
 */
function shown(json: unknown, depth: number, left = { parts: SHOWN_PARTS_MAX }): string {
  if (left.parts-- <= 0) return "";
  if (json === null || typeof json !== "object") return String(json);
  if (depth === 6) return "...";
  if (Array.isArray(json))
    return `[${json
      .slice(0, SHOWN_MAX)
      .map((each) => shown(each, depth + 1, left))
      .join(", ")}]`;
  const members = Object.keys(json)
    .slice(0, SHOWN_MAX)
    .map((name) => `${name}=${shown((json as JsonObject)[name], depth + 1, left)}`);
  return `{${members.join(", ")}}`;
}

/**
 * Validates a request, and returns those of the declared fields that it has. Throws a SerializationException or a
 * ValidationException.
 */
export function readRequest<T>(shape: Shape<T>, json: unknown): T {
  const reading = new ShapeCheck();
  const request = shape.read(json, reading);
  if (reading.violations.length === 0) return request;
  // If the table's name is invalid, only that is reported, because Amazon checks it before everything else.
  const ofName = reading.violations.filter((violation) => violation.includes(" at 'tableName' failed "));
  const found = ofName.length > 0 ? ofName : reading.violations;
  throw invalid(`${found.length} validation error${found.length === 1 ? "" : "s"} detected: ${found.join("; ")}`);
}

export const required = <T>(shape: Shape<T>): Shape<T> & { readonly required: true } => ({
  read: (json, reading) => shape.read(json, reading),
  required: true,
});

export const boolean: Shape<boolean> = { read: asBoolean };

export const double: Shape<number> = { read: (json) => asNumber(json, "Double") };

export const integer = (bounds: Bounds = {}): Shape<number> => ({
  read(json, reading) {
    const value = Math.trunc(asNumber(json, "Integer"));
    reading.bound(value, "value", value, bounds);
    return value;
  },
});

/**
 * Creates the validator for a string field of a request. The pattern in `limits` must match the whole text, and is
 * shown in the error message as it is written.
 */
export function text(limits: Bounds & { readonly pattern?: string } = {}): Shape<string> {
  const { pattern } = limits;
  const expression = new RegExp(`^(?:${pattern})$`);
  return {
    read(json, reading) {
      const value = asString(json);
      if (pattern !== undefined && !expression.test(value)) reading.violated(value, matching(pattern));
      reading.bound(value, "length", value.length, limits);
      return value;
    },
  };
}

/**
 * Creates the validator for a string field that must have one of these values. Its error message lists them in the
 * given order.
 */
export const oneOf = <const T extends string>(...values: readonly T[]): Shape<T> => ({
  read(json, reading) {
    const value = asString(json) as T;
    if (!values.includes(value)) reading.violated(value, `Member must satisfy enum value set: [${values.join(", ")}]`);
    return value;
  },
});

export const list = <T>(element: Shape<T>, bounds: Bounds = {}): Shape<T[]> => ({
  read(json, reading) {
    const elements = asArray(json);
    reading.bound(json, "length", elements.length, bounds);
    if (elements.length > (bounds.max ?? Infinity)) return [];
    return elements.map((each, index) => reading.element(element, each, index + 1));
  },
});

type Lengths = Required<Pick<Bounds, "min" | "max">>;

export interface MapLimits extends Bounds {
  /**
   * The validator for the map's keys, with the texts of all its constraints, because Amazon's message lists them all,
   * and not only the violated one.
   */
  readonly keys?: Shape<string> & { readonly constraints: readonly string[] };
  /** For a map of lists: the bounds of each list's length. */
  readonly lengths?: Lengths;
}

export const map = <T>(element: Shape<T>, limits: MapLimits = {}): Shape<Record<string, T>> => ({
  read(json, reading) {
    const object = asObject(json);
    const names = Object.keys(object);
    const { keys, lengths } = limits;
    reading.bound(json, "length", names.length, limits);
    if (names.length > (limits.max ?? Infinity)) return {};
    if (keys !== undefined && !names.every((name) => fits(keys, name))) {
      reading.violated(json, `Map keys must satisfy constraint: [${keys.constraints.join(", ")}]`);
    }
    if (lengths !== undefined && !names.every((name) => isWithin(asArray(object[name] ?? []).length, lengths))) {
      const constraints = `${atMost("length", lengths.max)}, ${atLeast("length", lengths.min)}`;
      reading.violated(json, `Map value must satisfy constraint: [${constraints}]`);
    }
    const result: Record<string, T> = {};
    for (const name of names) setOwn(result, name, reading.element(element, object[name], name));
    return result;
  },
});

const isWithin = (value: number, { min, max }: Lengths): boolean => value >= min && value <= max;

function fits(shape: Shape<unknown>, json: unknown): boolean {
  const reading = new ShapeCheck();
  shape.read(json, reading);
  return reading.violations.length === 0;
}

type Members = Readonly<Record<string, Shape<unknown>>>;
type RequiredNames<M> = { [Name in keyof M]: M[Name] extends { required: true } ? Name : never }[keyof M];

/**
 * The TypeScript type of the object that the validator `structure(members)` returns. Fields that are not marked as
 * required are optional in it.
 */
export type Structure<M> = { readonly [Name in RequiredNames<M>]: Read<M[Name]> } & {
  readonly [Name in Exclude<keyof M, RequiredNames<M>>]?: Read<M[Name]>;
};

/**
 * Creates the validator for a JSON object, from a validator for each of its fields. Unknown fields are ignored, and
 * `null` counts as absent.
 */
export function structure<M extends Members>(members: M): Shape<Structure<M>> {
  const declared = Object.entries(members).map(([name, shape]) => ({
    name,
    shape,
    inMessages: name.charAt(0).toLowerCase() + name.slice(1),
  }));
  return {
    read(json, reading) {
      const object = asObject(json);
      const result: Record<string, unknown> = {};
      for (const step of declared) {
        const { name, shape } = step;
        const member = object[name] ?? null;
        if (member === null && shape.required !== true) continue;
        if (member === null && shape.missing !== undefined) throw invalid(shape.missing);
        reading.path.push(step);
        if (member === null) reading.violated(member, NOT_NULL);
        else result[name] = shape.read(member, reading);
        reading.path.pop();
      }
      return result as Structure<M>;
    },
  };
}
