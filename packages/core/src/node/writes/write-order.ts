/** The data that the steps of a put (put.ts) hand to each other, and the response that they end in. */
import type { CausalContext } from "../../versions/context.js";
import type { KeyState } from "../../versions/key-state.js";
import type { PastOperation } from "../../versions/past-operation.js";
import type { PutDone } from "../../wire/messages.js";
import type { Request } from "../api/request.js";
import type { PutPlan } from "../plans/plans.js";
import type { Searched } from "../receipts/dot-search.js";
import type { Copy } from "../replica/states.js";

/** A write that has passed its checks, and that this node coordinates. */
export interface WriteOrder<Plan = PutPlan> {
  readonly request: Request;
  readonly plan: Plan;
  /** The write replaces the versions that this context covers. */
  readonly context: CausalContext;
  /** W as a number: on how many disks the write must be before it is acknowledged. */
  readonly copies: number;
}

/** What other owners have of the versions that a put replaces. The coordinator's own copy may lack some of them. */
export interface Fetched {
  /**
   * The operation ids of the writes whose versions the other owners have. The new version lists those that it replaces,
   * so that a late retry of one of them is still recognized (I13).
   */
  readonly operations: readonly PastOperation[];
  /**
   * The key's state at the other owners: the result of the put's quorum read, or else the last state that one of them
   * has sent. Undefined if none has responded.
   */
  readonly state: KeyState | undefined;
}

/**
 * A put on the general path: the validated write request (`WriteOrder`), and what the put's steps have found out so
 * far.
 */
export class Put implements WriteOrder {
  readonly request: Request;
  readonly copies: number;
  /**
   * What the put writes. If a worker computes the put's change record, the plan is replaced by a copy that contains
   * that record.
   */
  plan: PutPlan;
  /** If the put replaces whatever the key holds, the quorum read widens this context to all that it has found. */
  context: CausalContext;
  /** The receipts of this write that the journals have. Undefined until they have been searched. */
  searched: Searched | undefined = undefined;
  /** Set if the put is a retry whose first attempt has taken effect: the key's state, which contains that attempt. */
  stateWithFirstAttempt: Copy | undefined = undefined;
  /** Undefined until the other owners have been asked for the versions that the put replaces. */
  fetched: Fetched | undefined = undefined;

  constructor({ request, plan, context, copies }: WriteOrder) {
    this.request = request;
    this.plan = plan;
    this.context = context;
    this.copies = copies;
  }
}

/** The part of a write's response that describes the key. */
export interface Written {
  /** The context for the client's next write, encoded and signed. */
  readonly context: Uint8Array;
  /** The number of values that the coordinator now has for the key. More than one means a conflict. */
  readonly siblings: number;
}

/** The part of a write's response that says how many replicas were needed, and how many have confirmed. */
export type Counted = Pick<PutDone, "needed" | "received" | "fallbacks">;

export function responseOf({ context, siblings }: Written, { needed, received, fallbacks }: Counted): PutDone {
  return { kind: "put-done", context, siblings, needed, received, fallbacks };
}
