/**
 * The beginning of a link's connection. The sites compare their clocks, buckets and pairings, and tell each other where
 * in the change feeds to resume.
 */
import { durationText } from "../../base/duration-text.js";
import { ok, type Outcome } from "../../base/failure.js";
import { stampMs, type Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { waitFor, type Task } from "../../base/task.js";
import type { Cursor } from "../../feeds/feed.js";
import {
  FIRST_MERGE,
  isCalling,
  linkBucketsProblem,
  linkNameProblem,
  type Pairing,
  type SiteLink,
} from "../../links/link.js";
import { coverageText, isSameNarrowing, linkPrefixProblem, narrowingOf } from "../../links/narrowing.js";
import {
  isOtherCaller,
  isTokenTaken,
  OTHER_COPY,
  pair,
  pairingText,
  sideOf,
  siteText,
  TOKEN_TAKEN,
  type Greeting,
  type Halt,
} from "../../links/pairing.js";
import type { Clock } from "../../ports/clock.js";
import type { OfLink } from "../../wire/link-messages.js";
import type { Reply } from "../api/api.js";
import { clusterIdText } from "../api/identity.js";
import type { Environment } from "../environment.js";
import type { FeedLosses } from "../feeds/feed-losses.js";
import type { LinkFacts } from "../membership/link-facts.js";
import { invalid, type Channel } from "./channel.js";
import type { LinkedBuckets } from "./linked-buckets.js";
import { wallOf, type LinkReports } from "./reports.js";
import type { SavedPositions } from "./saved-positions.js";
import { parseSettings } from "./shared-settings.js";

export interface HandshakeOptions {
  readonly environment: Environment;
  readonly linkFacts: LinkFacts;
  readonly linked: LinkedBuckets;
  readonly feedLosses: FeedLosses;
  readonly positions: SavedPositions;
  readonly reports: LinkReports;
  /** Runs the administrative change `make`, and reports success only when a majority of the members have stored it. */
  readonly onQuorum: <T>(make: (done: Reply<T>) => void, reply: Reply<T>) => void;
  /** Gives the link's buckets the settings of the inviting site. */
  readonly adopt: (link: SiteLink, greeting: Greeting, reply: Reply<true>) => void;
}

/** The result of the handshake, which all parts of one connection share. */
export interface Agreement {
  readonly channel: Channel;
  readonly link: SiteLink;
  readonly of: OfLink;
  readonly other: Greeting;
  /** The other site's saved position in this site's change feeds. */
  readonly cursors: readonly Cursor[];
  readonly pass: number;
  readonly keepDeletesMs: number;
  /** The other site's wall-clock time, as it last reported it, in milliseconds since the epoch. */
  otherMs: number;
}

/**
 * Ends a connection after the link or its buckets have changed, so that the next connection begins with the current
 * settings.
 */
export const CHANGED: Halt = { state: "offline", reason: "the link or its buckets were changed" };

export const INVALID_GREETING = invalid("a greeting that no site can give");

export class Handshake {
  /**
   * Whether the other site has sent a real greeting, in order to replicate, rather than a probe that only asks what its
   * token is for.
   */
  isGreeted = false;
  /**
   * How often this site has needed all keys to be sent again (a resync), at an operator's request or after a loss of
   * data. It is sent in this site's greeting. When the other site sees that it has risen, it offers all its keys again.
   */
  readonly resyncs: number;

  constructor(
    readonly options: HandshakeOptions,
    readonly channel: Channel,
    public link: SiteLink,
  ) {
    this.resyncs = options.feedLosses.resyncsOf(link);
  }

  /**
   * Performs the handshake of a link's connection. The calling site adopts the inviting site's bucket settings, and
   * stores the pairing, before the inviting site stores it. So the inviting site pairs only with a site that already
   * has its settings.
   */
  *run(): Task<Agreement> {
    const { environment, linked } = this.options;
    const { channel } = this;
    const calls = isCalling(this.link);
    if (calls) this.#greet();
    const { greeting: other, wallMs: otherMs } = yield* channel.next("hello");
    if (!calls && other.side.link === "") return yield* this.#answerProbe(other);
    const pairing = yield* this.#judge(other, otherMs);
    if (calls) {
      yield* this.#adopt(other);
      yield* this.#keep(pairing);
      yield* this.#sendPosition();
    } else this.#greet();
    const { cursors } = yield* channel.next("resume");
    if (!calls) {
      yield* this.#keep(pairing);
      yield* this.#sendPosition();
    } else if (!linked.hasAdopted(this.link, other)) yield* channel.quit(CHANGED);

    const { link } = this;
    return {
      channel,
      link,
      other,
      otherMs,
      cursors,
      of: { link: link.id, shape: linked.shapeOf(link) },
      pass: link.terms.resyncs + other.resyncs,
      keepDeletesMs: Math.max((calls ? other : link.terms).keepDeletesMs, environment.settings.keepDeletesMinMs),
    };
  }

  #greet(): void {
    const { environment, linked } = this.options;
    const { terms, pairing } = this.link;
    const greeting: Greeting = {
      side: sideOf(this.link, clusterIdText(environment.identity.clusterId)),
      name: terms.name,
      isPaired: pairing !== undefined,
      resyncs: this.resyncs,
      keepDeletesMs: terms.keepDeletesMs,
      ...narrowingOf(terms),
      buckets: terms.buckets.map((name) => ({ name, settings: linked.settingsOf(name) })),
    };
    this.channel.send({ kind: "hello", greeting, wallMs: wallOf(environment.clock) });
  }

  /**
   * Responds to a probe with this site's greeting. A site that is about to add the link sends a probe to learn what its
   * token is for.
   */
  *#answerProbe(probe: Greeting): Task<never> {
    if (isTokenTaken(this.link, probe)) yield* this.channel.quit(TOKEN_TAKEN);
    if (this.#displaces(probe)) yield* this.channel.quit(OTHER_COPY);
    this.#greet();
    return yield* waitFor<never>("the end of the other site's probe", () => {});
  }

  /**
   * Checks the other site's greeting, and returns the pairing to use. Ends the connection if the two sites must not
   * exchange states.
   */
  *#judge(other: Greeting, otherMs: number): Task<Pairing> {
    const { identity, clock } = this.options.environment;
    const { channel } = this;
    if (!isValidGreeting(other)) yield* channel.quit(INVALID_GREETING);
    this.isGreeted = true;
    const pairing = pair(this.link, clusterIdText(identity.clusterId), other);
    if ("state" in pairing) return yield* channel.quit(pairing);
    if (this.#displaces(other, otherMs)) yield* channel.quit(OTHER_COPY);
    const halt = this.#bucketsHalt(other) ?? clockHalt(clock, otherMs);
    return halt === undefined ? pairing : yield* channel.quit(halt);
  }

  /**
   * Whether the caller would take the link from a cluster that is still in use. It is then probably a staging copy of
   * that cluster, whose writes and deletes must not reach this site (I1755).
   *
   * A refused caller keeps calling, and would get the link as soon as the paired cluster restarts. So it also stays
   * refused if the paired cluster has been in contact since the merge was ordered. The two times come from different
   * clocks, so their ages are compared. `otherMs` is the caller's time, which a probe does not have.
   */
  #displaces({ side }: Greeting, otherMs?: number): boolean {
    const { reports, environment } = this.options;
    const { link } = this;
    if (!isOtherCaller(link, side)) return false;
    if (reports.connected(link).length > 0) return true;
    if (otherMs === undefined || side.mergeAt <= FIRST_MERGE) return false;
    const nowMs = environment.clock.wallMs();
    const orderAgeMs = Math.min(otherMs - stampMs(side.mergeAt as Stamp), nowMs - stampMs(link.terms.mergeAt as Stamp));
    return nowMs - reports.lastContactAtMs(link) < orderAgeMs;
  }

  #bucketsHalt(greeting: Greeting): Halt | undefined {
    const { link } = this;
    const buckets = greeting.buckets.map(({ name }) => name);
    const own = coverageText(link.terms);
    const other = coverageText({ ...greeting, buckets });
    if (link.terms.buckets.join() !== buckets.join() || !isSameNarrowing(link.terms, greeting))
      return this.#blocked(`the link is for ${own}, but at ${siteText(link, false)} for ${other}`);
    const obstacle = this.options.linked.obstacle(link);
    return obstacle === undefined ? undefined : this.#blocked(obstacle);
  }

  *#adopt(greeting: Greeting): Task {
    const { linked, linkFacts, onQuorum, adopt } = this.options;
    const { link } = this;
    if (linked.hasAdopted(link, greeting)) return;
    const make = (made: Reply<true>): void =>
      linkFacts.get(link.id) === link ? adopt(link, greeting, made) : made(ok(true));
    yield* this.#demand(
      waitFor<Outcome<true>>("a majority to take the other site's settings", (done) => onQuorum(make, done)),
    );
    const now = linkFacts.get(link.id);
    if (now?.terms !== link.terms || now.pairing !== link.pairing || !linked.hasAdopted(now, greeting))
      return yield* this.channel.quit(CHANGED);
    this.link = now;
  }

  *#keep(pairing: Pairing): Task {
    const { linkFacts, onQuorum, positions } = this.options;
    const { link } = this;
    if (pairing === link.pairing) return;
    // This member may have chosen the pairing from an outdated view of the link. So publish it only if the link is
    // still unchanged, and has not been superseded by another link (`successorOf`). That can happen if two members have
    // concurrently created links that exclude each other, for example under the same name.
    const make = (made: Reply<true>): void =>
      linkFacts.get(link.id) === link && linkFacts.successorOf(link) === undefined
        ? linkFacts.publish(link.id, "pairing", pairing, made)
        : made(ok(true));
    yield* this.#demand(waitFor<Outcome<true>>("a majority to store the pairing", (done) => onQuorum(make, done)));
    const now = linkFacts.get(link.id);
    if (now?.terms !== link.terms || JSON.stringify(now.pairing) !== JSON.stringify(pairing))
      return yield* this.channel.quit(CHANGED);
    // Each pairing has its own saved position in the other site's change feeds. If the link had another pairing before,
    // delete that one's position.
    if (link.pairing !== undefined && pairingText(link.pairing) !== pairingText(pairing)) positions.forget(link);
    this.link = now;
  }

  *#sendPosition(): Task {
    const saved = yield* this.#demand(this.options.positions.read(this.link));
    this.channel.send({ kind: "resume", cursors: saved.cursors });
  }

  /** Waits for a local step of the handshake, and ends the connection if that step fails. */
  *#demand<T>(step: Task<Outcome<T>>): Task<T> {
    const outcome = yield* step;
    return outcome.ok ? outcome.value : yield* this.channel.quit(this.#blocked(outcome.failure.detail));
  }

  #blocked(why: string): Halt {
    return { state: "blocked", reason: `at ${siteText(this.link, true)}, ${why}` };
  }
}

