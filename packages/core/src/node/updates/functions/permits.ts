/**
 * Lets one member at a time write the documents of a partition, also while members disagree on who its first owner is
 * (I912).
 *
 * Each pair of members shares one permit for each partition. A member writes while it holds the permits that it shares
 * with all other owners. It keeps them until it is asked for one, so an idle cluster sends no messages for them (Ricart
 * and Agrawala's mutual exclusion, as improved by Carvalho and Roucairol). A member starts without any.
 *
 * The store must stay writable, so a write does not wait for a member that is down or *silent*, which means that it has
 * not responded at all for `SILENT_MS`. That member is only asked again for each write.
 *
 * A *slow* member still responds, only late, and writes do need its permits. Normally a permit is requested only when a
 * write needs it. But as soon as a member is judged slow, the others request all its permits, so that their later
 * writes need not wait for it.
 */
import type { Placement } from "../../../ring/placement.js";
import type { AskPermit, Permit } from "../../../wire/permit-messages.js";
import type { Request } from "../../api/request.js";
import type { Deadline } from "../../rpc/deadlines.js";
import type { PermitParts } from "../collaborators.js";

/** A request for a permit is repeated after this time, because the request or its response may be lost. */
const ASK_AGAIN_MS = 1_000;
/**
 * A write is acknowledged before all owners have it. Before this node hands a permit to another member, it waits up to
 * this long for its writes to reach the remaining owners too. Otherwise that member might read from just those owners,
 * and miss a write.
 */
const SPREAD_MS = 250;
/**
 * The fraction of its remaining time for which a write of a document waits for the partition's permits. Then it runs
 * without them, because the store must stay writable.
 */
const WAITING_SHARE = 1 / 2;
/**
 * This node collects the permits of a slow member in advance, one for each partition that they both own. It asks for at
 * most this many at a time, so that the requests do not add much to that member's load.
 */
const COLLECTED_AT_ONCE = 1_024;
/** The largest ticket (a Lamport timestamp that orders requests for permits) that a message can carry. */
const TICKET_MAX = 2 ** 48 - 1;

/**
 * Allows one round of writes of a document to run. This node hands none of the partition's permits to another member
 * until the round calls `leave`.
 */
export interface RoundPermit {
  /**
   * Whether this node holds all of the partition's permits for this round. If not, a member whose permit is missing may
   * be writing the partition's documents at the same time.
   */
  readonly isAlone: boolean;
  /**
   * Whether the partition still has the owners that it had when this round began. If not, the permits that were
   * collected for the round may be from the wrong members.
   */
  isCurrent(): boolean;
  /**
   * Call this before the round's write, and call the function that it returns when all owners have replied to that
   * write. If another member asks for one of the partition's permits in between, this node makes it wait, for up to
   * `SPREAD_MS`. The member that gets the permit then sees the write, whichever owners it reads from.
   */
  spread(): () => void;
  leave(): void;
}

interface Waiter {
  readonly run: (entry: RoundPermit) => void;
  deadline: Deadline | undefined;
}

interface Asker {
  readonly name: string;
  readonly ticket: number;
  readonly answer: (permit: Permit) => void;
}

/**
 * This node's state of the permits for one partition. It shares one permit with each other owner, and normally needs
 * all of them to write the partition's documents.
 */
class Desk {
  /**
   * This node shares one permit for the partition with each other owner. These are the members whose permit is
   * currently with this node.
   */
  readonly held = new Set<string>();
  /**
   * The members to which this node has handed the permit that it shares with them. Before it writes, it must ask each
   * of them for that permit back, even one that it does not count as an owner. Either of the two may have missed a
   * change of owners, so that member may be writing.
   */
  readonly given = new Set<string>();
  /**
   * This node shares one permit for the partition with each other owner. This map has the members that this node has
   * asked to hand that permit over, and that have not responded yet. Its values are functions that withdraw the
   * request.
   */
  readonly asked = new Map<string, () => void>();
  /**
   * The members that this node could not reach when it asked for their permit. The writes that are waiting for the
   * partition's permits now go ahead without those.
   */
  readonly unreached = new Set<string>();
  waiters: Waiter[] = [];
  /**
   * The Lamport timestamp (ticket) with which this node asks for permits on behalf of its waiting writes. If two
   * members want the same permit, the one with the lower ticket gets it.
   */
  ticket = 0;
  askers: Asker[] = [];
  running = 0;
  spreading = 0;
  spreadWait: Deadline | "over" | undefined;
  /**
   * This node needs one permit from each other owner of the partition. This is the partition's placement at the time
   * when it last had them all. If the placement has changed since, the partition may have new owners whose permits this
   * node must still ask for. Undefined while a permit is missing.
   */
  wholeFor: Placement | undefined;
  /**
   * How often this node has completed its set of the partition's permits. If it holds all of them at two moments, and
   * this number is the same, it has not given any of them away in between.
   */
  tenure = 0;

