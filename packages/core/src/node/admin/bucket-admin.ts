/**
 * The operator's functions for buckets: changes their settings, and deletes them. It also ends this member's deletions
 * when no member needs them any more, so that they take no space for ever (I234).
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { NO_STAMP, stampMs, type Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { isTableBucket, SYSTEM_BUCKET } from "../../base/names.js";
import type { AskFactsKept } from "../../wire/admin-messages.js";
import type { Message } from "../../wire/messages.js";
import type { BucketChange, BucketConfig, Reply } from "../api/api.js";
import { consistentProblem } from "../api/bucket-change.js";
import type { Environment } from "../environment.js";
import { alteredBy, changeRefusal, linkedRefusal } from "../links/shared-settings.js";
import type { Buckets } from "../membership/buckets.js";
import type { FactStore } from "../membership/fact-store.js";
import type { LinkFacts } from "../membership/link-facts.js";
import type { Membership } from "../membership/membership.js";
import type { KeyLister } from "../lists/key-lister.js";
import type { Peers } from "../rpc/peers.js";
import type { BucketSweeper } from "../tombstones/bucket-sweeper.js";
import type { AdminQuorum } from "./admin-quorum.js";

export interface BucketAdminOptions {
  readonly environment: Environment;
  readonly facts: FactStore;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly buckets: Buckets;
  readonly linkFacts: LinkFacts;
  readonly sweeper: BucketSweeper;
  readonly quorum: AdminQuorum;
  readonly lister: Pick<KeyLister, "hasKeys">;
}

/** How long it may take to find out that a bucket has no keys. */
const EMPTY_CHECK_MS = 5_000;
/** How many deletions one message asks about. */
const ASKED_MAX = 4_096;
/** The rest of a member's room for facts is kept for other changes, above all the removal of a dead member. */
export const FULLNESS_MAX = 0.75;
const TOO_MANY = fail(
  "overloaded",
  "this member keeps too many deletions of buckets that not all members have carried out; start or remove those that are down, or ask another",
);

export class BucketAdmin {
  readonly #options: BucketAdminOptions;
  /** The deletions that all members have carried out, and that end soon. */
  readonly #finished = new Map<string, Stamp>();
  #cancel: (() => void) | undefined;
  #isStopped = false;

  constructor(options: BucketAdminOptions) {
    this.#options = options;
  }

  start(): void {
    this.#checkSoon();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  set(bucket: string, change: BucketChange, reply: Reply<BucketConfig>): void {
    const { quorum, buckets } = this.#options;
    if (isTableBucket(bucket)) return reply(ofTable(bucket, "UpdateTable"));
    quorum.change<true>(
      (done) => this.#set(bucket, change, done),
      (outcome) => reply(outcome.ok ? ok(buckets.config(bucket)) : outcome),
    );
  }

