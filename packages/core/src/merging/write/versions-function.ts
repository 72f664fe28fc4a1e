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

/** Plain data, because a worker process may get it. */
export interface FunctionInput<Argument> {
  readonly argument: Argument;
  /** What a reader would see: with tombstones, without expired values. */
  readonly versions: readonly Sibling[];
  /** All writes of the key that are known. */
  readonly vector: VersionVector;
  /** Whether a majority of the owners was read. */
  readonly isFromQuorum: boolean;
  /** `done`: an earlier attempt has taken effect, so only the result is wanted. `retry`: one may still arrive. */
  readonly attempt: "first" | "retry" | "done";
  readonly seen?: Seen | undefined;
  /**
   * The values that the caller had read, and has sent along. It is set only if the key has no value now and the bucket
   * has no TTL (kept-expiry.ts).
   */
  readonly gone?: readonly Sibling[] | undefined;
  /** Whether the versions of this call's {@link Made.isPreparation} are written. */
  readonly isPrepared: boolean;
  /** For {@link NewVersion.operation}. Attempts share it only if they run on the same versions. */
  readonly operation: Operation | undefined;
  /**
   * The name for the receipts of this call's increments, and the writes whose receipts may be dropped. See {@link
   * countingOf}.
   */
  readonly receipt: Uint8Array | undefined;
  readonly settled: VersionVector | undefined;
  readonly nowMs: number;
  /** The settings of the bucket and the node. */
  readonly rules: MergeRules;
  readonly changes: ChangesSetting | undefined;
  readonly valueBytesMax: number;
}

/** The read that a call follows. */
export interface Seen {
  readonly context: CausalContext;
  /** Undefined if they are no longer known. */
  readonly versions: readonly Sibling[] | undefined;
  /** The versions that the caller has sent along, if they are not exactly those. The response to a write has the whole key. */
  readonly sent?: readonly Sibling[] | undefined;
}

export interface NewVersion {
  /** Undefined makes a tombstone. */
  readonly value: Uint8Array | undefined;
  readonly contentType?: string | undefined;
  /** By default all that is known of the key. New versions never replace each other. */
  readonly replaces?: CausalContext | undefined;
  /** As in a put: without either, the bucket's TTL applies. */
  readonly expiresAtMs?: number | undefined;
  readonly ttlSeconds?: number | undefined;
  readonly changes?: Uint8Array | undefined;
  /**
   * Set for a copy. Its record is stored even if the bucket has turned records off, because it holds what the
   * original's clock told a merge.
   */
  readonly isCopy?: boolean | undefined;
  readonly writer?: string | undefined;
  /** It only repeats the versions that it replaces, and is no newer than they are. Equal touches of several owners are one version. */
  readonly isTouch?: boolean | undefined;
  /**
   * Versions with the same operation are one write: readers see one, and replacing it removes the others (I13). A version
   * with an increment must have none, because merges need the receipts of both attempts.
   */
  readonly operation?: Operation | undefined;
}

export interface Made {
  /** The oldest first. */
  readonly versions: readonly NewVersion[];
  readonly result?: Uint8Array | undefined;
  /** The function wants to run again when these versions have their dots. A call may ask that once. */
  readonly isPreparation?: boolean;
  /** The result does not show all versions, so a context that comes with it must replace none. */
  readonly isDraft?: boolean;
  /** The new versions have changes that the caller has not seen, so its next write needs the context of this one again. */
  readonly keepsContext?: boolean;
  /** The write may close questions without being a decision. The candidates that it discards go into the key's history. */
  readonly mayDiscard?: boolean;
}

/**
 * How many replicas a call must have read before its function may run. A call that needs less than a `quorum` still
 * tries for one first. With `nothing`, a fallback node that reaches no replica runs the function on its own data
 * (I470).
 */
export type ReadNeed = "quorum" | "one-replica" | "nothing";

/**
 * Nodes of different releases call it by its name, so its meaning and its encoding must never change. If `run` fails,
 * the call is refused.
 */
export interface VersionsFunction<Argument> extends Computation<FunctionInput<Argument>, Made> {
  /** Default: `quorum`. */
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
