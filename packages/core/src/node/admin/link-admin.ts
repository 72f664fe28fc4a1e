/** The operator's functions for links. All entrances use them, so they check all arguments. */
import { tokenIdOf } from "../../access/token.js";
import { Writer } from "../../base/bytes.js";
import { durationText } from "../../base/duration-text.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import type { Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { quote } from "../../base/names.js";
import { inSeries } from "../../base/repeat.js";
import { linkLimits } from "../../links/limits.js";
import { isCalling, linkBucketsProblem, linkNameProblem, type LinkTerms, type SiteLink } from "../../links/link.js";
import type { Reply } from "../api/api.js";
import type { Invitation, LinkAdminApi, LinkOrder, LinkView } from "../api/links.js";
import type { Environment } from "../environment.js";
import type { Links } from "../links/links.js";
import type { LinkReports } from "../links/reports.js";
import type { SavedPositions } from "../links/saved-positions.js";
import type { KeyLister } from "../lists/key-lister.js";
import type { Buckets } from "../membership/buckets.js";
import type { LinkFacts } from "../membership/link-facts.js";
import type { Membership } from "../membership/membership.js";
import type { Releases } from "../membership/releases.js";
import type { AdminQuorum } from "./admin-quorum.js";

export interface LinkAdminOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly releases: Releases;
  readonly buckets: Buckets;
  readonly quorum: AdminQuorum;
  readonly lister: Pick<KeyLister, "hasKeys">;
  readonly linkFacts: LinkFacts;
  readonly links: Links;
  readonly reports: LinkReports;
  readonly positions: SavedPositions;
}

const NEW_TERMS = { to: "", insecure: false, keepDeletesMs: linkLimits.keepDeletesMs, mergeAt: 0, resyncs: 0 };

export class LinkAdmin implements LinkAdminApi {
  constructor(readonly options: LinkAdminOptions) {}

