/**
 * Chooses the member for a request. Over TCP, that is normally an owner of the partition, and any other member if no
 * owner is connected (Dynamo §6.4, client-driven coordination). A client whose seeds are URLs chooses among those.
 */
import type { Address } from "@kvorum/core/client";
import { Member } from "./member.js";
import type { ClientPeer } from "./member-connection.js";
import type { RingCache } from "./ring-cache.js";

/** Stands for the partition of a request that any member can serve equally well. */
export const ANY_PARTITION = -1;
const NOBODY: readonly Member[] = [];
/**
 * The client prefers an owner to the next one in the preference list, until it has this many more requests pending
 * there than at that next one. So concurrent writes of a key usually meet at one coordinator, which orders them,
 * instead of becoming siblings or needing a merge.
 */
const PREFERENCE = 16;
/**
 * When the router compares members by their pending requests, it adds this many for each step of a member's
 * `Promptness.rank`, which is 0 unless the member is late or has been judged slow. The number is so large that such a
 * member comes after every prompt one that it is compared with, however many requests those have.
 */
const LOAD_OF_RANK = 1_000_000;
/**
 * The client keeps sending successive reads to the same member, so that they share messages, only until that member has
 * this many pending requests. It then prefers an owner that has fewer than this many, so that several members work in
 * parallel.
 */
const SHARED_LOAD_MAX = 32;
/**
 * For how many choices of a member for a read the client counts as busy, after it has had `SHARED_LOAD_MAX` requests
 * pending at one member. A busy client sends its reads to one owner until that has this load, and only then to the
 * next. It does not spread them evenly, because a member that works without pauses needs less time for each read.
 */
const BUSY_MESSAGES = 64;
/**
 * Once this many requests are pending at the URL that a client normally uses, it sends its requests for pages of lists
 * to the least busy of its connected URLs. A node assembles only a few such pages at once.
 */
const LISTS_LOAD_MAX = 8;

export class Router {
  readonly #members = new Map<Address, Member>();
  #ring: RingCache | undefined;
  /** The owners of each partition, in the order of its preference list. An entry is filled at its first use. */
  #owners: (readonly Member[] | undefined)[] = [];
  /**
   * All known members and seeds. They serve a request if none of its owners can, because each accepts any request and
   * forwards it.
   */
  #anyone: readonly Member[];
  #turn = 0;
  #lastReader: Member | undefined;
  #busyFor = 0;

  constructor(readonly peer: ClientPeer) {
    this.#anyone = this.#membersAt(peer.dialer.seeds);
    peer.hasChoice = this.#anyone.length > 1;
  }

  get ring(): RingCache | undefined {
    return this.#ring;
  }

