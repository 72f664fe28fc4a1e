/**
 * Collects the replies to a PUT until W distinct members have the state on disk, or W can't be reached any more (Dynamo
 * §4.5, §4.6).
 *
 * It counts members that have replied, not those that should be up, and each member once (known disaster 11). While a
 * partition changes owners there are two sets of owners, and W members of each are needed (I57). An owner in both sets
 * counts in both.
 *
 * A sloppy write also counts fallbacks: members that store the state with a hint for an owner that can't be reached. A
 * fallback counts in its owner's place.
 */

import { assert } from "../base/assert.js";

/**
 * A member's reply to a write. Only `durable` counts towards W: the member has merged the state and fsynced it. `busy`
 * means that the member is overloaded, or that too much data is already queued for sending to it.
 */
export type PutReply = "durable" | "full" | "failed" | "refused" | "busy" | "unreachable";

export type PutProgress = "waiting" | "done" | "impossible";

/** A set of owners, of which `needed` must have the state on disk. */
export interface WriteSet {
  readonly needed: number;
  readonly members: readonly string[];
}

/** What the coordinator knows of a member that it has asked to store a write. */
interface Asked {
  readonly member: string;
  reply: PutReply | undefined;
  /** For a fallback: the owner that it stores the state for. */
  standsFor: string | undefined;
  isPresumedSilent: boolean;
}

const NO_SET: WriteSet = { needed: 1, members: [] };

/**
 * Counts the replies to one write until it has W of them. Every write creates an accumulator, and only a few members
 * take part, so it searches short arrays, which is cheaper than building maps.
 */
export class PutAccumulator {
  readonly #asked: Asked[] = [];
  #sets: readonly WriteSet[];
  /**
   * A shortcut for the usual case, with one set of owners, no fallbacks and no failed replies: the number of owners
   * that have the state on disk. In any other case it is undefined, and the replies are counted from `#asked`.
   */
  #confirmed: number | undefined;

  constructor(sets: readonly WriteSet[]) {
    this.#sets = checked(sets);
    this.#confirmed = sets.length === 1 ? 0 : undefined;
  }

  /** Takes a member's reply. Ignores repeated replies, and replies of members that were not asked. */
  reply(from: string, reply: PutReply): PutProgress {
    const asked = this.ownerOf(from) === undefined ? undefined : this.#note(from);
    if (asked !== undefined && asked.reply === undefined) {
      asked.reply = reply;
      this.#confirmed = this.#confirmed !== undefined && reply === "durable" ? this.#confirmed + 1 : undefined;
    }
    return this.progress;
  }

  /**
   * Adds `fallback`, which was asked to store the state for `owner`. The call is ignored if that member is an owner, or
   * is a fallback already. If the member was an owner before the owners changed, its earlier reply no longer counts,
   * because a former owner may delete its copy at any time.
   */
  addFallback(fallback: string, owner: string): void {
    if (this.ownerOf(fallback) !== undefined) return;
    const asked = this.#note(fallback);
    asked.reply = undefined;
    asked.standsFor = owner;
    this.#confirmed = undefined;
  }

  /**
   * Marks a member as unresponsive or probably down, so that a fallback is asked in its place. If it replies later, it
   * still counts.
   */
  presumeSilent(member: string): void {
    this.#note(member).isPresumedSilent = true;
  }

  /**
   * The owner for which a reply of `member` counts: the member itself if it is an owner, or the owner that it is a
   * fallback for. Undefined if it is neither.
   */
  ownerOf(member: string): string | undefined {
    return this.#isOwner(member) ? member : this.#find(member)?.standsFor;
  }

  /**
   * Whether another fallback is needed for `owner`: neither the owner nor a fallback of it has the state or is expected
   * to confirm it.
   */
  needsFallback(owner: string): boolean {
    const mayConfirm = ({ reply, isPresumedSilent }: Asked): boolean =>
      reply === undefined ? !isPresumedSilent : reply === "durable";
    const own = this.#find(owner);
    if (own === undefined || mayConfirm(own)) return false;
    return !this.#asked.some((asked) => asked.standsFor === owner && mayConfirm(asked));
  }

