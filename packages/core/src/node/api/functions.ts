/**
 * Lets an API, such as the DynamoDB API, run its own read-modify-write functions on keys. Every member must be given
 * the same functions in `StartOptions.functions`, because a call may run on any of them.
 */
import type { Outcome } from "../../base/failure.js";
import type { Ballot } from "../../consensus/ballot.js";
import type { Operation, RegisterFunction } from "../../consensus/operation.js";
import type { OperationName } from "../../consensus/receipts.js";
import type { Content } from "../../consensus/register.js";
import type { VersionsFunction } from "../../merging/write/versions-function.js";
import type { KeyState } from "../../versions/key-state.js";
import type { Request, RequestOptions } from "./request.js";

type Reply<T> = (outcome: Outcome<T>) => void;

export type KeyFunction = RegisterFunction<unknown> | VersionsFunction<unknown>;

/**
 * One call of a read-modify-write function, with its argument, on an eventually consistent key. It is the counterpart
 * of {@link Operation}, which runs on a strongly consistent key.
 */
export interface VersionsOperation<Argument = unknown> extends Omit<Operation<Argument>, "function"> {
  readonly function: VersionsFunction<Argument>;
  /**
   * If true, an owner that receives the call tries to forward it to the key's first live owner before running it
   * itself. Concurrent calls then run on the same node, and see each other's writes.
   */
  readonly prefersFirstOwner?: boolean;
}

export interface VersionsRead {
  readonly state: KeyState;
  readonly isFromQuorum: boolean;
}

/** The result of an operation that has taken effect, either in this attempt or in an earlier one. */
export interface Ran {
  /**
   * The ballot under which the operation was applied. If it wrote a value, this is that value's version. Eventually
   * consistent keys have no ballots, so for them it is `NO_BALLOT`.
   */
  readonly ballot: Ballot;
  /**
   * The bytes that the operation's function returned. A function never returns an empty array, so an empty one here
   * means that the result is lost: this call is a retry, the first attempt's result was too long to be stored in its
   * receipt, and no owner has that result any more.
   */
  readonly result: Uint8Array;
}

/**
 * A transaction that applies one function to several keys, all or nothing. Each key is a step, and a step rejects the
 * transaction by failing with `condition-failed` or `unpatchable`.
 */
export interface FunctionTransaction<Argument> {
  /**
   * The transaction's idempotency key, which is the same for all attempts on all nodes. It may be undefined if every
   * attempt passes this same object to the same node.
   */
  readonly token: string | undefined;
  /**
   * A hash of the client's request. If a request with a different hash reuses the idempotency key (`token`), it fails
   * with `idempotency-mismatch`.
   */
  readonly request: bigint;
  readonly function: RegisterFunction<Argument>;
  readonly steps: readonly { readonly id: Uint8Array; readonly argument: Argument }[];
  /**
   * Encodes the transaction's response from `outcomes`, which has the function's result or refusal for each key. An
   * outcome is undefined if that key was abandoned because the function had refused at another key. The transaction
   * commits if every key has a result. The response is stored, so that retries get it too.
   */
  answerOf(outcomes: readonly (Outcome<Uint8Array> | undefined)[]): Uint8Array;
  /**
   * A transaction's response is stored under its idempotency key (`token`), and a later request with that key normally
   * gets the same response. If this returns true for the stored response, `answer`, the transaction runs again instead.
   *
   * The DynamoDB API needs this, because there a token stands only for a transaction that has taken effect. If the
   * transaction was canceled, the SDK's automatic retries of that call get the stored refusal. But when the application
   * makes a new call with the same token, the transaction is tried again.
   */
  isOutdated(answer: Uint8Array): boolean;
}

export interface Functions {
  /**
   * A lower bound of the current time, in milliseconds since the epoch, which allows for clocks that may be wrong. Only
   * what has expired by this time may be deleted (I83).
   */
  earliestMs(): number;
  /**
   * Returns the idempotency key for a request to the DynamoDB API. `id` must be a hash of two things: the invocation ID
   * that an AWS SDK sends with each call and repeats in its retries, and the request's content.
   *
   * Set `isNewCall` if the request is not a retry, but other calls may have had the same `id`, as when a test has fixed
   * the SDK's invocation IDs. The request is then not mistaken for a retry of those calls (I611).
   */
  nameOfCall(id: bigint, isNewCall: boolean): OperationName;
  /**
   * Reads a strongly consistent key. The read is linearizable, and never shows the write of a transaction that has not
   * committed.
   */
  read(request: Request, reply: Reply<{ readonly content: Content }>): void;
  /** Reads an eventually consistent key from a quorum, or from a single replica if no quorum responds (I470). */
  readVersions(request: Request, reply: Reply<VersionsRead>): void;
  /** Reads the values of several registers atomically. Fails with `too-large` if together they exceed `bytesMax`. */
  readTogether(
    ids: readonly Uint8Array[],
    bytesMax: number,
    options: RequestOptions,
    reply: Reply<readonly (Uint8Array | undefined)[]>,
  ): void;
  /**
   * Runs the operation in the key's queue, after waiting for any transaction that has locked the key. If the function
   * refuses, its refusal is returned as the failure. `ageMs` is undefined for a first attempt. For a retry, it is an
   * upper bound of the time since the first attempt began.
   */
  run<Argument>(
    request: Request,
    operation: Operation<Argument> | VersionsOperation<Argument>,
    ageMs: number | undefined,
    reply: Reply<Ran>,
  ): void;
  /**
   * Sets a callback for unfinished work. The function `WRITE_MARKED` flags a register to say that its writer has more
   * to do, and `UNMARK` removes the flag. In between, at least one of the register's owners calls `watcher` with its
   * key every few seconds, so that the work is completed even if the writer dies.
   */
  watchMarks(prefix: string, watcher: (name: string) => void): void;
  /**
   * Runs a transaction. `reply` gets the response that is stored in the transaction's record, which may come from an
   * earlier attempt.
   */
  transact<Argument>(
    transaction: FunctionTransaction<Argument>,
    options: RequestOptions,
    reply: Reply<Uint8Array>,
  ): void;
}