  set ring(ring: RingCache | undefined) {
    this.#ring = ring;
    // A client whose seeds are URLs connects only to those, and never to the addresses in the ring.
    if (this.peer.dialer.hasUrls) return;
    this.#owners = [];
    this.#anyone = this.#membersAt([...new Set([...(ring?.members ?? []), ...this.peer.dialer.seeds])]);
    this.peer.hasChoice = (ring?.members ?? this.#anyone).length > 1;
    for (const [address, member] of this.#members) {
      if (this.#anyone.includes(member) || member.pending > 0) continue;
      member.close("no longer a member");
      member.promptness.forget();
      this.#members.delete(address);
    }
  }

  /**
   * Returns the next member to ask about `partition` that is not in `tried`, or undefined if all have been tried. The
   * order of preference is: connected owners, other connected members, members that are not connected yet, and members
   * that have failed recently. In each group, slow members come last.
   *
   * Among owners it takes the first in the preference list, unless that has many more pending requests than the next.
   * Among other members it takes the one with the fewest pending requests, and in a tie the one that was chosen longest
   * ago. `favourite` comes before all, if it is a connected owner that has not just rejected a request.
   */
  choose(partition: number, tried: readonly Member[], favourite?: Member): Member | undefined {
    const owners = this.#ownersOf(partition);
    if (favourite?.ready === true && !favourite.refuses && owners.includes(favourite) && !tried.includes(favourite))
      return favourite;
    const chosen =
      pick(owners, tried, "ready", PREFERENCE) ??
      pick(this.#anyone, tried, "ready") ??
      pick(owners, tried, "healthy", PREFERENCE) ??
      pick(this.#anyone, tried, "healthy") ??
      pick(owners, tried, undefined, PREFERENCE) ??
      pick(this.#anyone, tried, undefined);
    if (chosen !== undefined) chosen.lastTurn = ++this.#turn;
    for (const owner of owners) if (!owner.ready) owner.prepare();
    return chosen;
  }

  /**
   * Chooses the member for a request that one owner of the partition should serve, because the other owners would only
   * forward it there. Writes of documents and of strongly consistent keys are such requests. It takes the first
   * connected owner that is not slow and has not just rejected a request, however busy that is. If all are slow, it
   * takes the least slow one, and if no owner qualifies, {@link choose} decides. Choosing the wrong owner only costs
   * one extra hop.
   */
  chooseFirst(partition: number, tried: readonly Member[]): Member | undefined {
    let best: Member | undefined;
    for (const owner of this.#ownersOf(partition)) {
      if (!owner.ready) owner.prepare();
      else if (!owner.refuses && !tried.includes(owner) && (!best || slownessOf(owner) < slownessOf(best)))
        best = owner;
    }
    return best ?? this.choose(partition, tried);
  }

  /**
   * Like {@link choose}, but for a read. If the previous read's member still has unsent requests, owns this partition,
   * and is neither overloaded nor late, this read goes to that member too. Sending a message costs as much as several
   * reads, and the two reads then also share the messages between the owners.
   *
   * A busy client, which has recently had `SHARED_LOAD_MAX` requests pending at one member, loads the owners one after
   * another, always in the same order, instead of spreading its reads evenly. A member that works without pauses, on
   * keys that it has just read, needs less time for each read.
   */
  chooseReader(partition: number, tried: readonly Member[]): Member | undefined {
    const last = this.#lastReader;
    if (last === undefined || tried.length > 0) return (this.#lastReader = this.choose(partition, tried));
    const owners = this.#ownersOf(partition);
    if (last.pending >= SHARED_LOAD_MAX) this.#busyFor = BUSY_MESSAGES;
    else if (last.isGathering && !last.refuses && rankOf(last) === 0 && owners.includes(last)) return last;
    const favourite = this.#busyFor-- > 0 ? firstWithRoom(owners) : undefined;
    return (this.#lastReader = this.choose(partition, tried, favourite));
  }

  /**
   * Chooses the member for any request if the seeds are URLs. Every URL accepts all requests, so the client stays with
   * one until that fails or is slow. It prefers a URL that is connected, then one that is not in a backoff, then one
   * that is not slow, and then the one that has last failed or been slow longest ago. If the best is not connected, it
   * connects to all that are not in a backoff.
   *
   * `favourite` is the URL that has pending writes of the same key. If it is connected and not in `tried`, being slow
   * does not make the client leave it, because the new write could become a sibling of those writes at another node.
   */
  chooseUrl(tried: readonly Member[], favourite?: Member): Member | undefined {
    if (favourite?.ready === true && rankOf(favourite) > 0 && !tried.includes(favourite)) return favourite;
    let best: Member | undefined;
    for (const member of this.#anyone) if (!tried.includes(member) && isBetterUrl(member, best)) best = member;
    if (best?.ready === false) for (const member of this.#anyone) member.prepare();
    return best;
  }

  /**
   * Like {@link chooseUrl}, but for a page of a list that covers all partitions. A node assembles only a few such pages
   * at once. So while the URL that `chooseUrl` picks is busy, this connects to the others too, and takes the connected
   * one with the fewest pending requests.
   */
  chooseUrlForList(tried: readonly Member[]): Member | undefined {
    const usual = this.chooseUrl(tried);
    if (usual === undefined || usual.pending < LISTS_LOAD_MAX) return usual;
    for (const member of this.#anyone) member.prepare();
    return pick(this.#anyone, tried, "ready") ?? usual;
  }

  get members(): readonly Member[] {
    return [...this.#members.values()];
  }

  #ownersOf(partition: number): readonly Member[] {
    if (partition === ANY_PARTITION || this.#ring === undefined) return NOBODY;
    return (this.#owners[partition] ??= this.#membersAt(this.#ring.owners(partition)));
  }

  #membersAt(addresses: readonly Address[]): readonly Member[] {
    return addresses.map((address) => {
      const member = this.#members.get(address) ?? new Member(address, this.peer);
      this.#members.set(address, member);
      return member;
    });
  }
}

function rankOf({ promptness }: Member): number {
  return promptness.rank;
}

/**
 * How slow a member is, for choosing the one owner that should coordinate a partition's strongly consistent keys and
 * documents. It is the member's `Promptness.rank` (higher is worse), or 0 if the member has only just fallen behind.
 * Such a member keeps its role, so the other owners would forward requests to it anyway. But one that has not responded
 * to a recent ping may have been slow for long, and have lost its role without this client's knowledge.
 */
function slownessOf({ promptness }: Member): number {
  return promptness.rank > 0 && (promptness.isSlow || !promptness.isFresh) ? promptness.rank : 0;
}

function isBetterUrl(a: Member, b: Member | undefined): boolean {
  if (b === undefined) return true;
  const order =
    +b.ready - +a.ready ||
    +b.healthy - +a.healthy ||
    rankOf(a) - rankOf(b) ||
    a.troubledMs - b.troubledMs ||
    a.lot - b.lot;
  return order < 0;
}

function firstWithRoom(members: readonly Member[]): Member | undefined {
  return members
    .filter((member) => member.load < SHARED_LOAD_MAX && rankOf(member) === 0)
    .sort((a, b) => a.lot - b.lot)[0];
}

function pick(
  members: readonly Member[],
  tried: readonly Member[],
  needed: "ready" | "healthy" | undefined,
  preference = 0,
): Member | undefined {
  let best: Member | undefined;
  let leastLoad = Infinity;
  for (let place = 0; place < members.length; place++) {
    const member = members[place] as Member;
    const load = member.load + place * preference + rankOf(member) * LOAD_OF_RANK;
    if (load > leastLoad || (load === leastLoad && best !== undefined && member.lastTurn > best.lastTurn)) continue;
    if ((needed !== undefined && !member[needed]) || tried.includes(member)) continue;
    best = member;
    leastLoad = load;
  }
  return best;
}
