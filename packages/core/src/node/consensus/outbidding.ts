/**
 * Lets an owner that has lost data end all terms in which it may have voted (I361). This is called *outbidding*.
 *
 * Copying the other owners' states is not enough. A proposal for which this node voted before the loss may still be on
 * its way to another owner. It could be chosen after the copy, and this node would lack it. So the node asks every
 * other owner for its promise, and makes all of them store a higher one, after which they reject such a proposal. From
 * then on, their states include everything that the lost votes can have helped to choose.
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
import type { SubscriptionFacts } from "../membership/subscription-facts.js";
import type { Peers } from "../rpc/peers.js";
import type { Promises } from "./promises.js";

/**
 * An owner that has lost data copies the partition from the other owners, and ends all its earlier terms by making
 * every owner store a higher promise. This is the result of trying to end them:
 *
 * - `outbid`: the terms have ended. Until that moment they could still commit writes, so anything that this node had
 *   copied earlier may be out of date.
 * - `needless`: no owner had promised anything, so there cannot have been any votes.
 * - `failed`: an owner did not respond, or has a different assignment.
 */
export type Outbidden = "outbid" | "needless" | "failed";

export interface OutbiddingOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly memberTable: Pick<MemberTable, "instanceOf" | "nameOf" | "isCounted">;
  readonly placements: Pick<Placements, "of" | "isEmptied">;
  readonly buckets: Pick<Buckets, "hasConsistent">;
  readonly subscriptionFacts: Pick<SubscriptionFacts, "isEmpty" | "reportLostMajority">;
  readonly fence: Fence;
  readonly promises: Promises;
}

const ANSWER_TIMEOUT_MS = 2_000;
const YEAR_2020_MS = 1_577_836_800_000;

/**
 * Within one epoch of a partition, terms are ordered by a number, their `round`. This derives such a number from the
 * clock: the seconds since 2020. New terms begin much less often than once a second, so the result is higher than the
 * number of every term so far. It is capped, so that a clock that is far ahead still leaves room for later terms.
 */
export function roundAt(wallMs: number): number {
  return Math.min(2 ** 31, Math.max(0, Math.floor((wallMs - YEAR_2020_MS) / 1000)));
}

export class Outbidding {
  readonly #options: OutbiddingOptions;

  constructor(options: OutbiddingOptions) {
    this.#options = options;
  }

  /**
   * Ends all earlier terms of a partition: asks each owner for its promise, and then makes all of them store a higher
   * one. `others` are the other owners, from which this node copies the data that it has lost.
   */
  run(partition: number, others: readonly string[], done: (result: Outbidden) => void): void {
    const { environment, placements, buckets, subscriptionFacts } = this.#options;
    const { epoch } = placements.of(partition);
    const owners = [...others, environment.self];
    this.#askAll(owners, { kind: "outbid", partition, epoch, round: 0 }, (highest, emptied) => {
      if (highest === undefined || highest.epoch > epoch) return done("failed");
      const result = compareTerms(highest, NO_BALLOT) === 0 ? "needless" : "outbid";
      if (result === "needless" && !buckets.hasConsistent && subscriptionFacts.isEmpty) return done(result);
      // Choose the number (`round`) of the term that all owners are to promise. It should exceed all earlier terms, but
      // if most owners have lost their disks, none may remember the last one. So it is also derived from the clock.
      // Keys' versions, which locks use as fencing tokens, contain the term, and so keep increasing.
      const round = Math.max(termAfter(highest, epoch).round, roundAt(environment.clock.wallMs()));
      const raise: Outbid = { kind: "outbid", partition, epoch, round };
      this.#askAll(owners, raise, (raised) => {
        if (raised === undefined) return done("failed");
        this.#reportLoss(partition, emptied);
        done(result);
      });
    });
  }

  /**
   * Alerts the operator (with the fault `majority-lost`) if most of a partition's owners, including this node, have
   * lost their data. Acknowledged writes to its registers may then be gone. A node with an empty data directory resumes
   * its role without asking anyone whether that loss is acceptable, so the operator must be told afterwards (I485).
   */
  #reportLoss(partition: number, emptied: readonly string[]): void {
    const { environment, memberTable, placements, buckets } = this.#options;
    const owners = placements.of(partition).named.reads;
    const lost = lostMajority(owners, (name) => emptied.includes(name) || !memberTable.isCounted(name));
    if (lost?.includes(environment.self) !== true) return;
    this.#options.subscriptionFacts.reportLostMajority();
    if (!buckets.hasConsistent) return;
    const event = "most replicas of a partition have lost their data; its consistent keys may lack acknowledged writes";
    environment.faults.report("majority-lost", event, { partition, owners: lost });
  }

  /**
   * Handles a request from an owner that has lost data, and wants to end the partition's earlier terms. If `round` is
   * 0, this node only reports its promise. Otherwise it first raises its promise to the term with that number.
   *
   * `instance` is the requester's instance id, which is new if it has replaced a member of the same name. The request
   * is refused until this node knows that instance as a member. Until then it would still accept messages from the
   * replaced instance, which could thus go on taking part in consensus.
   */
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

  /**
   * Sends an `outbid` message to all `owners` of a partition. It asks each to report its consensus promise, after first
   * raising that promise to the term in the message, unless the message's `round` is 0.
   *
   * `done` gets the highest of the reported promises, or undefined unless every owner has reported one. It also gets
   * the names of the owners that say they have lost their data for the partition.
   */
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
