/**
 * A write of an eventually consistent (`available`) key, as a pure function from its present versions to new ones
 * (decision 82). A call sends the function's name and argument to a replica, which runs it while the key is locked. All
 * versions that it returns are stored as one write, with one deduplication record.
 */
import type { Reader, Writer } from "../../base/bytes.js";
import type { DocumentAction } from "../../base/document-action.js";
import type { Computation } from "../../base/primitives.js";
import type { QuorumArg } from "../../base/quorum-arg.js";
import type { CausalContext } from "../../versions/context.js";
import type { Operation } from "../../versions/operation.js";
import type { Sibling } from "../../versions/sibling.js";
import type { VersionVector } from "../../versions/version-vector.js";
import type { ChangesSetting, MergeRules } from "../values/rules.js";
import type { RecordOptions } from "../types.js";
import type { Demands } from "./value-check.js";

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
   * Whether this request is a retry:
   * - `first`: it is not.
   * - `retry`: it is, and no earlier attempt is known to have taken effect, but one still may.
   * - `done`: an earlier attempt has taken effect, so the function should only compute its result.
   */
  readonly attempt: "first" | "retry" | "done";
  /** For a retry: whether it is certain that `versions` do not include an earlier attempt. */
  readonly isSearchComplete?: boolean | undefined;
  readonly seen?: Seen | undefined;
  /**
   * A client may send the versions that it has read along with its write, so that the replica can tell what the write
   * has changed. This field has those versions, but only if both of the following hold:
   * - The key has no value any more, for example because the value has expired since that read.
   * - The bucket has no default TTL.
   *
   * The value that the client writes back would then never expire, so it gets the TTL that these versions had
   * (kept-expiry.ts).
   */
  readonly gone?: readonly Sibling[] | undefined;
  /**
   * A function can ask to run a second time, after the versions from its first run are written
   * ({@link Made.isPreparation}). This is true in that second run.
   */
  readonly isPrepared: boolean;
  /**
   * An operation ID that the function may give to the version that it creates ({@link NewVersion.operation}). Versions
   * with the same ID count as attempts of one write, of which only one is kept. A retry gets the same ID only if it
   * runs on the same input versions, because it may otherwise compute a different value.
   */
  readonly operation: Operation | undefined;
  /**
   * The ID that is stored with each increment that this call makes, so that a merge counts the increment once even if a
   * retry has applied it again. See {@link countingOf}.
   */
  readonly receipt: Uint8Array | undefined;
  /** The ID after which the elements that this call inserts are named. The default is `receipt`. */
  readonly writeId?: Uint8Array | undefined;
  /**
   * A version vector of the key's writes that all its owners have. Any owner would recognize a retry of such a write,
   * and not apply it again. So the IDs that were stored to count its increments only once may be dropped.
   */
  readonly settled: VersionVector | undefined;
  readonly nowMs: number;
  /** The bucket's merge rules, which say how concurrent changes of each path are merged. */
  readonly rules: MergeRules;
  /** The bucket's setting for how much a version's change record keeps of the values that it replaces. */
  readonly changes: ChangesSetting | undefined;
  /** What the bucket demands of the values that clients write. */
  readonly demands?: Demands | undefined;
  /** The size limit for a value, in bytes. */
  readonly valueBytesMax: number;
}

/** The read on which the caller has based its write. */
export interface Seen {
  readonly context: CausalContext;
  /**
   * The versions that the caller's read has returned. Undefined if this replica no longer has them, and the caller has
   * not sent them.
   */
  readonly versions: readonly Sibling[] | undefined;
  /**
   * The versions that the caller has sent with its request, if they are not exactly those that `context` covers. That
   * can happen if the caller got them in the response to an earlier write. Such a response has all versions of the key,
   * including concurrent ones that its context does not cover.
   */
  readonly sent?: readonly Sibling[] | undefined;
}

export interface NewVersion {
  /** The value to store. If it is undefined, the new version is a tombstone. */
  readonly value: Uint8Array | undefined;
  readonly contentType?: string | undefined;
  /**
   * The causal context with which this version is written: it replaces the versions that the context covers. By default
   * it replaces all known versions of the key. Several new versions from one run of a function never replace each
   * other.
   */
  readonly replaces?: CausalContext | undefined;
  /** When the version expires. As in a put, the bucket's TTL applies if neither this nor `ttlSeconds` is set. */
  readonly expiresAtMs?: number | undefined;
  readonly ttlSeconds?: number | undefined;
  readonly changes?: Uint8Array | undefined;
  /**
   * Set if an import or an undo has copied this version. Its change record is stored even if the bucket has turned
   * records off. Copies are new writes with new dots, so without their records a merge could not find the common
   * ancestor of several copied siblings, and would not merge them as it did the originals.
   */
  readonly isCopy?: boolean | undefined;
  readonly writer?: string | undefined;
  /**
   * Set if the write only renews the expiry. Such a version repeats the value of those that it replaces, and does not
   * count as a newer change. If several replicas make the same touch, the results become one version.
   */
  readonly isTouch?: boolean | undefined;
  /**
   * The write's operation ID. Versions with the same ID are attempts of one write: readers see only one of them, and a
   * write that replaces it also removes the others (I13).
   *
   * A version that increments a counter must have no ID. A merge has to see both attempts, whose receipts let it count
   * the increment once.
   */
  readonly operation?: Operation | undefined;
}

/**
 * The result of a {@link VersionsFunction}, which is a write, such as a patch, that a replica computes from the key's
 * present versions. It has the new versions to store, and the response for the caller.
 */
export interface Made {
  /** The new versions to store, the oldest first. */
  readonly versions: readonly NewVersion[];
  readonly result?: Uint8Array | undefined;
  /**
   * Set to have the function run a second time, once these versions are written and have their dots. A call may ask for
   * that only once. For example, a DynamoDB update may edit a merged value that no single version has. The first run
   * stores that value, so that concurrent edits have it as their common ancestor, and the second run applies the
   * update.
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
   * Set if the write may end a conflict as a side effect, for example by overwriting its path, and so discard values
   * that its writer never saw. The node then looks for such values, and saves them in the key's history.
   */
  readonly mayDiscard?: boolean;
}

/**
 * How many replicas' versions of the key a node must have read before it may run a write's function on them. It always
 * tries to read a quorum first, and this says what it may settle for. With `nothing`, even a fallback node that reaches
 * no replica runs the function, on whatever it has stored itself (I470).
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
  /** The write quorum, if the call has its own instead of the bucket's. */
  quorumOf?(argument: Argument): QuorumArg | undefined;
  /** Set if the function writes a document. It then takes turns with the other such writes, and checks sizes itself. */
  readonly action?: DocumentAction;
  write(writer: Writer, argument: Argument): void;
  /**
   * Decodes the function's argument from the bytes that `write` has produced, when a call arrives from another node.
   *
   * @throws MalformedError if the bytes are not a valid encoding of an argument
   */
  read(reader: Reader): Argument;
}

export type Counting = Pick<RecordOptions, "receipt" | "writeId" | "isSettled">;

/**
 * The options that make a write's change record store a receipt with each increment. A merge then counts the increment
 * once, even if a retry has applied it on the other side of a network partition too.
 */
export function countingOf({ receipt, writeId, settled }: FunctionInput<unknown>): Counting {
  return { receipt, writeId, isSettled: settled && ((dot) => settled.covers(dot)) };
}
