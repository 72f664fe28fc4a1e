/**
 * A transaction's record is the register that holds its outcome (two-phase commit, with the decision in Paxos: Gray and
 * Lamport, 2006). Its bytes are in design/formats/transaction.md.
 *
 *   none ──► pending ──► committed   every condition held, and every key has an intent
 *              ▲  ├────► refused     a condition failed
 *              │  └────► aborted     it blocked another transaction, or its coordinator gave up or died
 *              └────────────┘        a new attempt
 */
import { compareBytes, equalBytes, MalformedError, Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import { compareBallots, readBallot, writeBallot, type Ballot } from "../ballot.js";
import type { Content } from "../register.js";
import type { Attempt, Intent } from "./intent.js";

/** The states of a transaction. A stored record has the index into this list, so new states may only be appended. */
export const recordStates = ["pending", "committed", "refused", "aborted"] as const;
export type RecordState = (typeof recordStates)[number];

/** What the coordinator of a transaction writes into its record when it begins. */
export interface Proposal {
  /** A hash of the request. It tells a retry from another request with the same idempotency key. */
  readonly request: bigint;
  /**
   * The IDs of the registers that the transaction uses. The record drops this list when the attempt has failed, or when
   * all its intents are resolved.
   */
  readonly keys: readonly Uint8Array[];
}

/** The outcome of one attempt of a transaction. */
export interface Decision {
  readonly state: RecordState;
  /** For a committed transaction: the ballot of the intent that takes effect, for each of its keys. */
  readonly intents: readonly Ballot[];
  /**
   * The encoded response to the client, which is kept so that a retry gets the same one. Only coordinators decode it.
   */
  readonly answer: Uint8Array;
}

export interface TransactionRecord extends Proposal, Decision {
  readonly begun: Ballot;
  /** The number of attempts so far. */
  readonly attempts: number;
  /**
   * When the transaction's first attempt began, in milliseconds since the epoch. In a conflict between transactions,
   * the one that first began earlier wins.
   */
  readonly firstAtMs: number;
  /**
   * When the transaction's current attempt began, in milliseconds since the epoch. It shows whether a bucket was
   * deleted after the attempt began.
   */
  readonly begunAtMs: number;
}

const NO_BYTES = new Uint8Array();
export const UNDECIDED: Decision = { state: "pending", intents: [], answer: NO_BYTES };
export const ABORTED: Decision = { state: "aborted", intents: [], answer: NO_BYTES };

export function isOfAttempt(record: TransactionRecord | undefined, { begun }: Attempt): record is TransactionRecord {
  return record !== undefined && compareBallots(record.begun, begun) === 0;
}

/**
 * What must happen to an intent, according to its transaction's record. The record must have been read after the
 * intent.
 * - `pending`: the transaction is not decided yet.
 * - `applied`: the transaction has committed, so the intent takes effect.
 * - `dropped`: the transaction was rejected or aborted.
 * - `over`: the record no longer lists this intent, so it was resolved in the meantime. If it is still there, it is a
 *   late duplicate, and is dropped.
 */
export type Fate = "pending" | "applied" | "dropped" | "over";

export function fateOf(record: TransactionRecord | undefined, id: Uint8Array, intent: Intent): Fate {
  if (!isOfAttempt(record, intent.attempt)) return "over";
  if (record.state === "pending") return "pending";
  if (record.state !== "committed") return "dropped";
  const listed = record.intents[record.keys.findIndex((key) => equalBytes(key, id))];
  return listed !== undefined && compareBallots(listed, intent.ballot) === 0 ? "applied" : "over";
}

/**
 * A transaction's priority in conflicts with other transactions: the one that first began earlier wins, and `name`
 * breaks ties. It stays the same over all attempts.
 */
export interface Seniority {
  readonly firstAtMs: number;
  readonly name: Uint8Array;
}

/**
 * Whether `a` is the older transaction. An older transaction aborts a younger one that holds a key it needs, and a
 * younger one waits (wound-wait: Rosenkrantz, Stearns and Lewis, 1978). So there is no deadlock, and each transaction
 * eventually becomes the oldest.
 */
export function isSenior(a: Seniority, b: Seniority): boolean {
  return (a.firstAtMs - b.firstAtMs || compareBytes(a.name, b.name)) < 0;
}

/**
 * Lowers the priority of a waiting transaction or write that holds no key yet. When two transactions need the same key,
 * the one that began earlier aborts the other. But a waiter without keys cannot be part of a deadlock, and aborts
 * others only so as not to starve. So this moves its start time slightly later. A transaction that began shortly after
 * the waiter is then allowed to finish.
 */
export function keyless({ name, firstAtMs }: Seniority): Seniority {
  return { name, firstAtMs: firstAtMs + limits.transactionCourtesyMs };
}

/**
 * How long others wait for a pending attempt before they assume that its coordinator has died, and abort it. The time
 * grows with each attempt, so that a slow transaction eventually gets through.
 */
export function patienceMsOf({ attempts }: TransactionRecord): number {
  return Math.min(attempts * limits.transactionPatienceMs, limits.transactionPatienceMaxMs);
}

const FORMAT = 1;

export function encodeRecord(text: TextCodec, record: TransactionRecord): Uint8Array {
  const writer = new Writer(text);
  writer.u8(FORMAT);
  writeBallot(writer, record.begun);
  writer.uvarint(record.attempts);
  writer.uvarint(record.firstAtMs);
  writer.uvarint(record.begunAtMs);
  writeProposal(writer, record);
  writeDecision(writer, record);
  return writer.view();
}

/**
 * Decodes the transaction record that a register holds as its value. Undefined if the register has no value.
 * @throws MalformedError if the value is not a transaction record
 */
export function recordIn(text: TextCodec, { value }: Content): TransactionRecord | undefined {
  return value && decodeRecord(text, value.bytes);
}

/**
 * Decodes a transaction's record.
 * @throws MalformedError if the bytes have an unknown format or state, are cut off, or continue after the record
 */
export function decodeRecord(text: TextCodec, bytes: Uint8Array): TransactionRecord {
  const reader = new Reader(text, bytes);
  if (reader.u8() !== FORMAT) throw new MalformedError("not the record of a transaction");
  const begun = readBallot(reader);
  const times = { attempts: reader.uvarint(), firstAtMs: reader.uvarint(), begunAtMs: reader.uvarint() };
  const record = { begun, ...times, ...readProposal(reader), ...readDecision(reader) };
  reader.finish();
  return record;
}

export function writeProposal(writer: Writer, { request, keys }: Proposal): void {
  writer.u64(request);
  writer.uvarint(keys.length);
  for (const key of keys) writer.blob(key);
}

export function readProposal(reader: Reader): Proposal {
  return { request: reader.u64(), keys: readForKeys(reader, () => reader.blob()) };
}

export function writeDecision(writer: Writer, { state, intents, answer }: Decision): void {
  writer.u8(recordStates.indexOf(state));
  writer.uvarint(intents.length);
  for (const ballot of intents) writeBallot(writer, ballot);
  writer.blob(answer);
}

export function readDecision(reader: Reader): Decision {
  const state = recordStates[reader.u8()];
  if (state === undefined) throw new MalformedError("a transaction in an unknown state");
  return { state, intents: readForKeys(reader, () => readBallot(reader)), answer: reader.blob() };
}

function readForKeys<T>(reader: Reader, read: () => T): T[] {
  return Array.from({ length: reader.count(1, limits.transactionKeysMax) }, read);
}
