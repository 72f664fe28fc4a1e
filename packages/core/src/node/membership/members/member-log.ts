/**
 * All membership events that this node knows, and the ring that results from them (Dynamo §4.8.1; I1, I61). Events are
 * never removed.
 */
import type { Stamp } from "../../../base/hlc.js";
import type { Primitives } from "../../../base/primitives.js";
import { membersAfter } from "../../../ring/members.js";
import { membershipEventId, type MembershipEvent } from "../../../ring/membership-log.js";
import { foldRing, type Ring, type RingConfig } from "../../../ring/ring.js";
import { decodeMemberFact, memberPrefix } from "../facts/facts.js";
import { refusals } from "./refusals.js";

export class MemberLog {
  readonly #events = new Map<string, MembershipEvent>();
  /**
   * The values of the facts that were already decoded. They are recognized by reference, because gossip keeps the same
   * byte array until a fact changes.
   */
  readonly #read = new WeakSet<Uint8Array>();
  #ring: Ring;

  constructor(
    readonly primitives: Primitives,
    readonly config: RingConfig,
  ) {
    this.#ring = foldRing([], config);
  }

  get ring(): Ring {
    return this.#ring;
  }

  /**
   * Adds events that arrived by gossip, and calls `stamped` with the timestamp of each new one. Returns true if the
   * ring has changed.
   */
  learn(facts: Iterable<{ readonly value: Uint8Array }>, stamped: (stamp: Stamp) => void): boolean {
    let hasNews = false;
    for (const { value } of facts) {
      if (this.#read.has(value)) continue;
      this.#read.add(value);
      hasNews = true;
      const event = decodeMemberFact(this.primitives, value);
      if (event === undefined) continue;
      stamped(event.stamp);
      this.#events.set(membershipEventId(event), event);
    }
    if (!hasNews) return false;
    const ring = foldRing(this.#events.values(), this.config, this.#ring);
    if (ring.version === this.#ring.version) return false;
    this.#ring = ring;
    return true;
  }

  /**
   * Returns the membership events, such as joins and removals, that this node knows but that are no longer among the
   * gossiped `facts`. This happens if the member that published them was started from an old copy of its data directory
   * (I80).
   */
  unpublished(facts: Iterable<{ readonly key: string }>): MembershipEvent[] {
    const published = new Set<string>();
    for (const { key } of facts) published.add(key);
    return [...this.#events].filter(([id]) => !published.has(memberPrefix + id)).map(([, event]) => event);
  }

  /**
   * Returns the text with which to refuse a connection from an instance that is no longer a member: it was removed or
   * replaced, or another node has got its name. Undefined for a current member, and for an unknown instance.
   */
  refusalOf(name: string, instance: number): string | undefined {
    const member = this.#ring.members.find((each) => each.name === name);
    if (member?.instance === instance) return undefined;
    // Do not refuse a connection from an instance that no membership event names. It may have joined through another
    // member a moment ago, and gossip will bring the event of its join.
    const events = [...this.#events.values()];
    if (!events.some((event) => "instance" in event && event.instance === instance)) return undefined;
    if (member === undefined) return refusals.removed(name);
    return membersAfter(events).retired.has(instance) ? refusals.replaced(name) : refusals.second(name);
  }

  hasLeftByItself(instance: number): boolean {
    return this.#events
      .values()
      .some((event) => event.kind === "removed" && event.instance === instance && event.by === instance);
  }
}
