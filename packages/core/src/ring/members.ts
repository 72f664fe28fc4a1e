/**
 * The current members with their names, instances, zones and weights, computed by replaying the membership log (Dynamo
 * §4.8.1).
 */
import { assert, unreachable } from "../base/assert.js";
import type { MembershipEvent } from "./membership-log.js";
import { compareTexts, orderEvents } from "./membership-log.js";

export interface Member {
  readonly name: string;
  /**
   * The 48-bit number that tells this member from earlier nodes with the same name. It belongs to the member's data
   * directory, so it stays the same across restarts, and changes only when the member is replaced by a node with a new
   * data directory.
   */
  readonly instance: number;
  readonly zone: string;
  readonly weight: number;
  /**
   * Whether an operator has asked the member to leave. The target ring then gives it no partitions, but it remains a
   * member until it is removed.
   */
  readonly leaving: boolean;
}

/**
 * The set of members after some prefix of the ordered membership log. It is immutable: `after` returns a new set with
 * one more event applied.
 */
export class Members {
  constructor(
    readonly byName: ReadonlyMap<string, Member> = new Map(),
    /**
     * The instance IDs that members had before they were removed or replaced. A node with one of these IDs never
     * becomes a member again, even if a `joined` event for it arrives later.
     */
    readonly retired: ReadonlySet<number> = new Set(),
  ) {}

  /** All members, sorted by name. */
  get list(): readonly Member[] {
    return [...this.byName.values()].sort((a, b) => compareTexts(a.name, b.name));
  }

  /**
   * The members to which the target ring gives partitions, sorted by name: all that are not leaving. If every member is
   * leaving, all are included, because there is no other member to move the data to.
   */
  get placed(): readonly Member[] {
    const all = this.list;
    const staying = all.filter((member) => !member.leaving);
    return staying.length > 0 ? staying : all;
  }

  /**
   * The members after one more event. Returns `this` for an event that does not apply, such as a join of a name that is
   * taken.
   */
  after(event: MembershipEvent): Members {
    const known = this.byName.get(event.name);
    switch (event.kind) {
      case "joined": {
        if (known !== undefined || this.retired.has(event.instance)) return this;
        const { name, instance, zone, weight } = event;
        return this.#with({ name, instance, zone, weight, leaving: false });
      }
      case "replaced":
        if (known === undefined || known.instance === event.instance || this.retired.has(event.instance)) return this;
        return this.#with({ ...known, instance: event.instance }, known.instance);
      case "leaving":
        return known === undefined || known.leaving ? this : this.#with({ ...known, leaving: true });
      case "staying":
        return known?.leaving === true ? this.#with({ ...known, leaving: false }) : this;
      case "removed":
        return this.#without(event.name, event.instance);
      case "changed":
        return known === undefined ? this : this.#with({ ...known, zone: event.zone, weight: event.weight });
      default:
        return unreachable(event);
    }
  }

  #with(member: Member, retired?: number): Members {
    assert(Number.isSafeInteger(member.weight) && member.weight >= 1, "a member's weight is a whole number from 1");
    const byName = new Map(this.byName).set(member.name, member);
    return new Members(byName, retired === undefined ? this.retired : new Set(this.retired).add(retired));
  }

  #without(name: string, instance: number): Members {
    const retired = new Set(this.retired).add(instance);
    // If the removed instance is not the member's current one, because it was replaced earlier, the member stays.
    if (this.byName.get(name)?.instance !== instance) return new Members(this.byName, retired);
    const byName = new Map(this.byName);
    byName.delete(name);
    return new Members(byName, retired);
  }
}

/** The members after all events of a log. The order and repetition of the events do not matter. */
export function membersAfter(events: Iterable<MembershipEvent>): Members {
  return orderEvents(events).reduce((members, event) => members.after(event), new Members());
}

/** The members that a membership log describes, sorted by name. */
export function foldMembers(events: Iterable<MembershipEvent>): readonly Member[] {
  return membersAfter(events).list;
}
