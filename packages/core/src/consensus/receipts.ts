/**
 * A register's receipts: what its last operations were answered, so that a retry gets the same answer. They are chosen
 * together with the value. Every write copies them, so they stay encoded (docs/formats/register.md), the oldest first.
 */
import { CopyPool, high32, low32, MalformedError, Reader, u32At, u64At, Writer } from "../base/bytes.js";
import { noText } from "../base/no-text.js";
import { compareBallots, readBallot, skipBallot, writeBallot, type Ballot } from "./ballot.js";

/** Identifies an operation across its attempts. */
export interface OperationName {
  /** A hash of the operation's id. */
  readonly id: bigint;
  /** 32 bits of a hash of what it does. The same id with another check is a mistake of the client. */
  readonly check: number;
}

/** Where an operation stands in a register's history. */
export interface Place {
  readonly ballot: Ballot;
  /** By its proposer's clock, in seconds since the epoch. */
  readonly atSeconds: number;
}

export interface Receipt extends OperationName, Place {
  /** At most {@link RESULT_BYTES_MAX}. */
  readonly result: Uint8Array;
}

export const RESULT_BYTES_MAX = 64;
export const NO_RECEIPTS = new Uint8Array();

/** Behind the byte that gives a receipt's size. */
const ID_AT = 1;
const SECONDS_AT = ID_AT + 12;
const BALLOT_AT = SECONDS_AT + 4;

const writer = /* @__PURE__ */ new Writer(noText);
const copies = /* @__PURE__ */ new CopyPool();

export function findReceipt(receipts: Uint8Array, id: bigint): Receipt | undefined {
  const [high, low] = [high32(id), low32(id)];
  for (let at = 0; at < receipts.length; at = after(receipts, at)) {
    if (u32At(receipts, at + ID_AT) === high && u32At(receipts, at + ID_AT + 4) === low) return receiptAt(receipts, at);
  }
  return undefined;
}

export function countOf(receipts: Uint8Array): number {
  let count = 0;
  for (let at = 0; at < receipts.length; at = after(receipts, at)) count++;
  return count;
}

export function idsIn(receipts: Uint8Array): bigint[] {
  const ids: bigint[] = [];
  for (let at = 0; at < receipts.length; at = after(receipts, at)) ids.push(u64At(receipts, at + ID_AT));
  return ids;
}

/** Cuts the receipts into parts of about `bytes`, each with its last receipt. */
export function* partsOf(
  receipts: Uint8Array,
  bytes: number,
): Generator<{ readonly receipts: Uint8Array; readonly last: Place }> {
  for (let from = 0, at = 0; at < receipts.length; at = after(receipts, at)) {
    const end = after(receipts, at);
    if (end - from < bytes && end < receipts.length) continue;
    yield { receipts: receipts.subarray(from, end), last: receiptAt(receipts, at) };
    from = end;
  }
}

/** The receipts up to the one with this ballot; undefined if that is not among them. */
export function receiptsUpTo(receipts: Uint8Array, ballot: Ballot): Uint8Array | undefined {
  const reader = new Reader(noText, receipts);
  for (let at = 0; at < receipts.length; at = after(receipts, at)) {
    reader.moveTo(at + BALLOT_AT, receipts.length);
    if (compareBallots(readBallot(reader), ballot) === 0) return receipts.subarray(0, after(receipts, at));
  }
  return undefined;
}

/**
 * Appends receipts, and drops the oldest ones: those from before `sinceSeconds`, and those beyond `countMax`. `dropped`
 * is the newest of these. Added ones are never dropped.
 */
export function withReceipts(
  receipts: Uint8Array,
  added: readonly Receipt[],
  countMax: number,
  sinceSeconds: number,
): { readonly receipts: Uint8Array; readonly dropped: Place | undefined } {
  let count = countOf(receipts) + added.length;
  let from = 0;
  let last = -1;
  for (; from < receipts.length; from = after(receipts, from), count--) {
    if (count <= countMax && secondsAt(receipts, from) >= sinceSeconds) break;
    last = from;
  }
  if (from === 0 && added.length === 0) return { receipts, dropped: undefined };
  writer.reset();
  writer.raw(from === 0 ? receipts : receipts.subarray(from));
  for (const receipt of added) writeReceipt(receipt);
  return { receipts: copies.copy(writer.view()), dropped: last < 0 ? undefined : receiptAt(receipts, last) };
}

/** When the last of the receipts was made, in seconds since the epoch; 0 if there is none. */
export function newestSeconds(receipts: Uint8Array): number {
  let newest = 0;
  for (let at = 0; at < receipts.length; at = after(receipts, at)) newest = Math.max(newest, secondsAt(receipts, at));
  return newest;
}

/** Checks receipts that another member has sent, so that reading them later cannot fail. @throws MalformedError */
export function checkReceipts(receipts: Uint8Array): void {
  if (receipts.length === 0) return;
  const reader = new Reader(noText, receipts);
  for (let at = 0; at < receipts.length; at = after(receipts, at)) {
    if (after(receipts, at) > receipts.length) throw new MalformedError("a receipt that is cut off");
    reader.moveTo(Math.min(at + BALLOT_AT, after(receipts, at)), after(receipts, at));
    skipBallot(reader);
  }
}

function after(receipts: Uint8Array, at: number): number {
  return at + 1 + (receipts[at] as number);
}

function secondsAt(receipts: Uint8Array, at: number): number {
  return u32At(receipts, at + SECONDS_AT);
}

function writeReceipt({ id, check, atSeconds, ballot, result }: Receipt): void {
  const at = writer.length;
  writer.u8(0);
  writer.u64(id);
  writer.u32(check);
  writer.u32(atSeconds);
  writeBallot(writer, ballot);
  writer.raw(result);
  writer.patchU8(at, writer.length - at - 1);
}

function receiptAt(receipts: Uint8Array, at: number): Receipt {
  const reader = new Reader(noText, receipts, at + ID_AT, after(receipts, at));
  const [id, check, atSeconds] = [reader.u64(), reader.u32(), reader.u32()];
  return { id, check, atSeconds, ballot: readBallot(reader), result: reader.raw(reader.remaining) };
}
