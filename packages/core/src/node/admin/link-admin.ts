/** The operator's functions for links. All entrances use them, so they check all arguments. */
import { tokenIdOf } from "../../access/token.js";
import { Writer } from "../../base/bytes.js";
import { durationText } from "../../base/duration-text.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import type { Stamp } from "../../base/hlc.js";
import { quote } from "../../base/names.js";
import { inSeries } from "../../base/repeat.js";
import { linkLimits } from "../../links/limits.js";
import { FIRST_MERGE, isCalling, linkNameProblem, type LinkTerms, type SiteLink } from "../../links/link.js";
import type { Greeting } from "../../links/pairing.js";
import { areRivals, successorOf } from "../../links/rivals.js";
import type { Reply } from "../api/api.js";
import { clusterIdText } from "../api/identity.js";
import type { Invitation, LinkAdminApi, LinkChange, LinkOrder, LinkView, StandingOrder } from "../api/links.js";
import type { Environment } from "../environment.js";
import type { Links } from "../links/links.js";
import type { LinkReports } from "../links/reports.js";
import type { SavedPositions } from "../links/saved-positions.js";
import type { Intake } from "../requests/intake.js";
import type { AdminQuorum } from "./admin-quorum.js";
import type { LinkAdoption } from "./link-adoption.js";
import { LinkChecks, type LinkChecksOptions } from "./link-checks.js";

export interface LinkAdminOptions extends LinkChecksOptions {
  readonly environment: Environment;
  readonly intake: Intake;
  readonly quorum: AdminQuorum;
  readonly adoption: LinkAdoption;
  readonly links: Links;
  readonly reports: LinkReports;
  readonly positions: SavedPositions;
}

const NEW_TERMS = { to: "", insecure: false, keepDeletesMs: linkLimits.keepDeletesMs, mergeAt: 0, resyncs: 0 };
const OWN_CLUSTER = fail("link-refused", "both ends of the link are the same cluster; add the link at the other site");
const RIVALS = { attempts: 5, pauseMs: 300 };

/** `id`: that of the known link, or a new one. */
type Make = (id: string, known: SiteLink | undefined, done: Reply<true>) => void;

export class LinkAdmin implements LinkAdminApi {
  readonly #checks: LinkChecks;
  /** The changes on this member, of which the first runs. */
  readonly #turns: (() => void)[] = [];

  constructor(readonly options: LinkAdminOptions) {
    this.#checks = new LinkChecks(options);
  }

