/** One path in all versions of a merge. */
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

/** The path in one version. `index`: the version's place in the list that the caller passed. */
export interface Side {
  readonly version: MergeVersion;
  readonly index: number;
  readonly at: Cursor;
  /** If the value is a merge: the sides whose changes it has. */
  readonly group?: readonly Side[];
  /** If the value is a number: the increments beside its question, once it has all of them. */
  readonly totals?: readonly Total[];
}

/** A side's value taken apart. `parts` is undefined if it has another shape. */
export interface Level {
  readonly at: Cursor;
  readonly parts: Parts | undefined;
  readonly above: Above;
}

/** How a path is reached from its parent: by the key of a part, or, without one, as a part that no version has. */
export interface Way {
  readonly parent: MergePath;
  readonly shape: Shape;
  readonly key: string | undefined;
  readonly isOrder: boolean;
}

export class MergePath {
  #levels: Map<Shape, readonly Level[]> | undefined;
  #keys: Map<Shape, ReadonlyMap<string, string>> | undefined;

  /** `sides`: of all versions, the oldest first. */
  constructor(
    readonly trail: Trail,
    readonly sides: readonly Side[],
    readonly way?: Way,
  ) {}

  /** The shape that the values of these sides have; undefined if they can only be compared as wholes. */
  shapeOf(sides: readonly Side[]): Shape | undefined {
    const values = sides.map(({ at }) => at.value);
    return possibleShapes(values, this.trail.rules.rule).find((shape) =>
      this.levels(shape).every(({ parts }, place) => parts !== undefined || !sides.includes(this.sides[place] as Side)),
    );
  }

  /** One for each side. */
  levels(shape: Shape): readonly Level[] {
    let levels = (this.#levels ??= new Map()).get(shape);
    if (levels === undefined)
      this.#levels.set(shape, (levels = this.sides.map((side) => levelOf(this.trail, side, shape))));
    return levels;
  }

  /** The part with this key, which at least one version has. */
  below(shape: Shape, key: string): MergePath {
    const values = this.levels(shape).map(({ parts }) => parts?.get(key));
    const step = stepTo(shape, key, values.find((value) => value !== undefined) as Json);
    return this.#child(this.trail.below(step), values, { parent: this, shape, key, isOrder: false });
  }

  /** The part that a record names. */
  belowToken(shape: Shape, token: string): MergePath {
    const key = this.#keysByToken(shape).get(token);
    if (key !== undefined) return this.below(shape, key);
    const name = shape === "{}" ? nameOfToken(token) : undefined;
    const trail = name === undefined ? this.trail.belowToken(token) : this.trail.below(name);
    return this.#child(trail, [], { parent: this, shape, key: name, isOrder: false });
  }

  /** The order of a keyed list, as one more part: a list of identities. */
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
  // A list that can't be taken apart says nothing about single elements. Any other value says that there are none.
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

/** Whether the record names a change, at or below the path, that the clock does not cover. */
export function hasUnseenEntry({ at }: Side, clock: VersionVector): boolean {
  let isFound = false;
  eachEntry(at.node, ({ isExact, marks }) => (isFound ||= isExact && !coversAll(clock, marks)));
  return isFound;
}

/** Whether the side's value is a carried candidate, of which no write has changed a part after its question had gone. */
export function isCarrier({ at: { node } }: Side): boolean {
  return carriedBy(node?.entry) !== undefined && (node?.children === undefined || isEditedCandidate(node.entry));
}
