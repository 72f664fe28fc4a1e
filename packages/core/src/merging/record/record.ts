/** A version's change record: a tree of the paths that were changed, by whom, and what stood there before (decision 62). */
import type { Dot } from "../../versions/actor.js";
import type { Decimal } from "../values/decimal.js";
import type { Json } from "../values/json.js";
import type { Shape } from "../values/shapes.js";
import type { Candidate, OpenPath } from "../types.js";
import { NO_MARKS, type Marks } from "./marks.js";
import type { Provenance } from "./provenance.js";

/** One path. The root always has an entry. */
export interface ChangeNode {
  /** Covers the paths below, too, unless they have entries of their own. */
  entry: Entry | undefined;
  /** How the value was taken apart for `children`. */
  shape: Shape | undefined;
  /** By token (trail.ts). */
  children: Map<string, ChangeNode> | undefined;
  /** Only between a merge and the write that follows it: this path, or one below it, has no merged value. */
  open?: "here" | "below";
  /** With `here`. */
  question?: Question;
}

export interface Question extends OpenPath {
  readonly candidates: readonly MarkedCandidate[];
  /** Of a sum: the increments beside the question, which all candidates have. */
  readonly totals: readonly Total[];
}

export interface MarkedCandidate extends Candidate {
  /** Covers the writes that have set it, or have edited it since. */
  readonly marks: Marks;
  /** Covers those that have set it. */
  readonly origin: Marks;
  /** The instance that took the last of them, if it is known. */
  readonly setter: number | undefined;
  readonly provenance: Provenance | undefined;
  /** The same for candidates that have come from one merge of sequences. */
  readonly group: object | undefined;
  /** The record of the edits of its parts, since it was first carried. */
  readonly parts: ChangeNode | undefined;
  /** Set if the write that is being recorded edits the candidates. */
  readonly edited?: { readonly from: Json | undefined };
}

export interface Entry {
  /** The last changes of the paths that have a value. */
  readonly marks: Marks;
  /** The last changes of those that have none, together with the `removals` of the entries above. */
  readonly removals: Marks;
  /** Whether `removals` concern only the parts of this value. Those further down are then covered by `marks`. */
  readonly isShallow?: boolean;
  /** Whether the writes in `marks` did change this path. Otherwise they are an upper bound. */
  readonly isExact: boolean;
  /** Whether the path was removed. */
  readonly isAbsent: boolean;
  readonly stamp: number;
  /** The newest first. Only an exact entry of one write has them, but any may end with its birth (births.ts). */
  readonly earlier: readonly Earlier[];
  readonly tally: Tally | undefined;
  readonly provenance?: Provenance | undefined;
}

/** What stood at a path after the changes `since`, and until the next one. */
export interface Earlier {
  readonly since: Marks;
  readonly kept: Kept;
  /** The index that a removed element had in its list. Carried candidates use it otherwise (carried.ts). */
  readonly at: number | undefined;
}

export type Kept =
  | { readonly kind: "absent" }
  /** The path was in conflict, so the next value written there is a decision. */
  | { readonly kind: "open" }
  | KeptValue
  /** A text, by its lines: `copy` repeats lines of the text that followed it. */
  | { readonly kind: "lines"; readonly lines: readonly (KeptValue | Copy)[] };

export type KeptValue = { readonly kind: "plain"; readonly json: string } | Sealed;

export interface Sealed {
  readonly kind: "sealed";
  readonly digest: Uint8Array;
  readonly share: Uint8Array | undefined;
}

export interface Copy {
  readonly kind: "copy";
  readonly from: number;
  readonly count: number;
}

/** What the writes of each chain have added to a number with the rule `sum`. */
export interface Tally {
  /** Covers every change that no total counts. */
  readonly base: Marks;
  /** Sorted by actor. */
  readonly totals: readonly Total[];
  readonly assigned?: Assignment | undefined;
  /** What the write that is being recorded adds. */
  readonly own?: Decimal;
  /** The name in its receipt, if it gets one. */
  readonly receipt?: Uint8Array | undefined;
}

/** The puts that have set a counter without reading it, and the newest of their stamps. */
export interface Assignment {
  readonly marks: Marks;
  readonly stamp: number;
}

/** The sum of a chain's changes from its event `from` up to `dot`. */
export interface Total {
  readonly dot: Dot;
  readonly from: number;
  readonly sum: Decimal;
  readonly stamp: number;
  /** Of the increments in the sum that may have been applied in another chain too (receipts.ts). */
  receipts: Uint8Array;
}

export const ABSENT: Kept = { kind: "absent" };
export const NO_EARLIER: readonly Earlier[] = [];

export function leafOf(entry: Entry): ChangeNode {
  return { entry, shape: undefined, children: undefined };
}

/** An entry that says only that nothing changed later than this. */
export function boundOf(marks: Marks, removals: Marks, stamp: number): Entry {
  return { marks, removals, isExact: false, isAbsent: false, stamp, earlier: NO_EARLIER, tally: undefined };
}

/** The record of a write that created the value, after the changes `since`. */
export function creationOf(marks: Marks, stamp: number, since: Marks = NO_MARKS): ChangeNode {
  const earlier = [{ since, kept: ABSENT, at: undefined }];
  return leafOf({ marks, removals: since, isExact: true, isAbsent: false, stamp, earlier, tally: undefined });
}

/** Calls `visit` for the entries at and below a node. */
export function eachEntry(node: ChangeNode | undefined, visit: (entry: Entry) => void): void {
  if (node?.entry !== undefined) visit(node.entry);
  node?.children?.forEach((child) => eachEntry(child, visit));
}

/** A new record with other entries. */
export function withEntries({ entry, shape, children }: ChangeNode, change: (entry: Entry) => Entry): ChangeNode {
  const below = children && new Map(Array.from(children, ([token, child]) => [token, withEntries(child, change)]));
  return { entry: entry && change(entry), shape, children: below };
}

/** For a record that is used twice: recording and fitting change the nodes. */
export function copyOf(node: ChangeNode): ChangeNode {
  const copy = { ...node };
  copy.children &&= new Map(Array.from(copy.children, ([token, child]) => [token, copyOf(child)]));
  return copy;
}
