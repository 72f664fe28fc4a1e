/**
 * An intent: a transaction's claim on one key, stored beside the key's value, with the change that the key gets if the
 * transaction commits (docs/formats/transaction.md).
 */
import { equalBytes, MalformedError, Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { NO_STAMP, readStamp, type Stamp } from "../../base/hlc.js";
import { compareBallots, readBallot, writeBallot, type Ballot } from "../ballot.js";
import type { Seen } from "../operation.js";
import { readValue, writeValue, type Content, type Value } from "../register.js";

export const TRANSACTION_NAME_BYTES = 16;

/** One try of a transaction. A transaction that was aborted may begin again, as another attempt. */
export interface Attempt {
  /** Names the transaction's record. */
  readonly name: Uint8Array;
  /** The ballot with which the record became pending. A register never has a ballot twice, so no attempt can return. */
  readonly begun: Ballot;
}

export interface Intent {
  readonly attempt: Attempt;
  /** The ballot of the operation that stored the intent. It becomes the version of the change. */
  readonly ballot: Ballot;
  /**
   * The timestamp of the round that stored the intent, which the change keeps. The client is answered before the intent is
   * resolved, so with a later stamp the change could outlive a deletion of its bucket that follows the answer (I233).
   */
  readonly stamp: Stamp;
  /** `none`: the key is only read or checked. */
  readonly change: "none" | "delete" | Value;
}

/** What becomes of the intents of an attempt that is not pending, at one key. */
export interface Verdict {
  readonly attempt: Attempt;
  /** The ballot of the one intent that takes effect. Every other is dropped. */
  readonly applies: Ballot | undefined;
}

export function isSameAttempt(a: Attempt, b: Attempt): boolean {
  return compareBallots(a.begun, b.begun) === 0 && equalBytes(a.name, b.name);
}

/** The content without its intent: changed by it if the verdict says so. */
export function resolved(content: Content, intent: Intent, applies: Ballot | undefined): Content {
  const { ballot, change } = intent;
  if (applies === undefined || compareBallots(applies, ballot) !== 0 || change === "none")
    return { version: content.version, value: content.value, intent: undefined };
  return { version: ballot, value: change === "delete" ? undefined : change, intent: undefined };
}

/** Like {@link resolved}, with the stamp of the version that stands then. */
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

/** @throws MalformedError */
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
