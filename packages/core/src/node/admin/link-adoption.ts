/**
 * Gives a link's buckets the settings that they have at the site which issued the invitation, unless that would lose
 * versions or break other links (I663).
 */
import { fail, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { bucketCommand } from "../../base/names.js";
import { wait, type Task } from "../../base/task.js";
import type { SiteLink } from "../../links/link.js";
import type { Greeting } from "../../links/pairing.js";
import type { Adoption, LinkedBuckets } from "../links/linked-buckets.js";
import { isBinding } from "../links/shared-settings.js";
import type { KeyLister } from "../lists/key-lister.js";
import type { LinkFacts } from "../membership/link-facts.js";
import { hasKeys, type BucketAdmin } from "./bucket-admin.js";
import type { Overview } from "./overview.js";

export interface LinkAdoptionOptions {
  readonly linkFacts: LinkFacts;
  readonly linked: LinkedBuckets;
  readonly bucketAdmin: BucketAdmin;
  readonly overview: Overview;
  readonly lister: Pick<KeyLister, "hasKeys">;
}

export class LinkAdoption {
  constructor(readonly options: LinkAdoptionOptions) {}

  /**
   * Applies the other site's settings, from its `greeting`, to the link's buckets. It checks all buckets before it
   * changes any, and must run inside an administrative change.
   */
  *adopt(link: SiteLink, greeting: Greeting): Task<Outcome<true>> {
    const { linked, linkFacts, bucketAdmin } = this.options;
    const all = linked.adoptions(link, greeting);
    const due = all.filter(({ altered }) => altered.length > 0);
    for (const adoption of due) {
      const refusal = yield* this.#refusalOf(link, adoption);
      if (refusal !== undefined) return refusal;
    }
    for (const { bucket, settings } of due) {
      const applied = yield* bucketAdmin.apply(bucket, { ...settings, isRestore: true });
      if (!applied.ok) return applied;
    }
    const sources = all.map((adoption) => adoption.sources);
    return yield* wait((done) => linkFacts.publish(link.id, "sources", sources, done));
  }

  *#refusalOf(link: SiteLink, { bucket, settings, altered, sources }: Adoption): Task<Outcome<never> | undefined> {
    const { linkFacts, lister, overview } = this.options;
    if (!altered.some(isBinding)) return undefined;
    const isOtherKind = altered.includes("ordered");
    const difference = isOtherKind
      ? `is ordered only at the ${settings.ordered ? "inviting" : "calling"} site`
      : `has conflicts "${settings.conflicts}" only at the inviting site`;
    const refuse = (advice: string): Outcome<never> =>
      fail("link-refused", `the bucket ${bucket} ${difference}${advice}`);
    const unlink = linkFacts.get(link.id) === undefined ? "" : "remove the link, ";
    const anew = `; at the calling site, export its keys, ${unlink}delete the bucket, add the link, and import them`;

    const other = linkFacts.of(bucket).find(({ id, pairing }) => id !== link.id && pairing !== undefined);
    if (other !== undefined || sources === "")
      return refuse(`, and a change would break its link ${(other ?? link).terms.name}; remove that link first`);
    if (isOtherKind && !settings.ordered) return refuse(anew);
    if (isOtherKind) {
      const has = yield* hasKeys(lister, bucket, limits.requestTimeoutMs);
      if (!has.ok) return has;
      return has.value ? refuse(`, and has keys at the other${anew}`) : undefined;
    }
    if (settings.conflicts !== "lww") return undefined;
    const page = yield* overview.listConflicts({ bucket, limit: 1, deletes: true }, limits.requestTimeoutMs);
    if (!page.ok) return page;
    const drop = `${link.sources === undefined ? "" : "remove the link and "}drop them with ${bucketCommand(bucket, "--conflicts lww")}`;
    if (page.value.total > 0)
      return refuse(`, which would destroy the siblings of the calling site; resolve them, or ${drop}`);
    if (page.value.partial)
      return fail("overloaded", `too few members have reported whether ${bucket} has siblings; try again`);
    return undefined;
  }
}
