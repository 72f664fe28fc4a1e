/**
 * The operator's functions for the membership (Dynamo §4.8.1): shows what a change would move, asks a member to leave
 * or to stay after all, and removes a dead one.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { memberProblem } from "../../base/names.js";
import { lostMajority } from "../../consensus/majorities.js";
import { majority } from "../../quorum/needed.js";
import type { MembershipEvent } from "../../ring/membership-log.js";
import { movesTo, type Moves, type PartitionWeight } from "../../ring/moves.js";
import { foldRing, type Ring } from "../../ring/ring.js";
import { waitingText } from "../../ring/waiting.js";
import type { Message } from "../../wire/messages.js";
import type { ChangeView, MemberChange, RemovalFlags, RemovalView, Reply, StayView } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placements.js";
import type { Rebalancing } from "../rebalancing/compose.js";
import type { TransferService } from "../rebalancing/transfer-service.js";
import type { Peers } from "../rpc/peers.js";
import type { AdminQuorum } from "./admin-quorum.js";
import type { RiskReport } from "./risk-report.js";

/** How long members may take to report how much data they have. */
const WEIGH_MS = 10_000;
/** An estimate of how long a change takes that moves no data. */
const PHASES_MS = 1_000;
/** How long a cancelled leave waits for the member's word that it has not gone already, and how often it looks. */
const STAY_MS = 3_000;
const STAY_LOOK_MS = 50;
const LOGGED = { leaving: "member leaves", staying: "member stays", removed: "member removed" } as const;

type Weights = ReadonlyMap<number, PartitionWeight>;
/** By member, the partitions in which it may lack writes that it has voted for, as after a start with an empty folder. */
type Emptied = ReadonlyMap<string, ReadonlySet<number>>;

/** What the members have told of their data. `unknown`: those that did not answer. */
interface Survey {
  readonly weights: Weights;
  readonly unknown: readonly string[];
  readonly emptied: Emptied;
}

export interface MembershipAdminOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly placements: Placements;
  readonly transferService: TransferService;
  readonly buckets: Pick<Buckets, "hasConsistent">;
  readonly quorum: AdminQuorum;
  readonly rebalancing: Pick<Rebalancing, "waitingFor">;
  readonly riskReport: Pick<RiskReport, "own">;
}

export class MembershipAdmin {
  readonly #options: MembershipAdminOptions;

  constructor(options: MembershipAdminOptions) {
    this.#options = options;
  }

  /** Returns what the change would move, without making it. */
  plan(change: MemberChange, reply: Reply<ChangeView>): void {
    const problem = this.#problemOf(change);
    if (problem !== undefined) return reply(problem);
    this.#survey(change, (survey) => reply(ok(this.#view(change, survey))));
  }

  /**
   * Records that the member shall leave, and answers when a majority has this on disk. The member then moves its data to
   * the others and ends.
   */
  leave(name: string, reply: Reply<ChangeView>): void {
    this.#options.quorum.change((done) => this.#leave(name, done), reply);
  }