  #set(bucket: string, change: BucketChange, done: Reply<true>): void {
    const { buckets, linkFacts } = this.#options;
    const refusal = changeRefusal(bucket, linkFacts.of(bucket), alteredBy(change, buckets.config(bucket)));
    if (refusal === undefined) this.apply(bucket, change, done);
    else done(refusal);
  }

  /** The step of {@link set} on this member, without regard to the bucket's links. */
  apply(bucket: string, change: BucketChange, done: Reply<true>): void {
    const { buckets, lister, quorum } = this.#options;
    const refusal = this.#kindRefusal(bucket, change);
    if (refusal !== undefined) return done(refusal);
    const gained = (): string => kindGained(buckets.config(bucket), change);
    if (gained() === "") return buckets.set(bucket, change, done);
    const detail = `only an empty bucket can become ${gained()}, and ${bucket} has keys; import them into a new bucket, or delete this one first`;
    lister.hasKeys(bucket, EMPTY_CHECK_MS, (hasKeys) => {
      if (hasKeys.ok && !hasKeys.value) return buckets.set(bucket, change, done);
      const refused = hasKeys.ok ? fail("kind-fixed", detail) : hasKeys;
      // Another member may have been asked for the same meanwhile. Those that know of it list no keys of the old kind any more.
      quorum.reachAll(() => (gained() === "" ? buckets.set(bucket, change, done) : done(refused)));
    });
  }

  #kindRefusal(bucket: string, change: BucketChange): Outcome<never> | undefined {
    const { buckets } = this.#options;
    const config = buckets.config(bucket);
    const isConsistent = config.consistency === "consistent";
    if (isConsistent && change.consistency === "available")
      return fail("kind-fixed", `the bucket ${bucket} is consistent, and stays so until it is deleted`);
    if (config.ordered === true && change.ordered === false)
      return fail("kind-fixed", `the bucket ${bucket} is ordered, and stays so until it is deleted`);
    const gained = kindGained(config, change);
    if (gained !== "" && bucket === SYSTEM_BUCKET)
      return fail("kind-fixed", `${SYSTEM_BUCKET} belongs to the cluster itself`);
    if (isConsistent || change.consistency === "consistent") {
      const problem = consistentProblem(bucket, config, change);
      if (problem !== undefined) return fail("bad-parameter", problem);
    }
    return undefined;
  }

  /** When this answers, members that are up show nothing of the bucket. They remove its records in the background. */
  delete(bucket: string, reply: Reply<BucketConfig>): void {
    if (bucket === SYSTEM_BUCKET)
      return reply(fail("bad-parameter", `${SYSTEM_BUCKET} belongs to the cluster itself, and can't be deleted`));
    if (this.#options.buckets.definitions.has(bucket)) return reply(ofTable(bucket, "DeleteTable"));
    this.remove(bucket, NO_STAMP, reply);
  }

  /** {@link delete} for any bucket. The deletion's stamp exceeds `floor`. */
  remove(bucket: string, floor: Stamp, reply: Reply<BucketConfig>): void {
    const { quorum, buckets, facts, linkFacts } = this.#options;
    const make = (done: Reply<true>): void => {
      const refusal = linkedRefusal(bucket, linkFacts.of(bucket), "it can't be deleted");
      if (refusal !== undefined) return done(refusal);
      if (facts.gossip.fullness > FULLNESS_MAX) return done(TOO_MANY);
      buckets.delete(bucket, Math.max(floor, quorum.newestStamp) as Stamp, done);
    };
    const made: Reply<true> = (outcome) => {
      this.#checkSoon();
      reply(outcome.ok ? ok(buckets.config(bucket)) : outcome);
    };
    // The deletion's stamp must exceed those of all members' writes, also where a clock is a little ahead.
    quorum.change(make, made, { hearsAll: true });
  }

  /** Answers another member's question. */
  handle({ deleted }: AskFactsKept, answer: (message: Message) => void): void {
    const { facts, membership, buckets, sweeper } = this.#options;
    facts.whenKept(
      () => {
        const unfinished = deleted.filter((bucket) => sweeper.isDue(bucket) || buckets.hasOutdated(bucket));
        answer({ kind: "facts-kept-said", stamp: membership.stamp(), unfinished });
      },
      () => answer({ kind: "failed", failure: fail("storage-full", "this member's disk is full").failure }),
    );
  }

  #checkSoon(): void {
    if (this.#isStopped) return;
    this.#cancel ??= this.#options.environment.clock.after(limits.reapIntervalMs, () =>
      this.#check(() => {
        this.#cancel = undefined;
        this.#checkSoon();
      }),
    );
  }

  /** Asks all members which deletions they have carried out. One that is down may still have keys, so it delays this. */
  #check(done: () => void): void {
    const { environment, peers, membership, buckets, quorum } = this.#options;
    const open = [...buckets.ownDeletions()].filter(([bucket, stamp]) => this.#finished.get(bucket) !== stamp);
    const members = membership.memberTable.members();
    const canAsk = members.every(({ name }) => membership.seemsAlive(name));
    if (open.length === 0 || !canAsk) return done();
    const asked = new Map(environment.rng.shuffle(open).slice(0, ASKED_MAX));
    const message: AskFactsKept = { kind: "facts-kept", deleted: [...asked.keys()] };
    quorum.reachAll((isReached) => {
      if (!isReached) return done();
      const names = members.map(({ name }) => name);
      const untilMs = environment.clock.monotonicMs() + limits.reapStepMs;
      const answerSelf = (answer: (message: Message) => void): void => this.handle(message, answer);
      peers.gather(names, message, untilMs, answerSelf, (replies) => {
        for (const said of replies.values())
          for (const bucket of said.kind === "facts-kept-said" ? said.unfinished : message.deleted)
            asked.delete(bucket);
        // A member that has joined meanwhile may have got old keys.
        if (membership.memberTable.members() === members) this.#endLater(asked);
        done();
      });
    });
  }

  /** Old states may still be in messages. And without the deletion, each member's clock must give higher stamps by itself. */
  #endLater(deletions: ReadonlyMap<string, Stamp>): void {
    const { environment, buckets } = this.#options;
    const { clock, settings } = environment;
    for (const [bucket, stamp] of deletions) this.#finished.set(bucket, stamp);
    clock.after(Math.max(limits.clockSkewMaxMs, 2 * settings.messageLifeMs), () => {
      for (const [bucket, stamp] of deletions) {
        if (this.#finished.get(bucket) === stamp) this.#finished.delete(bucket);
        const isPast = stampMs(stamp) + limits.clockSkewMaxMs <= clock.wallMs();
        if (isPast && !this.#isStopped) buckets.forgetDeletion(bucket, stamp);
      }
    });
  }
}

/** What the change makes of the bucket, in words; empty if its kind stays. */
function kindGained(config: BucketConfig, { consistency, ordered }: BucketChange): string {
  const isOrdering = ordered === true && config.ordered !== true;
  const isMakingConsistent = consistency === "consistent" && config.consistency !== "consistent";
  return [isOrdering && "ordered", isMakingConsistent && "consistent"].filter(Boolean).join(" and ");
}

function ofTable(bucket: string, operation: string): Outcome<never> {
  return fail("forbidden", `the bucket ${bucket} belongs to a table: use ${operation} of DynamoDB's API`);
}