  invite(name: string, { buckets: named, token, keepDeletesMs }: Invitation, reply: Reply<LinkView>): void {
    const { environment, links } = this.options;
    const leastMs = environment.settings.keepDeletesMinMs;
    if (keepDeletesMs !== undefined && !(Number.isSafeInteger(keepDeletesMs) && keepDeletesMs >= leastMs))
      return reply(fail("bad-parameter", `a link keeps deletes for at least ${durationText(leastMs)}`));
    const [buckets, secret] = [[...new Set(named)].sort(), links.secretOf(token, false)];
    this.#change(name, reply, (id, known, done) =>
      this.#checks.ifAllowed({ name, buckets, calls: false, merge: false }, known, done, () => {
        const terms = { ...(known?.terms ?? NEW_TERMS), name, buckets, secret, tokenAt: this.#stamp(known) };
        this.#publish(id, { ...terms, keepDeletesMs: keepDeletesMs ?? terms.keepDeletesMs }, done);
      }),
    );
  }

  add(name: string, given: LinkOrder, reply: Reply<LinkView>): void {
    const { environment, links, intake } = this.options;
    const target = links.checkTarget({ ca: undefined, ...given });
    if (!target.ok) return reply(target);
    const order = { ...given, ...target.value };
    const problem = linkNameProblem(name) ?? linkOrderProblem(order);
    if (problem !== undefined) return reply(fail("bad-parameter", problem));
    const refusal = intake.refusal() ?? (links.admit(order.token) && OWN_CLUSTER);
    if (refusal !== undefined) return reply(refusal);
    if (order.buckets !== undefined) return this.#add(name, order, undefined, reply);
    let failure: Outcome<never> | undefined;
    const ask = (to: string, next: () => void): void =>
      links.probe({ ...target.value, to }, this.#named(name)[0]?.pairing !== undefined, (greeting) => {
        if (!greeting.ok) {
          failure ??= greeting;
          next();
        } else if (greeting.value.side.cluster === clusterIdText(environment.identity.clusterId)) reply(OWN_CLUSTER);
        else this.#add(name, order, greeting.value, reply);
      });
    inSeries(order.to.split(","), ask, () => reply(failure as Outcome<never>));
  }

  /** The terms come last, because the link exists with them. */
  #add(name: string, order: LinkOrder, greeting: Greeting | undefined, reply: Reply<LinkView>): void {
    const { links, linkFacts, adoption } = this.options;
    const { to, token, ca = "", insecure = false, merge = false, forbids } = order;
    const buckets = greeting?.buckets.map((bucket) => bucket.name) ?? [...new Set(order.buckets)].sort();
    const denial = forbids?.(buckets);
    if (denial !== undefined) return reply(fail("forbidden", denial));
    const secret = links.secretOf(token, true);
    const make: Make = (id, known, done) => {
      const tokenAt = this.#stamp(known);
      const terms = {
        ...(known?.terms ?? NEW_TERMS),
        ...{ name, buckets, to, insecure, secret, tokenAt },
        ...(merge === true && { mergeAt: tokenAt }),
        ...(merge === "first" && !known && { mergeAt: FIRST_MERGE }),
      };
      const isSameCa = (known?.ca ?? "") === ca;
      const steps: ((next: Reply<true>) => void)[] = [];
      // A paired link adopts in its handshake, which first checks that the other site is still the same.
      if (greeting && !known?.pairing) steps.push((next) => adoption.adopt({ ...known, id, terms }, greeting, next));
      if (!isSameCa) steps.push((next) => linkFacts.publish(id, "ca", ca, next));
      if (!known || !this.#callsAs(known, order) || merge === true)
        steps.push((next) => this.#publish(id, terms, next));
      inSeries(
        steps,
        (step, next) => step((made) => (made.ok ? next() : done(made))),
        () => done(ok(true)),
      );
    };
    this.#change(name, reply, (id, known, done) =>
      this.#checks.ifAllowed({ name, buckets, calls: true, merge: merge !== false }, known, done, () =>
        make(id, known, done),
      ),
    );
  }

  preview(name: string, order: StandingOrder, reply: Reply<LinkChange>): void {
    const { links, quorum } = this.options;
    const judge = (merge: boolean): void => {
      const [known] = this.#named(name);
      const refuse: Reply<never> = (refusal) => (order.merge && !merge ? judge(true) : reply(refusal));
      this.#checks.ifAllowed({ name, buckets: order.buckets, calls: true, merge }, known, refuse, () => {
        if (known) reply(ok(this.#callsAs(known, order) ? "none" : "renewal"));
        else reply(ok(merge ? "merging" : "new"));
      });
    };
    if (links.admit(order.token)) reply(OWN_CLUSTER);
    else if (this.#named(name).length > 0) judge(false);
    else quorum.hearMajority((heard) => (heard.ok ? judge(false) : reply(heard)));
  }

  #callsAs({ terms, ca: knownCa = "" }: SiteLink, { to, token, ca = "", insecure = false }: LinkOrder): boolean {
    const isSameWay = terms.to === to && terms.insecure === insecure && knownCa === ca;
    return isSameWay && terms.secret === this.options.links.secretOf(token, true);
  }

  resync(name: string, merge: boolean, reply: Reply<LinkView>): void {
    const { reports, links } = this.options;
    this.#change(name, reply, (id, known, done) => {
      if (known === undefined) return done(unknown(name));
      const { state, reason } = reports.view(known);
      if ((state === "diverged" && !merge) || (isCalling(known) && links.tokenOf(known) === undefined))
        return done(fail("link-refused", reason));
      const change = merge ? { mergeAt: this.#stamp(known) } : { resyncs: known.terms.resyncs + 1 };
      this.#publish(id, { ...known.terms, ...change }, done);
    });
  }

  /** This revokes a token, so the members that can be reached apply it also without a majority. */
  remove(name: string, reply: Reply<true>): void {
    const { quorum, intake } = this.options;
    const make = (done: Reply<true>): void => {
      const found = this.#named(name);
      const end = (link: SiteLink, next: () => void): void =>
        this.#end(link, (kept) => (kept.ok ? next() : done(kept)));
      inSeries(found, end, () => done(found.length > 0 ? ok(true) : unknown(name)));
    };
    const answer = intake.enter(reply);
    if (answer !== undefined) quorum.change(make, answer, { isUrgent: true });
  }

  #end(link: SiteLink, done: Reply<true>): void {
    const { linkFacts, positions } = this.options;
    linkFacts.publish(link.id, "removed", true, (kept) => {
      // Facts can't be removed, but the largest can be emptied.
      if (kept.ok && link.ca) linkFacts.publish(link.id, "ca", "", () => {});
      if (kept.ok && link.pairing)
        positions.update(
          link,
          () => undefined,
          () => {},
        );
      done(kept);
    });
  }

  #change(name: string, reply: Reply<LinkView>, make: Make): void {
    const { intake, reports } = this.options;
    const answer = intake.enter(reply);
    if (answer === undefined) return;
    this.#attempt(name, make, 1, (outcome) => {
      const [link] = this.#named(name);
      answer(outcome.ok ? (link === undefined ? unknown(name) : ok(reports.view(link))) : outcome);
    });
  }

  /** If two members make links that exclude each other, at least one hears of the other in its quorum. It takes its own back. */
  #attempt(name: string, make: Make, attempt: number, reply: Reply<true>): void {
    const { environment, quorum, linkFacts } = this.options;
    const newId = this.#newId();
    const work = (done: Reply<true>): void => {
      const [known] = this.#named(name);
      make(known?.id ?? newId, known, done);
    };
    const again: Reply<true> = (ended) => {
      if (!ended.ok) return reply(ended);
      if (attempt === RIVALS.attempts)
        return reply(fail("overloaded", `other members are making the link ${name} too; try again`));
      environment.clock.after(environment.rng.below(attempt * RIVALS.pauseMs), () =>
        this.#attempt(name, make, attempt + 1, reply),
      );
    };
    quorum.change<true>(
      (done) => this.#inTurn(work, done),
      (outcome) => {
        const made = linkFacts.get(newId);
        if (made && linkFacts.all().some((other) => areRivals(made, other)))
          quorum.change((done) => this.#end(made, done), again, { isUrgent: true });
        else if (outcome.ok && !made && this.#named(name).length === 0) again(outcome);
        else reply(outcome);
      },
    );
  }

  #inTurn(work: (done: Reply<true>) => void, reply: Reply<true>): void {
    const turn = (): void =>
      work((outcome) => {
        this.#turns.shift();
        if (this.#turns[0] !== undefined) this.options.environment.clock.after(0, this.#turns[0]);
        reply(outcome);
      });
    if (this.#turns.push(turn) === 1) turn();
  }

  /** There are several if a member has lost its majority while it made one. The one that counts is first. */
  #named(name: string): SiteLink[] {
    const all = this.options.linkFacts.all().filter(({ terms }) => terms.name === name);
    const rank = (link: SiteLink): number => Number(successorOf(link, all) !== undefined);
    return all.toSorted((a, b) => rank(a) - rank(b));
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

export function linkOrderProblem({ to, token, ca = "" }: LinkOrder): string | undefined {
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
