/**
 * One path in one version: its value, and what the version's record says about it. Most paths have no entry, so a
 * cursor also keeps what it has inherited from the entries above.
 *
 *     record   ""  marks A1      /address/city  marks B1
 *
 *     cursor at /name      ownMarks A1   marks A1
 *     cursor at /address   ownMarks A1   marks A1, B1
 */
import { isJsonList, isJsonNumber, isJsonObject, parseJson, type Json } from "../values/json.js";
import { addDecimals, decimalIn, isAddable, type Decimal } from "../values/decimal.js";
import type { PathRule } from "../values/rules.js";
import type { Shape } from "../values/shapes.js";
import { birthOf, bornAt } from "./births.js";
import { isEditedCandidate } from "./carried.js";
import { NO_MARKS, unionOf, type Marks } from "./marks.js";
import { NO_RECEIPTS } from "./receipts.js";
import { boundOf, eachEntry, leafOf, type ChangeNode, type PathEntry, type Tally } from "./record.js";

/** What the entries above a path say about it. */
export interface Above {
  /** The nearest entry above the path. */
  readonly entry: PathEntry;
  /** Covers the removals of the paths below it. */
  readonly removals: Marks;
  /** Set if the parent's removals are shallow. Then this, and not `removals`, covers a removal of the path itself. */
  readonly gone?: Marks;
}

export class Cursor {
  #marks: Marks | undefined;

  /** `isWhole`: the value has no parts, even if it is a list or an object. Elements of sets are such values. */
  constructor(
    readonly value: Json | undefined,
    readonly node: ChangeNode | undefined,
    readonly above: Above,
    readonly isWhole = false,
  ) {}

  static root(value: Json | undefined, node: ChangeNode): Cursor {
    return new Cursor(value, node, { entry: node.entry as PathEntry, removals: NO_MARKS });
  }

  /** The path's own entry, or else the nearest above it. */
  get entry(): PathEntry {
    return this.node?.entry ?? this.above.entry;
  }

  /** Covers the changes of this path and of the paths below it that have no entries. */
  get ownMarks(): Marks {
    const { value, above } = this;
    const own = this.node?.entry;
    if (value === undefined) return own?.marks ?? above.gone ?? above.removals;
    if (this.isWhole || own?.isExact === true || (!isJsonObject(value) && !isJsonList(value))) return this.entry.marks;
    return unionOf([this.entry.marks, own?.removals ?? NO_MARKS, above.removals]);
  }

  /** Covers all changes at and below this path. */
  get marks(): Marks {
    if (this.#marks !== undefined) return this.#marks;
    const all = [this.ownMarks];
    this.node?.children?.forEach((child) => eachEntry(child, ({ marks, removals }) => all.push(marks, removals)));
    return (this.#marks = unionOf(all));
  }

  /** The stamp of the last change at or below this path. An edit of a carried candidate does not make it newer. */
  get stamp(): number {
    let { stamp } = this.entry;
    if (isEditedCandidate(this.node?.entry)) return stamp;
    eachEntry(this.node, (entry) => (stamp = Math.max(stamp, entry.stamp)));
    return stamp;
  }

  /** What the children of this path inherit. */
  get forParts(): Above {
    const own = this.node?.entry;
    const { entry, removals, gone } = this.above;
    if (own === undefined) return gone === undefined ? this.above : { entry, removals };
    const all = unionOf([removals, own.removals]);
    if (own.isShallow !== true) return { entry: own, removals: all };
    return { entry: own, removals: unionOf([removals, own.marks]), gone: all };
  }

  /**
   * A cursor with which the value can be split in this shape. If the record has split it in another shape, its children
   * do not match these parts, and are replaced by one upper bound.
   */
  shaped(shape: Shape): Cursor {
    return this.node?.children === undefined || this.node.shape === shape ? this : this.bounded(this.marks);
  }

  /** A cursor for the same value, whose record says only that nothing in it has changed after `marks`. */
  bounded(marks: Marks): Cursor {
    return new Cursor(this.value, leafOf(boundOf(marks, marks, this.stamp)), this.above);
  }

  /** For the rule `sum`. Without a stored tally, the last change is counted if the value before it is known. */
  get tally(): Tally {
    const { value, entry } = this;
    const own = this.node?.entry;
    if (own?.tally !== undefined) return own.tally;
    const assigned = entry.tally?.assigned;
    if (assigned !== undefined && isCountable(value)) return { base: this.marks, totals: [], assigned };
    const [dot] = entry.marks;
    const [earlier] = entry.earlier;
    const parsed = own !== undefined && earlier?.kept.kind === "plain" ? parseJson(earlier.kept.json) : undefined;
    const before = earlier?.kept.kind === "absent" ? 0 : parsed?.ok === true ? parsed.value : undefined;
    if (dot === undefined || earlier === undefined || !isCountable(value) || !isCountable(before)) {
      return { base: this.marks, totals: [] };
    }
    return {
      base: earlier.since,
      totals: [{ dot, from: dot.n, sum: addDecimals(value, before, -1), stamp: entry.stamp, receipts: NO_RECEIPTS }],
    };
  }
}

/** An entry for a path that has a value and no entry, which says what the path has inherited so far. */
export function entryFrom({ entry }: Above): PathEntry {
  const { marks, stamp, earlier } = entry;
  const isCreated = earlier[0]?.kept.kind === "absent";
  if (isCreated) return { ...entry, earlier: earlier.slice(0, 1) };
  return { ...boundOf(marks, NO_MARKS, stamp), earlier: bornAt(birthOf(entry)) };
}

export function isCountable(value: Json | undefined): value is Decimal {
  return isJsonNumber(value) && isAddable(value);
}

/** The number that a value stands for under the rule `sum` or `count`; undefined if it cannot be added. */
export function amountIn(value: Json | undefined, rule: PathRule | undefined): Decimal | undefined {
  if (rule === "count") return typeof value === "string" ? decimalIn(value) : undefined;
  return rule === "sum" && isCountable(value) ? value : undefined;
}
