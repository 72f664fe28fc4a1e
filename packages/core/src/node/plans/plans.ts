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
   * Whether the write's context comes from an earlier read or response. If not, the numbers in its value are set
   * absolutely, and are not merged as increments (I628).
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
   * Whether the coordinator must read from a quorum before it writes. Otherwise its own copy is enough to create the
   * new version.
   */
  readonly readsFirst: boolean;
  /**
   * Whether the write replaces all versions that the coordinator's quorum read finds, and not only those in the
   * client's context.
   */
  readonly replacesFound: boolean;
  /**
   * Whether the value is above the size limit. It is then accepted only if it could be the merge of the key's siblings,
   * because these together are as large (I922).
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
   * Set if this write edits the result of the same client's earlier write, whose response and context the client does
   * not have yet: the operation id of that earlier write.
   */
  readonly follows: Uint8Array | undefined;
  /** Set if the edit is a patch. */
  readonly patch: SentPatch | undefined;
  /**
   * Set for an update over HTTP. Its caller cannot say whether an earlier attempt may have taken effect, so the owner
   * finds that out itself.
   */
  readonly judgesAttempt: boolean;
  /**
   * `hasLost`, `isImmediate` and `isRemembered` are copied from the command, and are explained at
   * {@link DocumentWrite}.
   */
  readonly hasLost: boolean;
  readonly isImmediate: boolean;
  readonly isRemembered: boolean;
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
