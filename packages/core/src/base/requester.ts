/**
 * What a node knows about the sender of one attempt of a call. It lets the node avoid making a change that the caller
 * has already given up on (decision 89).
 */
export interface Requester {
  /**
   * When the request arrived, on the node's monotonic clock. Undefined for a caller in the node's own process, whose
   * request cannot have been delayed in a socket.
   */
  readonly arrivedAtMs?: number | undefined;
  /** Until when the caller waits for the response, on the node's monotonic clock. Undefined if it sent no timeout. */
  readonly deadlineAtMs?: number | undefined;
  /** Tells whether the caller has stopped waiting, for example by closing its connection. */
  readonly hangup?: { readonly hasHappened: boolean } | undefined;
}
