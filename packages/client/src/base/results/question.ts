/** The types that describe the conflicts of a merge. They are derived from the type of the value. */

/**
 * A conflict: a path at which the merge could not choose a value. Its values are normally the stored JSON, without a
 * schema's conversions, such as from a string to a `Date`. A ConflictError has the decoded values instead if the stored
 * bytes could not be merged, as with MessagePack, or if the codec has rejected the merged value.
 */
export interface UnmergedPath<Path extends string = string, Value = unknown> {
  /**
   * A JSON Pointer. In a list that is merged by its elements' IDs, an element is named by its ID: `/lines/sku=pen/qty`
   * is the field `qty` of the element whose `sku` is `pen`. `""` is the whole value.
   */
  readonly path: Path;
  /**
   * `conflict`: several siblings changed the path. `unknown`: the siblings differ there, and it is not known which of
   * them changed it.
   */
  readonly kind: "conflict" | "unknown";
  /**
   * The path's value in the common ancestor, before the conflicting changes. `ancestor` is undefined if that value is
   * not known, and `ancestor.value` is undefined if the ancestor had nothing at the path.
   */
  readonly ancestor: { readonly value: Value | undefined } | undefined;
  /**
   * The conflicting values, the oldest first. A delete of the whole document comes before all of them. If the schema
   * rejects a document's merged value, the read returns the newest valid sibling as its value, and lists that last.
   */
  readonly candidates: readonly {
    /**
     * One conflicting value. It is undefined if the siblings that are listed in `siblings` have nothing at the path,
     * and for a delete of the whole document.
     */
    readonly value: Value;
    /**
     * Which of the key's siblings have this value, as indexes into the read's list of siblings, such as a
     * ConflictError's `siblings`. It is empty for a delete of the whole document.
     */
    readonly siblings: readonly number[];
    /**
     * When the value was set, or if that is not recorded, when its sibling was written, in milliseconds since the
     * epoch. If several siblings have it, this is the latest of their times.
     */
    readonly timestamp: number;
    /** If the cluster replicates with other clusters: the name of the cluster (site) in which the value was set. */
    readonly site?: string;
    /**
     * The option `name` of the client that set the value. It is absent if that client had no name, or if the merge
     * cannot tell which client it was.
     */
    readonly writer?: string;
  }[];
}

/**
 * A conflict in a value of type `T`. If you compare `path` with a literal, TypeScript narrows the type of the
 * conflicting values. A conflict about the order of a list has the list's path, and its conflicting values are lists of
 * element IDs. Values more than six levels deep have the type `unknown`.
 */
export type Question<T = unknown> =
  // `infer U` only renames `T`. Without it, the compiler would not accept a `ConflictError<T>` where a
  // `ConflictError<unknown>` is expected.
  [T] extends [infer U]
    ? unknown extends U
      ? UnmergedPath
      : Extract<Paths<U | undefined, "", []>, UnmergedPath>
    : never;

/**
 * The values that resolve conflicts, by path, as `decide` takes them. `undefined` removes what is at the path. The
 * compiler does not check the values for paths inside arrays and `Record` types, because such a path is typed as a
 * pattern like `/lines/${string}`, which also matches the paths below it.
 */
export type Answers<T = unknown> = {
  readonly [Q in Question<T> as Q["path"]]?: Record<never, never> extends Record<Q["path"], true>
    ? unknown
    : Q["candidates"][number]["value"];
};

/** A merged value of type `T` as it is stored, without the paths that are in conflict. */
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

/**
 * The union of an `UnmergedPath` for `Path`, whose value has the type `T`, and for every path inside that value.
 * `Depth` is a tuple whose length counts the segments of `Path`, so that `Below` can stop descending into a recursive
 * type.
 */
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
