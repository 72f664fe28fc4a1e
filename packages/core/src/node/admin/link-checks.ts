/** Checks whether a link to another site can be created or renewed, given this site's buckets and its other links. */
import { fail, type Outcome } from "../../base/failure.js";
import { NO_STAMP } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { bucketCommand, isItemsBucket, tableBucket } from "../../base/names.js";
import { operands } from "../../base/shell.js";
import { sleep, type Task } from "../../base/task.js";
import { linkLimits } from "../../links/limits.js";
import {
  COPY_ANEW,
  isCalling,
  linkBucketsProblem,
  linkNameProblem,
  tableProblem,
  widerProblem,
  type SiteLink,
} from "../../links/link.js";
import { coverageText, isSameNarrowing, linkPrefixProblem, type Narrowing } from "../../links/narrowing.js";
import type { Environment } from "../environment.js";
import type { KeyLister } from "../lists/key-lister.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { FactStore } from "../membership/facts/fact-store.js";
import type { LinkFacts } from "../membership/link-facts.js";
import type { Membership } from "../membership/membership.js";
import type { AdminQuorum } from "./admin-quorum.js";
import { FULLNESS_MAX, hasKeys } from "./bucket-admin.js";
import { DEAD_TOPIC, type ApiReports } from "./api-reports.js";

export interface LinkChecksOptions {
  readonly environment: Environment;
  readonly facts: FactStore;
  readonly membership: Membership;
  readonly buckets: Buckets;
  readonly lister: Pick<KeyLister, "hasKeys">;
  readonly linkFacts: LinkFacts;
  readonly quorum: AdminQuorum;
  readonly apiReports: ApiReports;
}

export interface WantedLink extends Narrowing {
  readonly name: string;
  readonly buckets: readonly string[];
  readonly calls: boolean;
  readonly merge: boolean;
}

export const NO_READ_ONLY_MERGE = refused(
  `a read-only link can't merge, because nothing goes to the inviting site; to copy that site again, ${COPY_ANEW}`,
);
const COUNTING = { attempts: 20, pauseMs: 100 };

export class LinkChecks {
  constructor(readonly options: LinkChecksOptions) {}

  /**
   * Returns why the wanted link cannot be created or renewed, or undefined if it can. `known` is the existing link of
   * the same name, if any.
   */
  *refusalOf(wanted: WantedLink, known: SiteLink | undefined): Task<Outcome<never> | undefined> {
    let refusal = namesRefusal(wanted) ?? (known ? renewalRefusal(wanted, known) : this.#siteRefusal());
    if (wanted.readOnly && wanted.merge) refusal ??= NO_READ_ONLY_MERGE;
    for (const bucket of known ? [] : wanted.buckets) refusal ??= yield* this.#bucketRefusal(bucket, wanted);
    return refusal;
  }

  #siteRefusal(): Outcome<never> | undefined {
    const { linkFacts, facts } = this.options;
    if (linkFacts.all().length >= linkLimits.linksMax)
      return refused(`a cluster has at most ${linkLimits.linksMax} links`);
    if (facts.gossip.fullness <= FULLNESS_MAX) return undefined;
    return fail("overloaded", "this member has no room for further links; ask another");
  }

