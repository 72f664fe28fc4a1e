/**
 * One path in all versions of a merge. It has one side for each version, even for a version that lacks the path:
 *
 *     versions       { "a": 1, "b": 2 }   { "a": 3 }
 *     sides at /a    1                    3
 *     sides at /b    2                    undefined
 */
import type { VersionVector } from "../../versions/version-vector.js";
import { isJsonList, type Json } from "../values/json.js";
import { carriedBy, isEditedCandidate } from "../record/carried.js";
import { Cursor, type Above } from "../record/cursor.js";
import { coversAll } from "../record/marks.js";
import { eachEntry, type ChangeNode, type Total } from "../record/record.js";
import { ORDER, nameOfToken, type Trail } from "../record/trail.js";
import { withElementEntries } from "../sequences/keyed-lists.js";
import { identityIn, partsIn, possibleShapes, stepTo, type Parts, type Shape } from "../values/shapes.js";
import type { MergeVersion } from "../types.js";

/**
 * One version's value at a path, with what its record says about it (`at`). `index` is the version's position in the
 * list that the caller passed to the merge.
 */
export interface Side {
  readonly version: MergeVersion;
  readonly index: number;
  readonly at: Cursor;
  /** Set if this side is not a stored version, but the result of merging several sides. It lists those sides. */
  readonly group?: readonly Side[];
  /**
   * For a counter that is in conflict: the increments that were made while the conflict was open, which apply to every
   * conflicting value. `withCarriedSums` (carried-sums.ts) adds them to this side's value, and then sets this field. So
   * a side without the field may lack them.
   */
  readonly totals?: readonly Total[];
}

/**
 * A side's value, split into its fields or elements in a given way: as an object, as a set, or as a list with a certain
 * ID field. `parts` is undefined if the value cannot be split in that way.
 */
export interface Level {
  readonly at: Cursor;
  readonly parts: Parts | undefined;
  readonly above: Above;
}

/**
 * How a path is reached from the object or list that contains it. `key` is the field's name or the element's ID. It is
 * undefined for the order of a list. It is also undefined for a field or element that all versions have removed, if
 * their change records have only a digest of its name. Records keep a digest of any name that could be a secret.
 */
export interface Way {
  readonly parent: MergePath;
  readonly shape: Shape;
  readonly key: string | undefined;
  readonly isOrder: boolean;
}

export class MergePath {
  #levels: Map<Shape, readonly Level[]> | undefined;
  #keys: Map<Shape, ReadonlyMap<string, string>> | undefined;

  /** `sides` has the value of every version at this path, the oldest version first. `way` is undefined for the root. */
  constructor(
    readonly trail: Trail,
    readonly sides: readonly Side[],
    readonly way?: Way,
  ) {}

  /**
   * How the values of these sides can be split into parts that merge separately: as objects, as sets, or as lists whose
   * elements have an ID field. Undefined if no one way fits all of them.
   */
  shapeOf(sides: readonly Side[]): Shape | undefined {
    const values = sides.map(({ at }) => at.value);
    return possibleShapes(values, this.trail.rules.rule).find((shape) =>
      this.levels(shape).every(({ parts }, place) => parts !== undefined || !sides.includes(this.sides[place] as Side)),
    );
  }

