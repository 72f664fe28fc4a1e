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
 * `/total` has no entry, so the root's entry applies to it. In all examples, `A2` is a dot: event 2 of actor A.
 */
import type { Dot } from "../../versions/actor.js";
import type { Decimal } from "../values/decimal.js";
import type { Json } from "../values/json.js";
import type { Shape } from "../values/shapes.js";
import type { Candidate, OpenPath } from "../types.js";
import { NO_MARKS, type Marks } from "./marks.js";
import type { Provenance } from "./provenance.js";

/** One path of the value. The root always has an entry. */
export interface ChangeNode {
  /** It also applies to each path below that has no entry of its own. */
  entry: PathEntry | undefined;
  /** How the value was split into `children`: as an object, a set, or a list with ids. */
  shape: Shape | undefined;
  /** By token (trail.ts). */
  children: Map<string, ChangeNode> | undefined;
  /** Never stored. A merge sets it for the write that follows, if this path or one below it has a conflict. */
  open?: "here" | "below";
  /** The conflict, if `open` is `here`. */
  question?: CarriedConflict;
}

/** A conflict, with what a write needs to carry it over into its new versions (carried.ts). */
export interface CarriedConflict extends OpenPath {
  readonly candidates: readonly MarkedCandidate[];
  /** For a counter: the increments that were made while the conflict was open. Every candidate includes them. */
  readonly totals: readonly Total[];
}

export interface MarkedCandidate extends Candidate {
  /** Covers the writes that have set this value, and those that have edited it while the conflict was open. */
  readonly marks: Marks;
  /** Covers only the writes that have set it. */
  readonly origin: Marks;
  /** The instance of the node that coordinated the last write in `origin`, if that is known. It tells the site. */
  readonly setter: number | undefined;
  readonly provenance: Provenance | undefined;
  /** Candidates that result from one merge of sequences share this object. Only its identity matters. */
  readonly group: object | undefined;
  /** The record of the edits inside this value since it was first carried. */
  readonly parts: ChangeNode | undefined;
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
   * The last changes of this path, and of the paths below it that have a value and no entry.
   *
   * Invariant: a version whose clock covers these marks has seen all of those changes. The dots are sorted by actor,
   * one for each actor (asserted, as for all other marks).
   */
  readonly marks: Marks;
  /**
   * The last changes of the paths below that have neither a value nor an entry. For an element of a set: its own
   * removals, including those that lost against a concurrent addition.
   *
   * Invariant: together with the `removals` of the entries above, they cover each removal that has no entry, except as
   * `isShallow` says.
   */
  readonly removals: Marks;
  /**
   * Whether `removals` apply only to the direct children of this path (forgetting.ts).
   *
   * Invariant: if it is set, `marks` also cover the removals further down.
   */
  readonly isShallow?: boolean;
  /**
   * Invariant: if it is set, the writes in `marks` did change this path. Otherwise `marks` are only an upper bound,
   * which can prove that a version has seen all changes, but not that it has missed one.
   */
  readonly isExact: boolean;
  /** Whether the last change removed the path. Invariant: if it is set, the version has no value here. */
  readonly isAbsent: boolean;
  /**
   * When the last change was made, or an upper bound of that. Invariant: carrying a conflicting value over does not
   * change its stamp, so the candidates keep their order.
   */
  readonly stamp: number;
  /**
   * What the path held before, the newest first.
   *
   * Invariant: there are at most two (asserted). Only an exact entry of a single write keeps values, but any entry may
   * end with the birth of its path (births.ts). A carried candidate uses both places differently (carried.ts).
   */
  readonly earlier: readonly Earlier[];
  /** For a counter, its increments. On an object or a list, it only names the put that has set the counters below. */
  readonly tally: Tally | undefined;
  /**
   * For a list without ids or a text, the identities of its items. For the order of a list with ids, the moves of
   * its elements (sequences/moved-ids.ts).
   *
   * Invariant: it is stored only if the node has no children, and the identities are used only if they are as many as the items.
   */
  readonly provenance?: Provenance | undefined;
}

