/** Says why a link can't be made or renewed, by what this site has. */
import { fail, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { isItemsBucket, tableBucket } from "../../base/names.js";
import { operands } from "../../base/shell.js";
import type { Task } from "../../base/task.js";
import { linkLimits } from "../../links/limits.js";
import { isCalling, linkBucketsProblem, linkNameProblem, tableProblem, type SiteLink } from "../../links/link.js";
import type { Environment } from "../environment.js";
import type { KeyLister } from "../lists/key-lister.js";
import type { Buckets } from "../membership/buckets.js";
import type { FactStore } from "../membership/fact-store.js";
import type { LinkFacts } from "../membership/link-facts.js";
import type { Membership } from "../membership/membership.js";
import { FULLNESS_MAX, hasKeys } from "./bucket-admin.js";

export interface LinkChecksOptions {
  readonly environment: Environment;
  readonly facts: FactStore;
  readonly membership: Membership;
  readonly buckets: Buckets;
  readonly lister: Pick<KeyLister, "hasKeys">;
  readonly linkFacts: LinkFacts;
}

export interface WantedLink {
  readonly name: string;
  readonly buckets: readonly string[];
  readonly calls: boolean;
  readonly merge: boolean;
}

export class LinkChecks {
  constructor(readonly options: LinkChecksOptions) {}

  /** `known`: the link that has this name already. */
  *refusalOf(wanted: WantedLink, known: SiteLink | undefined): Task<Outcome<never> | undefined> {
    let refusal = namesRefusal(wanted) ?? (known ? renewalRefusal(wanted, known) : this.#siteRefusal());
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

  *#bucketRefusal(bucket: string, { calls, merge }: WantedLink): Task<Outcome<never> | undefined> {
    const { environment, buckets, linkFacts, lister } = this.options;
    if (buckets.config(bucket).consistency === "consistent")
      return refused(
        `the bucket ${bucket} is consistent, and can't be linked: each site would decide conditions and transactions alone`,
      );
    const links = linkFacts.of(bucket);
    const called = calls ? links.find(isCalling) : undefined;
    if (called !== undefined)
      return fail(
        "bucket-linked",
        `the bucket ${bucket} takes its settings from the link ${called.terms.name}, and can call only one site`,
      );
    // A bucket with keys, or with other links, may have values whose tombstones the other site has reaped (I649).
    const [mustBeUnused, mayBeTable] = [calls && !merge, links.length === 0 && this.#namesTable(bucket)];
    if (mustBeUnused && links.length > 0) return used(`${bucket} is linked`);
    if (!mustBeUnused && !mayBeTable) return undefined;
    const has = yield* hasKeys(lister, bucket, limits.requestTimeoutMs);
    if (!has.ok) return has;
    if (has.value && mustBeUnused && !environment.injectedBugs.has("remade-link-unchecked"))
      return used(`${bucket} has keys`);
    return !has.value && mayBeTable ? refused(tableProblem(bucket)) : undefined;
  }

  /** As on the command line, a bucket with the table's name goes first. */
  #namesTable(name: string): boolean {
    const configured = this.options.buckets.configured();
    const isItsBucket = (bucket: string): boolean =>
      isItemsBucket(bucket) && bucket === tableBucket(name, bucket.slice(bucket.lastIndexOf(".") + 1));
    return !configured.includes(name) && configured.some(isItsBucket);
  }
}

function namesRefusal({ name, buckets }: WantedLink): Outcome<never> | undefined {
  const table = buckets.find(isItemsBucket);
  if (table !== undefined) return refused(tableProblem(table));
  const problem = linkNameProblem(name) ?? linkBucketsProblem(buckets);
  return problem === undefined ? undefined : fail("bad-parameter", problem);
}

function renewalRefusal({ name, buckets, calls }: WantedLink, known: SiteLink): Outcome<never> | undefined {
  if (isCalling(known) === calls && known.terms.buckets.join() === buckets.join()) return undefined;
  const role = isCalling(known) ? "calls another site" : "invites another site";
  return refused(
    `the link ${name} ${role} for ${known.terms.buckets.join(", ")}; use another name, or end that link first with \`kvorum link remove ${operands(name)}\``,
  );
}

function used(what: string): Outcome<never> {
  return refused(
    `the bucket ${what} here already. With --merge, the link keeps the data of both sites, also keys that only one of them has deleted`,
  );
}

function refused(detail: string): Outcome<never> {
  return fail("link-refused", detail);
}