  invite(name: string, { buckets: named, token, keepDeletesMs }: Invitation, reply: Reply<LinkView>): void {
    const { environment, links } = this.options;
    const leastMs = environment.settings.keepDeletesMinMs;
    if (keepDeletesMs !== undefined && !(Number.isSafeInteger(keepDeletesMs) && keepDeletesMs >= leastMs))
      return reply(fail("bad-parameter", `a link keeps deletes for at least ${durationText(leastMs)}`));
    const buckets = [...new Set(named)].sort();
    this.#change(name, reply, (known, done) => {
      const refusal = this.#refusal(name, known, buckets, false);
      if (refusal !== undefined) return done(refusal);
      const terms = {
        ...(known?.terms ?? NEW_TERMS),
        name,
        buckets,
        secret: links.secretOf(token, false),
        tokenAt: this.#stamp(known),
      };
      this.#publish(
        known?.id ?? this.#newId(),
        { ...terms, keepDeletesMs: keepDeletesMs ?? terms.keepDeletesMs },
        done,
      );
    });
  }

  add(name: string, given: LinkOrder, reply: Reply<LinkView>): void {
    const target = this.options.links.checkTarget({ ca: undefined, ...given });
    if (!target.ok) return reply(target);
    const order = { ...given, ...target.value };
    const problem = linkNameProblem(name) ?? orderProblem(order);
    if (problem !== undefined) return reply(fail("bad-parameter", problem));
    if (order.buckets !== undefined) return this.#add(name, order, order.buckets, reply);
    let failure: Outcome<never> | undefined;
    const ask = (to: string, next: () => void): void =>
      this.options.links.probe({ ...target.value, to }, (greeting) => {
        if (greeting.ok)
          return this.#add(
            name,
            order,
            greeting.value.buckets.map((bucket) => bucket.name),
            reply,
          );
        failure ??= greeting;
        next();
      });
    inSeries(order.to.split(","), ask, () => reply(failure as Outcome<never>));
  }

  #add(
    name: string,
    { to, token, ca = "", insecure = false, merge = false, forbids }: LinkOrder,
    named: readonly string[],
    reply: Reply<LinkView>,
  ): void {
    const denial = forbids?.(named);
    if (denial !== undefined) return reply(fail("forbidden", denial));
    const { links, linkFacts } = this.options;
    const [buckets, secret] = [[...new Set(named)].sort(), links.secretOf(token, true)];
    this.#change(name, reply, (known, done) => {
      const refusal = this.#refusal(name, known, buckets, true);
      if (refusal !== undefined) return done(refusal);
      const isSameWay = known?.terms.to === to && known.terms.insecure === insecure && (known.ca ?? "") === ca;
      if (isSameWay && known.terms.secret === secret && !merge) return done(ok(true));
      const [id, tokenAt] = [known?.id ?? this.#newId(), this.#stamp(known)];
      const terms = {
        ...(known?.terms ?? NEW_TERMS),
        name,
        buckets,
        to,
        insecure,
        secret,
        tokenAt,
        ...(merge && { mergeAt: tokenAt }),
      };
      this.#ifUnused(known !== undefined || merge ? [] : buckets, done, () =>
        linkFacts.publish(id, "ca", ca, (kept) => (kept.ok ? this.#publish(id, terms, done) : done(kept))),
      );
    });
  }

  resync(name: string, merge: boolean, reply: Reply<LinkView>): void {
    const { reports, links } = this.options;
    this.#change(name, reply, (known, done) => {
      if (known === undefined) return done(unknown(name));
      const { state, reason } = reports.view(known);
      if ((state === "diverged" && !merge) || (isCalling(known) && links.tokenOf(known) === undefined))
        return done(fail("link-refused", reason));
      const change = merge ? { mergeAt: this.#stamp(known) } : { resyncs: known.terms.resyncs + 1 };
      this.#publish(known.id, { ...known.terms, ...change }, done);
    });
  }

  /** This revokes a token, so the members that can be reached apply it also without a majority. */
  remove(name: string, reply: Reply<true>): void {
    const { quorum, linkFacts, positions } = this.options;
    const make = (done: Reply<true>): void => {
      const found = this.#named(name);
      const end = (link: SiteLink, next: () => void): void =>
        linkFacts.publish(link.id, "removed", true, (kept) => {
          if (!kept.ok) return done(kept);
          positions.update(
            link,
            () => undefined,
            () => {},
          );
          next();
        });
      inSeries(found, end, () => done(found.length > 0 ? ok(true) : unknown(name)));
    };
    quorum.change(make, reply, { isUrgent: true });
  }

  #change(name: string, reply: Reply<LinkView>, make: (known: SiteLink | undefined, done: Reply<true>) => void): void {
    const { quorum, reports } = this.options;
    quorum.change<true>(
      (done) => make(this.#named(name)[0], done),
      (outcome) => {
        const [link] = this.#named(name);
        reply(outcome.ok ? (link === undefined ? unknown(name) : ok(reports.view(link))) : outcome);
      },
    );
  }

  #refusal(
    name: string,
    known: SiteLink | undefined,
    named: readonly string[],
    calls: boolean,
  ): Outcome<never> | undefined {
    const { releases, buckets, linkFacts } = this.options;
    const problem = linkNameProblem(name) ?? linkBucketsProblem(named);
    if (problem !== undefined) return fail("bad-parameter", problem);
    if (!releases.areAllCurrent) return fail("link-refused", "links need release 0.3 or later on every member");
    if (known !== undefined) {
      if (isCalling(known) === calls && known.terms.buckets.join() === named.join()) return undefined;
      const role = isCalling(known) ? "calls another site" : "invites another site";
      return fail("link-refused", `the link ${name} ${role} for ${known.terms.buckets.join(", ")}; use another name`);
    }
    if (linkFacts.all().length >= linkLimits.linksMax)
      return fail("link-refused", `a cluster has at most ${linkLimits.linksMax} links`);
    for (const bucket of named) {
      if (buckets.config(bucket).consistency === "consistent")
        return fail(
          "link-refused",
          `the bucket ${bucket} is consistent, and can't be linked: each site would decide conditions and transactions alone`,
        );
      const other = calls ? linkFacts.of(bucket).find(isCalling) : undefined;
      if (other !== undefined)
        return fail(
          "bucket-linked",
          `the bucket ${bucket} takes its settings from the link ${other.terms.name}, and can call only one site`,
        );
    }
    return undefined;
  }

  /** A bucket with keys, or with other links, may have values whose tombstones the other site has reaped (I649). */
  #ifUnused(buckets: readonly string[], refuse: Reply<never>, run: () => void): void {
    const { lister, linkFacts } = this.options;
    const used = (what: string): void =>
      refuse(
        fail(
          "link-refused",
          `the bucket ${what} here already. With --merge, the link keeps the data of both sites, also keys that only one of them has deleted`,
        ),
      );
    const check = (bucket: string, next: () => void): void => {
      if (linkFacts.of(bucket).length > 0) return used(`${bucket} is linked`);
      lister.hasKeys(bucket, limits.requestTimeoutMs, (has) =>
        has.ok ? (has.value ? used(`${bucket} has keys`) : next()) : refuse(has),
      );
    };
    inSeries(buckets, check, run);
  }

  /** Members may have made two links of one name at the same time. */
  #named(name: string): SiteLink[] {
    return this.options.linkFacts.all().filter(({ terms }) => terms.name === name);
  }

  #publish(id: string, terms: LinkTerms, done: Reply<true>): void {
    this.options.linkFacts.publish(id, "terms", terms, done);
  }

  #stamp(known: SiteLink | undefined): number {
    return this.options.membership.stamp(Math.max(known?.terms.tokenAt ?? 0, known?.terms.mergeAt ?? 0) as Stamp);
  }

  #newId(): string {
    const { primitives, identity, rng } = this.options.environment;
    const writer = new Writer(primitives.text);
    writer.string(`${identity.instance} ${this.#stamp(undefined)} ${rng.float()}`);
    return primitives.hash64(writer.view()).toString(16);
  }
}

function orderProblem({ to, token, ca = "" }: LinkOrder): string | undefined {
  if (tokenIdOf(token) === undefined) return "the link's token is not one that `kvorum link invite` prints";
  if (to === "" || to.length > linkLimits.toCharsMax)
    return `the addresses of a link have 1 to ${linkLimits.toCharsMax} characters`;
  if (ca.length > linkLimits.caCharsMax)
    return `a link's certificates have at most ${linkLimits.caCharsMax} characters; give only that of the other site's authority`;
  return undefined;
}

function unknown(name: string): Outcome<never> {
  return fail("not-found", `there is no link named ${quote(name)}`);
}
