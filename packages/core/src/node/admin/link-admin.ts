/** The operator's functions for links to other sites. All APIs call them, so they validate all their arguments. */
import { tokenIdOf } from "../../access/token.js";
import { Writer } from "../../base/bytes.js";
import { durationText } from "../../base/duration-text.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import type { Stamp } from "../../base/hlc.js";
import { quote } from "../../base/names.js";
import type { Requester } from "../../base/requester.js";
import { noteFailure, Signal, sleep, wait, waitFor, type Task } from "../../base/task.js";
import { linkLimits } from "../../links/limits.js";
import { FIRST_MERGE, isCalling, linkNameProblem, type LinkTerms, type SiteLink } from "../../links/link.js";
import { narrowingOf, type Narrowing } from "../../links/narrowing.js";
import type { Greeting, Halt } from "../../links/pairing.js";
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
import { LinkChecks, NO_READ_ONLY_MERGE, type LinkChecksOptions } from "./link-checks.js";
import type { AdminRequests } from "./requests.js";

export interface LinkAdminOptions extends LinkChecksOptions {
  readonly environment: Environment;
  readonly intake: Intake;
  readonly requests: AdminRequests;
  readonly quorum: AdminQuorum;
  readonly adoption: LinkAdoption;
  readonly links: Links;
  readonly reports: LinkReports;
  readonly positions: SavedPositions;
}

const NEW_TERMS = { to: "", insecure: false, keepDeletesMs: linkLimits.keepDeletesMs, mergeAt: 0, resyncs: 0 };
const OWN_CLUSTER = fail("link-refused", "both ends of the link are the same cluster; add the link at the other site");
/**
 * How often, and for how long, adding a link tries to reach the other site. It retries because a poor connection may
 * break, and a site that has just started may not be ready.
 */
const PROBE = { rounds: 3, pauseMs: 1_000, withinMs: 20_000 };
const RIVALS = { attempts: 5, pauseMs: 300 };

/**
 * A function that makes one change to a link. `known` is the existing link of that name, if any, and `id` is its ID, or
 * a new one if there is none.
 */
type Make = (id: string, known: SiteLink | undefined) => Task<Outcome<true>>;

export class LinkAdmin implements LinkAdminApi {
  readonly #checks: LinkChecks;
  /**
   * The queue of link changes on this member, with one `Signal` for each. The first change is running. Each other one
   * sleeps until the change before it ends, and wakes it through its `Signal`.
   */
  readonly #turns: Signal[] = [];

  constructor(readonly options: LinkAdminOptions) {
    this.#checks = new LinkChecks(options);
  }

  invite(name: string, invitation: Invitation, reply: Reply<LinkView>, requester?: Requester): void {
    const leastMs = this.options.environment.settings.keepDeletesMinMs;
    const { keepDeletesMs } = invitation;
    if (keepDeletesMs !== undefined && !(Number.isSafeInteger(keepDeletesMs) && keepDeletesMs >= leastMs))
      return reply(fail("bad-parameter", `a link keeps deletes for at least ${durationText(leastMs)}`));
    this.#take(name, (id, known) => this.#invite(id, known, name, invitation, requester), reply, requester);
  }

