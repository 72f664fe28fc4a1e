/**
 * Makes an administrative change durable on a majority of the members (I231, decision 61). Every such change is a fact
 * that this member publishes.
 *
 * Before the change, this member exchanges facts with a majority, so that it knows every change that was acknowledged.
 * Afterwards it does so again, until a majority has the new fact on disk, and the members that are up apply it.
 */
import { Writer } from "../../base/bytes.js";
import { fail, ok, type Effect, type Outcome } from "../../base/failure.js";
import { NO_STAMP, stampAt, type Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import type { Requester } from "../../base/requester.js";
import type { Scope } from "../../base/scope.js";
import { first, sleep, waitFor, type Task } from "../../base/task.js";
import { encodeGossip } from "../../gossip/codec.js";
import { isAhead, type Ack } from "../../gossip/messages.js";
import { majority } from "../../quorum/needed.js";
import type { Attempts } from "../api/attempts.js";
import type { Environment } from "../environment.js";
import { isWhole } from "../membership/catch-up.js";
import type { FactStore } from "../membership/facts/fact-store.js";
import type { Membership } from "../membership/membership.js";
import type { WatchedStorage } from "../replica/watched-storage.js";
import type { Peers } from "../rpc/peers.js";
import { ask } from "../rpc/waits.js";

export interface AdminQuorumOptions {
  readonly environment: Environment;
  readonly scope: Scope;
  readonly facts: FactStore;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly storage: Pick<WatchedStorage, "stalledMs">;
  readonly attempts: Pick<Attempts, "refusalOfChange">;
}

export interface ChangeRules {
  /**
   * Who asked for the change, so that it can be refused if they have given up. Undefined for a change that the node
   * makes by itself.
   */
  readonly requester?: Requester | undefined;
  /**
   * Selects the members that count toward the change's quorum, which is a majority of them. By default, all members
   * count.
   */
  readonly counts?: (name: string) => boolean;
  /**
   * Whether to make the change on this member even if no majority of the members responds. The requester then gets a
   * failure with the effect `unknown`, because the change is lost if this member is lost before it has spread.
   */
  readonly isUrgent?: boolean;
  /** Whether to exchange facts with all members that are up before the change, instead of only a majority. */
  readonly hearsAll?: boolean;
}

/**
 * Once a majority has responded, how long to wait for the other members that seem up. One that takes longer is probably
 * hung.
 */
const GRACE_MS = 1_000;
/**
 * How long to keep trying when too few members are reachable for a majority, because a connection may be just opening.
 */
const REACH_MS = limits.redialMaxMs + 500;
/**
 * How long an administrative change waits for members that seem up but have not responded, while it has no majority
 * without them.
 */
const WAIT_MS = 8_000;
const RETRY_MS = 50;
/**
 * The most rounds of gossip that one exchange of facts with another member tries without a pause. One round is often
 * not enough, because the member's first response only shows which facts it lacks.
 */
const QUICK_ATTEMPTS = 4;

const everyMember = (): boolean => true;

/**
 * One pending wait for a majority of the members to be in sync with this one. Waits are numbered in the order in which
 * they begin. An exchange of facts counts for all waits that began before it, so concurrent changes share their
 * exchanges.
 */
interface Wait {
  readonly number: number;
  readonly sinceMs: number;
  readonly counts: (name: string) => boolean;
  readonly awaits: (name: string) => boolean;
  readonly done: (tally: Tally) => void;
  metAtMs?: number;
}

interface Tally {
  readonly needed: number;
  readonly received: number;
  readonly missing: readonly string[];
  /**
   * Set if a majority of the members has responded, but this member's own disk could not store the facts that they
   * sent. The text says why: the disk is full, or it hangs.
   */
  readonly ownProblem?: string;
}

/**
 * How far this node has got in exchanging facts with one other member. Before and after an administrative change, this
 * node waits until a majority of the members has done such an exchange. These waits (`Wait`) are numbered in the order
 * in which they begin.
 */
interface Partner {
  /**
   * The number of the latest wait, by an administrative change, for which the exchange of facts with the member that
   * this object describes is complete: that member and this node have each other's facts on disk.
   */
  served: number;
  /**
   * The number of the latest wait, by an administrative change, during which the member that this object describes
   * could not be reached. It is 0 if the last attempt to reach that member has succeeded.
   */
  failed: number;
  /**
   * The number of the latest wait, by an administrative change, for which the member that this object describes has
   * sent its facts, whether or not this node has them on disk yet.
   */
  answered: number;
  /**
   * The number of the latest wait, by an administrative change, for which this node's disk had no room for the facts of
   * the member that this object describes.
   */
  unstored: number;
  /**
   * The other member's responses in the round of gossip that this node is running with it. Undefined between rounds.
   */
  acks: Ack[] | undefined;
}

export class AdminQuorum {
  readonly #options: AdminQuorumOptions;
  readonly #waits = new Set<Wait>();
  /**
   * How far the exchange of facts with each other member has got, by instance ID. An entry is kept only while some
   * change or request is waiting for a majority.
   */
  readonly #partners = new Map<number, Partner>();
  #last = 0;
  #isTicking = false;
  /**
   * The highest timestamp of the hybrid logical clock that any member has reported in an exchange of facts, ignoring
   * those that were implausibly far in the future.
   */
  newestStamp = NO_STAMP;

  constructor(options: AdminQuorumOptions) {
    this.#options = options;
    options.facts.watchAcks((from, ack) => this.#partners.get(from)?.acks?.push(ack));
  }

  /**
   * Runs an administrative change: synchronizes facts with a majority, runs `make`, and then waits until a majority has
   * the new facts.
   *
   * `make` is not run if the requester has given up by then. It must validate the change, and end when its facts are on
   * this member's disk. If it waits for anything before publishing them, it must check {@link lateRefusal} again.
   */
  *change<T>(make: Task<Outcome<T>>, rules: ChangeRules = {}): Task<Outcome<T>> {
    const { scope } = this.#options;
    const { counts = everyMember, isUrgent = false, hearsAll = false } = rules;

    const before = yield* this.#hear("a majority to tell its changes", counts, () => hearsAll);
    const isMet = before.received >= before.needed;
    // A change with `isUrgent`, such as the revocation of a token, is made even without a majority. But not if the
    // majority was missed because this member's own disk is full or hangs. The change would only wait for that disk,
    // while another member can make it at once.
    if (!isMet && (!isUrgent || before.ownProblem !== undefined))
      return this.lateRefusal(rules.requester) ?? notMet(before, "none");

    const late = this.lateRefusal(rules.requester);
    if (late !== undefined) return late;

    // `make` writes the change to this member's disk, and that write cannot be taken back. So run it as a separate
    // task, which is not canceled with the request: if the disk hangs, the request fails, but `make` continues once the
    // disk recovers.
    const made = waitFor<Outcome<T>>(undefined, (done) => void scope.start(make, done));
    const outcome = yield* first(this.#untilDiskHangs(), made);
    if (!outcome.ok) return isMet || outcome.failure.effect === "unknown" ? outcome : notMet(before, "none");

    const after = yield* this.#hear("a majority to store the change", counts, everyMember);
    return after.received >= after.needed ? outcome : notMet(after, "unknown");
  }

  lateRefusal(requester: Requester | undefined): Outcome<never> | undefined {
    return this.#options.attempts.refusalOfChange(requester);
  }

  /**
   * Returns a failure once this member's disk is found to hang, and otherwise waits forever. It runs while an
   * administrative change is being written, so that the requester is not left waiting.
   *
   * A hanging disk is usually noticed earlier, when this member exchanges facts with a majority before the change. But
   * a forced removal of a member or a single-node cluster has no such exchange, and the disk may also begin to hang
   * later.
   */
  *#untilDiskHangs(): Task<Outcome<never>> {
    const { environment, storage } = this.#options;
    const what = "this member to make the change";
    yield* sleep(environment.clock, limits.requestTimeoutMs, what);
    while (storage.stalledMs < limits.diskStallMs) yield* sleep(environment.clock, limits.diskStallMs, what);
    return unwritten(environment.self);
  }

  /**
   * Exchanges facts with a majority of the members, without making any change. On success, this member knows every
   * administrative change that was acknowledged before the call.
   */
  *hearMajority(): Task<Outcome<true>> {
    const tally = yield* this.#hear("a majority to tell its changes", everyMember, () => false);
    return tally.received >= tally.needed ? ok(true) : notMet(tally, "none");
  }

  /**
   * Exchanges facts with all members, and returns whether every one of them now has all of this member's facts on disk.
   */
  *reachAll(): Task<boolean> {
    const { missing } = yield* this.#hear("all members to store this member's changes", everyMember, everyMember);
    return missing.length === 0;
  }

  /**
   * Exchanges facts until a majority of the members selected by `counts` is in sync with this one: each has this
   * member's facts on disk, and this member has theirs. It then waits a little longer for the members selected by
   * `awaits`. It gives up if no majority is reached in time, and the result then has too few members. `what` describes
   * the wait to operators.
   */
  #hear(what: string, counts: Wait["counts"], awaits: Wait["awaits"]): Task<Tally> {
    return waitFor(what, (done) => {
      const sinceMs = this.#options.environment.clock.monotonicMs();
      const wait = { number: ++this.#last, sinceMs, counts, awaits, done };
      this.#waits.add(wait);
      this.#tick();
      return () => void this.#waits.delete(wait);
    });
  }

  /**
   * Drives the pending waits for a majority (`#waits`). It starts an exchange of facts with each member that needs one,
   * and completes each wait that has got its majority or has failed. It runs again from a timer while any wait is left.
   */
  #tick(): void {
    const { environment, membership, scope } = this.#options;
    for (const { name, instance } of membership.memberTable.members()) {
      if (name === environment.self || this.#waits.size === 0) continue;
      const partner = this.#partners.get(instance) ?? {
        served: 0,
        failed: 0,
        answered: 0,
        unstored: 0,
        acks: undefined,
      };
      this.#partners.set(instance, partner);
      this.#exchangeIfDue(name, partner);
    }
    this.#decide();
    if (this.#isTicking || this.#waits.size === 0) return;
    this.#isTicking = true;
    scope.after(RETRY_MS, () => {
      this.#isTicking = false;
      this.#tick();
    });
  }

  #exchangeIfDue(name: string, partner: Partner): void {
    if (partner.acks !== undefined || partner.served === this.#last || this.#waits.size === 0) return;
    this.#options.scope.start(this.#exchange(name, partner));
  }

  /**
   * Gossips with the member until each of the two has all facts of the other on disk. If that fails, `#tick` tries
   * again later.
   */
  *#exchange(name: string, partner: Partner): Task {
    const { facts } = this.#options;
    const number = this.#last;
    const own = facts.gossip.self;
    for (let attempt = 1; ; attempt++) {
      const acks = yield* this.#gossipOnce(name, partner);
      partner.failed = acks === undefined ? this.#last : 0;
      if (acks === undefined) return this.#decide();
      // The member's gossip responses include digests, which say how many of this node's facts it has in memory.
      // `#gossipOnce` sends the first gossip message, and right behind it a request (`facts-kept`) that the member
      // confirms once its facts are on disk. So the facts in the first digest are covered by that confirmation. A later
      // digest may include facts that arrived after the request, and is therefore ignored.
      const known = acks.flatMap(({ digests }) => digests).find(({ instance }) => instance === own.instance);
      const last = acks.at(-1);
      if (known !== undefined && !isAhead(own, known) && last !== undefined && isWhole(last)) break;
      if (attempt === QUICK_ATTEMPTS) return;
    }
    partner.answered = Math.max(partner.answered, number);
    facts.whenKept(
      () => {
        partner.served = Math.max(partner.served, number);
        this.#decide();
        this.#exchangeIfDue(name, partner);
      },
      () => {
        partner.unstored = Math.max(partner.unstored, number);
        this.#decide();
      },
    );
  }

  /**
   * Runs one round of gossip with the member, followed by a request to which it responds once its facts are on disk.
   * Returns the member's gossip responses, or undefined if it does not respond.
   */
  *#gossipOnce(name: string, partner: Partner): Task<readonly Ack[] | undefined> {
    const { environment, facts, peers } = this.#options;
    const acks: Ack[] = (partner.acks = []);
    const syn = facts.gossip.syn();
    const writer = new Writer(environment.primitives.text);
    // Send an outdated heartbeat for this node on purpose. A member that knows a newer heartbeat than the one in a
    // gossip message responds with its own digest of that node, to correct the sender. That digest also says how many
    // of this node's facts the member has, from which `#exchange` learns whether they have all arrived.
    encodeGossip(writer, { ...syn, self: { ...syn.self, heartbeat: 0 } });
    peers.tell(name, { kind: "gossip", payload: writer.take() });
    const reply = yield* ask(peers, name, { kind: "facts-kept", deleted: [] }, WAIT_MS);
    partner.acks = undefined;
    if (reply.kind !== "facts-kept-said") return undefined;
    this.#observe(reply.stamp as Stamp);
    return acks;
  }

  #observe(stamp: Stamp): void {
    const highest = stampAt(this.#options.environment.clock.wallMs() + limits.clockSkewMaxMs);
    if (stamp <= highest && (stamp > this.newestStamp || this.newestStamp > highest)) this.newestStamp = stamp;
  }

  #decide(): void {
    for (const wait of this.#waits) {
      const tally = this.#tallyIfDecided(wait);
      if (tally === undefined) continue;
      this.#waits.delete(wait);
      wait.done(tally);
    }
    if (this.#waits.size > 0) return;
    for (const [instance, { acks }] of this.#partners) if (acks === undefined) this.#partners.delete(instance);
  }

  #tallyIfDecided(wait: Wait): Tally | undefined {
    const { environment, membership } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    const members = membership.memberTable.members();
    const open = members.filter(
      ({ name, instance }) => name !== environment.self && (this.#partners.get(instance)?.served ?? 0) < wait.number,
    );
    const expected = open.filter(
      ({ name, instance }) => membership.seemsAlive(name) && (this.#partners.get(instance)?.failed ?? 0) < wait.number,
    );
    const count = (some: typeof members): number => some.filter(({ name }) => wait.counts(name)).length;
    const needed = count(members) === 0 ? 0 : majority(count(members));
    const tally = { needed, received: count(members) - count(open), missing: open.map(({ name }) => name) };
    if (tally.received >= needed) {
      wait.metAtMs ??= nowMs;
      const isPatient = nowMs - wait.metAtMs < GRACE_MS && expected.some(({ name }) => wait.awaits(name));
      return isPatient ? undefined : tally;
    }
    const isMetWith = (mark: "answered" | "unstored"): boolean => {
      const marked = open.filter(({ instance }) => (this.#partners.get(instance)?.[mark] ?? 0) >= wait.number);
      return tally.received + count(marked) >= needed;
    };
    if (isMetWith("unstored")) return { ...tally, ownProblem: `the disk of ${environment.self} is full` };
    const isPossible = tally.received + count(expected) >= needed;
    if (nowMs - wait.sinceMs < (isPossible ? WAIT_MS : REACH_MS)) return undefined;
    return isMetWith("answered") ? { ...tally, ownProblem: `the disk of ${environment.self} hangs` } : tally;
  }
}

function unwritten(self: string): Outcome<never> {
  const detail = `the disk of ${self} is stalled: the change may apply when the disk recovers; send the change to another member`;
  return fail("storage-failed", detail, "unknown");
}

function notMet({ needed, received, missing, ownProblem }: Tally, effect: Effect): Outcome<never> {
  const names = missing.length > 5 ? `${missing.slice(0, 5).join(", ")} and others` : missing.join(", ");
  const result =
    effect === "none"
      ? "nothing was changed"
      : "the change applies on this member and spreads when the others respond, but it is lost if this member is " +
        "lost";
  if (ownProblem !== undefined) {
    const state = effect === "none" ? result : "the change applies, but is not confirmed";
    // The change has failed because this member's own disk is full or hangs. Use the code `storage-failed` in both
    // cases, because that code makes clients try another member.
    return fail("storage-failed", `${ownProblem}: ${state}; send the change to another member`, effect);
  }
  const detail =
    `an administrative change needs ${needed} members, and ${received} responded (not ${names}): ${result}; ` +
    "start the others, or remove those that are dead once they are shown as down, and try again";
  return fail("quorum-not-met", detail, effect, { needed, received });
}
