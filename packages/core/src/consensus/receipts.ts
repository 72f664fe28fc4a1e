/**
 * A register's receipts store the results of its most recent operations, so that a retry gets the same response. They
 * are part of the state, and so are committed together with the value. Every write copies them, so they stay encoded
 * (design/formats/register.md), the oldest first.
 */
import { CopyPool, high32, low32, MalformedError, Reader, u32At, Writer } from "../base/bytes.js";
import { noText } from "../base/no-text.js";
import { compareBallots, readBallot, skipBallot, writeBallot, type Ballot } from "./ballot.js";

/** Identifies an operation across its attempts. */
export interface OperationName {
  /** A hash of the operation's idempotency key. */
  readonly id: bigint;
  /**
   * A 32-bit hash of what the operation does. If a request has a known `id` and a different check, its client has
   * reused an idempotency key by mistake.
   */
  readonly check: number;
  /**
   * A random ID to use in place of `id`, for a request that an AWS SDK has marked as the first attempt of a DynamoDB
   * call. `id` is derived from the request and the SDK's invocation ID, and applications' tests may use one invocation
   * ID for all calls. If a receipt shows that another first attempt has already used `id`, this request is a separate
   * call, and runs again under this ID. Only the node that received the request knows this ID.
   */
  readonly spareId?: bigint;
}

/**
 * A reserved value for `OperationName.check`, which is otherwise a hash of the operation. It means that a node has
 * generated the idempotency key, because the client sent none. Only that node can retry the write, and it stops doing
 * so once it has a response.
 */
export const DRAWN_BY_NODE = 1;

/** The position of an operation in a register's history: its ballot and its time. */
export interface Place {
  readonly ballot: Ballot;
  /** When the operation ran, by its proposer's clock, in seconds since the epoch. */
  readonly atSeconds: number;
}

export interface Receipt extends OperationName, Place {
  /** The operation's result, which a retry gets too. It has at most {@link RESULT_BYTES_MAX} bytes. */
  readonly result: Uint8Array;
  /** Whether the operation was rejected. `result` is then one byte, the number of the error's code. */
  readonly isRefusal: boolean;
}

export const RESULT_BYTES_MAX = 64;
export const NO_RECEIPTS = new Uint8Array();

/** The offsets of the fields in an encoded receipt. Its first byte is its size. */
const ID_AT = 1;
const SECONDS_AT = ID_AT + 12;
const BALLOT_AT = SECONDS_AT + 4;

const writer = /* @__PURE__ */ new Writer(noText);
const copies = /* @__PURE__ */ new CopyPool();

export function findReceipt(receipts: Uint8Array, id: bigint, isRefusal = false): Receipt | undefined {
  const high = high32(id);
  const low = low32(id);
  for (let at = 0; at < receipts.length; at = after(receipts, at)) {
    if (u32At(receipts, at + ID_AT) === high && u32At(receipts, at + ID_AT + 4) === low)
      return readReceipt(receipts, at + ID_AT, after(receipts, at), isRefusal);
  }
  return undefined;
}

export function countOf(receipts: Uint8Array): number {
  let count = 0;
  for (let at = 0; at < receipts.length; at = after(receipts, at)) count++;
  return count;
}

export function idBytes(id: bigint): Uint8Array {
  writer.reset();
  writer.u64(id);
  return copies.copy(writer.view());
}

/**
 * Encodes a receipt in the form that is used in the journal, and in the response to a search for receipts. Unlike in a
 * register's state, it has no size prefix, and a last byte says whether the operation was rejected.
 */
export function journalFormOf(receipt: Receipt): Uint8Array {
  writer.reset();
  writeReceipt(receipt);
  writer.u8(Number(receipt.isRefusal));
  return copies.copy(writer.view(ID_AT));
}

/**
 * Selects from the encoded list `receipts` those that are older than every receipt in `later`, and that `isWanted`
 * accepts. Returns each in the journal's encoding (see {@link journalFormOf}).
 */
