/**
 * What the watchers of one bucket share on a serving node: a mirror for each member, also for those that own none of the
 * keys, since any may be a fallback. The feed wakes a waiting watcher only for a key that it watches.
 */
import type { WatchScope } from "../../wire/watch-messages.js";
import type { Membership } from "../membership/membership.js";
import { Mirror, type Heard, type MirrorListener, type MirrorOptions } from "./mirror.js";

export interface FeedOptions extends MirrorOptions {
  readonly membership: Pick<Membership, "memberTable" | "seemsAlive">;
}

/** A watcher that has had every notice of its keys. */
export interface Sleeper {
  readonly scope: WatchScope;
  /** Moves its cursors to the ends of the mirrors. Called before they get anything that concerns it. */
  skipAhead(): void;
  wake(): void;
}

/** How long a new watcher waits for a member that seems alive but does not answer. Without its answer, the cursor may begin broken. */
const FRESH_WAIT_MS = 1_000;

export class Feed implements MirrorListener {
  /** By the member's instance. */
  readonly mirrors = new Map<number, Mirror>();
  /** The sleepers of single keys, and the others by the length of their prefix and by the prefix. */
  readonly #byKey = new Map<string, Set<Sleeper>>();
  readonly #byPrefix = new Map<number, Map<string, Set<Sleeper>>>();
  readonly #awaitingFresh = new Map<() => void, number>();
  #woken: Sleeper[] = [];
  /** On the monotonic clock. */
  usedAtMs = 0;

  constructor(
    readonly options: FeedOptions,
    readonly bucket: string,
  ) {}

  /** Follows the members that there are now. */
  followMembers(): void {
    const { memberTable } = this.options.membership;
    for (const [instance, mirror] of this.mirrors) {
      if (memberTable.nameOf(instance) !== undefined) continue;
      this.beforeRestart();
      mirror.stop();
      this.mirrors.delete(instance);
    }
    for (const { name, instance } of memberTable.members()) {
      if (!this.mirrors.has(instance))
        this.mirrors.set(instance, new Mirror(this.options, this.bucket, name, instance, this));
    }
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
    for (const mirror of this.mirrors.values()) mirror.hurry(moment);
  }

  sleep(sleeper: Sleeper): void {
    const { key, prefix } = sleeper.scope;
    const groups = key !== "" ? this.#byKey : (this.#byPrefix.get(prefix.length) ?? new Map<string, Set<Sleeper>>());
    if (key === "") this.#byPrefix.set(prefix.length, groups);
    groups.set(key || prefix, (groups.get(key || prefix) ?? new Set()).add(sleeper));
  }

  /** Ends the sleep, and returns whether there was one. */
  release(sleeper: Sleeper): boolean {
    const { key, prefix } = sleeper.scope;
    const groups = key !== "" ? this.#byKey : this.#byPrefix.get(prefix.length);
    const group = groups?.get(key || prefix);
    if (groups === undefined || group?.delete(sleeper) !== true) return false;
    if (group.size === 0) groups.delete(key || prefix);
    if (groups.size === 0 && key === "") this.#byPrefix.delete(prefix.length);
    sleeper.skipAhead();
    return true;
  }

  stop(): void {
    for (const mirror of this.mirrors.values()) mirror.stop();
    this.mirrors.clear();
  }

  beforeEntries(entries: readonly Heard[]): void {
    for (const { names } of entries) {
      this.#wake(this.#byKey.get(names.key));
      for (const [length, groups] of this.#byPrefix) this.#wake(groups.get(names.key.slice(0, length)));
    }
  }

  beforeRestart(): void {
    for (const groups of [this.#byKey, ...this.#byPrefix.values()])
      for (const group of groups.values()) this.#wake(group);
  }

  afterReply(): void {
    if (this.#awaitingFresh.size === 0) return;
    const { environment, membership } = this.options;
    const awaited = [...this.mirrors.values()].filter(
      ({ member }) => member === environment.self || membership.seemsAlive(member),
    );
    const freshAt = Math.min(...awaited.map(({ completeAt }) => completeAt));
    for (const [end, moment] of this.#awaitingFresh) if (moment < freshAt) end();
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
