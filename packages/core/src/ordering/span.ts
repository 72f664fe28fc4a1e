/** The part of an order that a read has still to visit. The order is that of byte strings, the *positions*. */
import { decodeBase64url, encodeBase64url } from "../base/base64url.js";
import { compareBytes } from "../base/bytes.js";

export interface Span {
  /** Included. */
  readonly from: Uint8Array;
  /** Not included. */
  readonly to: Uint8Array;
  /** Whether the read goes from `to` down to `from`. */
  readonly reverse: boolean;
}

/** Bounds on what follows a common beginning. */
export interface ByteBounds {
  readonly prefix: Uint8Array;
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}

const ZERO = Uint8Array.of(0);
/** Greater than anything that follows in a position: text has no byte FF, and an id never has two in a row there. */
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

/** One position alone. */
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

/** A *cut* divides a span: it is the new `from` of the rest, or in reverse its new `to`. This one lies right behind a position. */
export function cutBehind({ reverse }: Span, position: Uint8Array): Uint8Array {
  return reverse ? position : concat(position, ZERO);
}

/** The cut behind all of the span. */
export function endOf({ from, to, reverse }: Span): Uint8Array {
  return reverse ? from : to;
}

export function restOf(span: Span, cut: Uint8Array): Span {
  return within(span, span.reverse ? { from: span.from, to: cut } : { from: cut, to: span.to });
}

export function isBeforeCut({ reverse }: Span, position: Uint8Array, cut: Uint8Array | undefined): boolean {
  return cut === undefined || compareBytes(position, cut) < 0 !== reverse;
}

/** Undefined stands for the span's end. */
export function firstCut(span: Span, cuts: readonly (Uint8Array | undefined)[]): Uint8Array | undefined {
  return cuts.filter((cut) => cut !== undefined).sort((a, b) => compareIn(span, a, b))[0];
}

const FORWARD = 1;
const REVERSE = 2;

/** The cursor from which `rest` goes on. It leaves out the `head` with which all positions begin. */
export function cursorOf({ from, to, reverse }: Span, head: Uint8Array): string {
  return encodeBase64url(
    concat(Uint8Array.of(reverse ? REVERSE : FORWARD), (reverse ? to : from).subarray(head.length)),
  );
}

/** The cursor right behind a position, which is given without the `head`. */
export function cursorBehind(position: Uint8Array, reverse: boolean): string {
  return cursorOf({ from: concat(position, ZERO), to: position, reverse }, new Uint8Array());
}

/** Undefined if the text is no cursor for a read in this direction. A cursor can only narrow the span. */
export function restAt(span: Span, head: Uint8Array, cursor: string): Span | undefined {
  const bytes = decodeBase64url(cursor);
  return bytes?.[0] === (span.reverse ? REVERSE : FORWARD) ? restOf(span, concat(head, bytes.subarray(1))) : undefined;
}
