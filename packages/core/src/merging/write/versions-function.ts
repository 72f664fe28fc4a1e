/**
 * A write of an eventually consistent (`available`) key, as a pure function from its present versions to new ones
 * (decision 82). A call sends the function's name and argument to a replica, which runs it while the key is locked. All
 * versions that it returns are stored as one write, with one deduplication record.
 */
import type { Reader, Writer } from "../../base/bytes.js";
import type { Computation } from "../../base/primitives.js";
import type { CausalContext } from "../../versions/context.js";
import type { Operation } from "../../versions/operation.js";
import type { Sibling } from "../../versions/sibling.js";
import type { VersionVector } from "../../versions/version-vector.js";
import type { ChangesSetting, MergeRules } from "../values/rules.js";
import type { RecordOptions } from "../types.js";

/**
 * The input of a function that computes a key's new versions from its present ones. It is plain data, because it may be
 * sent to a worker process.
 */
export interface FunctionInput<Argument> {
  readonly argument: Argument;
  /** The key's versions as a reader would see them: with tombstones, and without expired values. */
  readonly versions: readonly Sibling[];
  /** The key's version vector, which covers all its writes that this replica knows of. */
  readonly vector: VersionVector;
  /** Whether `versions` come from a read of a majority of the key's replicas. */
  readonly isFromQuorum: boolean;
  /**
   * Which attempt of the call this is. `done` means that an earlier attempt has taken effect, so the function should
   * only compute its result. `retry` means that no earlier attempt is known to have taken effect, but one still may.
   */
  readonly attempt: "first" | "retry" | "done";
  readonly seen?: Seen | undefined;
  /**
   * The versions that the caller had read and has sent along, if the key has no value any more. An edit of a value that
   * has expired in the meantime takes its lifetime from them (kept-expiry.ts). It is not set if the bucket has a TTL.
   */
  readonly gone?: readonly Sibling[] | undefined;
  /**
   * True in the second run of a function whose first run has set {@link Made.isPreparation}. The versions of that run
   * are written by now.
   */
  readonly isPrepared: boolean;
  /**
   * The operation ID that the function may put into {@link NewVersion.operation}. Two attempts of a call get the same
   * ID only if they run on the same versions.
   */
  readonly operation: Operation | undefined;
  /**
   * The ID with which this call's increments are recorded, so that a retry counts once. `settled` covers the earlier
   * writes whose receipts are no longer needed. See {@link countingOf}.
   */
  readonly receipt: Uint8Array | undefined;
  readonly settled: VersionVector | undefined;
  readonly nowMs: number;
  /** `rules`, `changes` and `valueBytesMax` come from the settings of the bucket and the node. */
  readonly rules: MergeRules;
  readonly changes: ChangesSetting | undefined;
  readonly valueBytesMax: number;
}

/** The read on which the caller has based its write. */
export interface Seen {
  readonly context: CausalContext;
  /** The versions that the read returned. Undefined if they are no longer known. */
  readonly versions: readonly Sibling[] | undefined;
  /**
   * The versions that the caller has sent along, if they are not exactly those that `context` covers. That can happen
   * if it got them in the response to a write, which has all versions of the key.
   */
  readonly sent?: readonly Sibling[] | undefined;
}

export interface NewVersion {
  /** The value to store. If it is undefined, the new version is a tombstone. */
  readonly value: Uint8Array | undefined;
  readonly contentType?: string | undefined;
  /**
   * The causal context of the versions that this one replaces. By default it replaces all known versions of the key.
   * The new versions of one call never replace each other.
   */
  readonly replaces?: CausalContext | undefined;
  /** When the version expires. As in a put, the bucket's TTL applies if neither this nor `ttlSeconds` is set. */
  readonly expiresAtMs?: number | undefined;
  readonly ttlSeconds?: number | undefined;
  readonly changes?: Uint8Array | undefined;
  /**
   * Set if an import or an undo has copied this version. Its change record is stored even if the bucket has turned
   * records off, because a merge needs it in place of the original's clock.
   */
  readonly isCopy?: boolean | undefined;
  readonly writer?: string | undefined;
  /**
   * Set if the write only renews the expiry. Such a version repeats the value of those that it replaces, and does not
   * count as a newer change. If several replicas make the same touch, the results become one version.
   */
  readonly isTouch?: boolean | undefined;
  /**
   * The write's operation ID. Versions with the same ID are attempts of one write: readers see only one of them, and
   * replacing it removes the others (I13). A version with an increment must have no ID, because merges need the
   * receipts of both attempts.
   */
  readonly operation?: Operation | undefined;
}

/** What a function on a key's versions returns. */
export interface Made {
  /** The new versions to store, the oldest first. */
  readonly versions: readonly NewVersion[];
  readonly result?: Uint8Array | undefined;
  /**
   * Set to have the function run a second time, once these versions are written and have their dots. A call may ask for
   * that only once.
   */
  readonly isPreparation?: boolean;
  /**
   * Set if `result` does not reflect all versions of the key, as when they conflict. The context in the response must
   * then cover no version, so that a write based on the result replaces none.
   */
  readonly isDraft?: boolean;
  /**
   * Set if the new versions include changes that the caller has not seen. The caller's next write must then use the
   * same context as this call, so that it does not undo them.
   */
  readonly keepsContext?: boolean;
  /**
   * Set if the write may close conflicts without explicitly resolving them. The conflicting values that it discards are
   * then saved in the key's history.
   */
  readonly mayDiscard?: boolean;
}

/**
 * How many replicas a call must have read before its function may run. A call that needs less than a `quorum` still
 * tries for one first. With `nothing`, a fallback node that reaches no replica runs the function on its own data
 * (I470).
 */
export type ReadNeed = "quorum" | "one-replica" | "nothing";

/**
 * A named function that a replica runs on the versions of an eventually consistent key, to compute new ones. Nodes of
 * different releases call it by its name, so its meaning and the encoding of its argument must never change. If `run`
 * fails, the call is rejected.
 */
export interface VersionsFunction<Argument> extends Computation<FunctionInput<Argument>, Made> {
  /** How many replicas must be read before the function runs with this argument. The default is `quorum`. */
  needs?(argument: Argument): ReadNeed;
  write(writer: Writer, argument: Argument): void;
  /** @throws MalformedError */
  read(reader: Reader): Argument;
}

export type Counting = Pick<RecordOptions, "receipt" | "isSettled">;

/**
 * With these options for its change record, an increment counts once even if both sides of a network partition apply
 * it.
 */
export function countingOf({ receipt, settled }: FunctionInput<unknown>): Counting {
  return { receipt, isSettled: settled && ((dot) => settled.covers(dot)) };
}
