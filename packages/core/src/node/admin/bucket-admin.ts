/** The operator's functions for buckets: changes their settings, and deletes them. */
import { fail, ok, type Outcome, abridged } from "../../base/failure.js";
import { NO_STAMP, type Stamp } from "../../base/hlc.js";
import { bucketCommand, isTableBucket, SYSTEM_BUCKET, utf8Length } from "../../base/names.js";
import type { Requester } from "../../base/requester.js";
import { wait, waitFor, type Task } from "../../base/task.js";
import type { AskFactsKept } from "../../wire/admin-messages.js";
import type { Message } from "../../wire/messages.js";
import type { BucketChange, BucketConfig, BucketEdit } from "../api/api.js";
import { bucketChangeProblem, consistentProblem } from "../api/bucket-change.js";
import { alteredBy, changeRefusal, linkedRefusal } from "../links/shared-settings.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { FactStore } from "../membership/facts/fact-store.js";
import type { LinkFacts } from "../membership/link-facts.js";
import type { Membership } from "../membership/membership.js";
import type { KeyLister } from "../lists/key-lister.js";
import type { BucketSweeper } from "../tombstones/bucket-sweeper.js";
import type { AdminQuorum } from "./admin-quorum.js";
import { schemaText } from "../api/schema-setting.js";
import { SHORT_INDEXES_BYTES } from "../membership/facts/long-indexes.js";
import { hasRelease07 } from "../membership/facts/release-0.7.js";
import type { Environment } from "../environment.js";

export interface BucketAdminOptions {
  readonly environment: Pick<Environment, "primitives">;
  readonly facts: FactStore;
  readonly membership: Membership;
  readonly buckets: Buckets;
  readonly linkFacts: LinkFacts;
  readonly bucketSweeper: BucketSweeper;
  readonly quorum: AdminQuorum;
  readonly lister: Pick<KeyLister, "hasKeys">;
  readonly afterDeletion: (bucket: string, done: () => void) => void;
}

/** How long it may take to find out that a bucket has no keys. */
const EMPTY_CHECK_MS = 5_000;
const INDEXES_OF_RELEASE_07 = 8;
/**
 * The facts that one member publishes may take up only a limited number of bytes. The member deletes a bucket or adds a
 * link only while it uses at most this fraction of that limit. The rest is reserved for other changes, above all the
 * removal of a dead member.
 */
export const FULLNESS_MAX = 0.75;
const TOO_MANY = fail(
  "overloaded",
  "this member keeps too many deletions of buckets that not all members have carried out; start or remove those that are down, or ask another",
);

export class BucketAdmin {
  readonly #options: BucketAdminOptions;

  constructor(options: BucketAdminOptions) {
    this.#options = options;
  }

  *set(bucket: string, change: BucketEdit, requester?: Requester): Task<Outcome<BucketConfig>> {
    const { quorum, buckets } = this.#options;
    if (isTableBucket(bucket)) return ofTable(bucket, "UpdateTable");
    const outcome = yield* quorum.change(this.#set(bucket, change, requester), { requester });
    return outcome.ok ? ok(buckets.config(bucket)) : outcome;
  }

  *#set(bucket: string, edit: BucketEdit, requester?: Requester): Task<Outcome<true>> {
    const { buckets, linkFacts } = this.#options;
    const { parts } = edit;
    const taken = edit.ifAbsent === true ? yield* this.#takenRefusal(bucket) : undefined;
    if (taken !== undefined) return taken;
    const altered = alteredBy(buckets.wholeChangeOf(bucket, edit), buckets.config(bucket));
    const refusal = changeRefusal(bucket, linkFacts.of(bucket), altered);
    if (refusal === undefined) return yield* this.apply(bucket, edit, requester);
    if (parts?.merge === undefined || parts.mode === "set" || parts.mode === "patch") return refusal;
    // An application declares its merge rules and indexes in its code, and its client adds them to the bucket. Here a
    // link forbids that, because the bucket takes its merge rules from the other site. Refusing the whole request would
    // also refuse the indexes, which each site may choose for itself. So leave out the merge rules, and apply the rest.
    return yield* this.#set(bucket, { ...edit, parts: { ...parts, merge: undefined } }, requester);
  }

