/**
 * The four kinds of write, each with only the fields that it supports. write-plan.ts decodes a command into one of
 * them.
 */
import type { QuorumArg } from "../../base/quorum-arg.js";
import type { DocumentEdit } from "../../merging/write/document-edits.js";
import type { SentPatch } from "../../merging/write/patching.js";
import type { ConflictMode } from "../../versions/key-state.js";
import type { Receipting } from "../../versions/retries.js";
import type { OperationTag, PutCommand } from "../../wire/messages.js";
import type { DocumentWrite } from "../../wire/put-messages.js";

export type WritePlan = PutPlan | PatchPlan | DocumentPlan | RegisterPlan;

/**
 * Describes one new version of an eventually consistent key. The general path (writes/new-version.ts) and the fast path
 * (fast-path/fast-writes.ts) must both apply every field.
 */
export interface VersionPlan
  extends Pick<PutCommand, "value" | "contentType" | "writer" | "expiresAtMs" | "touch">, Receipting {
  readonly operation: OperationTag | undefined;
  readonly receipt?: OperationTag | undefined;
  readonly mode: ConflictMode;
  /** The write's TTL, or else the bucket's. Undefined for a delete, and for a write that gives an absolute expiry. */
  readonly ttlSeconds: number | undefined;
  /**
   * The version's change record, if the client has sent one. `compare` means that the coordinator computes it, by
   * comparing the new value with what the client had read.
   */
  readonly changes: Uint8Array | "compare" | undefined;
  /**
   * Whether the write's causal context comes from an earlier read or response. If not, the writer has seen no earlier
   * value. Under the merge rule `sum`, the numbers in its value then count as set to that amount, and are not added to
   * concurrent increments (I628).
   */
  readonly followsRead: boolean;
  readonly replacesOwn: boolean;
}

interface Quorum {
  readonly w: QuorumArg;
  readonly sloppy: boolean;
}

/** A put or a delete of an eventually consistent key. */
export interface PutPlan extends VersionPlan, Quorum {
  readonly kind: "put";
  readonly ifAbsent: boolean;
  readonly isBlindDelete: boolean;
  /**
   * Whether the coordinator must read the key from a quorum before it writes. Otherwise its own copy of the key is
   * enough to create the new version.
   */
  readonly readsFirst: boolean;
  /**
   * Whether the write replaces all versions that the coordinator's quorum read finds, and not only those in the
   * client's context.
   */
  readonly replacesFound: boolean;
  /**
   * Whether the value is above the size limit. A client that merges siblings can get such a value, so it is not refused
   * at once. The coordinator reads the key's siblings, and accepts the value only if their total size shows that it
   * could be their merge (I922).
   */
  readonly isOversize: boolean;
}

/** A patch of an eventually consistent key, sent through a plain bucket and not through the API for documents. */
export interface PatchPlan extends Quorum, Pick<PutCommand, "operation" | "writer" | "ttlSeconds" | "expiresAtMs"> {
  readonly kind: "patch";
  readonly patch: SentPatch;
  readonly ifExists: boolean;
  readonly r: QuorumArg;
}

export interface DocumentPlan extends Quorum, Pick<DocumentWrite, "r" | "read"> {
  readonly kind: "document";
  readonly edit: DocumentEdit;
  readonly operation: OperationTag | undefined;
  /** The client's causal context, still encoded and signed. */
  readonly context: Uint8Array;
  /**
   * A client may send a write that builds on its own earlier write before it has the response to that one, and so
   * without the context that covers it. This is then the operation id of that earlier write.
   */
  readonly follows: Uint8Array | undefined;
  /** Set if the edit is a patch. */
  readonly patch: SentPatch | undefined;
  /**
   * Set for an update of a document over HTTP. An HTTP caller cannot tell the node whether an earlier attempt of the
   * same update may have taken effect. So the owner that runs the update finds that out itself, by asking the other
   * owners.
   */
  readonly judgesAttempt: boolean;
  /**
   * `hasLost`: the update runs again after a concurrent write came between its read and its write. `isImmediate`: its
   * client awaited nothing between that read and this write. {@link DocumentWrite} explains what follows from each.
   */
  readonly hasLost: boolean;
  readonly isImmediate: boolean;
}

/**
 * A write of a strongly consistent key. It becomes an operation, which waits at the proposer for the key's next round
 * of consensus.
 */
export interface RegisterPlan
  extends
    Pick<VersionPlan, "value" | "contentType" | "writer" | "expiresAtMs" | "ttlSeconds" | "operation">,
    Pick<PutCommand, "ifAbsent" | "ifMatch" | "ifNoneMatch"> {
  readonly kind: "register";
  /**
   * What the write does: `set` writes or deletes the value, `touch` only gives it a new expiry, and otherwise it
   * applies a patch.
   */
  readonly change: "set" | "touch" | { readonly patch: SentPatch; readonly keepsExpiry: boolean };
}
