/**
 * The state that all watchers of one bucket share on the node that serves them. It has the *topics* (the watched keys
 * and prefixes), and for each member a *mirror*: a local copy of that member's change notifications.
 *
 * Even a member that owns none of the watched keys is mirrored, because it may act as a fallback or become an owner. A
 * waiting watcher is woken only for changes in its own topic.
 */
import { limits } from "../../base/limits.js";
import { BucketMirror } from "./bucket-mirror.js";
import type { Heard, Mirror, MirrorListener } from "./mirror.js";
import { endOf, TopicMirror, type TopicMirrorOptions } from "./topic-mirror.js";
import { TopicMap } from "./topics.js";

export interface WatchedBucketOptions extends TopicMirrorOptions {}

/** A watcher that has processed all change notifications for its keys, and is waiting for new ones. */
export interface Sleeper {
  readonly topic: number;
  /**
   * Moves the waiting watcher's cursors past all change notifications that this node has received so far, none of which
   * concern its keys. This is called when the watcher stops waiting, for example just before a notification for one of
   * its keys is added.
   */
  skipAhead(): void;
  wake(): void;
}

/**
 * A new watcher starts at each member's newest change notification, so this node first asks all members for theirs.
 * This is how long it waits for a member that seems alive but does not respond. Without that response, the watcher may
 * miss some of that member's notifications.
 */
const FRESH_WAIT_MS = 1_000;
/**
 * A member may lack the memory for this node's registration of individual keys and prefixes. This node then fetches
 * that member's change notifications for the whole bucket, and tries to register again after this time.
 */
const REFUSED_MS = 5 * 60_000;

export class WatchedBucket implements MirrorListener {
  /** The local copy of each member's change notifications, keyed by the member's instance ID. */
  readonly mirrors = new Map<number, Mirror>();
  /** The watched topics (keys and prefixes), each with the time of its last use, on the monotonic clock. */
  readonly #topics = new Map<number, number>();
  readonly #sleepers = new TopicMap<Set<Sleeper>>();
  readonly #refusedUntilMs = new WeakMap<Mirror, number>();
  readonly #awaitingFresh = new Map<() => void, number>();
  #woken: Sleeper[] = [];

  constructor(
    readonly options: WatchedBucketOptions,
    readonly bucket: string,
  ) {}

  get isUnused(): boolean {
    return this.#topics.size === 0;
  }

  topics(): Iterable<number> {
    return this.#topics.keys();
  }

  /**
   * Records that a watcher is using this topic (a watched key or prefix) now. If the topic is new, this node registers
   * to its change notifications at all members.
   */
  use(topic: number, nowMs: number): void {
    const isNew = !this.#topics.has(topic);
    this.#topics.set(topic, nowMs);
    if (isNew) for (const mirror of this.#topicMirrors) mirror.add(topic);
  }

  /**
   * Periodic maintenance: unregisters the topics that were unused for `idleMs`, and checks whether the
   * registrations at the members must be renewed.
   */
  look(nowMs: number, idleMs: number): void {
    // If there are too many topics (watched keys and prefixes), unregister all that no watcher is using right
    // now, instead of keeping them for `idleMs`. Otherwise many short watches could pile them up.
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

  /**
   * Makes sure that there is one mirror for each current member, and none for former members. It registers
   * individual topics where the member has room for them, and otherwise mirrors the whole bucket.
   */
  followMembers(): void {
    const { environment, membership } = this.options;
    const { memberTable } = membership;
    const nowMs = environment.clock.monotonicMs();
    for (const instance of this.mirrors.keys()) if (memberTable.nameOf(instance) === undefined) this.#drop(instance);
    for (const { name, instance } of memberTable.members()) {
      const old = this.mirrors.get(instance);
      const isRefused = old?.isRefused === true;
      if (old !== undefined && nowMs < (this.#refusedUntilMs.get(old) ?? 0)) continue;
      const kind = isRefused ? BucketMirror : TopicMirror;
      if (old instanceof kind) continue;
      if (old !== undefined) this.#drop(instance);
      const mirror = new kind(this.options, name, instance, this);
      this.mirrors.set(instance, mirror);
      if (isRefused) this.#refusedUntilMs.set(mirror, nowMs + REFUSED_MS);
    }
  }

  /**
   * Makes this node promptly fetch, from every member, all change notifications that the member has by now, instead of
   * waiting to be told of them. `moment` stands for now. It is a number from `Moments`, a logical clock on this node
   * that only tells what happened first. A response includes all that its member had by then if its request was sent
   * after `moment`.
   */
  hurry(moment: number): void {
    for (const mirror of this.mirrors.values()) mirror.hurry(moment);
  }

  /**
   * Handles a member's message that it has new notifications for this node, by fetching them. Returns false if this
   * node has no registration at that member.
   */
  hearDue(instance: number): boolean {
    const mirror = this.mirrors.get(instance);
    mirror?.hurry(this.options.moments.next());
    return mirror instanceof TopicMirror;
  }

  /**
   * Calls `done` when this node has fetched every change notification for its watchers that the live members have now.
   * It waits at most `FRESH_WAIT_MS` for that.
   */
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

  /**
   * Takes a watcher out of the set of those that wait for change notifications, and moves its cursors past the
   * notifications that have arrived meanwhile, none of which were for its keys. Returns whether the watcher was
   * waiting.
   */
  release(sleeper: Sleeper): boolean {
    const group = this.#sleepers.get(sleeper.topic);
    if (group?.delete(sleeper) !== true) return false;
    if (group.size === 0) this.#sleepers.delete(sleeper.topic);
    sleeper.skipAhead();
    return true;
  }

  /**
   * Ends this node's registrations at all members. A member stops recording the bucket's changes some minutes after its
   * last registration has ended.
   */
  unregister(): void {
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

  /**
   * Wakes a group of watchers that wait for change notifications. It is called just before a mirror gets notifications
   * for their keys, or discards its log in order to fetch it anew.
   *
   * All notifications that have arrived while these watchers waited were for other keys. Their cursors are moved past
   * those now, before the mirror changes. The watchers then look for changes from a timer, after the mirror has been
   * updated.
   */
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