  constructor(readonly partition: number) {}
}

export class Permits {
  readonly #desks = new Map<number, Desk>();
  /**
   * A Lamport clock, from which this node's requests for permits get their timestamps. The request with the lower
   * timestamp goes first, so that no member waits for ever.
   */
  #ticket = 0;
  /**
   * The partitions for which this node must check again whether it can hand over a permit, or start a waiting write. A
   * loop works through them, because one check can synchronously cause the next, which would otherwise nest calls.
   */
  readonly #due = new Set<Desk>();
  #isAdvancing = false;

  constructor(readonly node: PermitParts) {}

  /**
   * Asks the other owners of the request's partition for the permits that this node lacks, and calls `run` once when it
   * has them, so that no other owner writes the partition's documents. It does not wait for an owner that is down or
   * silent, and waits for at most half of the request's remaining time.
   */
  enter({ key, deadlineAtMs }: Request, run: Waiter["run"]): void {
    const { clock, deadlines } = this.node;
    if (this.tenureOf(key.partition) !== undefined) return run(this.#entry(this.#deskOf(key.partition), true));
    const desk = this.#deskOf(key.partition);
    if (desk.waiters.length === 0) desk.ticket = this.#ticket = Math.min(this.#ticket + 1, TICKET_MAX);
    const waiter: Waiter = { run, deadline: undefined };
    desk.waiters.push(waiter);
    const nowMs = clock.monotonicMs();
    waiter.deadline = deadlines.at(nowMs + Math.max(0, deadlineAtMs - nowMs) * WAITING_SHARE, () => {
      desk.waiters = desk.waiters.filter((each) => each !== waiter);
      run(this.#entry(desk, false));
    });
    this.#advance(desk);
  }

  /**
   * Returns a number that stays the same for as long as this node holds all permits of the partition. Undefined while
   * it lacks one, or another member is asking for one.
   */
  tenureOf(partition: number): number | undefined {
    const desk = this.#desks.get(partition);
    return desk?.wholeFor === this.node.placements.of(partition) && desk.askers.length === 0 ? desk.tenure : undefined;
  }

  handle({ partition, ticket }: AskPermit, name: string, answer: Asker["answer"]): void {
    const desk = this.#deskOf(partition);
    // Another member asks for a permit, which shows that it is alive. Note that at once: a member that has just started
    // may ask before gossip reports it as up. This node would otherwise take it for down, and write without waiting for
    // its permit.
    this.node.membership.heardFrom(name);
    this.node.slowMembers.of(name).heardFrom();
    desk.unreached.delete(name);
    this.#ticket = Math.max(this.#ticket, ticket);
    desk.askers.push({ name, ticket, answer });
    this.#advance(desk);
  }

  /**
   * Asks a slow member in advance for the permits that it shares with this node, one for each partition that they both
   * own. So no write of a document here has to wait for that member later (I1402).
   */
  collectFrom(name: string): void {
    const { self, identity, placements, slowMembers } = this.node;
    if (!this.#answers(name)) return;
    if (slowMembers.rankOf(self) >= slowMembers.rankOf(name)) return;
    let room = COLLECTED_AT_ONCE;
    for (let partition = 0; partition < identity.partitions && room > 0; partition++) {
      const { all } = placements.of(partition);
      if (!all.includes(name) || !all.includes(self)) continue;
      const desk = this.#deskOf(partition);
      if (desk.held.has(name) || desk.asked.has(name) || desk.askers.length > 0) continue;
      this.#ask(desk, name);
      room--;
    }
  }

  #deskOf(partition: number): Desk {
    let desk = this.#desks.get(partition);
    if (desk === undefined) this.#desks.set(partition, (desk = new Desk(partition)));
    return desk;
  }

  #entry(desk: Desk, isAlone: boolean): RoundPermit {
    const { placements } = this.node;
    const { epoch } = placements.of(desk.partition);
    desk.running++;
    return {
      isAlone,
      isCurrent: () => placements.of(desk.partition).epoch === epoch,
      spread: () => {
        desk.spreading++;
        return () => {
          if (--desk.spreading === 0 && desk.askers.length > 0) this.#advance(desk);
        };
      },
      leave: () => {
        if (--desk.running === 0 && desk.askers.length > 0) this.#advance(desk);
      },
    };
  }

  #advance(desk: Desk): void {
    this.#due.add(desk);
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    try {
      for (const each of this.#due) {
        this.#due.delete(each);
        if (this.#yield(each) && each.waiters.length > 0) this.#collect(each);
      }
    } finally {
      this.#isAdvancing = false;
    }
  }

  /**
   * Hands the partition's permit to each member that has asked for it, unless this node's own waiting writes asked
   * first. Returns false if that must wait, because writes of the partition's documents are still running here, or have
   * not reached all owners yet.
   */
  #yield(desk: Desk): boolean {
    const { self, clock, deadlines } = this.node;
    const isFirst = ({ name, ticket }: Asker): boolean =>
      desk.waiters.length === 0 || ticket < desk.ticket || (ticket === desk.ticket && name < self);
    const first = desk.askers.filter(isFirst);
    if (first.length === 0) return true;
    if (desk.running > 0) return false;
    if (desk.spreading > 0 && desk.spreadWait !== "over") {
      desk.spreadWait ??= deadlines.at(clock.monotonicMs() + SPREAD_MS, () => {
        desk.spreadWait = "over";
        this.#advance(desk);
      });
      return false;
    }
    if (desk.spreadWait !== "over") desk.spreadWait?.cancel();
    desk.spreadWait = undefined;
    desk.wholeFor = undefined;
    desk.askers = desk.askers.filter((each) => !first.includes(each));
    for (const { name, answer } of first) {
      // This node and the member `name` share one permit, and may ask each other for it at the same time, for example
      // after a restart, when neither has it. This node now lets `name` have it, so it withdraws its own request. A
      // response to that request may still be on its way. If it were accepted, both would believe that they hold the
      // permit.
      desk.asked.get(name)?.();
      desk.held.delete(name);
      desk.given.add(name);
      answer({ kind: "permit" });
    }
    return true;
  }

