/**
 * Positions in a stream as clients see them: sequence numbers and shard iterators. Any node can read those that another
 * has made.
 */
import type { StreamPosition } from "@kvorum/core";
import { DynamoError, invalid } from "../errors.js";

const PAGE_DIGITS = 16;
const OFFSET_DIGITS = 5;
const ITERATOR_LIFE_MS = 15 * 60_000;
const ITERATOR = /^(.+)\|1\|([\w-]+)$/;
const PLACE = /^(\d{1,16}) (\d{1,6}) (\d{1,16}) (\d{1,16})$/;

export function sequenceNumberOf({ page, offset }: StreamPosition): string {
  return String(page).padStart(PAGE_DIGITS, "0") + String(offset).padStart(OFFSET_DIGITS, "0");
}

/**
 * Decodes the sequence number of a stream record into its position in the table's stream; undefined if the text is not
 * a number.
 */
export function positionOf(sequenceNumber: string): StreamPosition | undefined {
  if (!/^\d+$/.test(sequenceNumber)) return undefined;
  return {
    page: Number(sequenceNumber.slice(0, -OFFSET_DIGITS)),
    offset: Number(sequenceNumber.slice(-OFFSET_DIGITS)),
  };
}

export interface ShardIterator {
  readonly arn: string;
  readonly position: StreamPosition;
  /**
   * Records from before this time, in milliseconds since the epoch, are skipped. It is 0 except for an iterator of the
   * type `AT_TIMESTAMP`. There `position` alone is not enough: the client may name a time a few seconds in the future,
   * and the records that are written until then come after `position` too.
   */
  readonly fromMs: number;
}

/**
 * Encodes a shard iterator, the token with which a client continues to read a table's stream. It includes the time
 * `nowMs`, because it expires 15 minutes later. It needs no signature: a forged one gains nothing, because each request
 * that brings one must have the permission to read the table.
 */
export function iteratorText({ arn, position, fromMs }: ShardIterator, nowMs: number): string {
  const numbers = [position.page, position.offset, nowMs, fromMs].map(Math.floor);
  return `${arn}|1|${Buffer.from(numbers.join(" ")).toString("base64url")}`;
}

/**
 * Decodes a shard iterator.
 * @throws DynamoError if it is invalid or has expired
 */
export function readIterator(text: string, nowMs: number): ShardIterator {
  const [, arn, place = ""] = ITERATOR.exec(text) ?? [];
  const [, page = NaN, offset = 0, madeAtMs = 0, fromMs = 0] =
    PLACE.exec(Buffer.from(place, "base64url").toString())?.map(Number) ?? [];
  if (arn === undefined || !Number.isSafeInteger(page)) throw invalid("Invalid ShardIterator");
  if (nowMs - madeAtMs > ITERATOR_LIFE_MS) throw new DynamoError("ExpiredIteratorException", "Iterator expired");
  return { arn, position: { page, offset }, fromMs };
}
