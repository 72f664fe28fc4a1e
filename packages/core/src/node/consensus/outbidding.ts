/**
 * Ends all terms in which this node may have given a vote that it has lost (I361). Copying the states of the others is
 * not enough: a proposal that it has voted for may still be on its way to one of them, and would be chosen behind its
 * back. So it asks every other owner for its promise, and has all of them store a higher one. What they hold from then
 * on includes everything that the lost votes can have chosen.
 */
import { fail } from "../../base/failure.js";
import { compareTerms, NO_BALLOT, termAfter, type Term } from "../../consensus/ballot.js";
import { lostMajority } from "../../consensus/majorities.js";
import type { Message } from "../../wire/messages.js";
import type { Outbid } from "../../wire/outbid-messages.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Fence } from "../membership/placement/fence.js";
import type { MemberTable } from "../membership/members/member-table.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Peers } from "../rpc/peers.js";
import type { Promises } from "./promises.js";

/**
 * - `outbid`: the terms have ended. States that were merged before may be out of date.
 * - `needless`: no owner had promised anything, so there were no votes.
 * - `failed`: an owner did not answer, or has another assignment.
 */
export type Outbidden = "outbid" | "needless" | "failed";

export interface OutbiddingOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly memberTable: Pick<MemberTable, "instanceOf" | "nameOf" | "isCounted">;
  readonly placements: Pick<Placements, "of" | "isEmptied">;
  readonly buckets: Pick<Buckets, "hasConsistent">;
  readonly fence: Fence;
  readonly promises: Promises;
}

const ANSWER_TIMEOUT_MS = 2_000;
const YEAR_2020_MS = 1_577_836_800_000;

/** Terms begin much less often than once a second, so this is above all rounds so far. A wrong clock leaves room for more. */
export function roundAt(wallMs: number): number {
  return Math.min(2 ** 31, Math.max(0, Math.floor((wallMs - YEAR_2020_MS) / 1000)));
}

export class Outbidding {
  readonly #options: OutbiddingOptions;

  constructor(options: OutbiddingOptions) {
    this.#options = options;
  }

  /** `others`: the owners from which this node merges what it has lost. */
  run(partition: number, others: readonly string[], done: (result: Outbidden) => void): void {
    const { environment, placements, buckets } = this.#options;
    const { epoch } = placements.of(partition);
    const owners = [...others, environment.self];
    this.#askAll(owners, { kind: "outbid", partition, epoch, round: 0 }, (highest, emptied) => {
      if (highest === undefined || highest.epoch > epoch) return done("failed");
      const result = compareTerms(highest, NO_BALLOT) === 0 ? "needless" : "outbid";
      if (result === "needless" && !buckets.hasConsistent) return done(result);
      // If most owners have lost their disks, none knows the last term. Versions and lock tokens should rise all the same.
      const round = Math.max(termAfter(highest, epoch).round, roundAt(environment.clock.wallMs()));
      const raise: Outbid = { kind: "outbid", partition, epoch, round };
      this.#askAll(owners, raise, (raised) => {
        if (raised === undefined) return done("failed");
        this.#reportLoss(partition, emptied);
        done(result);
      });
    });
  }

  /** A start with an empty folder asks for no consent. So the operator is told afterwards what it may have cost (I485). */
  #reportLoss(partition: number, emptied: readonly string[]): void {
    const { environment, memberTable, placements, buckets } = this.#options;
    const owners = placements.of(partition).named.reads;
    const lost = lostMajority(owners, (name) => emptied.includes(name) || !memberTable.isCounted(name));
    if (!buckets.hasConsistent || lost?.includes(environment.self) !== true) return;
    const event = "most replicas of a partition have lost their data; its consistent keys may lack acknowledged writes";
    environment.faults.report("majority-lost", event, { partition, owners: lost });
  }

  /** Answers an owner. `instance`: the asking one. An owner that knows it as a member refuses the instance that it has replaced. */
  handle({ partition, epoch, round }: Outbid, instance: number, answer: (message: Message) => void): void {
    const { memberTable, fence, promises, placements } = this.#options;
    const refuse = (detail: string): void => answer({ kind: "failed", failure: fail("overloaded", detail).failure });
    if (memberTable.nameOf(instance) === undefined) return refuse("this member has not heard of that instance yet");
    if (!fence.serves(partition, { epoch })) return answer(fence.refusal(partition));
    promises.raise(partition, round === 0 ? NO_BALLOT : { epoch, round }, (error) => {
      if (error !== undefined) return refuse("this member could not write its promise");
      const promise = promises.of(partition);
      const isEmptied = placements.isEmptied(partition);
      answer({ kind: "outbid-said", epoch: promise.epoch, round: promise.round, isEmptied });
    });
  }

  /** `done` gets the highest of their promises, or undefined unless all have told theirs; and the owners that are emptied. */
  #askAll(
    owners: readonly string[],
    message: Outbid,
    done: (highest: Term | undefined, emptied: readonly string[]) => void,
  ): void {
    const { environment, peers, fence } = this.#options;
    const { clock, identity, self } = environment;
    const answerSelf = (answer: (reply: Message) => void): void => this.handle(message, identity.instance, answer);
    peers.gather(owners, message, clock.monotonicMs() + ANSWER_TIMEOUT_MS, answerSelf, (replies) => {
      for (const [name, reply] of replies)
        if (reply.kind === "fenced" && name !== self) fence.reconcile(name, message.partition, reply, () => {});
      const told = [...replies.values()].filter((reply) => reply.kind === "outbid-said");
      const emptied = [...replies].flatMap(([name, reply]) =>
        reply.kind === "outbid-said" && reply.isEmptied ? [name] : [],
      );
      done(told.length === owners.length ? told.sort(compareTerms).at(-1) : undefined, emptied);
    });
  }
}
