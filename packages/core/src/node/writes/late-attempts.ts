/**
 * Keeps an attempt from taking effect after its call has ended (decision 89). The caller may have repeated the call at another
 * node and gone on, and the late attempt would undo what it has done since.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { stampAt, type Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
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

/** All clients and SDKs repeat a request after this code. */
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

/** Hardly any caller gives up sooner, and a busy machine can cause shorter pauses. */
const LONG_PAUSE_MS = 1_500;

export class LateAttempts implements Attempts {
  #deletionHeardAtMs = -Infinity;

  constructor(private readonly options: LateAttemptsOptions) {}

  /** This node has heard that another member has deleted a bucket or a table. */
  noteDeletion(): void {
    this.#deletionHeardAtMs = this.options.clock.monotonicMs();
  }

  /** I1140. A proxy may hide that the caller is gone, so a long pause alone is reason enough. */
  refusalOfChange(requester: Requester | undefined): Outcome<never> | undefined {
    const { clock, pauses } = this.options;
    const { arrivedAtMs, deadlineAtMs = Infinity, hangup } = requester ?? {};
    if (arrivedAtMs !== undefined && pauses.mayHaveDelayed(arrivedAtMs) && pauses.lengthMs > LONG_PAUSE_MS)
      return WAITED_THROUGH_PAUSE;
    return hangup?.hasHappened === true || clock.monotonicMs() > deadlineAtMs ? GIVEN_UP : undefined;
  }

  /** I1142. Many callers of HTTP never retry, so a write is refused only if there is a sign that it is too late. */
  screenWrite({ arrivedAtMs, hangup }: Requester, then: (refusal?: Outcome<never>) => void): void {
    const { pauses, catchUp } = this.options;
    if (arrivedAtMs === undefined || !pauses.mayHaveDelayed(arrivedAtMs)) return then();
    const decide = (): void =>
      then(hangup?.hasHappened === true || this.#hasMissedDeletion ? WAITED_THROUGH_PAUSE : undefined);
    pauses.whenRead(() => catchUp.whenDone(limits.clockWaitMs, decide));
  }

  /** Whether the process has stood still since the request began. */
  isInterrupted({ startedAtMs }: Pick<Request, "startedAtMs">): boolean {
    return this.options.pauses.hasInterrupted(startedAtMs);
  }

  /**
   * The stamp of a request's version. After a pause it is that of the request's start, so that a deletion of the bucket covers
   * the version even if this node has not heard of it yet (I1143).
   */
  stampOf(request: Request, floor: Stamp): Outcome<Stamp> {
    const { clock, membership } = this.options;
    const stamp = membership.stamp(floor);
    if (!this.isInterrupted(request)) return ok(stamp);
    const ageMs = Math.ceil(clock.monotonicMs() - request.startedAtMs);
    // No other version's stamp is further behind than a clock may be.
    if (ageMs > limits.clockSkewMaxMs || this.#hasMissedDeletion) return WAITED_THROUGH_PAUSE;
    const startMs = clock.wallMs() - ageMs;
    return ok(Math.min(stamp, Math.max(stampAt(startMs), floor + 1)) as Stamp);
  }

  get #hasMissedDeletion(): boolean {
    return this.#deletionHeardAtMs >= this.options.pauses.stoodAtMs;
  }
}
