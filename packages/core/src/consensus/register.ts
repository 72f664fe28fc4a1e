/** The replicated state of a key in a consistent bucket, and its bytes (design/formats/register.md). */
import { compareBytes, MalformedError, Reader, type TextCodec, type Writer } from "../base/bytes.js";
import { NO_STAMP, readStamp, type Stamp } from "../base/hlc.js";
import { limits } from "../base/limits.js";
import { noText } from "../base/no-text.js";
import { decodeText } from "../versions/text.js";
import { compareBallots, NO_BALLOT, readBallot, skipBallot, writeBallot, type Ballot } from "./ballot.js";
import { NO_SPANS, readSpans, writeSpans, type Past } from "./past.js";
import { checkReceipts, newestSeconds, NO_RECEIPTS } from "./receipts.js";
import { NO_CHANGES, readOutbox, writeOutbox, type Outbox } from "./streams/outbox.js";

export interface Value {
  readonly bytes: Uint8Array;
  readonly contentType: string;
  /** When the value expires, in milliseconds since the epoch. Undefined if it never does. */
  readonly expiresAtMs: number | undefined;
  /** The name of the client that wrote the value, if it gave one. */
  readonly writer: string | undefined;
}

/** What operations see of a register, and may change. */
export interface Content {
  /**
   * The ballot of the operation that last set or deleted the value. Proposing the same state again, as a new proposer
   * does, leaves it unchanged.
   */
  readonly version: Ballot;
  readonly value: Value | undefined;
  /**
   * A transaction's pending write, which locks the key. It is kept encoded, because only the code for transactions
   * interprets it.
   */
  readonly intent: Uint8Array | undefined;
}

export interface Register extends Past {
  /** The ballot under which this state was proposed. Of two states of a key, the one with the higher ballot is kept. */
  readonly ballot: Ballot;
  readonly content: Content;
  /**
   * When the present version was written. It is not used to order writes, only to recognize a value from before the
   * deletion of its bucket.
   */
  readonly stamp: Stamp;
  readonly outbox: Outbox;
}

export const NO_CONTENT: Content = { version: NO_BALLOT, value: undefined, intent: undefined };

/** The state of a key that has no record. */
export const NO_REGISTER: Register = {
  ballot: NO_BALLOT,
  content: NO_CONTENT,
  stamp: NO_STAMP,
  receipts: NO_RECEIPTS,
  dropped: undefined,
  refusals: NO_RECEIPTS,
  spans: NO_SPANS,
  outbox: NO_CHANGES,
};

/**
 * The first byte of an encoded register. The formats 1 to 3 are for the states of eventually consistent keys, which
 * begin with the same header.
 */
export const REGISTER_FORMAT = 4;

const WITH_INTENT = 1;
const WITH_DROPPED = 2;
const WITH_OUTBOX = 4;
/**
 * The flag for a register's state of which some receipts have moved to the journal. The state then ends with the ranges
 * of those receipts' ballots (`spans`). Nodes of release 0.2 reject such a state.
 */
const WITH_SPANS = 8;

/**
 * Whether the value's expiry has passed, so that it must be deleted. A value does not expire while a transaction has an
 * intent on its key.
 */
export function hasExpired({ value, intent }: Content, nowMs: number): boolean {
  return value?.expiresAtMs !== undefined && value.expiresAtMs <= nowMs && intent === undefined;
}

/**
 * From when the record may be reaped, in milliseconds since the epoch: never while it has a value, an intent or changes
 * to publish, and not while a retry may still need one of its receipts.
 */
export function reapableAtMs({ content, receipts, refusals, outbox }: Register): number {
  if (content.value !== undefined || content.intent !== undefined || outbox.length > 0) return Infinity;
  const newest = Math.max(newestSeconds(receipts), newestSeconds(refusals));
  return newest === 0 ? 0 : newest * 1000 + limits.receiptLifeMs;
}

export function isRegisterBody(body: Uint8Array): boolean {
  return body[0] === REGISTER_FORMAT;
}

