/**
 * The interfaces between consensus and the rest of the node: what other parts can do with registers, and what consensus
 * needs from transactions, streams and the clock.
 */
import type { KeyId } from "../../base/key-id.js";
import type { Answer, Operation, RegisterFunction, Seen } from "../../consensus/operation.js";
import type { NeedsPermit, Permit } from "../../consensus/permit.js";
import type { Value } from "../../consensus/register.js";
import type { Recorder } from "../../consensus/round.js";
import type { Outbox } from "../../consensus/streams/outbox.js";
import type { Reply } from "../api/api.js";

/**
 * Reads and changes registers. It works on any node, whether or not that node owns the key. `deadlineAtMs` is on the
 * monotonic clock.
 */
export interface RegisterAccess {
  /**
   * Registers a function by its name, so that this node can run it as a proposer for other members. Call it while the
   * node's parts are being wired together.
   */
  define<Argument>(registerFunction: RegisterFunction<Argument>): void;
  /**
   * Sends the operation to the partition's proposer, which runs it in the key's queue. Failed attempts are retried
   * until the deadline.
   */
  run<Argument>(id: Uint8Array, operation: Operation<Argument>, deadlineAtMs: number, done: Reply<Answer>): void;
  /**
   * Reads a register linearizably. The result includes a transaction's intent (pending write), if there is one. If the
   * value has expired, it is deleted before the read returns.
   */
  read(id: Uint8Array, deadlineAtMs: number, done: Reply<Seen>): void;
}

/** Handles clients' reads and writes that find an intent on their key: the pending write or lock of a transaction. */
export interface Intents {
  /**
   * Waits for the intent's transaction to be decided, and has the intent resolved, or fails with
   * `transaction-conflict`. After a success, the caller runs its write again. `sinceMs` is the wall-clock time at which
   * that write first met an intent.
   */
  clear(id: Uint8Array, seen: Seen, sinceMs: number, deadlineAtMs: number, done: Reply<void>): void;
  /**
   * Returns what a reader should see of a register that has an intent: the old value until the transaction has
   * committed, and the new one afterwards.
   */
  view(id: Uint8Array, seen: Seen, deadlineAtMs: number, done: Reply<Seen>): void;
}

/** A write that would add or drop values of unique indexes. */
export interface UniqueWrite extends Pick<NeedsPermit, "ticket" | "values" | "guard"> {
  readonly id: Uint8Array;
  /** When the write began, on the wall clock. It may abort younger transactions that are in its way. */
  readonly sinceMs: number;
  readonly deadlineAtMs: number;
  /** If the write is part of a transaction: all of its puts and deletes. */
  readonly together?: readonly { readonly id: Uint8Array; readonly value: Value | undefined }[] | undefined;
}

export interface HeldValues {
  readonly permit: Permit;
  /**
   * Unlocks the values in the background. `isAnswered` says that the proposer has responded to a plain write with the
   * permit, so that its outcome is final.
   */
  release(isAnswered: boolean): void;
}

export interface UniqueValues {
  /** Locks a write's unique values, and checks whether other items have them. A failure has the effect `none`. */
  hold(write: UniqueWrite, done: Reply<HeldValues>): void;
}

/**
 * What a proposer needs from change streams. A register's *outbox* holds the records of its changes until they are
 * appended to the stream.
 */
export interface Outboxes {
  recorderOf(id: Uint8Array): Recorder | undefined;
  /**
   * Returns how many pages the stream's shard had a moment ago, or undefined if this node has no recent figure. The
   * proposer stores that number with each new change in an outbox. The change can only be appended after those pages,
   * so a later check for duplicates can skip them.
   */
  readonly floorOf: (shard: string) => number | undefined;
  /**
   * Appends the changes in an outbox to their stream. The outbox must be part of a chosen state. `done` is called when
   * its last change is in the stream, or after a short timeout.
   */
  publish(key: KeyId, outbox: Outbox, done?: () => void): void;
}

/**
 * Says whether this node may take part in consensus for a partition. An owner that may have lost votes or promises must
 * abstain.
 */
export interface VotingRights {
  /**
   * Whether this node may make promises for the partition, respond when a proposer reads a key's state from the owners,
   * and report that it has no record of a key.
   */
  mayPromise(partition: number): boolean;
  /**
   * Whether this node may vote in the partition, and report its votes. A new owner may do that even while it is still
   * receiving the partition's data.
   */
  mayVote(partition: number): boolean;
}

/**
 * A lower and an upper bound of the current time, in milliseconds since the epoch. They differ while this node suspects
 * that a clock is wrong.
 */
export interface TimeBounds {
  readonly earliestMs: number;
  readonly latestMs: number;
}