  /**
   * Asks the other owners for the permits of a partition that this node lacks. Starts the waiting writes of its
   * documents when all have come, or when the only ones missing are from members that do not respond.
   */
  #collect(desk: Desk): void {
    const { self, placements } = this.node;
    const placement = placements.of(desk.partition);
    const missing = [...new Set([...placement.all, ...desk.given])].filter(
      (name) => name !== self && !desk.held.has(name),
    );
    for (const name of missing) if (!desk.asked.has(name) && !desk.unreached.has(name)) this.#ask(desk, name);
    if (missing.some((name) => desk.asked.has(name) && this.#answers(name))) return;
    desk.unreached.clear();
    if (missing.length === 0) {
      desk.wholeFor = placement;
      desk.tenure++;
    }
    const admitted = desk.waiters
      .splice(0)
      .map((waiter) => ({ waiter, entry: this.#entry(desk, missing.length === 0) }));
    for (const { waiter } of admitted) waiter.deadline?.cancel();
    for (const { waiter, entry } of admitted) waiter.run(entry);
  }

  #answers(name: string): boolean {
    return this.node.membership.seemsAlive(name) && !this.node.slowMembers.isSilent(name);
  }

  #ask(desk: Desk, name: string): void {
    const { clock, deadlines, peers, slowMembers } = this.node;
    let requestId = 0;
    const unwatch = this.#answers(name) ? slowMembers.whenSilent(name, () => this.#advance(desk)) : undefined;
    const withdraw = (): void => {
      desk.asked.delete(name);
      peers.abandon(requestId);
      again.cancel();
      unwatch?.();
    };
    const again = deadlines.at(clock.monotonicMs() + ASK_AGAIN_MS, () => {
      withdraw();
      if (!this.#answers(name)) desk.given.delete(name);
      this.#advance(desk);
    });
    desk.asked.set(name, withdraw);
    const { partition, ticket } = desk;
    requestId = peers.ask(name, { kind: "ask-permit", partition, ticket }, ASK_AGAIN_MS, ({ kind }) => {
      withdraw();
      desk.given.delete(name);
      if (kind === "permit") desk.held.add(name);
      else if (desk.waiters.length > 0) desk.unreached.add(name);
      this.#advance(desk);
    });
  }
}
