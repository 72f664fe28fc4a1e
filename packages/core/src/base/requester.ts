/** The sender of one attempt of a call, so that a node makes no change that its caller has given up (decision 89). */
export interface Requester {
  /** On the node's monotonic clock. Undefined for a program in the node's own process, whose request waits in no socket. */
  readonly arrivedAtMs?: number | undefined;
  /** On that clock: until when it waits, if it has said so. */
  readonly deadlineAtMs?: number | undefined;
  /** Happens when it stops waiting. */
  readonly hangup?: { readonly hasHappened: boolean } | undefined;
}