  /**
   * Replaces the sets of owners, because the partition's owners changed during the request. Replies received so far
   * remain valid.
   */
  ownersChanged(sets: readonly WriteSet[]): void {
    this.#sets = checked(sets);
    this.#confirmed = undefined;
    for (const asked of this.#asked) if (this.#isOwner(asked.member)) asked.standsFor = undefined;
  }

  get progress(): PutProgress {
    // A write needs W replies from each of `#sets`: the partition's owners, or both its old and its new ones while it
    // moves. There is no set if all owners that serve reads were removed from the cluster. This node's assignment may
    // then be long outdated, with no owner left to say so, and must not be used for writes.
    let progress: PutProgress = this.#sets.length === 0 ? "impossible" : "done";
    for (const set of this.#sets) {
      const durable = this.#storedIn(set);
      if (durable >= set.needed) continue;
      const possible = this.#confirmed === undefined ? durable + this.#outstandingIn(set) : set.members.length;
      if (possible < set.needed) return "impossible";
      progress = "waiting";
    }
    return progress;
  }

  /**
   * W: the number of durable copies that the write needs. While a partition moves, its old and its new owners each need
   * their own W. This is then the W of the set that lacks the most replies.
   */
  get needed(): number {
    return this.#slowest.needed;
  }

  /**
   * How many owners have the written state on disk, themselves or through a fallback. While a partition moves, its old
   * and its new owners are counted separately. This is then the count of the set that lacks the most replies.
   */
  get received(): number {
    return this.#storedIn(this.#slowest);
  }

  /** The number of owners and fallbacks that have not replied. */
  get outstanding(): number {
    const fallbacks = this.#asked.filter(({ standsFor }) => standsFor !== undefined).map(({ member }) => member);
    const members = new Set([...this.#sets.flatMap((set) => set.members), ...fallbacks]);
    return [...members].filter((member) => this.#find(member)?.reply === undefined).length;
  }

  /**
   * How many of the owners counted in {@link received} have not confirmed the write themselves, and count only through
   * a fallback.
   */
  get fallbacks(): number {
    return this.#confirmed === undefined ? this.#fallbacksIn(this.#slowest) : 0;
  }

  /** Whether the owner, or a fallback that will hand it over, has the state on disk. */
  isStoredFor(owner: string): boolean {
    for (const { member, standsFor, reply } of this.#asked) {
      if (reply === "durable" && (member === owner || standsFor === owner)) return true;
    }
    return false;
  }

  /**
   * True if every owner has confirmed the write itself. This detects only the usual case, in which the partition is not
   * moving, no fallback was asked, and no reply was a failure. So false does not prove that a confirmation is missing.
   */
  get isComplete(): boolean {
    return this.#confirmed !== undefined && this.#confirmed === this.#slowest.members.length;
  }

  /** Members that have the state on disk: owners and fallbacks. */
  get counted(): string[] {
    return this.#asked.filter(({ reply }) => reply === "durable").map(({ member }) => member);
  }

  /**
   * The fallbacks (`on`) that have stored the write with a hint, each with the owner that it stands in `for`. Owners
   * that have confirmed the write themselves are left out.
   */
  get hinted(): { readonly for: string; readonly on: string }[] {
    return this.#asked.flatMap(({ member, standsFor, reply }) => {
      const isKept = standsFor !== undefined && reply === "durable" && this.#find(standsFor)?.reply !== "durable";
      return isKept ? [{ for: standsFor, on: member }] : [];
    });
  }

  count(reply: PutReply): number {
    return this.#asked.filter((asked) => asked.reply === reply).length;
  }

  #find(member: string): Asked | undefined {
    for (const asked of this.#asked) if (asked.member === member) return asked;
    return undefined;
  }

  #note(member: string): Asked {
    const known = this.#find(member);
    if (known !== undefined) return known;
    const asked: Asked = { member, reply: undefined, standsFor: undefined, isPresumedSilent: false };
    this.#asked.push(asked);
    return asked;
  }

  #isOwner(member: string): boolean {
    for (const set of this.#sets) if (set.members.includes(member)) return true;
    return false;
  }

  #fallbacksIn({ members }: WriteSet): number {
    let count = 0;
    for (const owner of members) if (this.#find(owner)?.reply !== "durable" && this.isStoredFor(owner)) count++;
    return count;
  }

  /**
   * While a partition moves, a write needs W replies from its old owners and W from its new ones. This is the set that
   * lacks the most replies, whose numbers the response to the client reports. In a tie, it is the set that relies most
   * on fallbacks, because a write may be reported as strict only if W owners of each set have it themselves.
   */
  get #slowest(): WriteSet {
    if (this.#sets.length < 2) return this.#sets[0] ?? NO_SET;
    const missing = (set: WriteSet): number => Math.max(0, set.needed - this.#storedIn(set));
    const isSlower = (a: WriteSet, b: WriteSet): boolean =>
      (missing(a) - missing(b) || this.#fallbacksIn(a) - this.#fallbacksIn(b)) > 0;
    return this.#sets.reduce((slowest, set) => (isSlower(set, slowest) ? set : slowest));
  }

  /**
   * How many owners of the set have the state, themselves or through a fallback. An owner and its fallback count once,
   * because the fallback deletes its copy as soon as the owner has the state, possibly before the client gets its
   * response.
   */
  #storedIn(set: WriteSet): number {
    if (this.#confirmed !== undefined) return this.#confirmed;
    let count = 0;
    for (const owner of set.members) if (this.isStoredFor(owner)) count++;
    return count;
  }

  /**
   * How many owners of the set do not have the state yet, but may still confirm it, themselves or through a fallback.
   */
  #outstandingIn(set: WriteSet): number {
    let count = 0;
    for (const owner of set.members) if (!this.isStoredFor(owner) && this.#isOutstanding(owner)) count++;
    return count;
  }

  #isOutstanding(owner: string): boolean {
    if (this.#find(owner)?.reply === undefined) return true;
    return this.#asked.some(({ standsFor, reply }) => standsFor === owner && reply === undefined);
  }
}

function checked(sets: readonly WriteSet[]): readonly WriteSet[] {
  for (const { needed, members } of sets) {
    assert(needed >= 1, "a write needs a copy on disk in each set of owners");
    for (let at = 0; at < members.length; at++)
      assert(members.indexOf(members[at] as string) === at, "an owner counts once in a set");
  }
  return sets;
}