  /**
   * Validates a change of settings, and publishes it on this member. This is the local step of {@link set}, without its
   * quorum, and without checking whether a link to another site forbids the change.
   */
  *apply(bucket: string, { isRestore = false, ...asked }: BucketEdit, requester?: Requester): Task<Outcome<true>> {
    const { buckets, quorum } = this.#options;
    const { schema: old } = buckets.config(bucket);
    // A schema that is set again stays as it is stored, with the meaning that the release which accepted it gave it.
    const isSame = asked.schema && old && schemaText(asked.schema) === schemaText(old);
    const edit = isSame ? { ...asked, schema: old } : asked;
    const change = buckets.wholeChangeOf(bucket, edit);
    const problem = edit.parts && bucketChangeProblem(change);
    if (problem !== undefined) return fail("bad-parameter", problem);
    const refusal =
      this.#kindRefusal(bucket, change) ??
      this.#indexesRefusal(bucket, change) ??
      (isSame ? undefined : this.#schemaRefusal(bucket, change, isRestore)) ??
      (yield* this.#keysRefusal(bucket, change));
    // Another request may have created the bucket while this one was waiting.
    const late = (): Outcome<never> | undefined =>
      edit.ifAbsent === true && buckets.isConfigured(bucket) ? exists(bucket) : quorum.lateRefusal(requester);
    return refusal ?? (yield* wait<Outcome<true>>((done) => buckets.set(bucket, edit, done, late)));
  }

  /** Refuses to create a bucket that exists. A bucket also exists without settings, as soon as it has a key (I1757). */
  *#takenRefusal(bucket: string): Task<Outcome<never> | undefined> {
    const { buckets, lister } = this.#options;
    if (buckets.isConfigured(bucket)) return exists(bucket);
    const has = yield* hasKeys(lister, bucket, EMPTY_CHECK_MS);
    if (!has.ok) return has;
    return has.value ? exists(bucket) : undefined;
  }

  #schemaRefusal(bucket: string, { schema }: BucketChange, isRestore: boolean): Outcome<never> | undefined {
    if (!schema) return undefined;
    const { environment, facts, membership } = this.#options;
    if (bucket === SYSTEM_BUCKET) return fail("bad-parameter", `${SYSTEM_BUCKET} belongs to the cluster itself`);
    const refuse = (why: string): Outcome<never> => fail("bad-parameter", abridged(`the schema is refused: ${why}`));
    const { schemas } = environment.primitives;
    if (schemas === undefined) return refuse("this node has no validator");
    const text = schemaText(schema);
    const problem = schemas.problemOf(text, isRestore);
    if (problem !== undefined) return refuse(problem);
    const isMixed = hasRelease07(facts.gossip, membership.memberTable.ring.members);
    const unknown = isMixed ? schemas.unknownToRelease07(text) : undefined;
    if (unknown === undefined) return undefined;
    return refuse(`a member still runs 0.7.0, which cannot read its keyword "${unknown}"; upgrade all members first`);
  }

