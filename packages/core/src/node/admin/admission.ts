/**
 * Admits a new member (Dynamo §4.8.1). The member that the joining node has contacted records the join on its disk, and
 * gossip then tells the others.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { memberProblem } from "../../base/names.js";
import { wait, type Task } from "../../base/task.js";
import type { Link } from "../../ports/network.js";
import { encodeAssignments } from "../../ring/assignment-codec.js";
import type { Member } from "../../ring/members.js";
import { WEIGHT_MAX, type MembershipEvent } from "../../ring/membership-log.js";
import { warnTooFewReplicas } from "../../ring/too-few-replicas.js";
import type { Join, Message } from "../../wire/messages.js";
import type { Reply } from "../api/api.js";
import type { Boot } from "../boot/boot.js";
import type { Environment } from "../environment.js";
import type { AssignmentTable } from "../membership/placement/assignment-table.js";
import { zoneProblem } from "../membership/facts/facts.js";
import { oldJoinerRefusal } from "../membership/members/too-old.js";
import type { Membership } from "../membership/membership.js";
import type { Peers } from "../rpc/peers.js";
import { ask } from "../rpc/waits.js";
import type { AdminRequests } from "./requests.js";

const NOT_KEPT = fail("storage-failed", "this member could not write the join to its disk; ask another");
/**
 * If a joining node has the name of a member that seems up, how long that member has to respond, to show that it is
 * still running.
 */
const ALIVE_MS = 1_000;

export interface AdmissionOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly peers: Peers;
  readonly assignments: AssignmentTable;
  readonly requests: AdminRequests;
  readonly boot: Boot;
}

export class Admission {
  readonly #options: AdmissionOptions;
  /**
   * The joining nodes whose join is being written to disk, keyed by name, instance and token, with the callbacks of
   * their requests. There can be several, because a joining node repeats its request if it gets no response.
   */
  readonly #waiting = new Map<string, Reply<Message>[]>();

  constructor(options: AdmissionOptions) {
    this.#options = options;
  }

  /**
   * Handles a node's request to join the cluster. The failure `join-refused` makes that node give up. After any other
   * failure it asks again, here or at another member.
   */
  admit(join: Join, { hello: { credential: token } }: Link, reply: Reply<Message>): void {
    const tooOld = oldJoinerRefusal(join);
    if (tooOld !== undefined) return reply(refused(tooOld));
    const joiner = `${join.name}/${join.instance}/${token}`;
    const replies = this.#waiting.getOrInsert(joiner, []);
    if (replies.push(reply) > 1) return;
    this.#options.requests.run(this.#admit(join, token), (outcome) => {
      this.#waiting.delete(joiner);
      for (const each of replies) each(outcome);
    });
  }

  *#admit(join: Join, token: string | undefined): Task<Outcome<Message>> {
    const { environment, membership, boot } = this.#options;
    const { access, identity, log } = environment;
    const { memberTable } = membership;
    const joiner = { name: join.name, instance: join.instance, token };
    // Admit no node while this node's data directory may be an old copy, such as a restored snapshot. A starting node
    // detects that by asking the other members what they remember of it. The new member would have learned everything
    // from the copy, and so would wrongly confirm that the copy is up to date.
    if (boot.isInQuestion)
      return fail("overloaded", "this member is still asking the others whether its data directory is an old copy");
    // Admit no node while this member lacks a part of the log of membership events, which the new member would inherit.
    // The new member would believe that the members missing from the log had been removed, and that their partitions
    // have no data.
    if (memberTable.isIncomplete)
      return fail("overloaded", "this member has lost a part of the membership log, and waits for the others");
    const problem = memberProblem(join.name) ?? placingProblem(join);
    if (problem !== undefined) return refused(problem);
    const refusal = access.joinProblem(joiner);
    if (refusal !== undefined) return refusal.isFinal ? refused(refusal.why) : fail("unauthorized", refusal.why);
    const known = memberTable.members().find((member) => member.name === join.name);
    // The node is already a member. The response to its first request was lost, so it has asked again.
    if (known?.instance === join.instance) return ok(this.#welcome());
    if (known !== undefined && membership.seemsOf(join.name) !== "down") return yield* this.#turnAway(join.name);

    if (!(yield* wait<boolean>((done) => access.useJoinToken(joiner, done)))) return NOT_KEPT;
    // The stamp must exceed those of all known events. The ring is computed from the events in the order of their
    // stamps, so a join with a lower stamp than the removal of an earlier member with this name would have no effect.
    const event = eventFor(known, join, { stamp: membership.stamp(memberTable.newestStamp), by: identity.instance });
    if (!(yield* wait<boolean>((done) => memberTable.record(event, done)))) return NOT_KEPT;
    log("info", known === undefined ? "member joined" : "member replaced", { member: join.name, zone: join.zone });
    this.#warnWhenTooMany();
    return ok(this.#welcome());
  }

  /**
   * Rejects a joining node that has the name of a member which seems up. A member that was just killed still seems up
   * for a while. So the rejection is final only if that member responds, and otherwise the joining node is told to ask
   * again.
   */
  *#turnAway(name: string): Task<Outcome<never>> {
    const { environment, peers } = this.#options;
    const taken = refused(`a member named ${name} is up; choose another name, or stop that one`);
    if (name === environment.self) return taken;
    const { kind } = yield* ask(peers, name, { kind: "repair", start: false }, ALIVE_MS);
    if (kind !== "lost" && kind !== "unsent") return taken;
    const detail = `the earlier ${name} is not responding; this node replaces it once it is marked as down`;
    return fail("member-alive", detail);
  }

  #welcome(): Message {
    const { environment, membership, assignments } = this.#options;
    const { clusterId, secret, partitions, replicas } = environment.identity;
    const owners = encodeAssignments(environment.primitives.text, assignments.all());
    const { memberKey } = environment.access;
    return {
      kind: "welcome",
      clusterId,
      secret,
      partitions,
      replicas,
      gossip: membership.encodeKnown(),
      owners,
      ...(memberKey !== undefined && { memberKey }),
    };
  }

  #warnWhenTooMany(): void {
    const { environment, membership } = this.#options;
    const { partitions, replicas } = environment.identity;
    const warning = warnTooFewReplicas(membership.memberTable.members(), partitions, replicas);
    if (warning === undefined) return;
    const event = "members hold few replicas each; the next cluster wants more partitions";
    environment.log("warn", event, { ...warning });
  }
}

function placingProblem(join: Join): string | undefined {
  const problem = zoneProblem(join.zone);
  if (problem !== undefined) return problem;
  if (join.weight < 1 || join.weight > WEIGHT_MAX) return `a weight is from 1 to ${WEIGHT_MAX}, not ${join.weight}`;
  return undefined;
}

function eventFor(
  known: Member | undefined,
  join: Join,
  authored: Pick<MembershipEvent, "stamp" | "by">,
): MembershipEvent {
  const { name, instance, zone, weight } = join;
  if (known !== undefined) return { kind: "replaced", ...authored, name, instance };
  return { kind: "joined", ...authored, name, instance, zone, weight };
}

function refused(why: string): Outcome<never> {
  return fail("join-refused", why);
}