  *#bucketRefusal(bucket: string, wanted: WantedLink): Task<Outcome<never> | undefined> {
    const { buckets, linkFacts, lister } = this.options;
    const { calls, merge } = wanted;
    if (buckets.config(bucket).consistency === "consistent")
      return refused(
        `the bucket ${bucket} is consistent, and can't be linked: each site would evaluate conditions and ` +
          "transactions on its own",
      );
    const links = linkFacts.of(bucket);
    const called = calls ? links.find(isCalling) : undefined;
    if (called !== undefined)
      return fail(
        "bucket-linked",
        `the bucket ${bucket} takes its settings from the link ${called.terms.name}, and can call only one site`,
      );
    const [wider] = links.flatMap((link) => {
      if (isCalling(link) === calls) return [];
      return (calls ? widerProblem(bucket, link.terms, wanted) : widerProblem(bucket, wanted, link.terms)) ?? [];
    });
    if (wider !== undefined) return refused(wider);
    // At the site that opens the connections, the bucket must have no keys and no other links, unless the operator has
    // asked to merge the data of both sites (`merge`). A bucket that is in use already may hold values that the other
    // site has deleted, and whose tombstones that site has already removed. The link would bring those values back
    // (I649).
    const mustBeUnused = calls && !merge;
    const mayBeTable = links.length === 0 && this.#namesTable(bucket);
    if (mustBeUnused && links.length > 0) return used(bucket, "is linked", wanted);
    if (!mustBeUnused && !mayBeTable) return undefined;
    const has = yield* hasKeys(lister, bucket, limits.requestTimeoutMs);
    if (!has.ok) return has;
    if (has.value && mustBeUnused) return used(bucket, "has keys", wanted);
    if (calls && wanted.readOnly && (yield* this.#hasDead(bucket))) return used(bucket, "has tombstones", wanted);
    return !has.value && mayBeTable ? refused(tableProblem(bucket)) : undefined;
  }

  /**
   * Whether any member has tombstones or expired values in the bucket. If so, the bucket cannot become the receiving
   * end of a read-only link. A tombstone that is left from the bucket's earlier contents would hide the other site's
   * value at this site. A read-only link sends nothing back, so the two sites would differ permanently.
   */
  *#hasDead(bucket: string): Task<boolean> {
    const { environment, buckets, apiReports } = this.options;
    // A bucket that was just deleted counts as having no tombstones. They are removed with the bucket's other records,
    // and the new link waits until that is complete.
    if (buckets.deletedAt(bucket) !== NO_STAMP) return false;
    for (let attempt = 1; ; attempt++) {
      const reports = [...(yield* apiReports.gather(DEAD_TOPIC + bucket, limits.requestTimeoutMs)).values()];
      if (!reports.includes("null") || attempt === COUNTING.attempts) return reports.includes("true");
      yield* sleep(environment.clock, COUNTING.pauseMs, "the members to count their keys");
    }
  }

  /**
   * Whether `name` refers to a table of the DynamoDB API rather than a bucket. As on the command line, a configured
   * bucket of the same name takes precedence.
   */
  #namesTable(name: string): boolean {
    const configured = this.options.buckets.configured();
    const isItsBucket = (bucket: string): boolean =>
      isItemsBucket(bucket) && bucket === tableBucket(name, bucket.slice(bucket.lastIndexOf(".") + 1));
    return !configured.includes(name) && configured.some(isItsBucket);
  }
}

function namesRefusal({ name, buckets, prefix }: WantedLink): Outcome<never> | undefined {
  const table = buckets.find(isItemsBucket);
  if (table !== undefined) return refused(tableProblem(table));
  const problem = linkNameProblem(name) ?? linkBucketsProblem(buckets) ?? linkPrefixProblem(prefix);
  return problem === undefined ? undefined : fail("bad-parameter", problem);
}

function renewalRefusal(wanted: WantedLink, known: SiteLink): Outcome<never> | undefined {
  const { name, buckets, calls } = wanted;
  const { terms } = known;
  if (isCalling(known) === calls && terms.buckets.join() === buckets.join() && isSameNarrowing(terms, wanted))
    return undefined;
  const role = isCalling(known) ? "calls another site" : "invites another site";
  return refused(
    `the link ${name} ${role} for ${coverageText(terms)}; use another name, or end that link first with \`kvorum link remove ${operands(name)}\``,
  );
}

function used(bucket: string, how: string, { prefix, readOnly }: Narrowing): Outcome<never> {
  const outside = prefix && ". Keys outside its prefix stay at this site, where they can be read but not changed";
  const advice = readOnly
    ? `A read-only link needs an unused bucket; export what you need, and run ${bucketCommand(bucket, "--delete")}`
    : `With --merge, the link keeps the data of both sites, also keys that only one of them has deleted${outside}`;
  return refused(`the bucket ${bucket} ${how} here already. ${advice}`);
}

function refused(detail: string): Outcome<never> {
  return fail("link-refused", detail);
}
