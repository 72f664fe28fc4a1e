/**
 * Makes an administrative change on a majority of the members (I231, decision 61). Every such change is a fact that
 * this member publishes. Before, it exchanges facts with a majority, so that it knows each change that was acknowledged.
 * Afterwards it does so again, until a majority has the new fact on disk, and the members that are up apply it.
 */
import { Writer } from "../../base/bytes.js";
import { fail, ok, type Effect, type Outcome } from "../../base/failure.js";
import { NO_STAMP, stampAt, type Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { encodeGossip } from "../../gossip/codec.js";
import { isAhead, type Ack, type Digest } from "../../gossip/messages.js";
import { majority } from "../../quorum/needed.js";
import type { Reply } from "../api/api.js";
import type { Environment } from "../environment.js";
import { isWhole } from "../membership/catch-up.js";
import type { FactStore } from "../membership/fact-store.js";
import type { Membership } from "../membership/membership.js";
import type { WatchedStorage } from "../replica/watched-storage.js";
import type { Peers } from "../rpc/peers.js";

export interface AdminQuorumOptions {
  readonly environment: Environment;
  readonly facts: FactStore;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly storage: Pick<WatchedStorage, "stalledMs">;
}

export interface ChangeRules {
  /** Of which members a majority is needed. By default, all. */
  readonly counts?: (name: string) => boolean;
  /** Make the change also without a majority, and report that it is not certain. */
  readonly isUrgent?: boolean;
  /** Hear all members that are up before the change, not only a majority. */
  readonly hearsAll?: boolean;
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

/** Each wait has a number. An exchange serves all waits that began before it. */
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

  /** `make` checks the change against what is known then, and answers when its facts are on this member's disk. */
  change<T>(make: (done: Reply<T>) => void, reply: Reply<T>, rules: ChangeRules = {}): void {
    const { environment } = this.#options;
    if (environment.injectedBugs.has("admin-change-on-one-disk")) return make(reply);
    const { counts = () => true, isUrgent = false, hearsAll = false } = rules;
    this.#wait(
      counts,
      () => hearsAll,
      (before) => {
        const isMet = before.received >= before.needed;
        // An urgent change would wait for this member's disk too, while another member can make it at once.
        if (!isMet && (!isUrgent || before.ownProblem !== undefined)) return reply(notMet(before, "none"));
        this.#unlessDiskHangs(make, (outcome) => {
          if (!outcome.ok)
            return reply(isMet || outcome.failure.effect === "unknown" ? outcome : notMet(before, "none"));
          this.#wait(
            counts,
            () => true,
            (after) => reply(after.received >= after.needed ? outcome : notMet(after, "unknown")),
          );
        });
      },
    );
  }

  /**
   * A hanging disk is noticed before `make` only if other members had to be heard. A forced removal or a cluster of one
   * needs no other, and the disk may also begin to hang later. The write can't be taken back, so its effect is unknown.
   */
  #unlessDiskHangs<T>(make: (done: Reply<T>) => void, reply: Reply<T>): void {
    const { environment, storage } = this.#options;
    let isAnswered = false;
    const answer: Reply<T> = (outcome) => {
      if (isAnswered) return;
      isAnswered = true;
      cancel();
      reply(outcome);
    };
    const look = (): void => {
      if (storage.stalledMs < limits.diskStallMs) cancel = environment.clock.after(limits.diskStallMs, look);
      else answer(unwritten(environment.self));
    };
    let cancel = environment.clock.after(limits.requestTimeoutMs, look);
    make(answer);
  }

  /** The first half of a change: answers when this member knows each change that was acknowledged. */
  hearMajority(reply: Reply<true>): void {
    this.#wait(
      () => true,
      () => false,
      (tally) => reply(tally.received >= tally.needed ? ok(true) : notMet(tally, "none")),
    );
  }

  /** Tells whether every member has all facts of this one on disk. */
  reachAll(done: (isReached: boolean) => void): void {
    const all = (): boolean => true;
    this.#wait(all, all, ({ missing }) => done(missing.length === 0));
  }

  #wait(counts: Wait["counts"], awaits: Wait["awaits"], done: Wait["done"]): void {
    const sinceMs = this.#options.environment.clock.monotonicMs();
    this.#waits.add({ number: ++this.#last, sinceMs, counts, awaits, done });
    this.#tick();
  }

  /** Begins the exchanges that are due, and ends the waits that are decided. */
  #tick(): void {
    const { environment, membership } = this.#options;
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
      this.#exchange(name, partner);
    }
    this.#decide();
    if (this.#isTicking || this.#waits.size === 0) return;
    this.#isTicking = true;
    environment.clock.after(RETRY_MS, () => {
      this.#isTicking = false;
      this.#tick();
    });
  }

  #exchange(name: string, partner: Partner): void {
    if (partner.acks !== undefined || partner.served === this.#last || this.#waits.size === 0) return;
    this.#attempt(name, partner, this.#last, this.#options.facts.gossip.self, 1);
  }

  /**
   * One round of gossip, and a question that is answered after it, when the member's disk has caught up. `own`: what the
   * member must have of this one.
   */
  #attempt(name: string, partner: Partner, number: number, own: Digest, attempt: number): void {
    const { environment, facts, peers } = this.#options;
    const acks: Ack[] = (partner.acks = []);
    const syn = facts.gossip.syn();
    const writer = new Writer(environment.primitives.text);
    // A member answers an old heartbeat with its digest of the sender.
    encodeGossip(writer, { ...syn, self: { ...syn.self, heartbeat: 0 } });
    peers.tell(name, { kind: "gossip", payload: writer.take() });
    peers.askWithin(name, { kind: "facts-kept", deleted: [] }, WAIT_MS, (reply) => {
      partner.acks = undefined;
      if (reply.kind !== "facts-kept-said") {
        partner.failed = this.#last;
        return this.#decide();
      }
      partner.failed = 0;
      this.#observe(reply.stamp as Stamp);
      // Later answers may tell of facts that arrived after the question.
      const known = acks.flatMap(({ digests }) => digests).find(({ instance }) => instance === own.instance);
      const last = acks.at(-1);
      if (known === undefined || isAhead(own, known) || last === undefined || !isWhole(last))
        return attempt < QUICK_ATTEMPTS ? this.#attempt(name, partner, number, own, attempt + 1) : undefined;
      partner.answered = Math.max(partner.answered, number);
      facts.whenKept(
        () => {
          partner.served = Math.max(partner.served, number);
          this.#decide();
          this.#exchange(name, partner);
        },
        () => {
          partner.unstored = Math.max(partner.unstored, number);
          this.#decide();
        },
      );
    });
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
  const detail = `the disk of ${self} hangs: the change may apply when the disk goes on; send the change to another member`;
  return fail("storage-failed", detail, "unknown");
}

function notMet({ needed, received, missing, ownProblem }: Tally, effect: Effect): Outcome<never> {
  const names = missing.length > 5 ? `${missing.slice(0, 5).join(", ")} and others` : missing.join(", ");
  const result =
    effect === "none"
      ? "nothing was changed"
      : "the change applies on this member and spreads when the others answer, but it is lost if this member is";
  if (ownProblem !== undefined) {
    const state = effect === "none" ? result : "the change applies, but is not confirmed";
    // Also for a full disk: after this code, clients try another member.
    return fail("storage-failed", `${ownProblem}: ${state}; send the change to another member`, effect);
  }
  const detail = `an administrative change needs ${needed} members, and ${received} answered (not ${names}): ${result}; start the others, or remove those that are dead once they are shown as down, and try again`;
  return fail("quorum-not-met", detail, effect, { needed, received });
}
