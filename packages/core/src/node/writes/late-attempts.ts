/**
 * Keeps a delayed attempt of a request from taking effect after its caller has given up on it (decision 89). The caller
 * may have repeated the request at another node and gone on, and the late attempt would undo the caller's later
 * changes.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { stampAt, type Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { SILENT_MS } from "../../base/promptness.js";
import type { Requester } from "../../base/requester.js";
import type { Clock } from "../../ports/clock.js";
import type { Attempts } from "../api/attempts.js";
import type { Request } from "../api/request.js";
import type { CatchUp } from "../membership/catch-up.js";
import type { Membership } from "../membership/membership.js";
import type { Pauses } from "../membership/clock/pauses.js";

export interface LateAttemptsOptions {
  readonly clock: Clock;
  readonly pauses: Pauses;
  readonly catchUp: Pick<CatchUp, "whenDone">;
  readonly membership: Pick<Membership, "stamp">;
}

/**
 * The refusal of a request that may have waited through a pause of this process. Its code is `overloaded`, because all
 * clients and SDKs retry after that.
 */
export const WAITED_THROUGH_PAUSE = fail(
  "overloaded",
  "this node was paused, so the request may be older than changes that were made since; nothing was changed, send it again",
  "none",
  { retryAfterMs: 50 },
);
const GIVEN_UP = fail(
  "overloaded",
  "the request's time was over before this node could make the change; send it again",
);

/**
 * If this process was paused for longer than this, the node refuses the administrative changes that waited through the
 * pause. Their callers may have timed out, repeated the change at another node, and made further changes, which the
 * late request would undo. Shorter pauses are tolerated, because hardly any caller times out so soon, and a busy
 * machine can cause them.
 */
const LONG_PAUSE_MS = 1_500;

/** Less than {@link SILENT_MS}, because the others may have waited for a response before the stall began. */
const PASSED_OVER_MS = SILENT_MS - 200;

export class LateAttempts implements Attempts {
  #deletionHeardAtMs = -Infinity;

  constructor(private readonly options: LateAttemptsOptions) {}

  /** This node has heard that another member has deleted a bucket or a table. */
  noteDeletion(): void {
    this.#deletionHeardAtMs = this.options.clock.monotonicMs();
  }

  /**
   * Refuses an administrative change whose caller has disconnected or timed out (I1140). A proxy may hide that the
   * caller is gone, so a long pause of this process is reason enough too.
   */
  refusalOfChange(requester: Requester | undefined): Outcome<never> | undefined {
    const { clock, pauses } = this.options;
    const { arrivedAtMs, deadlineAtMs = Infinity, hangup } = requester ?? {};
    if (arrivedAtMs !== undefined && pauses.mayHaveDelayed(arrivedAtMs) && pauses.lengthMs > LONG_PAUSE_MS)
      return WAITED_THROUGH_PAUSE;
    return hangup?.hasHappened === true || clock.monotonicMs() > deadlineAtMs ? GIVEN_UP : undefined;
  }

  /**
   * Checks a write over HTTP that may have waited through a pause of this process, and calls `then` with a refusal or
   * without one (I1142). Many HTTP callers never retry, so a refusal needs a concrete reason. The node first fetches
   * the metadata that it has missed, and refuses only if the caller has disconnected or a bucket was deleted meanwhile.
   */
  screenWrite({ arrivedAtMs, hangup }: Requester, then: (refusal?: Outcome<never>) => void): void {
    const { pauses, catchUp } = this.options;
    if (arrivedAtMs === undefined || !pauses.mayHaveDelayed(arrivedAtMs)) return then();
    const decide = (): void =>
      then(hangup?.hasHappened === true || this.#hasMissedDeletion ? WAITED_THROUGH_PAUSE : undefined);
    pauses.whenRead(() => catchUp.whenDone(limits.clockWaitMs, decide));
  }

  /** Whether this process was paused at some time since the request began. */
  isInterrupted({ startedAtMs }: Pick<Request, "startedAtMs">): boolean {
    return this.options.pauses.hasInterrupted(startedAtMs);
  }

  /**
   * Whether this process may have stood still for so long since `startedAtMs` that the other owners have stopped waiting
   * for it, and have written documents without its permits.
   */
  mayBePassedOver(startedAtMs: number): boolean {
    const { clock, pauses } = this.options;
    return clock.monotonicMs() - startedAtMs >= PASSED_OVER_MS && pauses.hasStalled(startedAtMs);
  }

  /**
   * Returns the timestamp for a request's new version, which is later than `floor`. If the process was paused since the
   * request began, it is the time of the request's start. A deletion of the bucket during the pause then removes the
   * version, even if this node has not heard of the deletion yet (I1143).
   */
  stampOf(request: Request, floor: Stamp): Outcome<Stamp> {
    const { clock, membership } = this.options;
    const stamp = membership.stamp(floor);
    if (!this.isInterrupted(request)) return ok(stamp);
    const ageMs = Math.ceil(clock.monotonicMs() - request.startedAtMs);
    // The process was paused while this request ran. So its version gets the time of the request's start as its
    // timestamp, in order that a deletion of the bucket during the pause is later, and removes the version. But a new
    // timestamp may lag behind the current time by at most the allowed clock skew, so a request that began longer ago
    // is refused. So is any such request if this node has heard of a bucket's deletion since the pause began.
    if (ageMs > limits.clockSkewMaxMs || this.#hasMissedDeletion) return WAITED_THROUGH_PAUSE;
    const startMs = clock.wallMs() - ageMs;
    return ok(Math.min(stamp, Math.max(stampAt(startMs), floor + 1)) as Stamp);
  }

  get #hasMissedDeletion(): boolean {
    return this.#deletionHeardAtMs >= this.options.pauses.stoodAtMs;
  }
}
