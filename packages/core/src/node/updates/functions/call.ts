/** One attempt to run a function on an available key, at the node that runs it. */
import type { DocumentAction } from "../../../base/document-action.js";
import type { Computation } from "../../../base/primitives.js";
import type { QuorumArg } from "../../../base/quorum-arg.js";
import type { FunctionInput, Made, ReadNeed } from "../../../merging/write/versions-function.js";
import type { CausalContext } from "../../../versions/context.js";
import type { FunctionReply } from "../../../wire/function-messages.js";
import type { OperationTag, PutDone } from "../../../wire/messages.js";
import type { Request } from "../../api/request.js";

export interface Call {
  readonly request: Request;
  readonly function: Computation<FunctionInput<unknown>, Made>;
  readonly argument: unknown;
  readonly operation: OperationTag | undefined;
  /** Its name in the receipts of counters. */
  readonly receipt: Uint8Array | undefined;
  readonly needs: ReadNeed;
  readonly r: QuorumArg;
  readonly w: QuorumArg;
  readonly sloppy: boolean;
  /** On how many disks the write must be. */
  readonly copies: number;
  /** Of a call that follows a read: its context, and its state if the client has sent that. */
  readonly seen?: { readonly context: CausalContext; readonly body: Uint8Array | undefined } | undefined;
  /** The operation id of an earlier write. The call runs only after that, and with its context in the place of `seen`. */
  readonly follows?: Uint8Array | undefined;
  /** Set for a write of a document, which no other member may run at the same time (permits.ts). */
  readonly action?: DocumentAction;
  /** Whether `seen` is not of a read, but of an earlier call (remembered.ts). */
  readonly isRemembered?: boolean;
  /** See `DocumentPlan`. */
  readonly judgesAttempt?: boolean;
  /** Whether its writer has sent the value that it had edited. */
  readonly hasBase?: boolean;
  /** Whether it may run although only fallbacks have answered, and have nothing of the key. */
  readonly isUnprovenFine?: boolean;
  /** Set if its result must be smaller than the node's limit for values. */
  readonly resultBytesMax?: number | undefined;
  /** Whether the function judges the size of its values itself, which may be that of a merge. */
  readonly checksSize?: boolean;
}

/** The function's result, and the key as the call has left it. */
export interface Applied
  extends Omit<FunctionReply, "kind">, Pick<PutDone, "context" | "siblings" | "expiresAtMs" | "declined"> {
  readonly body: Uint8Array | undefined;
  /** Covers the call's own write and what that has replaced. After a retry, `context` covers later writes too. */
  readonly ownContext: Uint8Array;
}
