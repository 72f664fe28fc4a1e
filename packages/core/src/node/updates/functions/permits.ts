/**
 * Lets one member at a time write the documents of a partition, also while members disagree on who its first owner is (I912).
 *
 * Each two members share one permit for each partition. A member writes while it has those of all owners, and keeps them until
 * it is asked, so a cluster at rest sends no message for them (Ricart and Agrawala's mutual exclusion, as improved by Carvalho
 * and Roucairol). A member starts without any. One that is down or silent is passed over, and is asked again with each round.
 * One that is only slow is not: the others ask it for its permits ahead of their writes, and keep them.
 */
import type { Placement } from "../../../ring/placement.js";
import type { AskPermit, Permit } from "../../../wire/permit-messages.js";
import type { Request } from "../../api/request.js";
import type { Deadline } from "../../rpc/deadlines.js";
import type { PermitParts } from "../collaborators.js";

/** A question or its answer may be lost, so the question is repeated after this time. */
const ASK_AGAIN_MS = 1_000;
/** For so long, a permit also waits for the owners that an answered write has not reached. The next member may read from just those. */
const SPREAD_MS = 250;
/** The part of its time for which a round waits. Then it runs without the permits, because the store must stay writable. */
const WAITING_SHARE = 1 / 2;
/** A slow member is asked for at most so many permits at a time, so that the questions do not add much to its load. */
const COLLECTED_AT_ONCE = 1_024;
/** What a message can carry. */
const TICKET_MAX = 2 ** 48 - 1;

/** One round's right to run. */
export interface RoundPermit {
  /** False if a member was passed over, which may be writing too. */
  readonly isAlone: boolean;
  /** False once the partition has other owners than those that were asked. */
  isCurrent(): boolean;
  /** Call it before the round's write, and its result when all owners have answered that. */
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

/** The permits of one partition. */
class Desk {
  /** The members whose permit this node has. */
  readonly held = new Set<string>();
  /** The members that have taken theirs. They count even if they are no owners for this node: one of the two may have missed a change. */
  readonly given = new Set<string>();
  /** For each member that was asked, what withdraws the question. */
  readonly asked = new Map<string, () => void>();
  /** The members that could not be reached for the rounds that wait. */
  readonly unreached = new Set<string>();
  waiters: Waiter[] = [];
  /** That of the rounds that wait. */
  ticket = 0;
  askers: Asker[] = [];
  running = 0;
  spreading = 0;
  spreadWait: Deadline | "over" | undefined;
  /** Set while this node has all permits that this placement needs. */
  wholeFor: Placement | undefined;
  /** Counts the times that it has collected them all. */
  tenure = 0;

  constructor(readonly partition: number) {}
}

export class Permits {
  readonly #desks = new Map<number, Desk>();
  /** A Lamport clock, so that no member waits for ever. */
  #ticket = 0;
  /** Questions can fail at once, and rounds can end at once. What follows from that waits here. */
  readonly #due = new Set<Desk>();
  #isAdvancing = false;

  constructor(readonly node: PermitParts) {}

  /** Calls `run` once, when no other member that answers writes documents of the request's partition. */
  enter({ key, deadlineAtMs }: Request, run: Waiter["run"]): void {
    const { clock, deadlines } = this.node;
    if (this.tenureOf(key.partition) !== undefined) return run(this.enterAlone(key.partition));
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

  /** A number that stays the same while this node holds all permits of the partition. Undefined while it lacks one, or is asked for one. */
  tenureOf(partition: number): number | undefined {
    const desk = this.#desks.get(partition);
    return desk?.wholeFor === this.node.placements.of(partition) && desk.askers.length === 0 ? desk.tenure : undefined;
  }

  /** Only while the partition has a {@link tenureOf tenure}. */
  enterAlone(partition: number): RoundPermit {
    return this.#entry(this.#deskOf(partition), true);
  }

  handle({ partition, ticket }: AskPermit, name: string, answer: Asker["answer"]): void {
    const desk = this.#deskOf(partition);
    // A member that has just started asks before gossip has told of it, and must not be passed over.
    this.node.membership.heardFrom(name);
    this.node.slowMembers.of(name).heardFrom();
    desk.unreached.delete(name);
    this.#ticket = Math.max(this.#ticket, ticket);
    desk.askers.push({ name, ticket, answer });
    this.#advance(desk);
  }

  /** Asks a slow member for the permits that it shares with this node, so that no write has to wait for one (I1402). */
  collectFrom(name: string): void {
    const { self, identity, placements, releases, slowMembers } = this.node;
    if (!this.#answers(name) || releases.protocolOf(name) < 4) return;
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

  /** Answers the members that come before this node's waiting rounds. Returns false if they must wait for its running ones. */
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
      // The answer to an earlier question may be on its way. With it, both members would have the permit.
      desk.asked.get(name)?.();
      desk.held.delete(name);
      desk.given.add(name);
      answer({ kind: "permit" });
    }
    return true;
  }

  /** Asks for the missing permits, and runs the waiting rounds if none is worth waiting for. */
  #collect(desk: Desk): void {
    const { self, placements, releases } = this.node;
    const placement = placements.of(desk.partition);
    const missing = [...new Set([...placement.all, ...desk.given])].filter(
      (name) => name !== self && !desk.held.has(name),
    );
    const askable = missing.filter((name) => desk.given.has(name) || releases.protocolOf(name) >= 4);
    for (const name of askable) if (!desk.asked.has(name) && !desk.unreached.has(name)) this.#ask(desk, name);
    if (askable.some((name) => desk.asked.has(name) && this.#answers(name))) return;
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
