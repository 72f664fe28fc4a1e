/**
 * The operator's functions for the membership (Dynamo §4.8.1): shows what a change would move, asks a member to leave
 * or to stay after all, and removes a dead one.
 */
import { advice } from "../../base/advice.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { memberProblem } from "../../base/names.js";
import type { Requester } from "../../base/requester.js";
import { sleep, wait, type Task } from "../../base/task.js";
import { lostMajority } from "../../consensus/majorities.js";
import { majority } from "../../quorum/needed.js";
import type { MembershipEvent } from "../../ring/membership-log.js";
import { movesTo, type Moves, type PartitionWeight } from "../../ring/moves.js";
import { foldRing, type Ring } from "../../ring/ring.js";
import { unmetWeights } from "../../ring/unmet-weights.js";
import { waitingText } from "../../ring/waiting.js";
import type { ChangeView, MemberChange, RemovalFlags, RemovalView, StayView } from "../api/api.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Rebalancing } from "../rebalancing/compose.js";
import type { SubscriptionFacts } from "../membership/subscription-facts.js";
import type { AdminQuorum } from "./admin-quorum.js";
import { allNames, askMembers, reachable, type Members } from "./ask-members.js";
import type { RiskReport } from "./risk-report.js";

/** How long members may take to report how much data they have. */
const WEIGH_MS = 10_000;
/** The estimated duration of a membership change that moves no data. */
const PHASES_MS = 1_000;
/**
 * When an operator cancels a member's leave, that member may have left already, without this node having heard of it.
 * Its departure would be an event in its membership log, so its ring would differ from this node's. If all members have
 * the same ring, it has therefore not left. This is how long to wait for that agreement, and `STAY_LOOK_MS` is the
 * interval between checks.
 */
const STAY_MS = 3_000;
const STAY_LOOK_MS = 50;
const LOGGED = { leaving: "member leaves", staying: "member stays", removed: "member removed" } as const;

type Weights = ReadonlyMap<number, PartitionWeight>;
/**
 * For each member, the partitions in which it may have lost writes that it voted for, as after a start with an empty
 * data directory.
 */
type Emptied = ReadonlyMap<string, ReadonlySet<number>>;

/**
 * What the members have reported about their data: the size of each partition, and where they may have lost writes.
 * `unknown` lists the members that did not respond.
 */
interface Survey {
  readonly weights: Weights;
  readonly unknown: readonly string[];
  readonly emptied: Emptied;
}

export interface MembershipAdminOptions extends Members {
  readonly placements: Placements;
  readonly buckets: Pick<Buckets, "hasConsistent">;
  readonly subscriptionFacts: Pick<SubscriptionFacts, "reportLostMajority">;
  readonly quorum: AdminQuorum;
  readonly rebalancing: Pick<Rebalancing, "waitingFor" | "transferService">;
  readonly riskReport: Pick<RiskReport, "askMembers">;
}

export class MembershipAdmin {
  readonly #options: MembershipAdminOptions;

  constructor(options: MembershipAdminOptions) {
    this.#options = options;
  }

  /**
   * Previews a member's join, leave or removal: returns how much data would move between members, and changes nothing.
   */
  *plan(change: MemberChange): Task<Outcome<ChangeView>> {
    return this.#problemOf(change) ?? ok(this.#view(change, yield* this.#survey(change)));
  }

  /**
   * Records that the member is to leave the cluster, and responds when a majority has that on disk. The member then
   * transfers its data to the others, and shuts down.
   */
  leave(name: string, requester?: Requester): Task<Outcome<ChangeView>> {
    return this.#options.quorum.change(this.#leave(name, requester), { requester });
  }

