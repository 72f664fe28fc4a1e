/**
 * What the watchers of one bucket share on a serving node: their topics, and a mirror for each member, also for those that own
 * none of the keys, since any may be a fallback or become an owner. The feed wakes a waiting watcher only for its topic.
 */
import { limits } from "../../base/limits.js";
import type { Releases } from "../membership/members/releases.js";
import { BucketMirror } from "./bucket-mirror.js";
import type { Heard, Mirror, MirrorListener } from "./mirror.js";
import { endOf, TopicMirror, type TopicMirrorOptions } from "./topic-mirror.js";
import { TopicMap } from "./topics.js";

export interface FeedOptions extends TopicMirrorOptions {
  readonly releases: Pick<Releases, "protocolOf">;
}

/** A watcher that has had every notice of its keys. */
export interface Sleeper {
  readonly topic: number;
  /** Moves its cursors to the ends of the mirrors. Called before they get anything that concerns it. */
  skipAhead(): void;
  wake(): void;
}

/** How long a new watcher waits for a member that seems alive but does not answer. Without its answer, the cursor may begin broken. */
const FRESH_WAIT_MS = 1_000;
/** A member that had no room for the topics is asked for the whole bucket this long. */
const REFUSED_MS = 5 * 60_000;

export class Feed implements MirrorListener {
  /** By the member's instance. */
  readonly mirrors = new Map<number, Mirror>();
  /** When each topic was last used, on the monotonic clock. */
  readonly #topics = new Map<number, number>();
  readonly #sleepers = new TopicMap<Set<Sleeper>>();
  readonly #refusedUntilMs = new WeakMap<Mirror, number>();
  readonly #awaitingFresh = new Map<() => void, number>();
  #woken: Sleeper[] = [];

  constructor(
    readonly options: FeedOptions,
    readonly bucket: string,
  ) {}

  get isUnused(): boolean {
    return this.#topics.size === 0;
  }

  topics(): Iterable<number> {
    return this.#topics.keys();
  }

  /** A watcher of the topic is here. */
  use(topic: number, nowMs: number): void {
    const isNew = !this.#topics.has(topic);
    this.#topics.set(topic, nowMs);
    if (isNew) for (const mirror of this.#topicMirrors) mirror.add(topic);
  }

  /** Gives up the topics that were not used for this long, and checks the subscriptions to the others. */
  look(nowMs: number, idleMs: number): void {
    // Many short watches must not pile up their topics.
    const usedSinceMs = this.#topics.size > limits.watchersMax ? nowMs : nowMs - idleMs;
    const mirrors = this.#topicMirrors;
    for (const [topic, usedAtMs] of this.#topics) {
      if (usedAtMs >= usedSinceMs) continue;
      this.#topics.delete(topic);
      for (const mirror of mirrors) mirror.remove(topic);
    }
    for (const mirror of mirrors) mirror.check();
    this.followMembers();
  }

  /** Follows the members that there are now, each in the way that it understands. */
  followMembers(): void {
    const { environment, membership, releases } = this.options;
    const { memberTable } = membership;
    const nowMs = environment.clock.monotonicMs();
    for (const instance of this.mirrors.keys()) if (memberTable.nameOf(instance) === undefined) this.#drop(instance);
    for (const { name, instance } of memberTable.members()) {
      const old = this.mirrors.get(instance);
      const isRefused = old?.isRefused === true;
      if (old !== undefined && nowMs < (this.#refusedUntilMs.get(old) ?? 0)) continue;
      const kind =
        !isRefused && (name === environment.self || releases.protocolOf(name) >= 5) ? TopicMirror : BucketMirror;
      if (old instanceof kind) continue;
      if (old !== undefined) this.#drop(instance);
      const mirror = new kind(this.options, name, instance, this);
      this.mirrors.set(instance, mirror);
      if (isRefused) this.#refusedUntilMs.set(mirror, nowMs + REFUSED_MS);
    }
  }

  /** Makes the mirrors have soon what the members have at this moment. */
  hurry(moment: number): void {
    for (const mirror of this.mirrors.values()) mirror.hurry(moment);
  }

  /** Returns false if no subscription at this member is known here. */
  hearDue(instance: number): boolean {
    const mirror = this.mirrors.get(instance);
    mirror?.hurry(this.options.moments.next());
    return mirror instanceof TopicMirror;
  }

  /** Calls `done` when the mirrors have what the members have now, as far as those answer. */
  whenFresh(done: () => void): void {
    const { environment, moments } = this.options;
    this.followMembers();
    const end = (): void => {
      cancel();
      this.#awaitingFresh.delete(end);
      done();
    };
    const cancel = environment.clock.after(FRESH_WAIT_MS, end);
    const moment = moments.next();
    this.#awaitingFresh.set(end, moment);
    this.hurry(moment);
  }

  sleep(sleeper: Sleeper): void {
    this.#sleepers.set(sleeper.topic, (this.#sleepers.get(sleeper.topic) ?? new Set<Sleeper>()).add(sleeper));
  }

  /** Ends the sleep, and returns whether there was one. */
  release(sleeper: Sleeper): boolean {
    const group = this.#sleepers.get(sleeper.topic);
    if (group?.delete(sleeper) !== true) return false;
    if (group.size === 0) this.#sleepers.delete(sleeper.topic);
    sleeper.skipAhead();
    return true;
  }

  /** Tells the members, so that they stop recording the bucket some minutes later. */
  unsubscribe(): void {
    for (const { member } of this.#topicMirrors) this.options.tell(member, endOf(this.options, this.bucket));
  }

  stop(): void {
    for (const mirror of this.mirrors.values()) mirror.stop();
    this.mirrors.clear();
  }

  beforeEntries(entries: readonly Heard[]): void {
    for (const { notice } of entries) for (const topic of this.#sleepers.covering(notice.id)) this.beforeReach(topic);
  }

  beforeReach(topic: number): void {
    this.#wake(this.#sleepers.get(topic));
  }

  beforeRestart(): void {
    for (const [, group] of this.#sleepers.entries()) this.#wake(group);
  }

  afterReply({ isRefused }: Mirror): void {
    if (isRefused) this.followMembers();
    if (this.#awaitingFresh.size === 0) return;
    const { environment, membership } = this.options;
    const awaited = [...this.mirrors.values()].filter(
      ({ member }) => member === environment.self || membership.seemsAlive(member),
    );
    const freshAt = Math.min(...awaited.map(({ completeAt }) => completeAt));
    for (const [end, moment] of this.#awaitingFresh) if (moment < freshAt) end();
  }

  get #topicMirrors(): TopicMirror[] {
    return [...this.mirrors.values()].filter((mirror) => mirror instanceof TopicMirror);
  }

  #drop(instance: number): void {
    this.beforeRestart();
    this.mirrors.get(instance)?.stop();
    this.mirrors.delete(instance);
  }

  /** The sleepers run later, when the mirror has changed. */
  #wake(group: ReadonlySet<Sleeper> | undefined): void {
    if (group === undefined) return;
    if (this.#woken.length === 0) {
      this.options.environment.clock.after(0, () => {
        const woken = this.#woken;
        this.#woken = [];
        for (const sleeper of woken) sleeper.wake();
      });
    }
    for (const sleeper of group) if (this.release(sleeper)) this.#woken.push(sleeper);
  }
}
