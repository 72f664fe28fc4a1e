/** Gives a link's buckets the settings of the inviting site, unless that would lose versions or break other links (I663). */
import { fail, ok } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { bucketCommand } from "../../base/names.js";
import { inSeries } from "../../base/repeat.js";
import type { SiteLink } from "../../links/link.js";
import type { Greeting } from "../../links/pairing.js";
import type { Reply } from "../api/api.js";
import type { Adoption, LinkedBuckets } from "../links/linked-buckets.js";
import { isBinding } from "../links/shared-settings.js";
import type { KeyLister } from "../lists/key-lister.js";
import type { LinkFacts } from "../membership/link-facts.js";
import type { BucketAdmin } from "./bucket-admin.js";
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

  /** Must run inside an administrative change. It checks all buckets before it changes one. */
  adopt(link: SiteLink, greeting: Greeting, reply: Reply<true>): void {
    const { linked, linkFacts, bucketAdmin } = this.options;
    const all = linked.adoptions(link, greeting);
    const due = all.filter(({ altered }) => altered.length > 0);
    const then =
      (next: () => void): Reply<true> =>
      (outcome) =>
        outcome.ok ? next() : reply(outcome);
    const note = (): void =>
      linkFacts.publish(
        link.id,
        "sources",
        all.map(({ sources }) => sources),
        reply,
      );
    const apply = (): void =>
      inSeries(due, ({ bucket, settings }, next) => bucketAdmin.apply(bucket, settings, then(next)), note);
    inSeries(due, (each, next) => this.#check(link, each, then(next)), apply);
  }

  #check(link: SiteLink, { bucket, settings, altered, sources }: Adoption, done: Reply<true>): void {
    const { linkFacts, lister, overview } = this.options;
    if (!altered.some(isBinding)) return done(ok(true));
    const isOtherKind = altered.includes("ordered");
    const difference = isOtherKind
      ? `is ordered only at the ${settings.ordered ? "inviting" : "calling"} site`
      : `has conflicts "${settings.conflicts}" only at the inviting site`;
    const refuse = (advice: string): void => done(fail("link-refused", `the bucket ${bucket} ${difference}${advice}`));
    const unlink = linkFacts.get(link.id) === undefined ? "" : "remove the link, ";
    const anew = `; at the calling site, export its keys, ${unlink}delete the bucket, add the link, and import them`;

    const other = linkFacts.of(bucket).find(({ id, pairing }) => id !== link.id && pairing !== undefined);
    if (other !== undefined || sources === "")
      return refuse(`, and a change would break its link ${(other ?? link).terms.name}; remove that link first`);
    if (isOtherKind && !settings.ordered) return refuse(anew);
    if (isOtherKind)
      return lister.hasKeys(bucket, limits.requestTimeoutMs, (has) =>
        has.ok ? (has.value ? refuse(`, and has keys at the other${anew}`) : done(ok(true))) : done(has),
      );
    if (settings.conflicts !== "lww") return done(ok(true));
    overview.listConflicts({ bucket, limit: 1, deletes: true }, limits.requestTimeoutMs, (page) => {
      if (!page.ok) return done(page);
      const drop = `${link.sources === undefined ? "" : "remove the link and "}drop them with ${bucketCommand(bucket, "--conflicts lww")}`;
      if (page.value.total > 0)
        refuse(`, which would destroy the siblings of the calling site; resolve them, or ${drop}`);
      else if (page.value.partial)
        done(fail("overloaded", `too few members have told whether ${bucket} has siblings; try again`));
      else done(ok(true));
    });
  }
}
