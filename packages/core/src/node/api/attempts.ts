/**
 * Lets an API check whether a request was delayed for so long that its sender may have given up and moved on. Such a
 * request must not take effect any more (decision 89).
 */
import type { Outcome } from "../../base/failure.js";
import type { Requester } from "../../base/requester.js";

export interface Attempts {
  /**
   * Returns the error with which an administrative change must be refused because its requester may have given up, or
   * undefined if the change may be made. Call it directly before the step that makes the change.
   */
  refusalOfChange(requester: Requester | undefined): Outcome<never> | undefined;
  /**
   * Calls `then` at once, unless the write may have been waiting while this process was paused. In that case it first
   * checks for signs that the write comes too late, such as a closed connection, and passes `then` a refusal if it
   * finds one.
   */
  screenWrite(requester: Requester, then: (refusal?: Outcome<never>) => void): void;
}
