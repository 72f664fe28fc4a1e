/**
 * What a register's state knows of its earlier operations, for recognizing retries. It has the newest receipts itself.
 * For older ones, which have moved to the replicas' journals, it has only the ranges of their ballots (decision 81).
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
 * A range of ballots in one term, from number `firstN` up to `ballot`. A register's state lists such ranges to say that
 * it includes every operation on its key in them. So a receipt from the journal with such a ballot belongs to an
 * operation that has taken effect.
 *
 * A range has no gaps, because a term's proposals for a key each build on the one before: a failed round ends the term
 * (I345). It cannot simply begin with the term, though. The key's bucket may have been deleted during the term, and the
 * key then starts again from nothing, without its earlier operations.
 */
export interface Span extends Place {
  readonly firstN: number;
}

export interface Past {
  /** The encoded receipts of the most recent operations that took effect, the oldest first. */
  readonly receipts: Uint8Array;
  /**
   * The encoded receipts of recent operations that were rejected. They have their own list, so that a burst of
   * rejections cannot push out the receipt of a successful write.
   */
  readonly refusals: Uint8Array;
  /**
   * The ranges of ballots whose receipts have moved to the replicas' journals, one for each term, the oldest first.
   * Like a version vector, they show which operations this state includes.
   */
  readonly spans: readonly Span[];
  /**
   * The ballot and time of the newest receipt that this state has given up entirely, usually because of its age: the
   * state neither holds it, nor lists its ballot among those to be found in the journals (`spans`). If an operation ran
   * then or earlier, its retry can no longer be recognized as one.
   */
  readonly dropped: Place | undefined;
}

/** Limits the receipts that a proposed state keeps. Those from before `sinceSeconds` are dropped. */
export interface Keeping {
  readonly sinceSeconds: number;
  /** The most receipts to keep in the state. Older ones move to the replicas' journals. */
  readonly countMax: number;
}

export const NO_SPANS: readonly Span[] = [];
const SPANS_MAX = 256;

/**
 * How many receipts this register should keep in its own state. As long as it holds all of them, a retry needs no
 * search of the journals, and is not affected if one is lost, so it keeps many. Once some have moved to the journals,
 * that benefit is gone, and more receipts would only make each write larger.
 */
export function receiptsMaxOf({ spans }: Past, receiptsMax: number): number {
  return spans.length === 0 ? receiptsMax : Math.ceil(receiptsMax / 8);
}

export function covers(spans: readonly Span[], ballot: Ballot): boolean {
  const span = spans.findLast((each) => compareTerms(each.ballot, ballot) === 0);
  return span !== undefined && span.firstN <= ballot.n && ballot.n <= span.ballot.n;
}

/**
 * An upper bound of two positions in a register's history: the higher of their ballots, and the later of their times.
 */
export function latest(a: Place | undefined, b: Place): Place {
  const ballot = a === undefined || compareBallots(a.ballot, b.ballot) < 0 ? b.ballot : a.ballot;
  return { ballot, atSeconds: Math.max(a?.atSeconds ?? 0, b.atSeconds) };
}

/**
 * Adds the receipts of a round's successful (`done`) and rejected (`refused`) operations to those in a register's
 * state, and removes the receipts beyond the limits in `keeping`. A receipt that is removed for lack of space moves to
 * the journals, and its ballot is added to the ranges in `spans`. For receipts that are too old, `dropped` only
 * remembers the newest.
 */
export function extended(past: Past, done: readonly Receipt[], refused: readonly Receipt[], keeping: Keeping): Past {
  const { sinceSeconds, countMax } = keeping;
  let { spans, dropped } = past;
  const listWith = (list: Uint8Array, added: readonly Receipt[], areDone: boolean): Uint8Array => {
    // When the register's list of receipts is full, move half of them to the journal at once, so that many receipts
    // share one write.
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
 * The receipts that a replica must move to its journal when it replaces a register's state `lower` by the later state
 * `higher` (I595). A state lists the ballots of the receipts that it expects to be in the journal, as ranges (`spans`).
 * So the result has each receipt of `lower` that `higher` no longer holds, but has in those ranges.
 *
 * Any other receipt that only `lower` has is not needed. Either it is too old for a retry, or it belongs to a proposal
 * that no majority accepted: if one had, `higher` would build on that proposal and list it.
 */
export function receiptsLeaving(lower: Past, higher: Past): Uint8Array[] {
  const isCovered = ({ ballot }: Place): boolean => covers(higher.spans, ballot);
  return [
    ...journalFormsOf(lower.receipts, higher.receipts, false, isCovered),
    ...journalFormsOf(lower.refusals, higher.refusals, true, isCovered),
  ];
}

/**
 * The receipts to save in the journal when a register is deleted with its bucket: those from `sinceSeconds` on. A
 * receipt is left out if a node has generated its idempotency key, because no client can retry that write.
 */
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

/**
 * Decodes the ranges of ballots by which a register's state says which earlier operations it includes. A receipt from
 * the journal counts only if its ballot is in such a range.
 * @throws MalformedError if the bytes are cut off, or a ballot is invalid
 */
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
