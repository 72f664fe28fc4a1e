/**
 * A version's change record: a tree that says which write last changed each path, and what the path held before
 * (decision 62). Each write copies the record of what it has read, and adds entries for the paths that it changes.
 *
 *     write A1   { "status": "new",  "total": 30 }
 *     write A2   { "status": "paid", "total": 30 }
 *     write A3   { "status": "sent", "total": 30 }
 *
 *     ""         marks A1   earlier: absent
 *     /status    marks A3   earlier: "paid" since A2, and "new" since A1
 *
 * The earlier values themselves are only kept in a few cases (earlier-values.ts).
 *
 * `/total` has no entry, so the root's entry applies to it. In all examples, `A2` is a dot: event 2 of actor A.
 */
import { NONE } from "../../base/none.js";
import type { Dot } from "../../versions/actor.js";
import type { Decimal } from "../values/decimal.js";
import type { Json } from "../values/json.js";
import type { Shape } from "../values/shapes.js";
import type { Candidate, OpenPath } from "../types.js";
import { NO_MARKS, type Marks } from "./marks.js";
import type { Provenance } from "./provenance.js";

/** A node in the tree of a change record. It stands for one path of the value. The root always has an entry. */
export interface ChangeNode {
  /**
   * What is known about the last change of this path. The entry also applies to each path below that has no entry of
   * its own.
   */
  entry: PathEntry | undefined;
  /** How the value was split into `children`: as an object, a set, or a list with ids. */
  shape: Shape | undefined;
  /**
   * The nodes of the value's members or elements. The key is a *token*: the member's name or the element's ID, or a
   * digest of that if it could be a secret (trail.ts).
   */
  children: Map<string, ChangeNode> | undefined;
  /**
   * Whether this path (`here`) or one below it (`below`) has an unresolved conflict. A merge sets this for the write
   * that follows the merge. It is never stored.
   */
  open?: "here" | "below";
  /**
   * The unresolved conflict at this node's own path, as opposed to one further down. Only a merge sets it, for the
   * write that follows the merge, and it then also sets the field `open` to `here`.
   */
  question?: CarriedConflict;
  /** Only on the root: the version's lineage, if the annex states it. Read it with `lineageIn` (lineage.ts). */
  lineage?: Lineage | undefined;
  /** Only on the root of a record that is being made: the writes that its annex is to name (inserters.ts). */
  inserters?: readonly number[] | undefined;
}

/** Which document a version belongs to, among those that have had its key (lineage.ts). */
export interface Lineage {
  /** The write that has created the document, or several concurrent ones whose documents were merged. */
  readonly births: Marks;
  /**
   * Whether a save has brought the document back after it had expired, or may have been deleted. Another creation of
   * the key is then its successor, and no concurrent creation of the same document.
   */
  readonly isRevived: boolean;
}

/** A conflict, with what a write needs to carry it over into its new versions (carried.ts). */
export interface CarriedConflict extends OpenPath {
  readonly candidates: readonly MarkedCandidate[];
  /** For a counter: the increments that were made while the conflict was open. Every candidate includes them. */
  readonly totals: readonly Total[];
}

/** A conflicting value, with the history that a write needs to store it again in a new version. */
export interface MarkedCandidate extends Candidate {
  /** The writes that have set this conflicting value, and those that have edited it while its conflict was open. */
  readonly marks: Marks;
  /**
   * The writes that have set this conflicting value. Unlike `marks`, it leaves out writes that have only edited the
   * value while its conflict was open.
   */
  readonly origin: Marks;
  /**
   * The instance ID of the node that coordinated the write which set this conflicting value, if known. It tells users
   * at which site the value was set. Later edits inside the value, made while its conflict was open, do not count.
   */
  readonly setter: number | undefined;
  readonly provenance: Provenance | undefined;
  /**
   * An opaque marker, which is only compared by reference. Merging lists or texts item by item gives several
   * conflicting values if writers have changed one item differently: one whole list or text for each content of that
   * item. The values from one such merge share one marker.
   *
   * A later write that keeps the conflict open must find out which items the conflicting values have in common. For
   * values with the same marker, it can compare the items' identities, and need not diff their contents.
   */
  readonly group: object | undefined;
  /**
   * The change record of the edits that were made inside this conflicting value, an object or a list, while its
   * conflict was open.
   */
  readonly parts: ChangeNode | undefined;
  /** Whether an update has computed this value, so that an equal value may stand for other changes. */
  readonly isComputed?: boolean;
  /** Set if the write that is being recorded edits the candidate. `from` is its value before the edit. */
  readonly edited?: { readonly from: Json | undefined };
}

/**
 * What a record knows about one path. An entry may be less precise than the truth, but it never hides a change: that
 * could lose a write, while a vague entry can only cause a needless conflict.
 *
 * invariants.ts asserts the invariants that are marked "asserted".
 */