export function isValidGreeting({ side, name, resyncs, buckets, prefix }: Greeting): boolean {
  return (
    [side.cluster, side.link].every((id) => /^[0-9a-f]{1,16}$/.test(id)) &&
    resyncs < 2 ** 30 &&
    (linkNameProblem(name) ?? linkPrefixProblem(prefix) ?? linkBucketsProblem(buckets.map((bucket) => bucket.name))) ===
      undefined &&
    buckets.every((bucket, at) => bucket.name > (buckets[at - 1]?.name ?? "")) &&
    buckets.every(({ settings }) => parseSettings(settings) !== undefined)
  );
}

/**
 * Compares the other site's reported time, `otherMs`, with the local clock. If they differ too much, it returns the
 * reason for which the link must stop replicating (a `Halt`), and otherwise undefined. `ageMs` is how old that report
 * may be.
 */
export function clockHalt(clock: Clock, otherMs: number, ageMs = 0): Halt | undefined {
  const apartMs = Math.max(otherMs - clock.wallMs(), clock.wallMs() - ageMs - otherMs);
  if (apartMs <= limits.clockSkewMaxMs) return undefined;
  return {
    state: "blocked",
    reason: `the clocks of the sites differ by ${durationText(apartMs)}; correct them, and the link resumes`,
  };
}
