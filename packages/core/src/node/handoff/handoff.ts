/**
 * Hands over hints (Dynamo §4.6): sends the state to the member that the hint is for, as soon as that seems up. If this
 * member no longer owns the partition, or the hint has waited longer than `hintRedirectAfterMs`, any owner receives the
 * state. A hint ends only when an owner has confirmed that the state is on its disk (I34). The copy stays:
 * rebalancing/sweeper.ts decides when a fallback may delete it.
 */
import { assert } from "../../base/assert.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { Backoff } from "../../replication/backoff.js";
import type { QueuedHint } from "../../replication/hint-queue.js";
import type { HintTarget } from "../../replication/hint.js";
import type { LocalRecord } from "../../replication/record.js";
import type { NodeStats } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import { recordOf, type Decided, type Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { Budget } from "../rpc/budget.js";
import { handOver, type HandOverParts } from "./hand-over.js";
import type { Hints } from "./hints.js";
import { OutageLog } from "./outage-log.js";

/** How often `finish` checks whether all deliveries have ended. */
const LOOK_MS = 5;

const LOOKED_AT_ONCE = 1_000;

/** One pass over the hints for a target. */
interface Walk {
  readonly target: HintTarget;
  readonly rest: Iterator<QueuedHint>;
  /** The number of running deliveries. */
  inFlight: number;
  /** A delivery failed. The remaining hints wait for the next pass. */
  broken: boolean;
}

export interface HandoffOptions extends HandOverParts {
  readonly environment: Environment;
  readonly replica: Replica;
  readonly membership: Membership;
  readonly budget: Budget;
  readonly hints: Hints;
  /** Called when a hint no longer needs this record. */
  readonly onEnded: (key: KeyId, record: LocalRecord) => void;
}

export class Handoff {
  /** The number of hints that an owner has confirmed. */
  replayed = 0;
  /** The number of hints whose state was damaged on this node before it could be delivered. */
  lost = 0;
  /** Set when this node leaves the cluster: every hint goes to any owner immediately. */
  isUrgent = false;
  readonly #options: HandoffOptions;
  /** By the target's instance. */
  readonly #walks = new Map<number, Walk>();
  readonly #backoff: Backoff;
  readonly #outages: OutageLog;
  #cancel: (() => void) | undefined;
  #stopped = false;

  constructor(options: HandoffOptions) {
    this.#options = options;
    this.#backoff = new Backoff(options.environment.settings.handoffIntervalMs);
    this.#outages = new OutageLog(options);
  }

  stats(): Pick<
    NodeStats,
    "hintsPending" | "hintBytes" | "oldestHintAgeMs" | "hintsReplayed" | "hintsRefused" | "hintsLost"
  > {
    const { environment, hints } = this.#options;
    const { count, bytes, oldestSinceMs } = hints.queue;
    return {
      hintsPending: count,
      hintBytes: bytes,
      oldestHintAgeMs: oldestSinceMs === undefined ? 0 : Math.max(0, environment.clock.wallMs() - oldestSinceMs),
      hintsReplayed: this.replayed,
      hintsRefused: hints.refused,
      hintsLost: this.lost,
    };
  }

  /**
   * Starts to deliver. This is also necessary if hints are switched off: there may be some from an earlier start, or
   * from a coordinator that stopped being an owner during a write.
   */
  begin(): void {
    this.#outages.begin();
    this.#round();
  }

  stop(): void {
    this.#stopped = true;
    this.#outages.stop();
    this.#cancel?.();
  }

  /**
   * Tries to deliver all hints once more, before the process ends. Calls `done` when all deliveries have ended, or
   * after `withinMs`.
   */
  finish(withinMs: number, done: () => void): void {
    const { clock } = this.#options.environment;
    const until = clock.monotonicMs() + withinMs;
    const look = (): void => {
      if (this.#walks.size === 0 || clock.monotonicMs() >= until) return done();
      clock.after(LOOK_MS, look);
    };
    if (!this.#stopped) this.#walkAll();
    look();
  }

  #round(): void {
    if (this.#stopped) return;
    const { clock, settings } = this.#options.environment;
    this.#walkAll();
    this.#cancel = clock.after(settings.handoffIntervalMs, () => this.#round());
  }

  #walkAll(): void {
    const { environment, hints } = this.#options;
    const now = environment.clock.monotonicMs();
    for (const target of hints.queue.targets) {
      if (this.#walks.has(target.instance) || !this.#backoff.isDue(target.instance, now)) continue;
      const rest = hints.queue.for(target.instance)[Symbol.iterator]();
      const walk: Walk = { target, rest, inFlight: 0, broken: false };
      this.#walks.set(target.instance, walk);
      this.#advance(walk);
    }
  }

  /**
   * Starts deliveries until the maximum number is running. Ends the pass when no hint is left or a delivery has failed.
   */
  #advance(walk: Walk): void {
    for (let looked = 1; !walk.broken && !this.#stopped && walk.inFlight < limits.handoffsAtOnce; looked++) {
      const next = walk.rest.next();
      if (next.done === true) break;
      this.#begin(walk, next.value);
      if (looked % LOOKED_AT_ONCE === 0) return this.#pause(walk);
    }
    if (walk.inFlight > 0) return;
    this.#walks.delete(walk.target.instance);
    this.#backoff.ended(walk.target.instance, !walk.broken, this.#options.environment.clock.monotonicMs());
  }

  /** Lets other work run. There may be a million hints in a row that cannot be delivered now. */
  #pause(walk: Walk): void {
    walk.inFlight++;
    this.#options.environment.clock.after(1, () => {
      walk.inFlight--;
      this.#advance(walk);
    });
  }

  #begin(walk: Walk, hint: QueuedHint): void {
    const { environment, placements, replica, budget, hints } = this.#options;
    const { self, injectedBugs } = environment;
    const key = placements.keyOf(hint.id);
    const isDropped = injectedBugs.has("hint-dropped-for-age") && this.#isOld(hint);
    const to = isDropped ? self : this.#destination(hint);
    if (to === undefined) return;
    walk.inFlight++;
    const end = (ok: boolean): void => {
      assert(walk.inFlight > 0, "the delivery of a hint ends once");
      walk.inFlight--;
      if (!ok) walk.broken = true;
      this.#advance(walk);
    };
    budget.spend("hints", hint.bytes, () => {
      if (!hints.queue.isCurrent(hint)) return end(true);
      replica.read(key, (held) => this.#deliver(key, hint, held, to, end));
    });
  }

  /**
   * The member to deliver the hint to; undefined if no member can receive it now. It is this node if it is an owner
   * itself and its own copy is enough.
   */
  #destination(hint: QueuedHint): string | undefined {
    const { target, partition } = hint;
    const { environment, membership, placements, hints } = this.#options;
    const { all, reads, phase } = placements.of(partition);
    // The partition is changing owners. An old owner may receive the state too late to pass it on to the new ones, so
    // the hint waits for the end of the change.
    if (phase !== 3) return undefined;
    const isOld = this.#isOld(hint) || this.isUrgent;
    // Find the member by its instance, because a hint that was repaired has no name.
    const name = membership.memberTable.nameOf(target.instance);
    if (name !== undefined && all.includes(name) && !isOld) return membership.seemsAlive(name) ? name : undefined;
    const alive = reads.filter((owner) => (owner === environment.self ? !this.isUrgent : membership.seemsAlive(owner)));
    // The first choice is the original member, if it is up after all, or the new instance with its name, which lacks
    // the most.
    const preferred = alive.find((owner) => owner === (name ?? target.name));
    return preferred ?? (hints.mayBeCounted(hint) ? undefined : alive[0]);
  }

  /**
   * Whether the hint has waited so long that any owner may receive it. This is also true for a hint from the future: it
   * was stored while the clock was wrong, so its age is unknown.
   */
  #isOld({ sinceMs }: QueuedHint): boolean {
    const { clock, settings } = this.#options.environment;
    const ageMs = clock.wallMs() - sinceMs;
    return ageMs > settings.hintRedirectAfterMs || ageMs < -limits.clockSkewMaxMs;
  }

  #deliver(key: KeyId, hint: QueuedHint, held: Held, to: string, end: (ok: boolean) => void): void {
    const { environment } = this.#options;
    const record = recordOf(held);
    if (record === undefined) return this.#nothingLeft(key, hint, end);
    // This node is an owner, and its own copy is the one that the hint needs.
    if (to === environment.self) return this.#fulfilled(key, hint, end);
    handOver(this.#options, to, key, record.body, (isKept) => {
      if (isKept || environment.injectedBugs.has("hint-dropped-early")) this.#fulfilled(key, hint, end);
      else end(false);
    });
  }

  /** An owner has the state on its disk. Removes the hint, unless a later write has renewed it. */
  #fulfilled(key: KeyId, hint: QueuedHint, end: (ok: boolean) => void): void {
    const { environment, placements, replica, hints, onEnded } = this.#options;
    const { queue } = hints;
    const decide = (held: Held): Decided => {
      const record = recordOf(held);
      const meta = [{ name: hint.name, value: undefined }];
      if (!queue.isCurrent(hint) || record === undefined) {
        end(true);
        return undefined;
      }
      queue.drop(hint);
      // The sweeper would make up for these bugs, if they left the copy.
      const { injectedBugs } = environment;
      const isDropped = injectedBugs.has("hint-dropped-early") || injectedBugs.has("hint-dropped-for-age");
      if (isDropped && !placements.isOwner(key.partition)) return { remove: true, meta };
      onEnded(key, record);
      return { ...record, meta };
    };
    replica.modify(key, decide, (status) => {
      if (status === "durable") {
        this.replayed++;
        this.#outages.handedOver(hint.target.name, hint.bytes);
        queue.dropStored(hint);
      } else queue.dropFailed(hint);
      end(status === "durable");
    });
  }

  /**
   * The state is missing or damaged. If this node is an owner, the other owners repair the record, and the hint is
   * delivered then. A fallback's copy is lost.
   */
  #nothingLeft(key: KeyId, hint: QueuedHint, end: (ok: boolean) => void): void {
    const { environment, placements, replica, hints } = this.#options;
    const { queue } = hints;
    const decide = (held: Held): Decided => {
      const mayBeRepaired = held.kind === "unknown" && placements.isOwner(key.partition);
      if (recordOf(held) !== undefined || mayBeRepaired || !queue.isCurrent(hint)) {
        end(true);
        return undefined;
      }
      if (held.kind === "unknown") {
        this.lost++;
        environment.log("error", "a state that was kept for another member is damaged and lost", {
          target: hint.target,
        });
      }
      queue.drop(hint);
      return { remove: true, meta: [{ name: hint.name, value: undefined }] };
    };
    replica.modify(key, decide, (status) => {
      if (status === "durable") queue.dropStored(hint);
      else queue.dropFailed(hint);
      end(status === "durable");
    });
  }
}
