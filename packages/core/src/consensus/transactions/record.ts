/**
 * A transaction's record: the register that decides it (two-phase commit, with the decision in Paxos: Gray and Lamport,
 * 2006). Its bytes are in docs/formats/transaction.md.
 *
 *   none ──► pending ──► committed   every condition held, and every key has an intent
 *              ▲  ├────► refused     a condition failed
 *              │  └────► aborted     it was in another one's way, or its coordinator gave up or died
 *              └────────────┘        a new attempt
 */
import { compareBytes, equalBytes, MalformedError, Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import { compareBallots, readBallot, writeBallot, type Ballot } from "../ballot.js";
import type { Content } from "../register.js";
import type { Attempt, Intent } from "./intent.js";

/** Append only: records encode them by position. */
export const recordStates = ["pending", "committed", "refused", "aborted"] as const;
export type RecordState = (typeof recordStates)[number];

/** What a coordinator says of its transaction when it begins. */
export interface Proposal {
  /** A hash of the request. It tells a retry from another request with the same idempotency key. */
  readonly request: bigint;
  /** The ids of its keys. A record forgets them when the attempt has failed, or all its intents are resolved. */
  readonly keys: readonly Uint8Array[];
}

/** How an attempt ends. */
export interface Decision {
  readonly state: RecordState;
  /** If it is committed: for each key, the ballot of the intent that takes effect. */
  readonly intents: readonly Ballot[];
  /** For retries. Only coordinators read it. */
  readonly answer: Uint8Array;
}

export interface TransactionRecord extends Proposal, Decision {
  readonly begun: Ballot;
  /** The number of attempts so far. */
  readonly attempts: number;
  /** When the first and the current attempt began, in milliseconds since the epoch. They decide who gives way, and whether a deletion came later. */
  readonly firstAtMs: number;
  readonly begunAtMs: number;
}

const NO_BYTES = new Uint8Array();
export const UNDECIDED: Decision = { state: "pending", intents: [], answer: NO_BYTES };
export const ABORTED: Decision = { state: "aborted", intents: [], answer: NO_BYTES };

export function isOfAttempt(record: TransactionRecord | undefined, { begun }: Attempt): record is TransactionRecord {
  return record !== undefined && compareBallots(record.begun, begun) === 0;
}

/**
 * What becomes of an intent, by a record that was read after it.
 * - `pending`: not decided yet.
 * - `applied`, `dropped`: as the record says.
 * - `over`: the record does not list the attempt's keys any more. So the intent was resolved in the meantime; if it is
 *   still there, it is a late duplicate, and is dropped.
 */
export type Fate = "pending" | "applied" | "dropped" | "over";

export function fateOf(record: TransactionRecord | undefined, id: Uint8Array, intent: Intent): Fate {
  if (!isOfAttempt(record, intent.attempt)) return "over";
  if (record.state === "pending") return "pending";
  if (record.state !== "committed") return "dropped";
  const listed = record.intents[record.keys.findIndex((key) => equalBytes(key, id))];
  return listed !== undefined && compareBallots(listed, intent.ballot) === 0 ? "applied" : "over";
}

/** A transaction's place in the order in which they give way to each other. It keeps it over all its attempts. */
export interface Seniority {
  readonly firstAtMs: number;
  readonly name: Uint8Array;
}

/**
 * An older transaction aborts a younger one that is in its way, and a younger one waits (wound-wait: Rosenkrantz, Stearns
 * and Lewis, 1978). So there is no deadlock, and each becomes the oldest at last.
 */
export function isSenior(a: Seniority, b: Seniority): boolean {
  return (a.firstAtMs - b.firstAtMs || compareBytes(a.name, b.name)) < 0;
}

/** A waiter that holds no key is part of no deadlock, and aborts others only so as not to starve. So it lets some younger ones pass. */
export function keyless({ name, firstAtMs }: Seniority): Seniority {
  return { name, firstAtMs: firstAtMs + limits.transactionCourtesyMs };
}

/** After how long others take an attempt's coordinator for dead. It grows, so that a slow transaction gets through in the end. */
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

/** Undefined if the register has no value. @throws MalformedError */
export function recordIn(text: TextCodec, { value }: Content): TransactionRecord | undefined {
  return value && decodeRecord(text, value.bytes);
}

/** @throws MalformedError */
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