export function encodeRegister(writer: Writer, register: Register): void {
  const { content, dropped, spans, outbox } = register;
  const { value, intent } = content;
  writer.u8(REGISTER_FORMAT);
  writer.u8(value === undefined ? 0 : 1);
  writer.u8(value?.expiresAtMs === undefined ? 0 : 1);
  if (value?.expiresAtMs !== undefined) writer.uvarint(value.expiresAtMs);
  writeBallot(writer, register.ballot);
  writer.u8(
    (intent === undefined ? 0 : WITH_INTENT) |
      (dropped === undefined ? 0 : WITH_DROPPED) |
      (outbox.length === 0 ? 0 : WITH_OUTBOX) |
      (spans.length === 0 ? 0 : WITH_SPANS),
  );
  writeBallot(writer, content.version);
  writer.uvarint(register.stamp);
  if (value !== undefined) writeValue(writer, value);
  if (intent !== undefined) writer.blob(intent);
  if (dropped !== undefined) {
    writeBallot(writer, dropped.ballot);
    writer.uvarint(dropped.atSeconds);
  }
  writer.blob(register.receipts);
  writer.blob(register.refusals);
  if (outbox.length > 0) writeOutbox(writer, outbox);
  if (spans.length > 0) writeSpans(writer, spans);
}

/**
 * Decodes a register. The value, the intent and the receipts in the result share their memory with `body`.
 * @throws MalformedError if `body` is not exactly one valid register
 */
export function decodeRegister(text: TextCodec, body: Uint8Array): Register {
  const reader = new Reader(text, body);
  const expiresAtMs = readHeader(reader);
  const ballot = readBallot(reader);
  const flags = reader.u8();
  if (flags > (WITH_INTENT | WITH_DROPPED | WITH_OUTBOX | WITH_SPANS))
    throw new MalformedError(`a register with the flags ${flags}`);
  const version = readBallot(reader);
  const stamp = readStamp(reader);
  const value = body[1] === 0 ? undefined : readValue(reader, expiresAtMs);
  const intent = (flags & WITH_INTENT) === 0 ? undefined : reader.blob();
  const dropped =
    (flags & WITH_DROPPED) === 0 ? undefined : { ballot: readBallot(reader), atSeconds: reader.uvarint() };
  const receipts = reader.blob();
  const refusals = reader.blob();
  const outbox = (flags & WITH_OUTBOX) === 0 ? NO_CHANGES : readOutbox(reader);
  const spans = (flags & WITH_SPANS) === 0 ? NO_SPANS : readSpans(reader);
  reader.finish();
  return { ballot, content: { version, value, intent }, stamp, receipts, dropped, refusals, spans, outbox };
}

/**
 * Like {@link decodeRegister}, for bytes from another member: it checks the receipts too.
 * @throws MalformedError if `body` is not a valid register, or one of its receipts is invalid
 */
export function receiveRegister(text: TextCodec, body: Uint8Array): Register {
  const register = decodeRegister(text, body);
  checkReceipts(register.receipts);
  checkReceipts(register.refusals);
  return register;
}

/**
 * The ballot of an encoded register, without decoding the rest.
 * @throws MalformedError if `body` does not begin like a register
 */
export function ballotIn(body: Uint8Array): Ballot {
  const reader = new Reader(noText, body);
  readHeader(reader);
  return readBallot(reader);
}

/**
 * When the value of an encoded register expires, in milliseconds since the epoch. Undefined if it never does.
 * @throws MalformedError if `body` does not begin like a register
 */
export function expiryIn(body: Uint8Array): number | undefined {
  return readHeader(new Reader(noText, body));
}

/**
 * The value in an encoded register, as a slice of `body`, or undefined if it has none. The other fields are skipped,
 * and not decoded.
 * @throws MalformedError if `body` is cut off or invalid before the end of the value
 */
export function valueIn(body: Uint8Array): Uint8Array | undefined {
  const reader = new Reader(noText, body);
  readHeader(reader);
  if (body[1] === 0) return undefined;
  skipBallot(reader);
  reader.u8();
  skipBallot(reader);
  readStamp(reader);
  // Skip the content type and the writer's name.
  reader.skipBlob();
  reader.skipBlob();
  return reader.blob();
}

