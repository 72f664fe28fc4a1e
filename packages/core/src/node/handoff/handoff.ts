/**
 * Hinted handoff (Dynamo §4.6): sends each hinted state to the member that its hint is for, as soon as that member
 * seems up. If the member no longer owns the partition, or the hint has waited longer than `hintRedirectAfterMs`, the
 * state goes to any owner instead.
 *
 * A hint is removed only when an owner has confirmed that the state is on its disk (I34). This node's copy of the state
 * remains: rebalancing/sweeper.ts decides when a fallback may delete it.
 */
import { stampMs } from "../../base/hlc.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { IDLE, noteFailure, Signal, sleep, wait, type Task } from "../../base/task.js";
import { Backoff } from "../../replication/backoff.js";
import type { QueuedHint } from "../../replication/hint-queue.js";
import type { HintTarget } from "../../replication/hint.js";
import type { LocalRecord } from "../../replication/record.js";
import { STABLE } from "../../ring/assignment.js";
import type { NodeStats } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import { recordOf, type Decided, type Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { Budget } from "../rpc/budget.js";
import { spend } from "../rpc/waits.js";
import type { Purges } from "../replica/purges.js";
import { handOver, type HandedOver, type HandOverParts } from "./hand-over.js";
import type { Hints } from "./hints.js";
import type { OutageLog } from "./outage-log.js";

/** How often `finish` checks whether all deliveries have ended. */
const LOOK_MS = 5;
/**
 * After skipping this many hints that cannot be delivered now, the loop over a member's hints yields to other work.
 * There may be a million such hints.
 */
const SKIPPED_AT_ONCE = 1_000;

export interface HandoffOptions extends HandOverParts {
  readonly environment: Environment;
  readonly replica: Replica;
  readonly membership: Membership;
  readonly budget: Budget;
  readonly hints: Hints;
  readonly outages: OutageLog;
  readonly purges: Pick<Purges, "stampOf">;
  /** The scope in which the tasks that deliver hints run, and with which they are cancelled. */
  readonly scope: Scope;
  /** Called when a hint for this record has been delivered, so that the record may no longer be needed on this node. */
  readonly onEnded: (key: KeyId, record: LocalRecord) => void;
}

export class Handoff {
  /**
   * Set while this node is leaving the cluster. A hint then does not wait for the member that it is meant for, but may
   * be delivered to any owner of its key.
   */
  isUrgent = false;
  readonly #options: HandoffOptions;
  /** The instance ids of the members for which a *pass* is running: an attempt to deliver all hints for one member. */
  readonly #passes = new Set<number>();
  readonly #backoff: Backoff;
  /**
   * The instance ids of the members for which the last attempt to deliver hints has failed because the receiver's disk
   * was full.
   */
  readonly #full = new Set<number>();
  /** The number of hints that an owner has confirmed. */
  #replayed = 0;
  /** The number of hints whose state was damaged on this node before it could be delivered. */
  #lost = 0;

  constructor(options: HandoffOptions) {
    this.#options = options;
    this.#backoff = new Backoff(options.environment.settings.handoffIntervalMs);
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
      hintsReplayed: this.#replayed,
      hintsRefused: hints.refused,
      hintsLost: this.#lost,
    };
  }

  /**
   * The background job that delivers hints at regular intervals. It runs even if hints are switched off, because there
   * may be hints from before the restart, or from a write during which this node stopped being an owner.
   */
  *run(): Task {
    const { clock, settings } = this.#options.environment;
    for (;;) {
      this.#startPasses();
      yield* sleep(clock, settings.handoffIntervalMs, IDLE);
    }
  }

  /**
   * Tries once more to deliver all hints, as a step of stopping the node. Ends when all deliveries have ended, or after
   * `withinMs`. Do not run it as one of the node's background jobs, because a fatal error may cancel those meanwhile.
   */
  *finish(withinMs: number): Task {
    const { clock } = this.#options.environment;
    const untilMs = clock.monotonicMs() + withinMs;
    this.#startPasses();
    while (this.#passes.size > 0 && clock.monotonicMs() < untilMs) yield* sleep(clock, LOOK_MS, "the last hints");
  }

  /**
   * Starts a task that delivers the hints for each member that is due for an attempt. Each member has its own task, so
   * that a slow member does not delay the hints for the others.
   */
  #startPasses(): void {
    const { environment, hints, scope } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    const { awaited } = hints.queue;
    for (const partition of awaited) if (!hints.queue.hasHintUpTo(partition, Infinity)) awaited.delete(partition);
    for (const target of hints.queue.targets) {
      const { instance } = target;
      const isDue = this.#backoff.isDue(instance, nowMs) || (awaited.size > 0 && this.#full.has(instance));
      if (isDue && !this.#passes.has(instance)) scope.start(this.#pass(target));
    }
  }

  /**
   * Makes one attempt to deliver all hints for a member.
   *
   * A member with a full disk could cause a deadlock. It cannot accept the hints until its expired values are removed,
   * and expired values are not removed from a partition for which any node has undelivered hints. So the hints of
   * partitions whose removal is blocked in this way (`awaited`) are delivered to other owners instead. Anti-entropy
   * brings those writes to the full member later (I946).
   */
  *#pass({ instance }: HintTarget): Task {
    const { environment, hints } = this.#options;
    this.#passes.add(instance);
    this.#full.delete(instance);
    try {
      const outcome = yield* this.#deliverAll(instance, (hint) => this.#destination(hint));
      this.#backoff.ended(instance, outcome === "kept", environment.clock.monotonicMs());
      if (outcome !== "full") return;
      this.#full.add(instance);
      const { awaited } = hints.queue;
      if (awaited.size === 0) return;
      yield* this.#deliverAll(instance, (hint) => (awaited.has(hint.partition) ? this.#otherOwner(hint) : undefined));
    } finally {
      this.#passes.delete(instance);
    }
  }

  /**
   * Delivers one member's hints, oldest first and several at a time. After a failure, the remaining hints wait for a
   * later attempt.
   */
  *#deliverAll(instance: number, destinationOf: (hint: QueuedHint) => string | undefined): Task<HandedOver> {
    const { environment, hints, scope } = this.#options;
    const ended = new Signal();
    let running = 0;
    let skipped = 0;
    let outcome = "kept" as HandedOver;
    const onEnd = (delivered: HandedOver): void => {
      running--;
      if (outcome === "kept") outcome = delivered;
      ended.wake();
    };
    for (const hint of hints.queue.for(instance)) {
      const to = destinationOf(hint);
      if (to !== undefined) {
        running++;
        scope.start(this.#deliver(hint, to), onEnd);
      } else if (++skipped % SKIPPED_AT_ONCE === 0) yield* sleep(environment.clock, 1, "the next step of its pass");
      yield* ended.until("its deliveries", () => running < limits.handoffsAtOnce);
      if (outcome !== "kept") break;
    }
    yield* ended.until("its deliveries", () => running === 0);
    return outcome;
  }

  /**
   * Sends the state of a hinted key to the member `to`, and then removes the hint. Returns `kept` if that member has
   * stored the state, and also if there was nothing to send. Any other result means that the receiver or this node's
   * disk has failed, and the caller then stops its attempt to deliver the remaining hints.
   */
  *#deliver(hint: QueuedHint, to: string): Task<HandedOver> {
    const { environment, placements, replica, budget, hints } = this.#options;
    const key = placements.keyOf(hint.id);
    yield* spend(budget, "hints", hint.bytes);
    if (!hints.queue.isCurrent(hint)) return "kept";
    const record = recordOf(yield* wait<Held>((done) => replica.read(key, done)));
    if (record === undefined) return yield* this.#removeHint(key, hint, (held) => this.#withoutState(key, hint, held));
    // This node is chosen as the destination only if it is itself an owner of the key. It already has the state on its
    // disk, so nothing needs to be sent.
    const outcome = to === environment.self ? "kept" : yield* handOver(this.#options, to, key, record.body);
    if (outcome !== "kept") {
      yield* noteFailure(`${to} has not confirmed that it stored a hinted write`);
      return outcome;
    }
    const count = (): void => {
      this.#replayed++;
      this.#options.outages.handedOver(hint.target.name, hint.bytes);
    };
    return yield* this.#removeHint(key, hint, (held) => this.#afterDelivery(key, hint, held), count);
  }

  /**
   * The member to deliver the hint to; undefined if no member can receive it now. If the hint is old, or the member
   * that it was meant for is no longer an owner, any owner may be chosen. That includes this node if it is an owner
   * itself, in which case nothing has to be sent.
   */
  #destination(hint: QueuedHint): string | undefined {
    const { target, partition } = hint;
    const { environment, membership, placements, hints } = this.#options;
    const { all, reads, phase } = placements.of(partition);
    // The partition is changing owners. An old owner may receive the state too late to pass it on to the new ones, so
    // the hint waits for the end of the change.
    if (phase !== STABLE) return undefined;
    const isOld = this.#isOld(hint) || this.isUrgent;
    // The member is looked up by its instance id, because a hint that was rebuilt after damage does not have its name.
    const name = membership.memberTable.nameOf(target.instance);
    if (name !== undefined && all.includes(name) && !isOld) return membership.seemsAlive(name) ? name : undefined;
    const alive = reads.filter((owner) => (owner === environment.self ? !this.isUrgent : membership.seemsAlive(owner)));
    // The hint has waited too long for the member that it was meant for, or that member is no longer an owner. So any
    // owner may take the state, and anti-entropy brings it to the others. The first choice is still a live owner with
    // that member's name. That is either the member itself, or a new instance that has replaced it, and which started
    // without any data.
    const preferred = alive.find((owner) => owner === (name ?? target.name));
    return preferred ?? (hints.mayBeCounted(hint) ? undefined : alive[0]);
  }

  /**
   * Chooses another receiver for a hint whose target member has a full disk, when the undelivered hint keeps expired
   * values from being removed. Returns an owner of the key that is up. If this node is an owner, it chooses itself: it
   * already has the state, so that needs no disk space.
   *
   * Returns undefined if the hint must wait: while the partition changes owners, while the write's coordinator may
   * still count this node's copy toward W, or if no suitable owner is up.
   */
  #otherOwner(hint: QueuedHint): string | undefined {
    const { environment, membership, placements, hints } = this.#options;
    const { reads, phase } = placements.of(hint.partition);
    if (phase !== STABLE || hints.mayBeCounted(hint)) return undefined;
    if (reads.includes(environment.self)) return this.isUrgent ? undefined : environment.self;
    const name = membership.memberTable.nameOf(hint.target.instance);
    return reads.find((owner) => owner !== name && membership.seemsAlive(owner));
  }

  /**
   * Whether the hint has waited so long (`hintRedirectAfterMs`) for the member that it is meant for that its state may
   * go to any owner of the key instead. This is also true for a hint from the future: it was stored while the clock was
   * wrong, so its age is unknown. And it is true if the key was purged since, so that this node can drop its copy.
   */
  #isOld({ id, sinceMs }: QueuedHint): boolean {
    const { clock, settings } = this.#options.environment;
    if (sinceMs < stampMs(this.#options.purges.stampOf(id))) return true;
    const ageMs = clock.wallMs() - sinceMs;
    return ageMs > settings.hintRedirectAfterMs || ageMs < -limits.clockSkewMaxMs;
  }

  /**
   * Removes a hint from the disk. `decide` is called with the hinted key's record, and returns the change to that
   * record, which is written in the same batch. It must also drop the hint from the queue in memory, unless it returns
   * undefined, which keeps the hint.
   *
   * The hint is kept too if a later write of the key has renewed it. Returns `failed` if the disk refuses the batch.
   */
  *#removeHint(
    key: KeyId,
    hint: QueuedHint,
    decide: (held: Held) => Decided,
    onRemoved?: () => void,
  ): Task<HandedOver> {
    const { replica, hints } = this.#options;
    const { queue } = hints;
    const isSettled = yield* wait<boolean>((done) => {
      const change = (held: Held): Decided => {
        const decided = queue.isCurrent(hint) ? decide(held) : undefined;
        if (decided === undefined) done(true);
        return decided && { ...decided, meta: [{ name: hint.name, value: undefined }] };
      };
      // This write removes the hint from the disk. Its result is passed to the queue of hints in this callback, and not
      // in the task, because the write goes on even if the task is cancelled. Until the write has ended, the hint still
      // counts as an undelivered state, which keeps the partition's tombstones from being removed (I50).
      replica.modify(key, change, (status) => {
        if (status === "durable") {
          onRemoved?.();
          queue.dropStored(hint);
        } else queue.dropFailed(hint);
        done(status === "durable");
      });
    });
    if (!isSettled) yield* noteFailure("the disk has refused the removal of a hint");
    return isSettled ? "kept" : "failed";
  }

  /**
   * Drops a hint from the queue after an owner has confirmed its state, and returns the record unchanged. `onEnded` is
   * called afterwards, so that the sweeper, which deletes the copies on fallbacks, no longer sees the hint.
   */
  #afterDelivery(key: KeyId, hint: QueuedHint, held: Held): Decided {
    const { hints, onEnded } = this.#options;
    const record = recordOf(held);
    if (record === undefined) return undefined;
    hints.queue.drop(hint);
    onEnded(key, record);
    return record;
  }

  /**
   * Decides what happens to a hint that cannot be delivered because this node's record of its key is missing or
   * damaged. If the record is damaged and this node is an owner, the hint is kept: the record will be repaired from the
   * other owners, and is delivered then. Otherwise the hint is dropped. A damaged record on a fallback is then logged
   * as a lost state.
   */
  #withoutState(key: KeyId, hint: QueuedHint, held: Held): Decided {
    const { environment, placements, hints } = this.#options;
    const isDamaged = held.kind === "unknown";
    if (recordOf(held) !== undefined || (isDamaged && placements.isOwner(key.partition))) return undefined;
    hints.queue.drop(hint);
    if (isDamaged) {
      this.#lost++;
      environment.log("error", "a state that was kept for another member is damaged and lost", { target: hint.target });
    }
    return { remove: true };
  }
}