export function journalFormsOf(
  receipts: Uint8Array,
  later: Uint8Array,
  areRefusals: boolean,
  isWanted: (place: Place) => boolean,
): Uint8Array[] {
  const forms: Uint8Array[] = [];
  const end = later.length === 0 ? undefined : placeAt(later, 0).ballot;
  for (let at = 0; at < receipts.length; at = after(receipts, at)) {
    const place = placeAt(receipts, at);
    if (end !== undefined && compareBallots(place.ballot, end) >= 0) break;
    if (!isWanted(place)) continue;
    const form = copies.copy(receipts.subarray(at, after(receipts, at))).copyWithin(0, ID_AT);
    form[form.length - 1] = Number(areRefusals);
    forms.push(form);
  }
  return forms;
}

/**
 * Decodes a register's receipt from the form in which the journal stores it.
 * @throws MalformedError if the bytes are cut off, or the receipt's ballot is invalid
 */
export function fromJournal(form: Uint8Array): Receipt {
  return readReceipt(form, 0, form.length - 1, form.at(-1) === 1);
}

export function isJournalForm(form: Uint8Array): boolean {
  try {
    return form.length > 0 && fromJournal(form).result.length <= RESULT_BYTES_MAX;
  } catch (error) {
    if (error instanceof MalformedError) return false;
    throw error;
  }
}

/**
 * Appends `added` to an encoded list of receipts, and drops the oldest ones: those from before `sinceSeconds`, and
 * those beyond `countMax`. `onDropped` is called for each dropped receipt. The receipts in `added` are never dropped.
 */
export function withReceipts(
  receipts: Uint8Array,
  added: readonly Receipt[],
  countMax: number,
  sinceSeconds: number,
  onDropped: (place: Place) => void,
): Uint8Array {
  let count = countOf(receipts) + added.length;
  let from = 0;
  for (; from < receipts.length; from = after(receipts, from), count--) {
    if (count <= countMax && secondsAt(receipts, from) >= sinceSeconds) break;
    onDropped(placeAt(receipts, from));
  }
  if (from === 0 && added.length === 0) return receipts;
  writer.reset();
  writer.raw(from === 0 ? receipts : receipts.subarray(from));
  for (const receipt of added) writeReceipt(receipt);
  return copies.copy(writer.view());
}

/** When the last of the receipts was made, in seconds since the epoch; 0 if there is none. */
export function newestSeconds(receipts: Uint8Array): number {
  let newest = 0;
  for (let at = 0; at < receipts.length; at = after(receipts, at)) newest = Math.max(newest, secondsAt(receipts, at));
  return newest;
}

/**
 * Checks receipts that another member has sent, so that reading them later cannot fail.
 * @throws MalformedError if a receipt is cut off, or has an invalid ballot
 */
export function checkReceipts(receipts: Uint8Array): void {
  if (receipts.length === 0) return;
  const reader = new Reader(noText, receipts);
  for (let at = 0; at < receipts.length; at = after(receipts, at)) {
    if (after(receipts, at) > receipts.length) throw new MalformedError("a receipt that is cut off");
    reader.moveTo(Math.min(at + BALLOT_AT, after(receipts, at)), after(receipts, at));
    skipBallot(reader);
  }
}

/** The offset of the receipt that follows the one at `at`, in an encoded list. */
export function after(receipts: Uint8Array, at: number): number {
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

export function placeAt(receipts: Uint8Array, at: number): Place {
  const ballot = readBallot(new Reader(noText, receipts, at + BALLOT_AT, after(receipts, at)));
  return { ballot, atSeconds: secondsAt(receipts, at) };
}

function readReceipt(bytes: Uint8Array, from: number, end: number, isRefusal: boolean): Receipt {
  const reader = new Reader(noText, bytes, from, end);
  const id = reader.u64();
  const check = reader.u32();
  const atSeconds = reader.u32();
  return { id, check, atSeconds, ballot: readBallot(reader), result: reader.raw(reader.remaining), isRefusal };
}
