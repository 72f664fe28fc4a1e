/**
 * Makes an administrative change on a majority of the members (I231, decision 61). Every such change is a fact that
 * this member publishes. Before, it exchanges facts with a majority, so that it knows each change that was acknowledged.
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
import type { Releases } from "../membership/members/releases.js";
import type { Peers } from "../rpc/peers.js";
import { ask } from "../rpc/waits.js";

export interface AdminQuorumOptions {
  readonly environment: Environment;
  readonly scope: Scope;
  readonly facts: FactStore;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly releases: Pick<Releases, "protocolOf">;
  readonly storage: Pick<WatchedStorage, "stalledMs">;
  readonly attempts: Pick<Attempts, "refusalOfChange">;
}

export interface ChangeRules {
  /** Undefined for a change that the node makes of its own accord. */
  readonly requester?: Requester | undefined;
  /** Of which members a majority is needed. By default, all. */
  readonly counts?: (name: string) => boolean;
  /** Make the change also without a majority, and report that it is not certain. */
  readonly isUrgent?: boolean;
  /** Hear all members that are up before the change, not only a majority. */
  readonly hearsAll?: boolean;
  /** See {@link AdminQuorum.releaseRefusal}. */
  readonly novelty?: string | undefined;
}

/** How long a member that seems up may take after a majority has answered. It is probably hung then. */
const GRACE_MS = 1_000;
/** Members that can't be reached get this long, because a connection may just be opening. */
const REACH_MS = limits.redialMaxMs + 500;
/** How long members that seem up may take, if they are needed for the majority. */
const WAIT_MS = 8_000;
const RETRY_MS = 50;
/** The first answer often shows only what the member lacks, so some attempts follow without a pause. */
const QUICK_ATTEMPTS = 4;

const everyMember = (): boolean => true;

/** Each wait has a number. An exchange serves all waits that began before it, so concurrent changes share their exchanges. */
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
  /** If enough members have answered, but this member could not store what they told: the reason, in words. */
  readonly ownProblem?: string;
}

interface Partner {
  /** The last wait that an exchange has served, and the last one during which the member could not be reached. */
  served: number;
  failed: number;
  /** The last wait for which the member has answered, and the last one for which this member's disk had no room then. */
  answered: number;
  unstored: number;
  /** What the member has answered during the running attempt; undefined if there is none. */
  acks: Ack[] | undefined;
}

export class AdminQuorum {
  readonly #options: AdminQuorumOptions;
  readonly #waits = new Set<Wait>();
  /** By instance, while there are waits. */
  readonly #partners = new Map<number, Partner>();
  #last = 0;
  #isTicking = false;
  /** The highest stamp that a member has reported, unless it was too far ahead. */
  newestStamp = NO_STAMP;