/** Whether an encoded register has a value that never expires. */
export function hasLastingValue(body: Uint8Array): boolean {
  return body[1] === 1 && body[2] === 0;
}

/**
 * Whether an encoded register has a transaction's intent. It decodes only as far as the flags.
 * @throws MalformedError if `body` does not begin like a register
 */
export function hasIntent(body: Uint8Array): boolean {
  return (flagsIn(body) & WITH_INTENT) !== 0;
}

/**
 * Whether some of an encoded register's receipts have been moved to the replicas' journals.
 * @throws MalformedError if `body` does not begin like a register
 */
export function hasSpans(body: Uint8Array): boolean {
  return (flagsIn(body) & WITH_SPANS) !== 0;
}

/**
 * Whether an encoded register has work pending: a transaction's intent to resolve, or changes to publish to a stream.
 * @throws MalformedError if `body` does not begin like a register
 */
export function isUnfinished(body: Uint8Array): boolean {
  return (flagsIn(body) & (WITH_INTENT | WITH_OUTBOX)) !== 0;
}

/**
 * Whether the encoded state is a register with neither a value nor a transaction's intent.
 * @throws MalformedError if the state is marked as a register without a value, but its first fields are invalid
 */
export function isTombstone(body: Uint8Array): boolean {
  return isRegisterBody(body) && body[1] === 0 && !hasIntent(body);
}

/**
 * The version of an encoded register, which is the ballot of its last write. The rest is not decoded.
 * @throws MalformedError if `body` does not begin like a register
 */
export function versionIn(body: Uint8Array): Ballot {
  const reader = new Reader(noText, body);
  readHeader(reader);
  skipBallot(reader);
  reader.u8();
  return readBallot(reader);
}

/**
 * Whether two encoded registers are tombstones from the same delete. Their ballots, receipts and outboxes may still
 * differ.
 */
export function isSameDelete(a: Uint8Array, b: Uint8Array): boolean {
  return isTombstone(a) && isTombstone(b) && compareBallots(versionIn(a), versionIn(b)) === 0;
}

function flagsIn(body: Uint8Array): number {
  const reader = new Reader(noText, body);
  readHeader(reader);
  skipBallot(reader);
  return reader.u8();
}

/**
 * Merges two encoded states of a register, by returning the one with the higher ballot. States with the same ballot are
 * identical, unless several disks have lost their promises. In that case the greater bytes win, so that the replicas
 * still converge.
 */
export function laterOf(a: Uint8Array, b: Uint8Array): Uint8Array {
  return (compareBallots(ballotIn(a), ballotIn(b)) || compareBytes(a, b)) >= 0 ? a : b;
}

/** Reads the header of an encoded register, and returns when its value expires, if it does. */
function readHeader(reader: Reader): number | undefined {
  const format = reader.u8();
  const values = reader.u8();
  const expiries = reader.u8();
  if (format !== REGISTER_FORMAT || values > 1 || expiries > values) throw new MalformedError("not a register");
  const expiresAtMs = expiries === 0 ? undefined : reader.uvarint();
  if (expiresAtMs === 0) throw new MalformedError("an expiry of 0");
  return expiresAtMs;
}

/** Encodes a value without its expiry, which the caller stores separately, such as in the header of a register. */
export function writeValue(writer: Writer, value: Value): void {
  writer.string(value.contentType);
  writer.string(value.writer ?? "");
  writer.blob(value.bytes);
}

/**
 * Decodes a register's value with its content type and its writer's name. The expiry is stored separately, so the
 * caller passes it in.
 * @throws MalformedError if the bytes are cut off, or the content type or the name is not UTF-8
 */
export function readValue(reader: Reader, expiresAtMs: number | undefined): Value {
  const contentType = decodeText(reader);
  const writer = decodeText(reader);
  return { bytes: reader.blob(), contentType, expiresAtMs, writer: writer === "" ? undefined : writer };
}
