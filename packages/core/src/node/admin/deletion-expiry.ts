/**
 * The deletion of a bucket is a gossiped fact that hides the bucket's older versions. The member that published it
 * withdraws it once no member needs it any more, so that deletions do not take up space forever (I234).
 */
import { stampMs, type Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { IDLE, noteFailure, sleep, type Task } from "../../base/task.js";
import type { AskFactsKept } from "../../wire/admin-messages.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { AdminQuorum } from "./admin-quorum.js";
import { askMembers, type Members } from "./ask-members.js";
import type { BucketAdmin } from "./bucket-admin.js";

export interface DeletionExpiryOptions extends Members {
  readonly buckets: Buckets;
  readonly quorum: AdminQuorum;
  readonly bucketAdmin: Pick<BucketAdmin, "handle">;
}

/** The timestamps of bucket deletions, keyed by bucket name. */
type Deletions = ReadonlyMap<string, Stamp>;

/**
 * A member asks the others whether they have removed all records of certain deleted buckets. One message names at most
 * this many buckets.
 */
const ASKED_MAX = 4_096;

export class DeletionExpiry {
  /**
   * The bucket deletions, with their timestamps, for which all members have removed the bucket's records. The gossiped
   * facts that announce these deletions are about to be withdrawn.
   */
  readonly #finished = new Map<string, Stamp>();

  constructor(private readonly options: DeletionExpiryOptions) {}

  start(scope: Scope): void {
    scope.start(this.#run(scope));
  }

  *#run(scope: Scope): Task {
    for (;;) {
      yield* sleep(this.options.environment.clock, limits.reapIntervalMs, IDLE);
      this.options.buckets.forgetOldDeletions();
      const finished = yield* this.#findFinished();
      if (typeof finished === "string") yield* noteFailure(finished);
      else if (finished !== undefined) scope.start(this.#withdraw(finished));
    }
  }

  /**
   * Finds out which of the bucket deletions that this member has published are complete, so that no member has records
   * of the bucket any more. It asks all members, and returns the deletions that every one of them has carried out.
   * Returns a string with the reason if that cannot be determined now, and undefined if there is no deletion to ask
   * about.
   */
  *#findFinished(): Task<Deletions | string | undefined> {
    const { environment, membership, buckets, quorum, bucketAdmin } = this.options;
    const open = [...buckets.ownDeletions()].filter(([bucket, stamp]) => this.#finished.get(bucket) !== stamp);
    if (open.length === 0) return undefined;
    const members = membership.memberTable.members();
    const absent = members.find(({ name }) => !membership.seemsAlive(name));
    if (absent !== undefined) return `${absent.name} cannot be asked, and may still have keys of a deleted bucket`;

    const asked = new Map(environment.rng.shuffle(open).slice(0, ASKED_MAX));
    if (!(yield* quorum.reachAll())) return "not all members have confirmed that they know the deletions";

    const message: AskFactsKept = { kind: "facts-kept", deleted: [...asked.keys()] };
    const names = members.map(({ name }) => name);
    const replies = yield* askMembers(this.options, names, message, limits.reapStepMs, (answer) =>
      bucketAdmin.handle(message, answer),
    );
    for (const said of replies.values())
      for (const bucket of said.kind === "facts-kept-said" ? said.unfinished : message.deleted) asked.delete(bucket);
    // The members have just been asked whether they still have records of the deleted buckets. If a new member has
    // joined while they were responding, the result is void: that member was not asked, and may have received such
    // records.
    return membership.memberTable.members() === members ? asked : "the membership has changed during the round";
  }

  /**
   * Withdraws the gossiped facts that announce these bucket deletions, after all members have removed the buckets'
   * records.
   *
   * Such a fact hides every state of the bucket from before the deletion. Messages in transit may still carry such
   * states, so this first waits until those messages have expired. It also requires that every member's clock has
   * passed the deletion's timestamp, because without the fact, nothing else gives new writes a later timestamp than the
   * deletion.
   */
  *#withdraw(deletions: Deletions): Task {
    const { environment, buckets } = this.options;
    const { clock, settings } = environment;
    for (const [bucket, stamp] of deletions) this.#finished.set(bucket, stamp);
    yield* sleep(clock, Math.max(limits.clockSkewMaxMs, 2 * settings.messageLifeMs), "old messages to expire");
    for (const [bucket, stamp] of deletions) {
      if (this.#finished.get(bucket) === stamp) this.#finished.delete(bucket);
      if (stampMs(stamp) + limits.clockSkewMaxMs <= clock.wallMs()) buckets.endDeletion(bucket, stamp);
    }
  }
}