export interface PathEntry {
  /**
   * The dots of the writes that last changed this path, and the paths below it that have a value but no entry of their
   * own.
   *
   * Invariant: a version whose clock covers these marks has seen all of those changes. The dots are sorted by actor,
   * one for each actor (asserted, as for all other marks).
   */
  readonly marks: Marks;
  /**
   * The dots of the writes that may have removed paths below this one, for those removed paths that have no entry of
   * their own. For an element of a set, it has the removals of the element itself, including those that lost against a
   * concurrent addition.
   *
   * Invariant: together with the `removals` of the entries above, these dots cover each removal that has no entry. If
   * the entry has the flag `isShallow`, they cover only removals of its direct children, and `marks` covers the deeper
   * ones.
   */
  readonly removals: Marks;
  /**
   * Whether this entry's `removals`, the writes that may have removed paths below it, stand only for removals of its
   * direct children (forgetting.ts).
   *
   * Invariant: if it is set, `marks` also cover the writes that have removed deeper paths.
   */
  readonly isShallow?: boolean;
  /**
   * Whether the writes in `marks` are known to have changed this path. If not, `marks` are only an upper bound: they
   * can prove that another version has seen all changes of the path, but not that it has missed one.
   */
  readonly isExact: boolean;
  /** Whether the last change removed the path. Invariant: if it is set, the version has no value here. */
  readonly isAbsent: boolean;
  /**
   * When the path was last changed, or an upper bound of that time.
   *
   * Invariant: a write that only stores a conflicting value again keeps that value's stamp, so the newest value of a
   * conflict stays the newest.
   */
  readonly stamp: number;
  /**
   * The values that the path had before its last change, the newest first. A merge finds the common ancestor in them.
   *
   * Invariant: there are at most two (asserted). An entry keeps values only if it names a single write that is known to
   * have changed the path (`isExact`).
   *
   * This array is also used for two other things:
   * - Its last item may hold no value, and only name the write that created the path (births.ts).
   * - If the entry is for a carried conflicting value, the array has exactly two items. The first is a marker which
   *   says that the path is in conflict, and the second has the path's value from before the conflict (carried.ts).
   */
  readonly earlier: readonly Earlier[];
  /**
   * For a counter: how much each actor has added to it. An object or a list has a tally if a put has overwritten the
   * counters inside it. Such a tally counts no increments, and only has that put's dot, in its field `assigned`.
   */
  readonly tally: Tally | undefined;
  /**
   * For a list without ids or a text: which write inserted each element or line. It is ignored unless it has as many
   * items as the value needs.
   *
   * A list with ids has a separate entry for the order of its elements. There, this field says which write last moved
   * each element (sequences/moved-ids.ts).
   *
   * Invariant: it is stored only if the entry's node has no children.
   */
  readonly provenance?: Provenance | undefined;
}

/**
 * An earlier value of a path. The writes in `since` set the path to the value `kept`, which it had until its next
 * change.
 */
export interface Earlier {
  readonly since: Marks;
  readonly kept: Kept;
  /**
   * Normally this is set only if the path's last change has removed it. It is then the position that the removed
   * element or member had in its list or object. After any other change, it may hold a note (notes.ts).
   *
   * The entry of a carried conflicting value reuses the field to store two details of its conflict (`carriedEntry` in
   * carried.ts). Such an entry always has two `Earlier` objects:
   * - In the first, the field gives the kind of conflict. Undefined means that concurrent writes are known to have
   *   changed the path. 0 means that the versions differ, but it is not known which of them changed it. 1
   *   means that the writes have made different changes with equal results. 2 means that this value is outlived.
   * - In the second, `since` lists the writes that set the conflicting value, and the field is an index into that list.
   *   It selects the dot whose node is reported as having set the value. Undefined means that this node is not known.
   */
  readonly at: number | undefined;
}

/** The form in which a record stores an earlier value. */
export type Kept =
  | { readonly kind: "absent" }
  /** The path had an open conflict. The next write has either resolved it, or has stored a conflicting value again. */
  | { readonly kind: "open" }
  | KeptValue
  /**
   * An earlier text, stored line by line. A `copy` refers to lines of the text that replaced it, so only changed lines
   * take space.
   */
  | { readonly kind: "lines"; readonly lines: readonly (KeptValue | Copy)[] };

export type KeptValue = { readonly kind: "plain"; readonly json: string } | Sealed;

/**
 * An earlier value that cannot be read from one version alone. The digest recognizes the value if a sibling still has
 * it.
 */
export interface Sealed {
  readonly kind: "sealed";
  readonly digest: Uint8Array;
  /**
   * A secret share: the shares of two writers that replaced the same value together reveal that value. It is a share of
   * the whole value (sealing.ts), or for a long value an encrypted delta from the present one (deltas.ts).
   */
  readonly share: Uint8Array | undefined;
}

export interface Copy {
  readonly kind: "copy";
  readonly from: number;
  readonly count: number;
}

/**
 * What each actor has added to a counter (tally.ts). Invariant: each change of the counter is either counted in one of
 * the totals, or covered by `base`.
 */