  *#invite(
    id: string,
    known: SiteLink | undefined,
    name: string,
    invitation: Invitation,
    requester?: Requester,
  ): Task<Outcome<true>> {
    const wanted = { name, buckets: [...new Set(invitation.buckets)].sort(), ...narrowingOf(invitation) };
    const refusal =
      (yield* this.#checks.refusalOf({ ...wanted, calls: false, merge: false }, known)) ??
      this.options.quorum.lateRefusal(requester);
    if (refusal !== undefined) return refusal;
    const secret = this.options.links.secretOf(invitation.token, false);
    const terms = { ...(known?.terms ?? NEW_TERMS), ...wanted, secret, tokenAt: this.#stamp(known) };
    return yield* this.#publish(id, { ...terms, keepDeletesMs: invitation.keepDeletesMs ?? terms.keepDeletesMs });
  }

  add(name: string, given: LinkOrder, reply: Reply<LinkView>, requester?: Requester): void {
    const { links, intake, requests } = this.options;
    const target = links.checkTarget({ ca: undefined, ...given });
    if (!target.ok) return reply(target);
    const order = { ...given, ...target.value };
    const problem = linkNameProblem(name) ?? linkOrderProblem(order);
    if (problem !== undefined) return reply(fail("bad-parameter", problem));
    const refusal = intake.refusal() ?? (links.admit(order.token) && OWN_CLUSTER);
    if (refusal !== undefined) return reply(refusal);
    const add = (buckets: readonly string[], greeting?: Greeting): void => {
      const denial = order.forbids?.(buckets);
      if (denial !== undefined) return reply(fail("forbidden", denial));
      const wanted = { ...order, name, buckets, ...narrowingOf(greeting ?? order) };
      this.#take(name, (id, known) => this.#add(id, known, wanted, greeting, requester), reply, requester);
    };
    if (order.buckets !== undefined) return add([...new Set(order.buckets)].sort());
    requests.run(this.#probe(name, target.value), (greeting) =>
      greeting.ok
        ? add(
            greeting.value.buckets.map((bucket) => bucket.name),
            greeting.value,
          )
        : reply(greeting),
    );
  }

  /**
   * Connects to the other site's addresses one after another, and returns the first greeting that it gets: the message
   * in which that site says who it is, and which buckets it offers for the link. If an address is offline, all
   * addresses are tried again, a few times. If none succeeds, this returns the first failure of the last such round.
   */
  *#probe(name: string, target: Parameters<Links["probe"]>[0]): Task<Outcome<Greeting>> {
    const { clock, identity } = this.options.environment;
    const { links } = this.options;
    const lastRoundMs = clock.monotonicMs() + PROBE.withinMs;
    for (let round = 1; ; round++) {
      const halts: Halt[] = [];
      for (const to of target.to.split(",")) {
        const isPaired = this.#named(name)[0]?.pairing !== undefined;
        const result = yield* waitFor<Greeting | Halt>(`the greeting of ${to}`, (done) =>
          links.probe({ ...target, to }, isPaired, done),
        );
        if ("side" in result)
          return result.side.cluster === clusterIdText(identity.clusterId) ? OWN_CLUSTER : ok(result);
        halts.push(result);
      }
      const mayPass = halts.some(({ state }) => state === "offline");
      if (!mayPass || round === PROBE.rounds || clock.monotonicMs() > lastRoundMs)
        return fail("link-refused", (halts[0] as Halt).reason);
      yield* sleep(clock, PROBE.pauseMs, "its next call of the other site");
    }
  }

  /**
   * Adds or renews a link, at the site that opens the connections. A link consists of several facts. The one with its
   * name, buckets, address and token (`terms`) is published last, because members regard the link as existing as soon
   * as they have that fact.
   */
  *#add(
    id: string,
    known: SiteLink | undefined,
    order: LinkOrder & Pick<LinkTerms, "name" | "buckets" | keyof Narrowing>,
    greeting: Greeting | undefined,
    requester: Requester | undefined,
  ): Task<Outcome<true>> {
    const { links, linkFacts, adoption, reports, quorum } = this.options;
    const { name, buckets, prefix, readOnly, to, token, ca = "", insecure = false, merge = false } = order;
    const refusal =
      (yield* this.#checks.refusalOf({ ...order, calls: true, merge: merge !== false }, known)) ??
      quorum.lateRefusal(requester);
    if (refusal !== undefined) return refusal;
    const tokenAt = this.#stamp(known);
    const terms = {
      ...(known?.terms ?? NEW_TERMS),
      name,
      buckets,
      prefix,
      readOnly,
      to,
      insecure,
      secret: links.secretOf(token, true),
      tokenAt,
      ...(merge === true && { mergeAt: tokenAt }),
      ...(merge === "first" && !known && { mergeAt: FIRST_MERGE }),
    };
    // A link that is `blocked`, for example because its connections were refused, pauses for a long time before it
    // tries again. Members end that pause whenever the link's settings (`terms`) are published, because new settings
    // may have removed the cause. So publish them even if the operator has given the same ones as before.
    const hasNewTerms =
      !known || !this.#callsAs(known, order) || merge === true || reports.view(known).state === "blocked";
    let made: Outcome<true> = ok(true);
    // Copy the other site's bucket settings to this site now only if the link has never connected. Otherwise leave that
    // to the link's next handshake, which first checks that the other site is still the same cluster.
    if (greeting && !known?.pairing) made = yield* adoption.adopt({ ...known, id, terms }, greeting);
    if (made.ok && (known?.ca ?? "") !== ca)
      made = yield* wait<Outcome<true>>((done) => linkFacts.publish(id, "ca", ca, done));
    return made.ok && hasNewTerms ? yield* this.#publish(id, terms) : made;
  }

  /**
   * Gives the link's buckets the other site's settings, during the link's handshake. The caller must already be inside
   * an administrative change.
   */
  adopt(link: SiteLink, greeting: Greeting, reply: Reply<true>): void {
    this.options.requests.run(this.options.adoption.adopt(link, greeting), reply, "unknown");
  }

  preview(name: string, order: StandingOrder, reply: Reply<LinkChange>): void {
    this.options.requests.run(this.#preview(name, order), reply);
  }

  *#preview(name: string, order: StandingOrder): Task<Outcome<LinkChange>> {
    const { links, quorum } = this.options;
    if (links.admit(order.token)) return OWN_CLUSTER;
    // If the link is unknown here, catch up with a majority first. This member may just have missed its creation.
    const heard = this.#named(name).length > 0 ? ok(true) : yield* quorum.hearMajority();
    if (!heard.ok) return heard;
    const wanted = { name, buckets: order.buckets, ...narrowingOf(order), calls: true };
    for (let merge = false; ; merge = true) {
      const [known] = this.#named(name);
      const refusal = yield* this.#checks.refusalOf({ ...wanted, merge }, known);
      if (refusal === undefined && known) return ok(this.#callsAs(known, order) ? "none" : "renewal");
      if (refusal === undefined) return ok(merge ? "merging" : "new");
      if (merge || !order.merge) return refusal;
    }
  }

  #callsAs({ terms, ca: knownCa = "" }: SiteLink, { to, token, ca = "", insecure = false }: LinkOrder): boolean {
    const isSameWay = terms.to === to && terms.insecure === insecure && knownCa === ca;
    return isSameWay && terms.secret === this.options.links.secretOf(token, true);
  }

  resync(name: string, merge: boolean, reply: Reply<LinkView>, requester?: Requester): void {
    this.#take(name, (_, known) => this.#resync(known, name, merge), reply, requester);
  }

  *#resync(known: SiteLink | undefined, name: string, merge: boolean): Task<Outcome<true>> {
    const { reports, links } = this.options;
    if (known === undefined) return unknown(name);
    if (merge && known.terms.readOnly) return NO_READ_ONLY_MERGE;
    const { state, reason } = reports.view(known);
    if ((state === "diverged" && !merge) || (isCalling(known) && links.tokenOf(known) === undefined))
      return fail("link-refused", reason);
    const change = merge ? { mergeAt: this.#stamp(known) } : { resyncs: known.terms.resyncs + 1 };
    return yield* this.#publish(known.id, { ...known.terms, ...change });
  }

  /** Removes a link. That revokes its token, so it is applied on all reachable members even without a majority. */
  remove(name: string, reply: Reply<true>, requester?: Requester): void {
    const { quorum, requests } = this.options;
    requests.take(quorum.change(this.#endAll(name), { isUrgent: true, requester }), reply, "unknown");
  }

  *#endAll(name: string): Task<Outcome<true>> {
    const found = this.#named(name);
    for (const link of found) {
      const kept = yield* this.#end(link);
      if (!kept.ok) return kept;
    }
    return found.length > 0 ? ok(true) : unknown(name);
  }

  *#end(link: SiteLink): Task<Outcome<true>> {
    const { linkFacts, positions } = this.options;
    const kept = yield* wait<Outcome<true>>((done) => linkFacts.publish(link.id, "removed", true, done));
    // The facts of a removed link cannot be deleted. To save space, overwrite the largest one, which holds the
    // certificates of the certificate authority, with an empty text.
    if (kept.ok && link.ca) linkFacts.publish(link.id, "ca", "", () => {});
    if (kept.ok && link.pairing) positions.forget(link);
    return kept;
  }

  #take(name: string, make: Make, reply: Reply<LinkView>, requester: Requester | undefined): void {
    this.options.requests.take(this.#change(name, make, requester), reply, "unknown");
  }

  /**
   * Runs a change to a link as an administrative change, and handles concurrent ones. If two members create links that
   * conflict, at least one learns of the other's link through its quorum, and removes its own. Both may do so. A random
   * pause before the next attempt lets one of them win.
   */
  *#change(name: string, make: Make, requester: Requester | undefined): Task<Outcome<LinkView>> {
    const { environment, quorum, linkFacts, reports } = this.options;
    for (let attempt = 1; ; attempt++) {
      const newId = this.#newId();
      const outcome = yield* quorum.change(this.#inTurn(name, newId, make, requester), { requester });
      const made = linkFacts.get(newId);
      const [link] = this.#named(name);
      if (made && linkFacts.all().some((other) => areRivals(made, other))) {
        const ended = yield* quorum.change(this.#end(made), { isUrgent: true });
        if (!ended.ok) return ended;
      } else if (!outcome.ok) return outcome;
      else if (link !== undefined) return ok(reports.view(link));
      else if (made) return unknown(name);

      const rivalry = `other members are making the link ${name} too`;
      if (attempt === RIVALS.attempts) return fail("overloaded", `${rivalry}; try again`);
      yield* noteFailure(rivalry);
      yield* sleep(environment.clock, environment.rng.below(attempt * RIVALS.pauseMs), "its next attempt");
    }
  }

  /**
   * Runs `make` after all earlier link changes on this member have ended, so that each change is checked against the
   * result of the previous one.
   */
  *#inTurn(name: string, newId: string, make: Make, requester: Requester | undefined): Task<Outcome<true>> {
    const turn = new Signal();
    if (this.#turns.push(turn) > 1) {
      yield* turn.wait("an earlier change of a link");
      yield* sleep(this.options.environment.clock, 0, "an earlier change of a link");
    }
    const [known] = this.#named(name);
    const outcome = this.options.quorum.lateRefusal(requester) ?? (yield* make(known?.id ?? newId, known));
    this.#turns.shift();
    this.#turns[0]?.wake();
    return outcome;
  }

  /**
   * Returns the links that have this name, beginning with the link that is in effect. Several links can share a name if
   * a member lost contact with the majority while it was creating one.
   */
  #named(name: string): SiteLink[] {
    const all = this.options.linkFacts.all().filter(({ terms }) => terms.name === name);
    const rank = (link: SiteLink): number => Number(successorOf(link, all) !== undefined);
    return all.toSorted((a, b) => rank(a) - rank(b));
  }

  #publish(id: string, terms: LinkTerms): Task<Outcome<true>> {
    return wait((done) => this.options.linkFacts.publish(id, "terms", terms, done));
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
    return (
      `a link's certificates can have at most ${linkLimits.caCharsMax} characters; give only the other site's CA ` +
      "certificate"
    );
  return undefined;
}

function unknown(name: string): Outcome<never> {
  return fail("not-found", `there is no link named ${quote(name)}`);
}
