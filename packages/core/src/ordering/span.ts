/**
 * A *span* is a range of byte strings (*positions*) in their sorted order, with a direction. It describes the part of a
 * sorted index that a read has still to visit.
 */
import { decodeBase64url, encodeBase64url } from "../base/base64url.js";
import { compareBytes } from "../base/bytes.js";

export interface Span {
  /** The lower bound, which is included. */
  readonly from: Uint8Array;
  /** The upper bound, which is not included. */
  readonly to: Uint8Array;
  /** Whether the read goes from `to` down to `from`. */
  readonly reverse: boolean;
}

/**
 * The bounds of a range query. All positions that the query reads begin with the same bytes, which name, for example,
 * the bucket and the key. The bytes after those must begin with `prefix`, be at least `start`, and be less than `end`.
 */
export interface ByteBounds {
  readonly prefix: Uint8Array;
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}

const ZERO = Uint8Array.of(0);
/**
 * Appended to a prefix, these bytes give a bound above all positions with that prefix, because no position continues
 * with two bytes FF. UTF-8 text has no such byte, and a key's id never has two in a row.
 */
const BEYOND = Uint8Array.of(0xff, 0xff);

export function concat(a: Uint8Array, b: Uint8Array): Uint8Array {
  const both = new Uint8Array(a.length + b.length);
  both.set(a);
  both.set(b, a.length);
  return both;
}

/** All positions that begin with `head`. */
export function spanUnder(head: Uint8Array, reverse = false): Span {
  return { from: head, to: concat(head, BEYOND), reverse };
}

/** The span that contains exactly this one position. */
export function spanAt(position: Uint8Array): Span {
  return { from: position, to: concat(position, ZERO), reverse: false };
}

export function spanOf(head: Uint8Array, { prefix, start, end }: ByteBounds, reverse: boolean): Span {
  const span = spanUnder(concat(head, prefix), reverse);
  return within(span, { from: concat(head, start), to: end === undefined ? span.to : concat(head, end) });
}

export function within(span: Span, { from, to }: Pick<Span, "from" | "to">): Span {
  return {
    from: compareBytes(from, span.from) > 0 ? from : span.from,
    to: compareBytes(to, span.to) < 0 ? to : span.to,
    reverse: span.reverse,
  };
}

export function isEmpty({ from, to }: Span): boolean {
  return compareBytes(from, to) >= 0;
}

export function contains({ from, to }: Span, position: Uint8Array): boolean {
  return compareBytes(from, position) <= 0 && compareBytes(position, to) < 0;
}

/** Negative if a read of the span comes to `a` first. */
export function compareIn({ reverse }: Span, a: Uint8Array, b: Uint8Array): number {
  return reverse ? compareBytes(b, a) : compareBytes(a, b);
}

/**
 * Returns the boundary at which a paged read continues after it has read `position`. That boundary becomes the `from`
 * of the span that remains to be read, or its `to` in a reverse read. The code for range queries calls such a boundary
 * a *cut*, which has nothing to do with the cut of a backup.
 */
export function cutBehind({ reverse }: Span, position: Uint8Array): Uint8Array {
  return reverse ? position : concat(position, ZERO);
}

/** The bound at which a read of the span ends: `to`, or `from` in a reverse read. */
export function endOf({ from, to, reverse }: Span): Uint8Array {
  return reverse ? from : to;
}

export function restOf(span: Span, cut: Uint8Array): Span {
  return within(span, span.reverse ? { from: span.from, to: cut } : { from: cut, to: span.to });
}

export function isBeforeCut({ reverse }: Span, position: Uint8Array, cut: Uint8Array | undefined): boolean {
  return cut === undefined || compareBytes(position, cut) < 0 !== reverse;
}

/**
 * Of several bounds (cuts) within a span, the one that a read in the span's direction reaches first. Undefined stands
 * for the span's end, both in `cuts` and as the result.
 */
export function firstCut(span: Span, cuts: readonly (Uint8Array | undefined)[]): Uint8Array | undefined {
  return cuts.filter((cut) => cut !== undefined).sort((a, b) => compareIn(span, a, b))[0];
}

const FORWARD = 1;
const REVERSE = 2;

/**
 * Encodes the cursor with which a client continues a paged read, given the span that remains to be read. The cursor
 * holds the direction and the bound at which that span starts. It leaves out `head`, the prefix with which all
 * positions of this read begin.
 */
export function cursorOf({ from, to, reverse }: Span, head: Uint8Array): string {
  return encodeBase64url(
    concat(Uint8Array.of(reverse ? REVERSE : FORWARD), (reverse ? to : from).subarray(head.length)),
  );
}

/**
 * The cursor with which a client continues a paged read right after `position`. Cursors leave out the prefix that all
 * positions of a read share, so `position` must be given without that prefix.
 */
export function cursorBehind(position: Uint8Array, reverse: boolean): string {
  return cursorOf({ from: concat(position, ZERO), to: position, reverse }, new Uint8Array());
}

/**
 * The part of `span` that remains to be read when a client continues a paged read with `cursor`. `head` is the prefix
 * that all positions of the read share, and that cursors leave out. Returns undefined if the text is not a cursor for a
 * read in this direction. A cursor can only narrow the span, and never widen it.
 */
export function restAt(span: Span, head: Uint8Array, cursor: string): Span | undefined {
  const bytes = decodeBase64url(cursor);
  return bytes?.[0] === (span.reverse ? REVERSE : FORWARD) ? restOf(span, concat(head, bytes.subarray(1))) : undefined;
}