export interface Tally {
  /**
   * The dots of the counter's changes that are in none of the running `totals`, such as the write that set its start
   * value. A merge can add the totals to another version's counter only if that version has seen these writes.
   *
   * Invariant: it covers all such changes.
   */
  readonly base: Marks;
  /**
   * For each actor, the running total of what it has added to the counter.
   *
   * Invariant: they are sorted by actor, and no actor has two (asserted).
   */
  readonly totals: readonly Total[];
  /**
   * The last put that has overwritten the counter without reading it, or several if they were concurrent
   * (assignments.ts).
   *
   * Invariant: if the write that is creating this change record is itself such a put, the tally has no increments,
   * neither in `totals` nor in `own` (asserted).
   */
  readonly assigned?: Assignment | undefined;
  /**
   * The amount that the write which is being recorded adds to the counter. It belongs in the running total of the
   * write's actor, but the actor is not known yet, because the write gets its dot later.
   *
   * Invariant: a decoded tally never has this field, because the decoder adds it to the total of the version's actor.
   */
  readonly own?: Decimal;
  /**
   * Set while a write that increments the counter is creating its change record: that write's idempotency key. A merge
   * recognizes by it that a retry has applied the same increment again (receipts.ts).
   *
   * Invariant: it is only set together with `own`, the amount of the increment (asserted).
   */
  readonly receipt?: Uint8Array | undefined;
}

/**
 * - `creation`: the writer had found the key absent. It may then have counted from a start value that the node does not
 *   know, so an equal number of a concurrent writer may stand for a second change (I1684).
 * - `replacement`: a plain put has met a document that it had not read (read/replacements.ts).
 */
export type AssignmentKind = "creation" | "replacement";

/**
 * The last put that has overwritten a counter without reading it. If several concurrent puts have set the counter to
 * the same number, `marks` has the dot of each, and `stamp` is the newest of their timestamps.
 */
export interface Assignment {
  readonly marks: Marks;
  readonly stamp: number;
  readonly kind?: AssignmentKind | undefined;
}

/** The sum of one actor's changes of a counter, from its event `from` up to and including `dot`. */
export interface Total {
  readonly dot: Dot;
  readonly from: number;
  readonly sum: Decimal;
  readonly stamp: number;
  /**
   * The encoded deduplication records of the increments in `sum` that a retry may also have applied through another
   * node (receipts.ts).
   */
  receipts: Uint8Array;
}

export const ABSENT: Kept = { kind: "absent" };
/** Stands for an earlier value that is not kept. It is no JSON, so all releases read it as a value that is not known. */
export const FORGOTTEN = { kind: "plain", json: "?" } as const;
export const NO_EARLIER: readonly Earlier[] = NONE;

export function leafOf(entry: PathEntry): ChangeNode {
  return { entry, shape: undefined, children: undefined };
}

/**
 * Creates an entry that is only an upper bound. It says that the path has not changed after these writes, but not which
 * of them changed it.
 */
export function boundOf(marks: Marks, removals: Marks, stamp: number): PathEntry {
  return {
    marks,
    removals,
    isExact: false,
    isAbsent: false,
    stamp,
    earlier: NO_EARLIER,
    tally: undefined,
    provenance: undefined,
  };
}

/**
 * The change record of a newly created value. `marks` has the dot of the write that creates it. If the key had no value
 * because of earlier writes, such as a delete, `since` has their dots.
 */
export function creationOf(marks: Marks, stamp: number, since: Marks = NO_MARKS): ChangeNode {
  const earlier = [{ since, kept: ABSENT, at: undefined }];
  return leafOf({ marks, removals: since, isExact: true, isAbsent: false, stamp, earlier, tally: undefined });
}

/**
 * The parts of an earlier value that are stored in sealed (unreadable) form: the value itself, some lines of a text, or
 * none.
 */
export function sealedIn(kept: Kept): Sealed[] {
  return (kept.kind === "lines" ? kept.lines : [kept]).filter((each) => each.kind === "sealed");
}

/** Calls `visit` for the entries at and below a node. */
export function eachEntry(node: ChangeNode | undefined, visit: (entry: PathEntry) => void): void {
  if (node?.entry !== undefined) visit(node.entry);
  node?.children?.forEach((child) => eachEntry(child, visit));
}

/** A copy of the record, in which `change` has replaced each entry. */
export function withEntries(
  { entry, shape, children }: ChangeNode,
  change: (entry: PathEntry) => PathEntry,
): ChangeNode {
  const below = children && new Map(Array.from(children, ([token, child]) => [token, withEntries(child, change)]));
  return { entry: entry && change(entry), shape, children: below };
}

/**
 * Copies the nodes of a record, and shares their immutable entries. Recording a write and trimming a record modify
 * nodes in place, so a record that is used twice must be copied.
 */
export function copyOf(node: ChangeNode): ChangeNode {
  const copy = { ...node };
  copy.children &&= new Map(Array.from(copy.children, ([token, child]) => [token, copyOf(child)]));
  return copy;
}
