/** One attempt to run a function on an eventually consistent key, at the node that runs it. */
import type { DocumentAction } from "../../../base/document-action.js";
import type { Computation } from "../../../base/primitives.js";
import type { QuorumArg } from "../../../base/quorum-arg.js";
import type { FunctionInput, Made, ReadNeed } from "../../../merging/write/versions-function.js";
import type { CausalContext } from "../../../versions/context.js";
import type { FunctionReply } from "../../../wire/function-messages.js";
import type { OperationTag, PutDone } from "../../../wire/messages.js";
import type { DocumentWrite } from "../../../wire/put-messages.js";
import type { Request } from "../../api/request.js";

export interface Call {
  readonly request: Request;
  readonly function: Computation<FunctionInput<unknown>, Made>;
  readonly argument: unknown;
  readonly operation: OperationTag | undefined;
  /**
   * The short id by which a counter's change record remembers this call, so that a retried increment is not counted
   * twice.
   */
  readonly receipt: Uint8Array | undefined;
  readonly needs: ReadNeed;
  readonly r: QuorumArg;
  readonly w: QuorumArg;
  readonly sloppy: boolean;
  /** W as a number: on how many disks the write must be before it is acknowledged. */
  readonly copies: number;
  /**
   * Set if the call is based on a client's read: the context of that read, and the state that it returned, if the
   * client has sent that along.
   */
  readonly seen?: { readonly context: CausalContext; readonly body: DocumentWrite["read"] } | undefined;
  /**
   * Set for an update whose function has not waited for anything: the signed context of its read. That read may then
   * stand in for the call's own (update-reads.ts).
   */
  readonly immediateRead?: Uint8Array | undefined;
  /**
   * A client may send a write on top of its own earlier write before it has the response to that one. This is then the
   * earlier write's operation id. The call runs only once the earlier write is stored. It uses the causal context from
   * that write's response, instead of the older context of the client's read (`seen.context`).
   */
  readonly follows?: Uint8Array | undefined;
  /**
   * What the call does to a document, such as an update or a patch. Undefined if it is not a write of a document. If it
   * is set, the call first waits for the partition's permits, so that no other member writes its documents at the same
   * time (permits.ts).
   */
  readonly action?: DocumentAction;
  /**
   * Set for an update over HTTP, whose caller cannot say whether an earlier attempt may have taken effect. This node
   * finds that out from the other owners.
   */
  readonly judgesAttempt?: boolean;
  /**
   * Whether the write of a document includes the value from which its writer's edit started. A caller over HTTP may
   * send that value.
   */
  readonly hasBase?: boolean;
  /**
   * A function reads the key before it runs. If only fallbacks respond to that read, and they do not have the key, an
   * owner may still have it. This says whether the call may then run as if the key were absent.
   */
  readonly isUnprovenFine?: boolean;
  /** A size limit for the resulting value from the user's grant. It applies in addition to the node's limit. */
  readonly resultBytesMax?: number | undefined;
  /**
   * Whether the function checks the size of its values itself, so that the node's limit is not applied. A document's
   * value may exceed that limit after a merge.
   */
  readonly checksSize?: boolean;
}

/** The function's result, and the key's state after the call. */
export interface Applied extends Omit<FunctionReply, "kind">, Pick<PutDone, "context" | "siblings" | "expiresAtMs"> {
  readonly body: Uint8Array | undefined;
  /**
   * A causal context that covers only this call's own write, and the versions that it replaced. The field `context` can
   * cover more: if the call is a retry of a write that was already applied, it also covers later writes, which the
   * client has not seen.
   */
  readonly ownContext: Uint8Array;
}
