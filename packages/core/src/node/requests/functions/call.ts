/** One attempt to run a function on an available key, at the node that runs it. */
import type { Computation } from "../../../base/primitives.js";
import type { QuorumArg } from "../../../base/quorum-arg.js";
import type { FunctionInput, Made, ReadNeed } from "../../../merging/versions-function.js";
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
}

/** The function's result, and the key as the call has left it. */
export type Applied = Omit<FunctionReply, "kind"> & Pick<PutDone, "context" | "siblings" | "expiresAtMs">;