/** What a path held after the changes `since`, until its next change. */
export interface Earlier {
  readonly since: Marks;
  readonly kept: Kept;
  /** The index that a removed element had in its list. Carried candidates store something else here (carried.ts). */
  readonly at: number | undefined;
}

export type Kept =
  | { readonly kind: "absent" }
  /** The path had a conflict, so the write that followed has resolved it, or has carried it over. */
  | { readonly kind: "open" }
  | KeptValue
  /** A text, line by line. A `copy` refers to lines of the text that replaced it, so only changed lines take space. */
  | { readonly kind: "lines"; readonly lines: readonly (KeptValue | Copy)[] };

export type KeptValue = { readonly kind: "plain"; readonly json: string } | Sealed;

export interface Sealed {
  readonly kind: "sealed";
  readonly digest: Uint8Array;
  /** A share of the whole value (sealing.ts), or a delta from the version's present value (deltas.ts). */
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
   * Invariant: covers every change that no total counts, such as the write that set the start value. The totals can be
   * added only to a version that has seen `base`.
   */
  readonly base: Marks;
  /** Invariant: sorted by actor, with at most one total for each actor (asserted). */
  readonly totals: readonly Total[];
  /**
   * The puts that have overwritten the counter without reading it (assignments.ts).
   *
   * Invariant: if that is the write that is being recorded, the tally has no totals and no `own` (asserted).
   */
  readonly assigned?: Assignment | undefined;
  /**
   * What the write that is being recorded adds. It cannot be put into a total yet, because the write has no dot.
   *
   * Invariant: a decoded tally never has it, because the decoder adds it to the total of the version's actor.
   */
  readonly own?: Decimal;
  /** The name under which `own` is deduplicated (receipts.ts). Invariant: only set together with `own` (asserted). */
  readonly receipt?: Uint8Array | undefined;
}

/** The puts that have set a counter without reading it, and the newest of their stamps. */
export interface Assignment {
  readonly marks: Marks;
  readonly stamp: number;
}

/** The sum of one actor's changes of a counter, from its event `from` up to and including `dot`. */
export interface Total {
  readonly dot: Dot;
  readonly from: number;
  readonly sum: Decimal;
  readonly stamp: number;
  /** The receipts of those increments in `sum` that another actor may have applied too (receipts.ts). */
  receipts: Uint8Array;
}

export const ABSENT: Kept = { kind: "absent" };
export const NO_EARLIER: readonly Earlier[] = [];

export function leafOf(entry: PathEntry): ChangeNode {
  return { entry, shape: undefined, children: undefined };
}

/** An inexact entry. It says only that nothing here has changed after these marks. */
export function boundOf(marks: Marks, removals: Marks, stamp: number): PathEntry {
  return { marks, removals, isExact: false, isAbsent: false, stamp, earlier: NO_EARLIER, tally: undefined };
}

/** The record of a write that created the value, after the changes `since`. */
export function creationOf(marks: Marks, stamp: number, since: Marks = NO_MARKS): ChangeNode {
  const earlier = [{ since, kept: ABSENT, at: undefined }];
  return leafOf({ marks, removals: since, isExact: true, isAbsent: false, stamp, earlier, tally: undefined });
}

/** The sealed value, or the sealed lines. */
export function sealedIn(kept: Kept): Sealed[] {
  return (kept.kind === "lines" ? kept.lines : [kept]).filter((each) => each.kind === "sealed");
}

/** Replaces the sealed value, or each sealed line. */
export function withSealed(kept: Kept, change: (sealed: Sealed) => Sealed): Kept {
  if (kept.kind !== "lines") return kept.kind === "sealed" ? change(kept) : kept;
  return { kind: "lines", lines: kept.lines.map((line) => (line.kind === "sealed" ? change(line) : line)) };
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

/** Recording and fitting modify nodes in place, so a record that is used twice must be copied. Entries are shared. */
export function copyOf(node: ChangeNode): ChangeNode {
  const copy = { ...node };
  copy.children &&= new Map(Array.from(copy.children, ([token, child]) => [token, copyOf(child)]));
  return copy;
}
