/**
 * Compares the rings that all members report, and how many partitions each still has to move or to receive. So every
 * member can tell when rebalancing has finished.
 */
import type { Member } from "../../../ring/members.js";
import type { FactStore } from "../facts/fact-store.js";
import { decodeRingState, encodeRingState, ringStateKey, type RingState } from "../facts/facts.js";

type Progress = Omit<RingState, "version">;

export interface RingStatusOptions {
  readonly self: string;
  readonly facts: FactStore;
  readonly members: () => readonly Member[];
  /**
   * Returns the text that identifies this node's ring. It includes a hash of all membership events, so two members that
   * report the same text know the same events.
   */
  readonly version: () => string;
  readonly seemsDown: (member: Member) => boolean;
}

export class RingStatus {
  readonly #options: RingStatusOptions;
  #own: Progress = { syncing: 0, assignments: 0n, changing: 0 };

  constructor(options: RingStatusOptions) {
    this.#options = options;
  }

  /**
   * What a member has last reported about its ring and its rebalancing; undefined if it has reported nothing since its
   * start.
   */
  of(instance: number): RingState | undefined {
    const { facts } = this.#options;
    const bytes = facts.gossip.get(instance, ringStateKey);
    return bytes && decodeRingState(facts.options.primitives, bytes);
  }

  /**
   * Gossips this node's progress in rebalancing. Returns true if the assignments have changed since its last report,
   * and it has no partition left to move or to receive. Other members may be waiting for that news, so the caller
   * should spread it at once.
   */
  progressed(progress: Progress): boolean {
    const isNews = progress.changing === 0 && progress.syncing === 0 && progress.assignments !== this.#own.assignments;
    this.#own = progress;
    this.report();
    return isNews;
  }

  /**
   * Gossips this node's ring version and its progress in rebalancing. Must be called when the node starts, and when the
   * ring has changed.
   */
  report(): void {
    const { facts, version } = this.#options;
    const { syncing, assignments, changing } = this.#own;
    const state = { version: version(), syncing, assignments, changing };
    facts.say(ringStateKey, encodeRingState(facts.options.primitives, state));
  }

  /** Whether all reachable members have this node's ring. */
  allKnow(): boolean {
    return this.#everyReachable((state) => state?.version === this.#options.version());
  }

  /**
   * Whether at least one other member has reported the same version of the ring as this node has, and so knows the same
   * membership events.
   */
  someKnow(): boolean {
    const { self, members, version } = this.#options;
    return members().some(({ name, instance }) => name !== self && this.of(instance)?.version === version());
  }

  /** Whether all reachable members have this node's ring and assignments. */
  allKnowAssignments(): boolean {
    const version = this.#options.version();
    return this.#everyReachable((state) => state?.version === version && state.assignments === this.#own.assignments);
  }

  /** Whether all reachable members have the same ring and assignments, and no partition has to be moved or received. */
  settled(): boolean {
    const { syncing, changing } = this.#own;
    if (syncing > 0 || changing > 0) return false;
    return this.allKnowAssignments() && this.#everyReachable((state) => state?.syncing === 0);
  }

  #everyReachable(test: (state: RingState | undefined) => boolean): boolean {
    const { self, members, seemsDown } = this.#options;
    return members().every((member) => member.name === self || seemsDown(member) || test(this.of(member.instance)));
  }
}