  /**
   * Returns why the secondary indexes in this change of a bucket's settings are not allowed, if they are not.
   *
   * A *local* index is searched among the items of one key, like a local secondary index in DynamoDB. It therefore
   * requires an ordered bucket, where a key has many items. Checking that when the index is set is enough, because a
   * bucket stays ordered until it is deleted.
   */
  #indexesRefusal(bucket: string, { indexes, ordered, consistency }: BucketChange): Outcome<never> | undefined {
    const { buckets, facts, membership } = this.#options;
    const named = Object.entries(indexes ?? {});
    if (named.length === 0) return undefined;
    if (bucket === SYSTEM_BUCKET)
      return fail("bad-parameter", `${SYSTEM_BUCKET} belongs to the cluster itself, and has no indexes`);
    const [local] = named.find(([, index]) => index.local === true) ?? [];
    if (local !== undefined && ordered !== true && buckets.config(bucket).ordered !== true) {
      const detail = `the index ${local} is local, which needs an ordered bucket; set ordered in the same change, or run ${bucketCommand(bucket, "--ordered")} while ${bucket} is empty`;
      return fail("bad-parameter", detail);
    }
    const [unique] = named.find(([, index]) => index.unique === true) ?? [];
    if (unique !== undefined && consistency !== "consistent" && buckets.config(bucket).consistency !== "consistent") {
      const detail = `the index ${unique} is unique, which needs a consistent bucket: documents accept every write, also on both sides of a partition; run ${bucketCommand(bucket, "--consistent")} while ${bucket} is empty`;
      return fail("bad-parameter", detail);
    }
    const isNew =
      named.length > INDEXES_OF_RELEASE_07 ||
      utf8Length(JSON.stringify(indexes)) > SHORT_INDEXES_BYTES ||
      named.some(([, index]) => index.words !== undefined || index.unique !== undefined);
    if (!isNew || !hasRelease07(facts.gossip, membership.memberTable.ring.members)) return undefined;
    const detail = `a member still runs 0.7.0, which knows neither words nor unique, and at most ${INDEXES_OF_RELEASE_07} indexes of ${SHORT_INDEXES_BYTES} bytes together; upgrade all members first`;
    return fail("bad-parameter", detail);
  }

  /** Refuses a change that makes a bucket strongly consistent or ordered, unless the bucket is empty (I355). */
  *#keysRefusal(bucket: string, change: BucketChange): Task<Outcome<never> | undefined> {
    const { buckets, lister, quorum } = this.#options;
    const gained = kindGained(buckets.config(bucket), change);
    if (gained === "") return undefined;
    const has = yield* hasKeys(lister, bucket, EMPTY_CHECK_MS);
    if (has.ok && !has.value) return undefined;
    // The bucket has keys, or the check for keys has failed, so it must not be made strongly consistent or ordered. But
    // another member may have done exactly that meanwhile, in which case the request can succeed. So exchange facts
    // with all members before refusing it. That would also explain a failed check: a member that knows the bucket to be
    // strongly consistent or ordered no longer lists it as a plain bucket.
    yield* quorum.reachAll();
    if (kindGained(buckets.config(bucket), change) === "") return undefined;
    const detail = `only an empty bucket can become ${gained}, and ${bucket} has keys; import them into a new bucket, or delete this one first`;
    return has.ok ? fail("kind-fixed", detail) : has;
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

  /**
   * Deletes a bucket. When this returns, no member that is up shows any of its keys. The members remove its records in
   * the background.
   */
  *delete(bucket: string, requester?: Requester): Task<Outcome<BucketConfig>> {
    if (bucket === SYSTEM_BUCKET)
      return fail("bad-parameter", `${SYSTEM_BUCKET} belongs to the cluster itself, and can't be deleted`);
    if (this.#options.buckets.definitions.has(bucket)) return ofTable(bucket, "DeleteTable");
    return yield* this.remove(bucket, NO_STAMP, requester);
  }

  /**
   * Deletes a bucket like {@link delete}, but also accepts a bucket that stores a table of the DynamoDB API. The
   * deletion hides everything with an earlier timestamp than its own, which is chosen to be above `floor`. For a table,
   * `floor` is the revision of its definition, a timestamp, so that the deletion hides the definition too.
   */
  *remove(bucket: string, floor: Stamp, requester?: Requester): Task<Outcome<BucketConfig>> {
    const { quorum, buckets, afterDeletion } = this.#options;
    // Before deleting the bucket, exchange facts with all members (`hearsAll`), whose responses include the time of
    // their clocks. The deletion hides only what has an earlier timestamp, so its own must exceed those of all their
    // writes, even where a clock is slightly ahead.
    const outcome = yield* quorum.change(this.#publishDeletion(bucket, floor, requester), {
      hearsAll: true,
      requester,
    });
    if (!outcome.ok) return outcome;
    const config = buckets.config(bucket);
    yield* waitFor(`the members' servers to forget ${bucket}`, (done) => afterDeletion(bucket, done));
    return ok(config);
  }

  *#publishDeletion(bucket: string, floor: Stamp, requester?: Requester): Task<Outcome<true>> {
    const { quorum, buckets, facts, linkFacts } = this.#options;
    const refusal = linkedRefusal(bucket, linkFacts.of(bucket), "it can't be deleted");
    if (refusal !== undefined) return refusal;
    if (facts.gossip.fullness > FULLNESS_MAX) return TOO_MANY;
    const above = Math.max(floor, quorum.newestStamp) as Stamp;
    return yield* wait((done) => buckets.delete(bucket, above, done, () => quorum.lateRefusal(requester)));
  }

  /**
   * Handles another member's `facts-kept` request. It responds once this member's facts are on its disk, and says which
   * of the `deleted` buckets still have records or old settings here.
   */
  handle({ deleted }: AskFactsKept, answer: (message: Message) => void): void {
    const { facts, membership, buckets, bucketSweeper } = this.#options;
    facts.whenKept(
      () => {
        const unfinished = deleted.filter((bucket) => bucketSweeper.isDue(bucket) || buckets.hasOutdated(bucket));
        answer({ kind: "facts-kept-said", stamp: membership.stamp(), unfinished });
      },
      () => answer({ kind: "failed", failure: fail("storage-full", "this member's disk is full").failure }),
    );
  }
}

export function hasKeys(lister: Pick<KeyLister, "hasKeys">, bucket: string, timeoutMs: number): Task<Outcome<boolean>> {
  return waitFor(`the owners to tell whether ${bucket} has keys`, (done) => lister.hasKeys(bucket, timeoutMs, done));
}

/**
 * The properties that the change newly gives the bucket, as text for a message: "ordered", "consistent", or both. Empty
 * if it gives neither.
 */
function kindGained(config: BucketConfig, { consistency, ordered }: BucketChange): string {
  const isOrdering = ordered === true && config.ordered !== true;
  const isMakingConsistent = consistency === "consistent" && config.consistency !== "consistent";
  return [isOrdering && "ordered", isMakingConsistent && "consistent"].filter(Boolean).join(" and ");
}

function exists(bucket: string): Outcome<never> {
  return fail("exists", `the bucket ${bucket} already exists`);
}

function ofTable(bucket: string, operation: string): Outcome<never> {
  return fail("forbidden", `the bucket ${bucket} belongs to a table: use ${operation} in the DynamoDB API`);
}
