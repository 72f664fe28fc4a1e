/**
 * An *intent* is a transaction's lock on one key. It is stored next to the key's value, and holds the change that the
 * key gets if the transaction commits (design/formats/transaction.md).
 */
import { equalBytes, MalformedError, Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { NO_STAMP, readStamp, type Stamp } from "../../base/hlc.js";
import { compareBallots, readBallot, writeBallot, type Ballot } from "../ballot.js";
import type { Seen } from "../operation.js";
import { readValue, writeValue, type Content, type Value } from "../register.js";

export const TRANSACTION_NAME_BYTES = 16;

/** One try of a transaction. A transaction that was aborted may begin again, as another attempt. */
export interface Attempt {
  /** The transaction's ID, which is also the key of the register that records its outcome. */
  readonly name: Uint8Array;
  /**
   * The ballot of the write that set the transaction's record to `pending`. A register never uses a ballot twice, so an
   * attempt that has ended can never be confused with a later one.
   */
  readonly begun: Ballot;
}

export interface Intent {
  readonly attempt: Attempt;
  /**
   * The ballot of the operation that stored the intent. If the transaction commits a put or a delete of the key, this
   * ballot becomes the key's version.
   */
  readonly ballot: Ballot;
  /**
   * The timestamp of the round that stored the intent, which the committed value keeps. The client gets its response
   * before the intent is applied, and may then delete the bucket. If the value got the later time at which it is
   * applied, it would survive that deletion (I233).
   */
  readonly stamp: Stamp;
  /**
   * What happens to the key if the transaction commits: it gets this value, or is deleted. `none` means that the
   * transaction only reads or checks the key.
   */
  readonly change: "none" | "delete" | Value;
}

/** The outcome of a finished attempt of a transaction, for one key: whether its intent there is applied or dropped. */
export interface Verdict {
  readonly attempt: Attempt;
  /**
   * If the attempt has committed: the ballot of the intent that its commit names for this key. Only that intent is
   * applied. A delayed duplicate of the attempt's request may store a second intent with another ballot, which is
   * dropped. Undefined if the attempt has not committed, or is already finished, so that any intent of it is dropped.
   */
  readonly applies: Ballot | undefined;
}

export function isSameAttempt(a: Attempt, b: Attempt): boolean {
  return compareBallots(a.begun, b.begun) === 0 && equalBytes(a.name, b.name);
}

/**
 * The key's content after a transaction's intent is removed from it. `applies` is the ballot by which the transaction's
 * commit names its intent for this key, or undefined if there is no such commit. If that is the ballot of `intent`, the
 * intent's put or delete takes effect. Otherwise the key keeps its value.
 */
export function resolved(content: Content, intent: Intent, applies: Ballot | undefined): Content {
  const { ballot, change } = intent;
  if (applies === undefined || compareBallots(applies, ballot) !== 0 || change === "none")
    return { version: content.version, value: content.value, intent: undefined };
  return { version: ballot, value: change === "delete" ? undefined : change, intent: undefined };
}

/**
 * The key's content after a transaction's intent is applied or dropped (see {@link resolved}), together with the
 * timestamp of that content. That is the intent's timestamp if its put or delete takes effect, and otherwise the one
 * that the key had.
 */
export function seenResolved({ content, stamp }: Seen, intent: Intent, applies: Ballot | undefined): Seen {
  const next = resolved(content, intent, applies);
  return { content: next, stamp: (next.version !== content.version && intent.stamp) || stamp };
}

const FORMAT_WITHOUT_STAMP = 1;
const FORMAT = 2;
const NONE = 0;
const DELETE = 1;
const PUT = 2;

export function encodeIntent(text: TextCodec, { attempt, ballot, stamp, change }: Intent): Uint8Array {
  const writer = new Writer(text);
  writer.u8(FORMAT);
  writeAttempt(writer, attempt);
  writeBallot(writer, ballot);
  writer.uvarint(stamp);
  writer.u8(change === "none" ? NONE : change === "delete" ? DELETE : PUT);
  if (typeof change !== "string") {
    writer.uvarint(change.expiresAtMs ?? 0);
    writeValue(writer, change);
  }
  return writer.view();
}

/**
 * Decodes a transaction's intent from the `intent` field of a register.
 * @throws MalformedError if the bytes are not an intent
 */
export function decodeIntent(text: TextCodec, bytes: Uint8Array): Intent {
  const reader = new Reader(text, bytes);
  const format = reader.u8();
  if (format !== FORMAT && format !== FORMAT_WITHOUT_STAMP) throw new MalformedError("not an intent");
  const attempt = readAttempt(reader);
  const ballot = readBallot(reader);
  const stamp = format === FORMAT ? readStamp(reader) : NO_STAMP;
  const kind = reader.u8();
  if (kind > PUT) throw new MalformedError(`an intent of the kind ${kind}`);
  const change = kind === NONE ? "none" : kind === DELETE ? "delete" : readValue(reader, reader.uvarint() || undefined);
  reader.finish();
  return { attempt, ballot, stamp, change };
}

export function writeAttempt(writer: Writer, { name, begun }: Attempt): void {
  writer.raw(name);
  writeBallot(writer, begun);
}

export function readAttempt(reader: Reader): Attempt {
  return { name: reader.raw(TRANSACTION_NAME_BYTES), begun: readBallot(reader) };
}

export function writeVerdict(writer: Writer, { attempt, applies }: Verdict): void {
  writeAttempt(writer, attempt);
  writer.u8(applies === undefined ? 0 : 1);
  if (applies !== undefined) writeBallot(writer, applies);
}

export function readVerdict(reader: Reader): Verdict {
  return { attempt: readAttempt(reader), applies: reader.u8() === 0 ? undefined : readBallot(reader) };
}
