/** The beginning of a connection: the sites compare clocks, buckets and pairings, and tell each other where to go on. */
import { MalformedError } from "../../base/bytes.js";
import { durationText } from "../../base/duration-text.js";
import { ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Cursor } from "../../links/feed.js";
import { isCalling, linkBucketsProblem, linkNameProblem, type Pairing, type SiteLink } from "../../links/link.js";
import type { LinkMessage } from "../../links/messages.js";
import {
  isTokenTaken,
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
import type { LinkFacts } from "../membership/link-facts.js";
import { unexpected, type Channel } from "./channel.js";
import type { LinkLosses } from "./link-losses.js";
import type { LinkedBuckets } from "./linked-buckets.js";
import type { SavedPositions } from "./saved-positions.js";
import { parseSettings } from "./shared-settings.js";

export interface HandshakeOptions {
  readonly environment: Environment;
  readonly linkFacts: LinkFacts;
  readonly linked: LinkedBuckets;
  readonly losses: LinkLosses;
  readonly positions: SavedPositions;
  /** Makes a change on a majority of the members. */
  readonly onQuorum: <T>(make: (done: Reply<T>) => void, reply: Reply<T>) => void;
  /** Gives the link's buckets the settings of the inviting site. */
  readonly adopt: (link: SiteLink, greeting: Greeting, reply: Reply<true>) => void;
}

/** What the parts of one connection share. */
export interface Agreement {
  readonly channel: Channel;
  readonly link: SiteLink;
  readonly of: OfLink;
  readonly other: Greeting;
  /** The other site's position in this one's feeds. */
  readonly cursors: readonly Cursor[];
  readonly pass: number;
  readonly keepDeletesMs: number;
  /** The other site's last reported time. */
  otherMs: number;
}

/** Ends a connection only so that the next one begins with what is in force now. */
export const CHANGED: Halt = { state: "offline", reason: "the link or its buckets were changed" };

export class Handshake {
  /** Called when the other site has shown that it means to exchange states. */
  onGreeted: () => void = () => {};
  /** What this side's greeting says. */
  readonly resyncs: number;

  /** `done` must set the channel's `onMessage`. */
  constructor(
    readonly options: HandshakeOptions,
    readonly channel: Channel,
    public link: SiteLink,
    readonly done: (agreement: Agreement) => void,
  ) {
    this.resyncs = options.losses.resyncsOf(link);
  }

  begin(): void {
    if (isCalling(this.link)) this.#greet();
    this.#await("hello", (hello) => this.#greeted(hello));
  }

  #await<Kind extends "hello" | "resume">(kind: Kind, take: (message: LinkMessage<Kind>) => void): void {
    let isAwaited = true;
    this.channel.onMessage = (message) => {
      if (message.kind !== kind || !isAwaited) throw unexpected(message);
      isAwaited = false;
      take(message as unknown as LinkMessage<Kind>);
    };
  }

  #greet(): void {
    const [{ environment, linked }, { terms, pairing }] = [this.options, this.link];
    const greeting: Greeting = {
      side: sideOf(this.link, clusterIdText(environment.identity.clusterId)),
      ...{
        name: terms.name,
        isPaired: pairing !== undefined,
        resyncs: this.resyncs,
        keepDeletesMs: terms.keepDeletesMs,
      },
      buckets: terms.buckets.map((name) => ({ name, settings: linked.settingsOf(name) })),
    };
    this.channel.send({ kind: "hello", greeting, wallMs: wallOf(environment.clock) });
  }

  /** The caller settles first. So the inviting site pairs only with one that has taken its settings. */
  #greeted(hello: LinkMessage<"hello">): void {
    const [{ environment }, { link, channel }, { greeting }] = [this.options, this, hello];
    if (!isCalling(link) && greeting.side.link === "")
      return isTokenTaken(link, greeting) ? channel.halt(TOKEN_TAKEN) : this.#greet();
    checkGreeting(greeting);
    this.onGreeted();
    const pairing = pair(link, clusterIdText(environment.identity.clusterId), greeting);
    const halt =
      "state" in pairing ? pairing : (this.#bucketsHalt(greeting) ?? clockHalt(environment.clock, hello.wallMs));
    if (halt !== undefined) return channel.halt(halt);
    const settle = (then: () => void): void => this.#keep(pairing as Pairing, () => this.#resume(then));
    if (isCalling(link))
      return this.#adopt(greeting, () =>
        settle(() => this.#await("resume", ({ cursors }) => this.#agree(hello, cursors))),
      );
    this.#greet();
    this.#await("resume", ({ cursors }) => settle(() => this.#agree(hello, cursors)));
  }

  #bucketsHalt({ buckets }: Greeting): Halt | undefined {
    const { link } = this;
    const [own, other] = [link.terms.buckets.join(", "), buckets.map(({ name }) => name).join(", ")];
    if (own !== other) return this.#blocked(`the link is for ${own}, but at ${siteText(link, false)} for ${other}`);
    const obstacle = this.options.linked.obstacle(link);
    return obstacle === undefined ? undefined : this.#blocked(obstacle);
  }

  #adopt(greeting: Greeting, done: () => void): void {
    const [{ linked, linkFacts, onQuorum, adopt }, { link }] = [this.options, this];
    if (linked.hasAdopted(link, greeting)) return done();
    onQuorum<true>(
      (made) => (linkFacts.get(link.id) === link ? adopt(link, greeting, made) : made(ok(true))),
      this.#then(() => {
        const now = linkFacts.get(link.id);
        if (now?.terms !== link.terms || now.pairing !== link.pairing || !linked.hasAdopted(now, greeting))
          return this.channel.halt(CHANGED);
        this.link = now;
        done();
      }),
    );
  }

  #keep(pairing: Pairing, done: () => void): void {
    const [{ linkFacts, onQuorum, positions }, { link }] = [this.options, this];
    if (pairing === link.pairing) return done();
    // This member may have judged by a pairing that is out of date.
    const make = (made: Reply<true>): void =>
      linkFacts.get(link.id) === link && linkFacts.successorOf(link) === undefined
        ? linkFacts.publish(link.id, "pairing", pairing, made)
        : made(ok(true));
    onQuorum(
      make,
      this.#then(() => {
        const now = linkFacts.get(link.id);
        if (now?.terms !== link.terms || JSON.stringify(now.pairing) !== JSON.stringify(pairing))
          return this.channel.halt(CHANGED);
        if (link.pairing !== undefined && pairingText(link.pairing) !== pairingText(pairing))
          positions.update(
            link,
            () => undefined,
            () => {},
          );
        this.link = now;
        done();
      }),
    );
  }

  #resume(done: () => void): void {
    this.options.positions.read(
      this.link,
      this.#then(({ cursors }) => {
        this.channel.send({ kind: "resume", cursors });
        done();
      }),
    );
  }

  #agree({ greeting: other, wallMs: otherMs }: LinkMessage<"hello">, cursors: readonly Cursor[]): void {
    const [{ environment, linked }, { link, channel }] = [this.options, this];
    if (isCalling(link) && !linked.hasAdopted(link, other)) return channel.halt(CHANGED);
    const { keepDeletesMs } = isCalling(link) ? other : link.terms;
    this.done({
      ...{ channel, link, other, otherMs, cursors, of: { link: link.id, shape: linked.shapeOf(link) } },
      pass: link.terms.resyncs + other.resyncs,
      keepDeletesMs: Math.max(keepDeletesMs, environment.settings.keepDeletesMinMs),
    });
  }

  #then<T>(next: (value: T) => void): (outcome: Outcome<T>) => void {
    return (outcome) => {
      if (!outcome.ok) this.channel.halt(this.#blocked(outcome.failure.detail));
      else if (this.channel.isOpen) next(outcome.value);
    };
  }

  #blocked(why: string): Halt {
    return { state: "blocked", reason: `at ${siteText(this.link, true)}, ${why}` };
  }
}

/** @throws MalformedError */
export function checkGreeting({ side, name, resyncs, buckets }: Greeting): void {
  const isValid =
    [side.cluster, side.link].every((id) => /^[0-9a-f]{1,16}$/.test(id)) &&
    resyncs < 2 ** 30 &&
    (linkNameProblem(name) ?? linkBucketsProblem(buckets.map((bucket) => bucket.name))) === undefined &&
    buckets.every((bucket, at) => bucket.name > (buckets[at - 1]?.name ?? "")) &&
    buckets.every(({ settings }) => parseSettings(settings) !== undefined);
  if (!isValid) throw new MalformedError("a greeting that no site can give");
}

export function wallOf(clock: Clock): number {
  return Math.max(0, Math.floor(clock.wallMs()));
}

/** `ageMs`: how old the report may be. */
export function clockHalt(clock: Clock, otherMs: number, ageMs = 0): Halt | undefined {
  const apartMs = Math.max(otherMs - clock.wallMs(), clock.wallMs() - ageMs - otherMs);
  if (apartMs <= limits.clockSkewMaxMs) return undefined;
  return {
    state: "blocked",
    reason: `the clocks of the sites differ by ${durationText(apartMs)}; set them right, and the link goes on`,
  };
}
