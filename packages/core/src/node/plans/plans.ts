/** The four kinds of write, each with only the fields that it can honour. write-plan.ts decodes a command into one of them. */
import type { QuorumArg } from "../../base/quorum-arg.js";
import type { DocumentEdit } from "../../merging/write/document-edits.js";
import type { SentPatch } from "../../merging/write/patching.js";
import type { ConflictMode } from "../../versions/key-state.js";
import type { Receipting } from "../../versions/retries.js";
import type { OperationTag, PutCommand } from "../../wire/messages.js";
import type { DocumentWrite } from "../../wire/put-messages.js";

export type WritePlan = PutPlan | PatchPlan | DocumentPlan | RegisterPlan;

/** One new version of an available key. Both ways to compute a state, in writes/new-version.ts and fast-writes.ts, must honour each field. */
export interface VersionPlan
  extends Pick<PutCommand, "value" | "contentType" | "writer" | "expiresAtMs" | "touch">, Receipting {
  readonly operation: OperationTag | undefined;
  readonly receipt?: OperationTag | undefined;
  readonly mode: ConflictMode;
  /** The TTL from which the value's expiry follows, the bucket's if the write has none; undefined if it has no use for one. */
  readonly ttlSeconds: number | undefined;
  /** The version's change record, or `compare` if the coordinator makes it. */
  readonly changes: Uint8Array | "compare" | undefined;
  /** Whether its context is from a read or an answer that the writer has got. Otherwise it sets its counters (I628). */
  readonly followsRead: boolean;
  readonly replacesOwn: boolean;
}

interface Quorum {
  readonly w: QuorumArg;
  readonly sloppy: boolean;
}

/** A put or a delete of an available key. */
export interface PutPlan extends VersionPlan, Quorum {
  readonly kind: "put";
  readonly ifAbsent: boolean;
  readonly isBlindDelete: boolean;
  /** Whether it depends on what a quorum has. Otherwise this node's own copy is enough to make the new version. */
  readonly readsFirst: boolean;
  /** Whether it replaces all that its read finds. */
  readonly replacesFound: boolean;
  /** Whether the value is above the limit. It is then taken only if the key's siblings together are as large (I922). */
  readonly isOversize: boolean;
}

/** A patch of an available key that is not read as a document. */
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
  /** As the client has sent it. */
  readonly context: Uint8Array;
  /** Set if it edits the value of the write with this operation id, whose context its client does not have yet. */
  readonly follows: Uint8Array | undefined;
  /** Set if the edit is a patch. */
  readonly patch: SentPatch | undefined;
  /** Of an update from HTTP: its owner judges whether an earlier attempt may take effect, and not its sender. */
  readonly judgesAttempt: boolean;
  /** See `DocumentWrite` for these three. */
  readonly hasLost: boolean;
  readonly isImmediate: boolean;
  readonly isRemembered: boolean;
}

/** A write of a consistent key. It becomes an operation in the queue of a register. */
export interface RegisterPlan
  extends
    Pick<VersionPlan, "value" | "contentType" | "writer" | "expiresAtMs" | "ttlSeconds" | "operation">,
    Pick<PutCommand, "ifAbsent" | "ifMatch" | "ifNoneMatch"> {
  readonly kind: "register";
  /** `set` writes or deletes the value, and `touch` only gives it the expiry. */
  readonly change: "set" | "touch" | { readonly patch: SentPatch; readonly keepsExpiry: boolean };
}
