/**
 * One path in one version: its value, and what the version's record says about it. Most paths have no entry, so a
 * cursor also keeps what it has inherited from the entries above.
 *
 * `ownMarks` has the writes of the entry that applies to the path itself, and `marks` adds those of all entries below
 * it. If the write A1 has created a value, and B1 has changed `/address/city`:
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
import { ARRIVED, noteOf, withNote } from "./notes.js";
import { NO_MARKS, unionOf, type Marks } from "./marks.js";
import { NO_RECEIPTS } from "./receipts.js";
import { boundOf, eachEntry, leafOf, type ChangeNode, type PathEntry, type Tally } from "./record.js";

/** What a path inherits from the change record's entries for the enclosing objects and lists. */
export interface Above {
  /**
   * The entry that a path inherits if it has none of its own: that of the nearest object or list around it which has
   * one.
   */
  readonly entry: PathEntry;
  /** The writes that may have removed this path or one below it, collected from all entries above. */
  readonly removals: Marks;
  /**
   * The writes that may have removed a path, say `/a/b`, from its direct parent `/a`. This `Above` object is what
   * `/a/b` takes over from the change record's entries for `/a` and the root.
   *
   * The field is set only if the entry of `/a` lists the removals of its direct children separately
   * (`PathEntry.isShallow`). `Above.removals` then has only the writes that may have removed deeper paths, such as
   * `/a/b/c`.
   */
  readonly gone?: Marks;
}

export class Cursor {
  #marks: Marks | undefined;

  /**
   * `node` is the path's node in the change record, if it has one. `isWhole` means that the value is never split into
   * parts, even if it is a list or an object. That is so for an element of a set.
   */
  constructor(
    readonly value: Json | undefined,
    readonly node: ChangeNode | undefined,
    readonly above: Above,
    readonly isWhole = false,
  ) {}

  static root(value: Json | undefined, node: ChangeNode): Cursor {
    return new Cursor(value, node, { entry: node.entry as PathEntry, removals: NO_MARKS });
  }

  /** The change record's entry for this path, or if there is none, that of the nearest enclosing path. */
  get entry(): PathEntry {
    return this.node?.entry ?? this.above.entry;
  }

  /**
   * The dots of the writes that last changed this path, leaving out the changes that have their own entries further
   * down in the change record. For example, if `/address/city` has an entry and `/address/zip` has none, the result for
   * `/address` stands for the changes of `/address` itself and of `zip`, but not for those of `city`.
   */
  get ownMarks(): Marks {
    const { value, above } = this;
    const own = this.node?.entry;
    if (value === undefined) return own?.marks ?? above.gone ?? above.removals;
    if (this.isWhole || own?.isExact === true || (!isJsonObject(value) && !isJsonList(value))) return this.entry.marks;
    return unionOf([this.entry.marks, own?.removals ?? NO_MARKS, above.removals]);
  }

  /**
   * The marks that cover all changes at and below this path: a version whose clock includes them has seen every change
   * here.
   */
  get marks(): Marks {
    if (this.#marks !== undefined) return this.#marks;
    const all = [this.ownMarks];
    this.node?.children?.forEach((child) => eachEntry(child, ({ marks, removals }) => all.push(marks, removals)));
    return (this.#marks = unionOf(all));
  }

  /**
   * The timestamp of the last change at or below this path. A conflicting value that was edited while its conflict was
   * open keeps the time at which it was first set.
   */
  get stamp(): number {
    let { stamp } = this.entry;
    if (isEditedCandidate(this.node?.entry)) return stamp;
    eachEntry(this.node, (entry) => (stamp = Math.max(stamp, entry.stamp)));
    return stamp;
  }

  /**
   * What the members or elements of this path's value inherit from the change record, if they have no entries of their
   * own: the nearest entry above them, and the writes that may have removed them.
   */
  get forParts(): Above {
    const own = this.node?.entry;
    const { entry, removals, gone } = this.above;
    if (own === undefined) return gone === undefined ? this.above : { entry, removals };
    // If the parent no longer lists its removed children, this value may have been removed and created again. Its
    // creation then stands for the removal of the members that it had before.
    const recreation = gone === undefined ? NO_MARKS : (birthOf(own) ?? own.marks);
    const all = unionOf([removals, own.removals, recreation]);
    if (own.isShallow !== true) return { entry: own, removals: all };
    return { entry: own, removals: unionOf([removals, own.marks]), gone: all };
  }

  /**
   * Prepares this path for being merged or compared part by part. `shape` says what the parts of its value are: the
   * members of an object, the elements of a set, or the elements of a list with a certain ID field.
   *
   * Normally this returns the same `Cursor` (the path's value with its node in the change record). But the node's
   * children may have been recorded for another shape, such as another ID field, and then do not match the parts. In
   * that case the result has a single entry instead, which is an upper bound of all changes at and below the path.
   */
  shaped(shape: Shape): Cursor {
    return this.node?.children === undefined || this.node.shape === shape ? this : this.bounded(this.marks);
  }

  /**
   * The same path and value, with a less precise change record: one entry, which says only that nothing at or below the
   * path has changed after the writes in `marks`.
   */
  bounded(marks: Marks): Cursor {
    return new Cursor(this.value, leafOf(boundOf(marks, marks, this.stamp)), this.above);
  }

  /**
   * The tally of this counter (the rule `sum`): what each actor has added.
   *
   * The change record may store no tally, for example if the path got the rule only after its last write. A tally is
   * then made up. If the record has the number from before the last change, the tally has one total, the difference
   * between the two numbers. Otherwise it has no totals, so the whole present number counts as the counter's start
   * value.
   */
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

/**
 * Creates an explicit entry for a path that has a value and no entry yet. It says the same as what the path has
 * inherited from the nearest entry above.
 */
export function entryFrom({ entry }: Above): PathEntry {
  const { marks, stamp, earlier } = entry;
  const isCreated = earlier[0]?.kept.kind === "absent";
  if (isCreated) {
    const created = { ...entry, earlier: earlier.slice(0, 1) };
    return noteOf(entry) === ARRIVED ? withNote(created, undefined) : created;
  }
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