  /**
   * Each side's value, split into its fields or elements, in the order of `sides`. `shape` says how to split: as an
   * object, as a set, or as a list with a certain ID field.
   */
  levels(shape: Shape): readonly Level[] {
    let levels = (this.#levels ??= new Map()).get(shape);
    if (levels === undefined)
      this.#levels.set(shape, (levels = this.sides.map((side) => levelOf(this.trail, side, shape))));
    return levels;
  }

  /** The path of the member or element with this key. At least one version must have that part. */
  below(shape: Shape, key: string): MergePath {
    const values = this.levels(shape).map(({ parts }) => parts?.get(key));
    const step = stepTo(shape, key, values.find((value) => value !== undefined) as Json);
    return this.#child(this.trail.below(step), values, { parent: this, shape, key, isOrder: false });
  }

  /**
   * The path of the member or element that a change record calls `token`. It may be a part that no version has any
   * more.
   */
  belowToken(shape: Shape, token: string): MergePath {
    const key = this.#keysByToken(shape).get(token);
    if (key !== undefined) return this.below(shape, key);
    const name = shape === "{}" ? nameOfToken(token) : undefined;
    const trail = name === undefined ? this.trail.belowToken(token) : this.trail.below(name);
    return this.#child(trail, [], { parent: this, shape, key: name, isOrder: false });
  }

  /**
   * The order of a list with ids, as a virtual child of the list. Each version's value there is the list of its
   * elements' ids.
   */
  order(shape: Shape): MergePath {
    const values = this.levels(shape).map(({ parts }) => parts && identitiesIn(parts, shape));
    return this.#child(this.trail.belowToken(ORDER), values, { parent: this, shape, key: undefined, isOrder: true });
  }

  #child(trail: Trail, values: readonly (Json | undefined)[], way: Way): MergePath {
    const levels = this.levels(way.shape);
    const isWhole = way.isOrder || way.shape === "[]";
    const sides = this.sides.map(({ version, index }, place) => {
      const { at, above } = levels[place] as Level;
      const node: ChangeNode | undefined = at.node?.children?.get(trail.token);
      return { version, index, at: new Cursor(values[place], node, above, isWhole) };
    });
    return new MergePath(trail, sides, way);
  }

  #keysByToken(shape: Shape): ReadonlyMap<string, string> {
    const known = (this.#keys ??= new Map()).get(shape);
    if (known !== undefined) return known;
    const all = new Map(this.levels(shape).flatMap(({ parts }) => [...(parts ?? [])]));
    const keys = new Map([...all].map(([key, part]) => [this.trail.below(stepTo(shape, key, part)).token, key]));
    this.#keys.set(shape, keys);
    return keys;
  }
}

function levelOf(trail: Trail, { at: whole, version }: Side, shape: Shape): Level {
  const parts = partsIn(whole.value, shape);
  // `shape` says how the merge splits the value: as an object, as a set, or as a list with a certain ID field. `parts`
  // is undefined if this version's value does not fit that. Its change record then says nothing about the single fields
  // or elements, so they all get the same marks, as an upper bound of their last changes:
  // - A list that does not fit, for example because its IDs are not unique, may still contain any element. The bound is
  //   the version's own write.
  // - Any other value, such as a number, has had no fields or elements since it was set. The bound is the value's own
  //   marks.
  const marks = isJsonList(whole.value) ? [version.dot] : undefined;
  const at = parts === undefined ? whole.bounded(marks ?? whole.marks) : withElementEntries(trail, whole, shape);
  return { at, parts, above: at.forParts };
}

export function identitiesIn(parts: Parts, shape: Shape): Json[] {
  return Array.from(parts.values(), (element) => identityIn(element, shape) as Json);
}

/** Whether `side` has seen all changes that `other` has at and below the path. */
export function hasSeen(side: Side, other: Side): boolean {
  return coversAll(side.version.clock, other.at.marks);
}

/**
 * Whether the side's record proves a change, at or below this path, that the clock does not cover. Entries that are
 * only upper bounds do not count.
 */
export function hasUnseenEntry({ at }: Side, clock: VersionVector): boolean {
  let isFound = false;
  eachEntry(at.node, ({ isExact, marks }) => (isFound ||= isExact && !coversAll(clock, marks)));
  return isFound;
}

/**
 * Whether the side's value is a conflicting value that a write has stored again, to keep its conflict open. It stops
 * being one when a write that saw no conflict here changes one of its parts.
 */
export function isCarrier({ at: { node } }: Side): boolean {
  return carriedBy(node?.entry) !== undefined && (node?.children === undefined || isEditedCandidate(node.entry));
}
