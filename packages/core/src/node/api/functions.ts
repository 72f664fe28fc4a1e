/** How an API runs functions of its own on keys. Every member must have them among its `functions` when it starts. */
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

/** An {@link Operation} on an available key. */
export interface VersionsOperation<Argument = unknown> extends Omit<Operation<Argument>, "function"> {
  readonly function: VersionsFunction<Argument>;
  /** Another owner tries the first living one before it runs the call itself, so that concurrent calls see each other. */
  readonly prefersFirstOwner?: boolean;
}

export interface VersionsRead {
  readonly state: KeyState;
  readonly isFromQuorum: boolean;
}

/** An operation that has taken effect, in this attempt or an earlier one. */
export interface Ran {
  /** The operation's own: the version of a value that it has written. An available key has the lowest ballot. */
  readonly ballot: Ballot;
  /** The function's, which must have one. It is empty for a retry if it was long, and no owner remembers it any more. */
  readonly result: Uint8Array;
}

/** One function at several keys, all or nothing. A step refuses with `condition-failed` or `unpatchable`. */
export interface FunctionTransaction<Argument> {
  /** The same for all attempts, at every node. Undefined if all attempts pass this very object to one node. */
  readonly token: string | undefined;
  /** A hash of the request. Another one with the same token fails with `idempotency-mismatch`. */
  readonly request: bigint;
  readonly function: RegisterFunction<Argument>;
  readonly steps: readonly { readonly id: Uint8Array; readonly argument: Argument }[];
  /**
   * The answer for all attempts, from each step's result or refusal. The transaction commits if all steps have a result.
   * A step is undefined if it was given up, because another one had refused.
   */
  answerOf(outcomes: readonly (Outcome<Uint8Array> | undefined)[]): Uint8Array;
  /** Whether this answer is a refusal that does not hold for this request. Then the steps run again. */
  isOutdated(answer: Uint8Array): boolean;
}

export interface Functions {
  /** The earliest that the time can be, in milliseconds since the epoch. What has expired by then may be deleted (I83). */
  earliestMs(): number;
  /** The name for one request of a call whose `id` covers all that it does. `isNewCall`: other calls have that id too, and this request is no retry (I611). */
  nameOfCall(id: bigint, isNewCall: boolean): OperationName;
  /** A linearizable read of what is committed. */
  read(request: Request, reply: Reply<{ readonly content: Content }>): void;
  /** Reads an available key from a quorum, or from one replica if none answers (I470). */
  readVersions(request: Request, reply: Reply<VersionsRead>): void;
  /** The values of several registers at one moment. Above `bytesMax` it fails with `too-large`. */
  readTogether(
    ids: readonly Uint8Array[],
    bytesMax: number,
    options: RequestOptions,
    reply: Reply<readonly (Uint8Array | undefined)[]>,
  ): void;
  /**
   * Runs the operation in the key's queue, after any transaction that holds the key. A refusal is the failure.
   * `ageMs`: of a retry, at most how long ago its first attempt began.
   */
  run<Argument>(
    request: Request,
    operation: Operation<Argument> | VersionsOperation<Argument>,
    ageMs: number | undefined,
    reply: Reply<Ran>,
  ): void;
  /** Tells the key of each register that has the mark of `WRITE_MARKED`, every few seconds until `UNMARK`, at one of its owners or more. */
  watchMarks(watcher: (key: string) => void): void;
  /** `reply` gets the answer that the transaction's record has. */
  transact<Argument>(
    transaction: FunctionTransaction<Argument>,
    options: RequestOptions,
    reply: Reply<Uint8Array>,
  ): void;
}
