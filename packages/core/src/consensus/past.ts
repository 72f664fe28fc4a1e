/**
 * What a register's state knows of its earlier operations: the newest receipts, and where in its history the others
 * were made that have gone to the owners' journals (decision 81).
 */
import type { Reader, Writer } from "../base/bytes.js";
import { compareBallots, compareTerms, readBallot, writeBallot, type Ballot } from "./ballot.js";
import {
  countOf,
  DRAWN_BY_NODE,
  fromJournal,
  journalFormsOf,
  NO_RECEIPTS,
  withReceipts,
  type Place,
  type Receipt,
} from "./receipts.js";

/**
 * The operations of one term, from `firstN` up to the ballot. A term's proposals for a key form one line, because a
 * failed round ends the term (I345). So all of the key's operations in between are in the state's past. One before
 * `firstN` need not be: it may have gone with the key's bucket.
 */
export interface Span extends Place {
  readonly firstN: number;
}

export interface Past {
  /** Of the last operations that took effect. */
  readonly receipts: Uint8Array;
  /** Receipts of attempts that were refused. They are a list of their own, so that they push no write's receipt out. */
  readonly refusals: Uint8Array;
  /** The vector of terms: it covers the receipts and refusals that are in the journals. The oldest term comes first. */
  readonly spans: readonly Span[];
  /** The newest receipt that was given up without a span, usually for its age. */
  readonly dropped: Place | undefined;
}

/** Which receipts a proposal keeps. */
export interface Keeping {
  readonly sinceSeconds: number;
  /** Those beyond this count go to the journals. */
  readonly countMax: number;
}

export const NO_SPANS: readonly Span[] = [];
const SPANS_MAX = 256;

/**
 * While a state has all its receipts, a retry needs no search, and no journal's loss can leave it unsettled. Once it
 * depends on the journals, more receipts would only make each write larger.
 */
export function receiptsMaxOf({ spans }: Past, receiptsMax: number): number {
  return spans.length === 0 ? receiptsMax : Math.ceil(receiptsMax / 8);
}

export function covers(spans: readonly Span[], ballot: Ballot): boolean {
  const span = spans.findLast((each) => compareTerms(each.ballot, ballot) === 0);
  return span !== undefined && span.firstN <= ballot.n && ballot.n <= span.ballot.n;
}

/** A place that is behind both, by ballot and by time. */
export function latest(a: Place | undefined, b: Place): Place {
  const ballot = a === undefined || compareBallots(a.ballot, b.ballot) < 0 ? b.ballot : a.ballot;
  return { ballot, atSeconds: Math.max(a?.atSeconds ?? 0, b.atSeconds) };
}

/** The past after a round with these new receipts and refusals. */
export function extended(past: Past, done: readonly Receipt[], refused: readonly Receipt[], keeping: Keeping): Past {
  const { sinceSeconds, countMax } = keeping;
  let { spans, dropped } = past;
  const listWith = (list: Uint8Array, added: readonly Receipt[], areDone: boolean): Uint8Array => {
    // A full list is halved, so that many receipts share one record of the journal.
    const isHalved = countOf(list) + added.length > countMax;
    return withReceipts(list, added, isHalved ? Math.ceil(countMax / 2) : countMax, sinceSeconds, (place) => {
      if (place.atSeconds >= sinceSeconds) spans = spanning(spans, place);
      else if (areDone) dropped = latest(dropped, place);
    });
  };
  const receipts = listWith(past.receipts, done, true);
  const refusals = listWith(past.refusals, refused, false);
  while (spans[0] !== undefined && (spans[0].atSeconds < sinceSeconds || spans.length > SPANS_MAX)) {
    dropped = latest(dropped, spans[0]);
    spans = spans.slice(1);
  }
  return { receipts, refusals, spans, dropped };
}

/**
 * What an owner must add to its journal when it keeps `higher` and gives up `lower` (I595). A receipt that `higher` neither
 * has nor covers is too old, or its proposal was not chosen: every state above a chosen one is built on that.
 */
export function receiptsLeaving(lower: Past, higher: Past): Uint8Array[] {
  const isCovered = ({ ballot }: Place): boolean => covers(higher.spans, ballot);
  return [
    ...journalFormsOf(lower.receipts, higher.receipts, false, isCovered),
    ...journalFormsOf(lower.refusals, higher.refusals, true, isCovered),
  ];
}

/** Of a state that goes with its bucket: the receipts from `sinceSeconds` on whose clients can repeat the write. */
export function receiptsSince({ receipts, refusals }: Past, sinceSeconds: number): Uint8Array[] {
  const isWanted = ({ atSeconds }: Place): boolean => atSeconds >= sinceSeconds;
  return [
    ...journalFormsOf(receipts, NO_RECEIPTS, false, isWanted),
    ...journalFormsOf(refusals, NO_RECEIPTS, true, isWanted),
  ].filter((form) => fromJournal(form).check !== DRAWN_BY_NODE);
}

export function writeSpans(writer: Writer, spans: readonly Span[]): void {
  writer.uvarint(spans.length);
  for (const { ballot, firstN, atSeconds } of spans) {
    writeBallot(writer, ballot);
    writer.uvarint(firstN);
    writer.uvarint(atSeconds);
  }
}

/** @throws MalformedError */
export function readSpans(reader: Reader): readonly Span[] {
  const spans: Span[] = [];
  for (let left = reader.count(); left > 0; left--)
    spans.push({ ballot: readBallot(reader), firstN: reader.uvarint(), atSeconds: reader.uvarint() });
  return spans;
}

function spanning(spans: readonly Span[], place: Place): readonly Span[] {
  const at = spans.findLastIndex(({ ballot }) => compareTerms(ballot, place.ballot) < 0) + 1;
  const next = spans[at];
  const known = next !== undefined && compareTerms(next.ballot, place.ballot) === 0 ? next : undefined;
  const { ballot, atSeconds } = latest(known, place);
  const firstN = Math.min(known?.firstN ?? Infinity, place.ballot.n);
  return spans.toSpliced(at, known === undefined ? 0 : 1, { ballot, atSeconds, firstN });
}