  constructor(options: AdminQuorumOptions) {
    this.#options = options;
    options.facts.watchAcks((from, ack) => this.#partners.get(from)?.acks?.push(ack));
  }

  /**
   * `make` begins when a majority has been heard, unless the requester has given up by then. It checks the change, and ends when
   * its facts are on this member's disk. If it waits before it publishes them, it must ask {@link lateRefusal} again.
   */
  *change<T>(make: Task<Outcome<T>>, rules: ChangeRules = {}): Task<Outcome<T>> {
    const { scope } = this.#options;
    const { counts = everyMember, isUrgent = false, hearsAll = false, novelty } = rules;

    const before = yield* this.#hear("a majority to tell its changes", counts, () => hearsAll);
    const isMet = before.received >= before.needed;
    // An urgent change would wait for this member's disk too, while another member can make it at once.
    if (!isMet && (!isUrgent || before.ownProblem !== undefined))
      return this.lateRefusal(rules.requester) ?? notMet(before, "none");

    const refusal = novelty === undefined ? undefined : yield* this.releaseRefusal(novelty);
    if (refusal !== undefined) return refusal;
    const late = this.lateRefusal(rules.requester);
    if (late !== undefined) return late;

    // A write cannot be taken back, so `make` is a task of its own, and goes on when a hanging disk does.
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
   * Hearing the others shows whether this member's disk hangs. But a forced removal or a cluster of one hears no other member,
   * and the disk may also begin to hang later.
   */
  *#untilDiskHangs(): Task<Outcome<never>> {
    const { environment, storage } = this.#options;
    const what = "this member to make the change";
    yield* sleep(environment.clock, limits.requestTimeoutMs, what);
    while (storage.stalledMs < limits.diskStallMs) yield* sleep(environment.clock, limits.diskStallMs, what);
    return unwritten(environment.self);
  }

  /** The first half of a change: succeeds when this member knows each change that was acknowledged. */
  *hearMajority(): Task<Outcome<true>> {
    const tally = yield* this.#hear("a majority to tell its changes", everyMember, () => false);
    return tally.received >= tally.needed ? ok(true) : notMet(tally, "none");
  }

  /** Refuses what release 0.4 has introduced while a member runs an earlier one. `novelty` is its name, in the plural. */
  *releaseRefusal(novelty: string): Task<Outcome<never> | undefined> {
    const { membership, releases } = this.#options;
    const earlier = (): string[] =>
      membership.memberTable.members().flatMap(({ name }) => (releases.protocolOf(name) < 4 ? name : []));
    // The facts of a member that has just joined or was just upgraded may not have arrived.
    if (earlier().length > 0) yield* this.reachAll();
    if (earlier().length === 0) return undefined;
    const detail = `${novelty} need every member to run release 0.4 or later; upgrade ${earlier().join(", ")}`;
    return fail("bad-parameter", detail);
  }

  /** Whether every member has all facts of this one on disk. */
  *reachAll(): Task<boolean> {
    const { missing } = yield* this.#hear("all members to store this member's changes", everyMember, everyMember);
    return missing.length === 0;
  }

  /** Waits for a majority of the members that `counts` names, and a little longer for those that `awaits` names. */
  #hear(what: string, counts: Wait["counts"], awaits: Wait["awaits"]): Task<Tally> {
    return waitFor(what, (done) => {
      const sinceMs = this.#options.environment.clock.monotonicMs();
      const wait = { number: ++this.#last, sinceMs, counts, awaits, done };
      this.#waits.add(wait);
      this.#tick();
      return () => void this.#waits.delete(wait);
    });
  }

  /** Begins the exchanges that are due, and ends the waits that are decided. */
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

  /** Gossips with the member until each has all facts of the other on disk. If that fails, the next tick tries again. */
  *#exchange(name: string, partner: Partner): Task {
    const { facts } = this.#options;
    const number = this.#last;
    const own = facts.gossip.self;
    for (let attempt = 1; ; attempt++) {
      const acks = yield* this.#gossipOnce(name, partner);
      partner.failed = acks === undefined ? this.#last : 0;
      if (acks === undefined) return this.#decide();
      // Only the first digest counts: later ones may tell of facts that arrived after the member's flush.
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

  /** One round of gossip, and then a question that the member answers when its disk has caught up. Undefined if it does not. */
  *#gossipOnce(name: string, partner: Partner): Task<readonly Ack[] | undefined> {
    const { environment, facts, peers } = this.#options;
    const acks: Ack[] = (partner.acks = []);
    const syn = facts.gossip.syn();
    const writer = new Writer(environment.primitives.text);
    // A member answers an old heartbeat with its digest of the sender.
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
    // Also for a full disk: after this code, clients try another member.
    return fail("storage-failed", `${ownProblem}: ${state}; send the change to another member`, effect);
  }
  const detail =
    `an administrative change needs ${needed} members, and ${received} responded (not ${names}): ${result}; ` +
    "start the others, or remove those that are dead once they are shown as down, and try again";
  return fail("quorum-not-met", detail, effect, { needed, received });
}