  *#leave(name: string, requester?: Requester): Task<Outcome<ChangeView>> {
    const plan = yield* this.plan({ change: "leave", name });
    const members = this.#options.membership.memberTable.members();
    if (!plan.ok || members.some((member) => member.name === name && member.leaving)) return plan;
    return yield* this.#record({ kind: "leaving", name }, plan.value, requester);
  }

  /** Cancels a member's leave (I337). The member gets its partitions back. */
  *cancelLeave(name: string, requester?: Requester): Task<Outcome<StayView>> {
    const { environment, membership, quorum } = this.#options;
    const { clock } = environment;
    const outcome = yield* quorum.change(this.#cancelLeave(name, requester), { requester });
    if (!outcome.ok) return outcome;
    // The cancellation may have come too late: a leaving member that had handed over all its data may have removed
    // itself at the same moment. Its ring would then differ from this node's. So report success only once all members
    // agree on the ring, or the wait is over.
    const untilMs = clock.monotonicMs() + STAY_MS;
    while (membership.memberTable.isMember(name)) {
      if (membership.allKnowRing() || clock.monotonicMs() >= untilMs) return outcome;
      membership.spread();
      yield* sleep(clock, STAY_LOOK_MS, `all members to know that ${name} stays`);
    }
    return hasLeft(name);
  }

  *#cancelLeave(name: string, requester?: Requester): Task<Outcome<StayView>> {
    const { membership } = this.#options;
    const problem = memberProblem(name);
    if (problem !== undefined) return fail("bad-parameter", problem);
    const member = membership.memberTable.members().find((each) => each.name === name);
    if (member === undefined) return hasLeft(name);
    if (!member.leaving) return ok({ name, wasLeaving: false });
    return yield* this.#record({ kind: "staying", name }, { name, wasLeaving: true }, requester);
  }

  /**
   * Removes a member from the cluster. This is also how a cluster recovers when most of its members are dead, so
   * members that are known to be down do not count toward the required majority. With `force`, the member may still be
   * alive, and no other member has to respond.
   */
  remove(name: string, flags: RemovalFlags, requester?: Requester): Task<Outcome<RemovalView>> {
    const { membership, quorum } = this.#options;
    const counts = (other: string): boolean =>
      flags.force !== true && other !== name && membership.seemsOf(other) !== "down";
    return quorum.change(this.#remove(name, flags, requester), { counts, requester });
  }

  *#remove(
    name: string,
    { force = false, loseWrites = false }: RemovalFlags,
    requester?: Requester,
  ): Task<Outcome<RemovalView>> {
    const { membership } = this.#options;
    const change = { change: "remove", name } as const;
    const problem = this.#problemOf(change);
    if (problem !== undefined) return problem;
    const status = membership.seemsOf(name);
    if (!force && status !== "down") {
      return fail("member-alive", `${name} is ${status}: ${advice.removeAlive}`);
    }
    const view = this.#removal(name, yield* this.#survey(change));
    if (view.losesWrites === true && !loseWrites) {
      return fail("majority-lost", `${this.#lossText(name)} ${advice.removeMajority(name)}`);
    }
    if (this.#losesMajority(name, [], new Map())) this.#options.subscriptionFacts.reportLostMajority();
    const instance = membership.memberTable.instanceOf(name) ?? 0;
    return yield* this.#record({ kind: "removed", name, instance }, view, requester);
  }

  #problemOf({ change, name }: MemberChange): Outcome<never> | undefined {
    const problem = memberProblem(name);
    if (problem !== undefined) return fail("bad-parameter", problem);
    const members = this.#options.membership.memberTable.members();
    const isMember = members.some((member) => member.name === name);
    if (change === "join") {
      return isMember ? fail("bad-parameter", `${name} is a member already; choose another name`) : undefined;
    }
    if (!isMember) return fail("not-found", `${name} is not a member; kvorum members lists them`);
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
    // Find the members that are down, and without which this join, leave or removal could not move all partitions. For
    // the preview, all members were asked how much data they have. Those that did not respond (`unknown`) count as down
    // too, because the failure detector does not yet suspect a member that has just died.
    const awaited = rebalancing.waitingFor(after, unknown).filter(({ name }) => name !== lost);
    const losesWrites = lost !== undefined && this.#losesWrites(lost, [], emptied);
    const warnings = this.#warnings(change, moves);
    if (losesWrites) warnings.unshift(this.#lossText(lost));
    else if (lost !== undefined && this.#losesWrites(lost, unknown, emptied))
      warnings.unshift(
        `If ${unknown.join(" and ")} ${unknown.length === 1 ? "does" : "do"} not come back either, consistent buckets may lose acknowledged writes that the disk of ${lost} still has.`,
      );
    const unmet = unmetWeights(after);
    if (unmet !== undefined) warnings.push(unmet);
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

  /**
   * Whether removing the member `name` could lose acknowledged writes in strongly consistent buckets. Such a write is
   * on a majority of its partition's owners. So it may be lost if, in some partition of `name`, a majority of the
   * owners is gone. An owner counts as gone if it is `name`, was removed earlier, is listed in `alsoGone`, or has lost
   * its data for that partition (I363).
   */
  #losesWrites(name: string, alsoGone: readonly string[], emptied: Emptied): boolean {
    return this.#options.buckets.hasConsistent && this.#losesMajority(name, alsoGone, emptied);
  }

  #losesMajority(name: string, alsoGone: readonly string[], emptied: Emptied): boolean {
    const { environment, membership, placements } = this.#options;
    const isGone = (owner: string): boolean =>
      owner === name || alsoGone.includes(owner) || !membership.memberTable.isCounted(owner);
    for (let partition = 0; partition < environment.identity.partitions; partition++) {
      const owners = placements.of(partition).named.reads;
      const lost = lostMajority(owners, (owner) => isGone(owner) || emptied.get(owner)?.has(partition) === true);
      if (lost?.includes(name) === true) return true;
    }
    return false;
  }

  /**
   * The warning that removing this member may lose writes, because some partition would lose the majority of its
   * owners. Owners that are up, but have lost their data, count as lost too. An operator who sees them up would not
   * understand the warning, so if it depends on them, the text explains that.
   */
  #lossText(name: string): string {
    const loss =
      `Without ${name}, some partitions lose the majority of their replicas, and consistent buckets may lose ` +
      "acknowledged writes.";
    if (this.#losesWrites(name, [], new Map())) return loss;
    return (
      `${loss} A member that has lost data, or has started with an empty data directory or an old copy, counts ` +
      `as gone until it has caught up with ${name}.`
    );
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
      // Count the partition's owners that are still reachable after the member `name` is removed. With the default W,
      // an acknowledged write is on a majority of the owners. If fewer than a majority are left, it is possible that
      // none of them has the write.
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

  /** Records a membership event, and returns `view` once the event is on this member's disk. */
  *#record<View>(
    event: { kind: "leaving" | "staying"; name: string } | { kind: "removed"; name: string; instance: number },
    view: View,
    requester: Requester | undefined,
  ): Task<Outcome<View>> {
    const { environment, membership, quorum } = this.#options;
    const { identity, log } = environment;
    const authored = { ...event, stamp: membership.stamp(membership.memberTable.newestStamp), by: identity.instance };
    const late = quorum.lateRefusal(requester);
    if (late !== undefined) return late;
    log("info", LOGGED[event.kind], { member: event.name });
    if (yield* wait<boolean>((done) => membership.memberTable.record(authored, done))) return ok(view);
    return fail("storage-failed", "this member could not write the change to its disk; ask another", "unknown");
  }

  /**
   * Asks the members how much data they have. A partition's size is taken from the member that reports the most keys
   * for it.
   */
  *#survey(change: MemberChange): Task<Survey> {
    const options = this.#options;
    // A member that is being removed is not asked how much data it has. The sizes are used to estimate how much data
    // will be copied, and such a member is presumed dead, so its partitions are copied from the other owners.
    const stays = (name: string): boolean => change.change !== "remove" || name !== change.name;
    const names = allNames(options).filter(stays);
    const message = { kind: "weigh" } as const;
    const replies = yield* askMembers(options, reachable(options).filter(stays), message, WEIGH_MS, (answer) =>
      options.rebalancing.transferService.handle(message, answer),
    );
    const unknown = names.filter((name) => replies.get(name)?.kind !== "weighed");
    const weights = new Map<number, PartitionWeight>();
    for (const said of replies.values())
      for (const { partition, keys, bytes } of said.kind === "weighed" ? said.partitions : [])
        if (keys > (weights.get(partition)?.keys ?? -1)) weights.set(partition, { keys, bytes });

    const emptied = new Map<string, ReadonlySet<number>>();
    if (change.change === "remove" && options.buckets.hasConsistent) {
      const answering = allNames(options).filter((name) => stays(name) && !unknown.includes(name));
      for (const [name, said] of yield* options.riskReport.askMembers(answering, WEIGH_MS))
        if (said.kind === "risk-said") emptied.set(name, new Set(said.emptied));
    }
    return { weights, unknown, emptied };
  }
}

function hasLeft(name: string): Outcome<never> {
  return fail("not-found", `${name} is not a member. ${advice.hasLeft}`);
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