  #leave(name: string, reply: Reply<ChangeView>): void {
    const change = { change: "leave", name } as const;
    const problem = this.#problemOf(change);
    if (problem !== undefined) return reply(problem);
    const { memberTable } = this.#options.membership;
    this.#survey(change, (survey) => {
      const view = this.#view(change, survey);
      const isLeaving = memberTable.members().some((member) => member.name === name && member.leaving);
      if (isLeaving) return reply(ok(view));
      this.#record({ kind: "leaving", name }, (kept) => reply(kept.ok ? ok(view) : kept));
    });
  }

  /** Takes a leave back (I337). The member gets its partitions again. */
  cancelLeave(name: string, reply: Reply<StayView>): void {
    const { environment, quorum } = this.#options;
    quorum.change<StayView>(
      (done) => this.#cancelLeave(name, done),
      (outcome) => {
        if (!outcome.ok) return reply(outcome);
        this.#awaitStay(outcome.value, environment.clock.monotonicMs() + STAY_MS, reply);
      },
    );
  }

  #cancelLeave(name: string, reply: Reply<StayView>): void {
    const { membership } = this.#options;
    const problem = memberProblem(name);
    if (problem !== undefined) return reply(fail("bad-parameter", problem));
    const member = membership.memberTable.members().find((each) => each.name === name);
    if (member === undefined) return reply(hasLeft(name));
    if (!member.leaving) return reply(ok({ name, wasLeaving: false }));
    this.#record({ kind: "staying", name }, (kept) => reply(kept.ok ? ok({ name, wasLeaving: true }) : kept));
  }

  /** A member that held nothing any more may have removed itself at the same moment. Its ring then differs from this one. */
  #awaitStay(view: StayView, untilMs: number, reply: Reply<StayView>): void {
    const { environment, membership } = this.#options;
    const { clock } = environment;
    if (!membership.memberTable.isMember(view.name)) return reply(hasLeft(view.name));
    if (membership.allKnowRing() || clock.monotonicMs() >= untilMs) return reply(ok(view));
    membership.spread();
    clock.after(STAY_LOOK_MS, () => this.#awaitStay(view, untilMs, reply));
  }

  /**
   * Removes a member. That is how a cluster whose majority is dead gets a new one, so members that are seen to be down
   * do not count. With `force`, the member may still be alive, and no other has to answer.
   */
  remove(name: string, flags: RemovalFlags, reply: Reply<RemovalView>): void {
    const { membership, quorum } = this.#options;
    const counts = (other: string): boolean =>
      flags.force !== true && other !== name && membership.seemsOf(other) !== "down";
    quorum.change((done) => this.#remove(name, flags, done), reply, { counts });
  }

  #remove(name: string, { force = false, loseWrites = false }: RemovalFlags, reply: Reply<RemovalView>): void {
    const { membership } = this.#options;
    const change = { change: "remove", name } as const;
    const problem = this.#problemOf(change);
    if (problem !== undefined) return reply(problem);
    const status = membership.seemsOf(name);
    if (!force && status !== "down") {
      const detail = `${name} is ${status}: ask it to leave, so that what it holds is moved first; or stop it and wait until it is seen to be down; or force its removal, and what it alone holds is lost`;
      return reply(fail("member-alive", detail));
    }
    this.#survey(change, (survey) => {
      const view = this.#removal(name, survey);
      if (view.losesWrites === true && !loseWrites) {
        const advice = `Start ${name} again, or accept that with --lose-writes (loseWrites=true).`;
        return reply(fail("majority-lost", `${this.#lossText(name)} ${advice}`));
      }
      const instance = membership.memberTable.instanceOf(name) ?? 0;
      this.#record({ kind: "removed", name, instance }, (kept) => reply(kept.ok ? ok(view) : kept));
    });
  }

  #problemOf({ change, name }: MemberChange): Outcome<never> | undefined {
    const problem = memberProblem(name);
    if (problem !== undefined) return fail("bad-parameter", problem);
    const members = this.#options.membership.memberTable.members();
    const isMember = members.some((member) => member.name === name);
    if (change === "join") {
      return isMember ? fail("bad-parameter", `${name} is a member already; choose another name`) : undefined;
    }
    if (!isMember) return fail("not-found", `${name} is no member; kvorum members lists them`);
    const others = members.filter((member) => member.name !== name && (change === "remove" || !member.leaving));
    if (others.length > 0) return undefined;
    return fail(
      "bad-parameter",
      `no other member would be left to take the data of ${name}; let another member join first`,
    );
  }

  #view(change: MemberChange, { weights, unknown, emptied }: Survey): ChangeView {
    const { membership, placements, rebalancing } = this.#options;
    const lost = change.change === "remove" ? change.name : undefined;
    const after = this.#ringAfter(change);
    const moves = movesTo(after, (partition) => placements.of(partition).reads, weights, lost, unknown);
    const most = Math.max(0, ...moves.arrivals.map(({ bytes }) => bytes));
    const expectedMs = PHASES_MS + Math.ceil((most / limits.backgroundBytesPerSecondMax) * 1_000);
    // A member that has just died does not seem down yet.
    const awaited = rebalancing.waitingFor(after, unknown).filter(({ name }) => name !== lost);
    const losesWrites = lost !== undefined && this.#losesWrites(lost, [], emptied);
    const warnings = this.#warnings(change, moves);
    if (losesWrites) warnings.unshift(this.#lossText(lost));
    else if (lost !== undefined && this.#losesWrites(lost, unknown, emptied))
      warnings.unshift(
        `If ${unknown.join(" and ")} ${unknown.length === 1 ? "does" : "do"} not come back either, consistent buckets may lose acknowledged writes that the disk of ${lost} still has.`,
      );
    const areDown = awaited.every(({ name }) => membership.seemsOf(name) === "down");
    const waiting = waitingText(awaited, [], areDown);
    if (waiting !== undefined) warnings.push(waiting.replace(/^the/, "The"));
    return {
      ...change,
      ...moves,
      expectedMs,
      unreached: unknown,
      warnings,
      ...(losesWrites && { losesWrites }),
      ...(waiting !== undefined && { waitingFor: awaited.map(({ name }) => name) }),
    };
  }

  /** Whether a majority of some set of owners would be removed or empty (I363). */
  #losesWrites(name: string, alsoGone: readonly string[], emptied: Emptied): boolean {
    const { environment, membership, placements, buckets } = this.#options;
    if (!buckets.hasConsistent) return false;
    const isGone = (owner: string): boolean =>
      owner === name || alsoGone.includes(owner) || !membership.memberTable.isCounted(owner);
    for (let partition = 0; partition < environment.identity.partitions; partition++) {
      const owners = placements.of(partition).named.reads;
      const lost = lostMajority(owners, (owner) => isGone(owner) || emptied.get(owner)?.has(partition) === true);
      if (lost?.includes(name) === true) return true;
    }
    return false;
  }

  /** If all other members are up, an operator cannot see which owners are meant. */
  #lossText(name: string): string {
    const loss = `Without ${name}, most owners of some partitions are gone, and consistent buckets may lose acknowledged writes.`;
    if (this.#losesWrites(name, [], new Map())) return loss;
    return `${loss} A member that has lost data, or has started with an empty folder or an old copy, counts as gone until it has caught up with ${name}.`;
  }

  #warnings({ change }: MemberChange, { fewestReplicas, fewestAfter }: Moves): string[] {
    const { replicas } = this.#options.environment.identity;
    const warnings: string[] = [];
    if (change !== "join" && fewestAfter < replicas)
      warnings.push(
        `Afterwards each key has only ${fewestAfter} of ${replicas} copies. Let another member join first.`,
      );
    if (change === "remove" && fewestReplicas < fewestAfter)
      warnings.push(
        `Until its data is copied from the others, some keys have only ${fewestReplicas} of ${replicas} copies.`,
      );
    return warnings;
  }

  #removal(name: string, survey: Survey): RemovalView {
    const { environment, membership, placements } = this.#options;
    const view = this.#view({ change: "remove", name }, survey);
    let keysBelowN = 0;
    let partitionsAtRisk = 0;
    for (let partition = 0; partition < environment.identity.partitions; partition++) {
      const { reads, readsRemoved } = placements.of(partition);
      if (!reads.includes(name)) continue;
      keysBelowN += survey.weights.get(partition)?.keys ?? 0;
      // An acknowledged write is on a majority of the owners. If the reachable owners are less than a majority, none of
      // them may have it.
      const left = reads.filter((owner) => owner !== name && membership.seemsAlive(owner)).length;
      if (left < majority(reads.length + readsRemoved)) partitionsAtRisk++;
    }
    return { ...view, keysBelowN, partitionsAtRisk };
  }

  #ringAfter(change: MemberChange): Ring {
    const { environment, membership } = this.#options;
    const { ring } = membership.memberTable;
    const stamp = (ring.events.at(-1)?.stamp ?? 0) + 1;
    const authored = { stamp, by: environment.identity.instance, name: change.name };
    const instance = membership.memberTable.instanceOf(change.name) ?? 0;
    return foldRing([...ring.events, eventOf(change, authored, instance)], ring.config, ring);
  }

  #record(
    event: { kind: "leaving" | "staying"; name: string } | { kind: "removed"; name: string; instance: number },
    done: Reply<true>,
  ): void {
    const { environment, membership } = this.#options;
    const { identity, log } = environment;
    const stamp = membership.stamp(membership.memberTable.newestStamp);
    log("info", LOGGED[event.kind], { member: event.name });
    membership.memberTable.record({ ...event, stamp, by: identity.instance }, (kept) => {
      if (kept) return done(ok(true));
      done(fail("storage-failed", "this member could not write the change to its disk; ask another", "unknown"));
    });
  }

  #survey(change: MemberChange, done: (survey: Survey) => void): void {
    const { membership, buckets } = this.#options;
    this.#weigh(change, (weights, unknown) => {
      if (change.change !== "remove" || !buckets.hasConsistent) return done({ weights, unknown, emptied: new Map() });
      const members = membership.memberTable.members().map(({ name }) => name);
      const answering = members.filter((name) => name !== change.name && !unknown.includes(name));
      this.#askEmptied(answering, (emptied) => done({ weights, unknown, emptied }));
    });
  }

  #askEmptied(names: readonly string[], done: (emptied: Emptied) => void): void {
    const { environment, peers, riskReport } = this.#options;
    const answerSelf = (answer: (reply: Message) => void): void => riskReport.own(answer);
    peers.gather(names, { kind: "risk" }, environment.clock.monotonicMs() + WEIGH_MS, answerSelf, (replies) => {
      const emptied = new Map<string, ReadonlySet<number>>();
      for (const [name, said] of replies) if (said.kind === "risk-said") emptied.set(name, new Set(said.emptied));
      done(emptied);
    });
  }

  /**
   * Asks all members how much data they have. `done` receives the amount for each partition, as reported by the member
   * with most of it, and the names of members that did not answer.
   */
  #weigh(change: MemberChange, done: (weights: Weights, unknown: readonly string[]) => void): void {
    const { environment, peers, membership, transferService } = this.#options;
    const { self, clock } = environment;
    const members = membership.memberTable.members().map(({ name }) => name);
    // A member that is being removed is not asked, because its copies cannot be moved.
    const names = members.filter((name) => change.change !== "remove" || name !== change.name);
    const alive = names.filter((name) => name === self || membership.seemsAlive(name));
    const message = { kind: "weigh" } as const;
    const answerSelf = (answer: (reply: Message) => void): void => transferService.handle(message, answer);
    peers.gather(alive, message, clock.monotonicMs() + WEIGH_MS, answerSelf, (replies) => {
      const weights = new Map<number, PartitionWeight>();
      const unreached = names.filter((name) => replies.get(name)?.kind !== "weighed");
      for (const said of replies.values()) {
        if (said.kind !== "weighed") continue;
        for (const { partition, keys, bytes } of said.partitions) {
          const known = weights.get(partition);
          if (known === undefined || keys > known.keys) weights.set(partition, { keys, bytes });
        }
      }
      done(weights, unreached);
    });
  }
}

function hasLeft(name: string): Outcome<never> {
  return fail("not-found", `${name} is no member. If it has left already, start it with an empty folder to join again`);
}

function eventOf(
  change: MemberChange,
  authored: { readonly stamp: number; readonly by: number; readonly name: string },
  instance: number,
): MembershipEvent {
  const named = authored as Pick<MembershipEvent, "stamp" | "by" | "name">;
  switch (change.change) {
    case "join":
      return { kind: "joined", ...named, instance: 0, zone: change.zone, weight: change.weight };
    case "leave":
      return { kind: "leaving", ...named };
    case "remove":
      return { kind: "removed", ...named, instance };
  }
}
