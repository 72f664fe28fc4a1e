/** The types of a query's filter and paths, which follow from the type of the documents. */

type Scalar = string | number | bigint | boolean | null | undefined | Date | Uint8Array;

/** Paths that are deeper than five fields are not checked. */
type PathsBelow<T, Above extends unknown[]> = unknown extends T
  ? string
  : T extends Scalar
    ? never
    : Above["length"] extends 5
      ? string
      : T extends readonly (infer Element)[]
        ? `${number}` | `${number}.${PathsBelow<Element, [...Above, 0]>}`
        : { [Name in keyof T & string]-?: Name | `${Name}.${PathsBelow<T[Name], [...Above, 0]>}` }[keyof T & string];

/** A path of `T` with dots, such as `customer.city`, or any JSON Pointer, which is not checked. */
export type Path<T = unknown> = PathsBelow<T, []> | `/${string}`;

type Member<T, Name> = unknown extends T
  ? unknown
  : T extends readonly (infer Element)[]
    ? Element
    : Name extends keyof T
      ? T[Name]
      : never;

/** The type of the value at a path. */
export type ValueAt<T, At> = At extends `/${string}`
  ? unknown
  : At extends `${infer Name}.${infer Rest}`
    ? ValueAt<Member<T, Name>, Rest>
    : Member<T, At>;

type Ordered<V> = V extends string
  ? string
  : V extends number | bigint
    ? number | bigint
    : V extends Date | boolean
      ? V
      : never;
type ElementOf<V> = V extends readonly (infer Element)[] ? Element : never;
/** `null` also stands for a missing value. */
type Equal<V> = Exclude<V, undefined> | null;

/** The conditions on one value. All that are given must hold. */
export interface Operators<V> {
  readonly $eq?: Equal<V>;
  readonly $ne?: Equal<V>;
  readonly $in?: readonly Equal<V>[];
  readonly $nin?: readonly Equal<V>[];
  /** Like the other bounds, it matches only values of its own type. */
  readonly $gt?: Ordered<V>;
  readonly $gte?: Ordered<V>;
  readonly $lt?: Ordered<V>;
  readonly $lte?: Ordered<V>;
  readonly $exists?: boolean;
  readonly $beginsWith?: V extends string | Date ? string : never;
  /** The array has each of these elements. */
  readonly $all?: readonly ElementOf<V>[];
  /** One element of the array meets all of these conditions. */
  readonly $elemMatch?: [ElementOf<V>] extends [Scalar] ? Operators<ElementOf<V>> : Where<ElementOf<V>>;
  readonly $size?: V extends readonly unknown[] ? number : never;
  readonly $not?: Operators<V>;
}

type Condition<V> = unknown extends V ? unknown : Equal<V> | Operators<V>;

interface Logical<T> {
  readonly $and?: readonly Where<T>[];
  readonly $or?: readonly Where<T>[];
  readonly $nor?: readonly Where<T>[];
  readonly $not?: Where<T>;
  readonly [pointer: `/${string}`]: unknown;
}

/** A filter: a value or operators for each path, such as `{ status: { $in: ["open"] }, "customer.city": "Rome" }`. */
export type Where<T = unknown> =
  string extends PathsBelow<T, []>
    ? Readonly<Record<string, unknown>>
    : { readonly [At in PathsBelow<T, []>]?: Condition<ValueAt<T, At>> } & Logical<T>;

type Head<At> = At extends `${infer Name}.${string}` ? Name : At;
type Below<At, Name> = At extends `${Name & string}.${infer Rest}` ? Rest : never;

/** The part of `T` that the option `fields` chooses. A path into an array takes the whole array. */
export type Chosen<T, At> = unknown extends T
  ? Record<string, unknown>
  : [Extract<At, `/${string}`>] extends [never]
    ? T extends Scalar | readonly unknown[]
      ? T
      : {
          [Name in keyof T as Name extends Head<At> ? Name : never]: Name extends At
            ? Stored<T[Name]>
            : Chosen<T[Name], Below<At, Name>>;
        }
    : Record<string, unknown>;

/** Chosen fields skip the schema, and so come as JSON has them. */
type Stored<T> = T extends Date ? string : T extends object ? { [Name in keyof T]: Stored<T[Name]> } : T;
