/** What other parts of the node can ask of registers, and what registers ask of them. */
import type { KeyId } from "../../base/key-id.js";
import type { Answer, Operation, RegisterFunction, Seen } from "../../consensus/operation.js";
import type { Recorder } from "../../consensus/round.js";
import type { Outbox } from "../../consensus/streams/outbox.js";
import type { Reply } from "../api/api.js";

/** Works at any node, whether it owns the key or not. `deadlineAtMs` is on the monotonic clock. */
export interface RegisterAccess {
  /** Lets other members run the function here. Call it while the node is composed. */
  define<Argument>(registerFunction: RegisterFunction<Argument>): void;
  /** Runs the operation in the key's queue at the proposer. It tries until the deadline. */
  run<Argument>(id: Uint8Array, operation: Operation<Argument>, deadlineAtMs: number, done: Reply<Answer>): void;
  /** A linearizable read, with the intent. A value that has expired is deleted first. */
  read(id: Uint8Array, deadlineAtMs: number, done: Reply<Seen>): void;
}

/** What clients' reads and writes do when they meet a transaction's intent. */
export interface Intents {
  /** Resolves the intent, or fails with a conflict. After a success the write runs again. `sinceMs`: the wall time when it met its first intent. */
  clear(id: Uint8Array, seen: Seen, sinceMs: number, deadlineAtMs: number, done: Reply<void>): void;
  /** What a reader is shown of a register with an intent. */
  view(id: Uint8Array, seen: Seen, deadlineAtMs: number, done: Reply<Seen>): void;
}

/** What a proposer needs of streams. */
export interface Outboxes {
  recorderOf(id: Uint8Array): Recorder | undefined;
  /** A length that the shard has had a moment ago, if this node knows one. */
  readonly floorOf: (shard: string) => number | undefined;
  /** Takes an outbox that is chosen. `done` is called when its last change is in the stream, or after a short time. */
  publish(key: KeyId, outbox: Outbox, done?: () => void): void;
}

/** Whether this node's copies of a partition count. An owner that may have lost votes or promises must abstain. */
export interface VotingRights {
  /** Whether it may promise, answer read rounds, and report that it has no record. */
  mayPromise(partition: number): boolean;
  /** Whether it may vote, and report its votes. A new owner may while it is being filled. */
  mayVote(partition: number): boolean;
}

/** The earliest and the latest that the time can be, in milliseconds since the epoch. They differ while a clock is in doubt. */
export interface TimeBounds {
  readonly earliestMs: number;
  readonly latestMs: number;
}
