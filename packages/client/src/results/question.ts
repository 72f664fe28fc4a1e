/** The types of what a merge could not decide, derived from the type of the value. */

/** A path that the merge could not decide. Its values are as they are stored: no schema has converted them. */
export interface UnmergedPath<Path extends string = string, Value = unknown> {
  /** A JSON Pointer, in which an element of a list is named by its identity: `/lines/sku=pen/qty`. "" is the whole value. */
  readonly path: Path;
  /** `conflict`: several siblings changed it. `unknown`: they differ, and it is not known which of them changed it. */
  readonly kind: "conflict" | "unknown";
  /** What stood there before; undefined if that is not known. */
  readonly ancestor: { readonly value: Value | undefined } | undefined;
  /** The different values, the oldest first. A delete of the whole document comes before them. */
  readonly candidates: readonly {
    /** Undefined if these siblings have nothing there. */
    readonly value: Value;
    /** Places in the list of the key's siblings. */
    readonly siblings: readonly number[];
    /** When the value was set, in milliseconds since the epoch. */
    readonly timestamp: number;
    /** In a linked bucket: the site at which it was set. */
    readonly site?: string;
    /** The `name` of the client that set it, if that had one. */
    readonly writer?: string;
  }[];
}

/**
 * An open path of a `T`. Comparing `path` narrows the values of the candidates. A question about the order of a list
 * has the list's path, and lists of identities as candidates. Values more than six levels deep are `unknown`.
 */
export type Question<T = unknown> =
  // Without `infer`, the compiler would not take a `ConflictError<T>` for a `ConflictError<unknown>`.
  [T] extends [infer U]
    ? unknown extends U
      ? UnmergedPath
      : Extract<Paths<U | undefined, "", []>, UnmergedPath>
    : never;

/**
 * The values that shall stand, by path; `undefined` removes what is there. Values inside lists and records are not
 * checked by the compiler, because their patterns overlap.
 */
export type Answers<T = unknown> = {
  readonly [Q in Question<T> as Q["path"]]?: Record<never, never> extends Record<Q["path"], true>
    ? unknown
    : Q["candidates"][number]["value"];
};

/** A `T` as it is stored, without its open paths. */
export type PartlyMerged<T> = [T] extends [infer U] ? Partly<U> : never;

type Partly<T> = unknown extends T
  ? unknown
  : T extends Leaf
    ? AsStored<T>
    : T extends readonly (infer Element)[]
      ? Partly<Element>[]
      : { [Name in keyof T]?: Partly<T[Name]> };

type Leaf = string | number | bigint | boolean | null | undefined | Date | Uint8Array;

type AsStored<T> = T extends Date ? T | string : T;

type Order<T> = T extends readonly (infer Element)[] ? (Element extends Leaf ? never : (string | number)[]) : never;

/** `Depth` has one entry for each level above, which ends the walk through a recursive type. */
type Paths<T, Path extends string, Depth extends 0[]> =
  | UnmergedPath<Path, AsStored<T> | Order<T>>
  | (unknown extends T ? UnmergedPath<`${Path}/${string}`> : Below<T, Path, Depth>);

type Below<T, Path extends string, Depth extends 0[]> = T extends Leaf
  ? never
  : Depth["length"] extends 6
    ? UnmergedPath<`${Path}/${string}`>
    : T extends readonly (infer Element)[]
      ? Paths<Element | undefined, `${Path}/${string}`, [...Depth, 0]>
      : Members<T, keyof T, Path, [...Depth, 0]>;

type Members<T, Name extends keyof T, Path extends string, Depth extends 0[]> = Name extends string | number
  ? Paths<T[Name] | (string extends keyof T ? undefined : never), `${Path}/${Escaped<`${Name}`>}`, Depth>
  : never;

type Escaped<Name extends string> = Name extends `${infer Start}~${infer Rest}`
  ? `${Escaped<Start>}~0${Escaped<Rest>}`
  : Name extends `${infer Start}/${infer Rest}`
    ? `${Start}~1${Escaped<Rest>}`
    : Name;
