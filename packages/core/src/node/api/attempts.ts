/** How an API asks whether a request comes too late, because its call may have ended (decision 89). */
import type { Outcome } from "../../base/failure.js";
import type { Requester } from "../../base/requester.js";

export interface Attempts {
  /** Why an administrative change must not be made now. Ask directly before the step that makes it. */
  refusalOfChange(requester: Requester | undefined): Outcome<never> | undefined;
  /** Calls `then` at once, unless the write may have waited through a pause. Then it first finds out whether it is too late. */
  screenWrite(requester: Requester, then: (refusal?: Outcome<never>) => void): void;
}
