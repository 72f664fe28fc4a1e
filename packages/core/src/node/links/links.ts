/**
 * This member's connections to other sites. The members have an order for each link, and the first one that is up calls.
 * Two callers only repeat each other's work, so they need no election.
 */
import { hashOfToken, hexOf } from "../../access/token.js";
import { fail, ok } from "../../base/failure.js";
import { Allowance } from "../../links/allowance.js";
import { linkLimits } from "../../links/limits.js";
import { isCalling, type SiteLink } from "../../links/link.js";
import { EMPTY_GREETING, restoredHalt, type Greeting, type Halt } from "../../links/pairing.js";
import { isAbandoned } from "../../links/rivals.js";
import { openToken, sealToken } from "../../links/sealed-token.js";
import type { LinkDialer, LinkListener, LinkSocket, LinkTarget, LinkTargetCheck } from "../../ports/link-transport.js";
import type { Reply } from "../api/api.js";
import { clusterIdText } from "../api/identity.js";
import type { LinkApi, LinkView } from "../api/links.js";
import { Channel, FLOOD, unexpected } from "./channel.js";
import { Exchange, type ExchangeOptions } from "./exchange.js";
import { CHANGED, checkGreeting, Handshake, type HandshakeOptions } from "./handshake.js";
import type { LinkReports } from "./reports.js";

export interface LinksOptions extends ExchangeOptions, HandshakeOptions {
  readonly reports: LinkReports;
  /** False while this member is starting, or may have missed facts. */
  readonly canServe: () => boolean;
}

interface Connection {
  readonly handshake: Handshake;
  /** Those that its greetings have named. */
  settings: string | undefined;
  exchange?: Exchange;
}

/** What this member does about one link. */
interface Running {
  link: SiteLink;
  readonly connections: Set<Connection>;
  readonly calls: Allowance;
  /** Since when it has known of no connection. */
  unheldSinceMs: number;
  dialAtMs: number;
  /** Counts through the link's addresses. One that has worked is tried first. */
  address: number;
  failures: number;
  /** When the saved times may be read next; Infinity once they are. */
  loadAtMs: number;
}

const TICK_MS = 250;
const REDIAL_MS = { first: 100, last: 3_000 };
/** A member that is up may be unable to call. The next ones try too, each after this time. */
const STAND_IN = { afterMs: 10_000, count: 2 };
/** A further connection ends the oldest. */
const CONNECTIONS_MAX = 3;

export class Links implements LinkApi {
  readonly #options: LinksOptions;
  readonly #running = new Map<string, Running>();
  #cancel: (() => void) | undefined;
  #isRunning = false;
  dialer: LinkDialer | undefined;
  checkTarget: LinkTargetCheck = ok;

  constructor(options: LinksOptions) {
    this.#options = options;
    options.linkFacts.listeners.add(() => this.#tickAfter(0));
  }

  start(): void {
    this.#isRunning = true;
    if (!this.#options.linkFacts.isEmpty) this.#tickAfter(0);
  }

  stop(): void {
    this.#isRunning = false;
    this.#cancel?.();
    for (const running of this.#running.values())
      haltAll(running, { state: "offline", reason: "a member has stopped" });
  }

  nowMs(): number {
    return this.#options.environment.clock.wallMs();
  }

  list(): LinkView[] {
    const { linkFacts, reports } = this.#options;
    return linkFacts
      .all()
      .map((link) => reports.view(link))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** The `secret` of a link's terms. */
  secretOf(token: string, isForCalling: boolean): string {
    const { primitives } = this.#options.environment;
    return isForCalling ? sealToken(primitives, this.#key, token) : hexOf(hashOfToken(primitives, token));
  }

  /** Undefined after a restore. */
  tokenOf({ terms }: SiteLink): string | undefined {
    return openToken(this.#options.environment.primitives, this.#key, terms.secret);
  }

  admit(token: string): ((socket: LinkSocket) => LinkListener) | undefined {
    const secret = this.secretOf(token, false);
    const link = this.#options.linkFacts.all().find((each) => !isCalling(each) && each.terms.secret === secret);
    return link && ((socket) => this.#connect(link, () => socket));
  }

  /** Asks a site what a token is for. */
  probe(target: LinkTarget, isPaired: boolean, reply: Reply<Greeting>): void {
    const { dialer } = this;
    if (dialer === undefined) return reply(fail("link-refused", "this node can't call other sites"));
    const channel = new Channel(this.#options.environment, (listener) => dialer(target, listener));
    channel.onEnd = ({ reason }) => reply(fail("link-refused", reason));
    channel.onMessage = (message) => {
      if (message.kind !== "hello") throw unexpected(message);
      checkGreeting(message.greeting);
      channel.onEnd = () => reply(ok(message.greeting));
      channel.closed("");
    };
    channel.expect("the greeting");
    const side = { ...EMPTY_GREETING.side, cluster: clusterIdText(this.#options.environment.identity.clusterId) };
    channel.send({ kind: "hello", greeting: { ...EMPTY_GREETING, side, isPaired }, wallMs: 0 });
  }

  get #key(): Uint8Array {
    const { access, identity } = this.#options.environment;
    return access.memberKey ?? identity.secret;
  }

  #tickAfter(delayMs: number): void {
    this.#cancel?.();
    if (this.#isRunning) this.#cancel = this.#options.environment.clock.after(delayMs, () => this.#tick());
  }

  #tick(): void {
    const { linkFacts, canServe } = this.#options;
    if (!linkFacts.isEmpty) this.#tickAfter(TICK_MS);
    for (const [id, running] of this.#running) {
      if (linkFacts.get(id) !== undefined) continue;
      this.#running.delete(id);
      haltAll(running, { state: "blocked", reason: "the other site has removed the link" });
    }
    for (const link of linkFacts.all()) {
      const running = this.#runningOf(link);
      if (running.link.terms !== link.terms) running.dialAtMs = running.failures = 0;
      running.link = link;
      for (const connection of running.connections) this.#tend(link, connection);
      this.#report(running);
      if (!canServe()) continue;
      this.#loadTimes(running);
      const successor = linkFacts.successorOf(link);
      if (successor === undefined && isCalling(link)) this.#call(running);
      // It would hold tombstones for ever.
      if (successor && isAbandoned(link, successor)) linkFacts.publish(link.id, "removed", true, () => {});
    }
  }

  #runningOf(link: SiteLink): Running {
    const unheldSinceMs = this.#options.environment.clock.monotonicMs();
    const running = this.#running.get(link.id) ?? {
      ...{ link, connections: new Set(), unheldSinceMs, dialAtMs: 0, address: 0, failures: 0, loadAtMs: 0 },
      calls: new Allowance(linkLimits.callRate),
    };
    this.#running.set(link.id, running);
    return running;
  }

  #tend(link: SiteLink, { handshake, exchange, settings }: Connection): void {
    const isSame =
      handshake.link.terms === link.terms &&
      handshake.resyncs === this.#options.losses.resyncsOf(link) &&
      (settings === undefined || settings === this.#settingsOf(link)) &&
      (exchange === undefined || this.#options.linked.agreedOn(exchange.agreement.of) !== undefined);
    if (isSame) exchange?.step();
    else handshake.channel.halt(CHANGED);
  }

  #settingsOf({ terms }: SiteLink): string {
    return terms.buckets.map((bucket) => this.#options.linked.settingsOf(bucket)).join();
  }

  #report(running: Running): void {
    const exchange = [...running.connections].findLast((each) => each.exchange?.isFlowing)?.exchange;
    const report = exchange?.report();
    if (report?.state === "live") running.failures = 0;
    if (report !== undefined) this.#options.reports.publish(running.link, report);
  }

  #loadTimes(running: Running): void {
    const [{ environment, positions, reports }, { link }] = [this.#options, running];
    if (link.pairing === undefined || running.loadAtMs > environment.clock.monotonicMs()) return;
    running.loadAtMs = Infinity;
    positions.read(link, (read) => {
      if (!read.ok) running.loadAtMs = environment.clock.monotonicMs() + REDIAL_MS.last;
      else reports.publish(link, { syncedAtMs: read.value.syncedAtMs, lastContactAtMs: read.value.savedAtMs });
    });
  }

  #call(running: Running): void {
    const [{ environment, reports }, { link }, { dialer }] = [this.#options, running, this];
    const nowMs = environment.clock.monotonicMs();
    const [order, holders] = [this.#callersOf(link), reports.connected(link)];
    const place = order.indexOf(environment.self);
    if (holders.length > 0) running.unheldSinceMs = nowMs;
    if (holders.some((name) => order.indexOf(name) < place))
      haltAll(running, { state: "offline", reason: "another member calls" });
    const isTurn = place >= 0 && place <= STAND_IN.count && nowMs >= running.unheldSinceMs + place * STAND_IN.afterMs;
    if (!isTurn || holders.length + running.connections.size > 0 || nowMs < running.dialAtMs || dialer === undefined)
      return;
    if (restoredHalt(link, clusterIdText(environment.identity.clusterId)) !== undefined) return;

    const [token, addresses] = [this.tokenOf(link), link.terms.to.split(",")];
    if (token === undefined) return this.#ended(running, link, NO_TOKEN);
    const to = addresses[running.address % addresses.length] as string;
    const target = { to, token, ca: link.ca || undefined, insecure: link.terms.insecure };
    this.#connect(link, (listener) => dialer(target, listener));
  }

  #callersOf({ id }: SiteLink): string[] {
    const { environment, membership } = this.#options;
    const names = membership.memberTable.members().map(({ name }) => name);
    const first = Number.parseInt(id.slice(-6), 16) % names.length;
    const order = [...names.slice(first), ...names.slice(0, first)];
    return order.filter((name) => name === environment.self || membership.seemsAlive(name));
  }

  #connect(link: SiteLink, connect: (listener: LinkListener) => LinkSocket): Channel {
    const [options, running] = [this.#options, this.#runningOf(link)];
    const channel = new Channel(options.environment, connect);
    if (!isCalling(link) && !running.calls.take(options.environment.clock.monotonicMs())) {
      channel.halt(FLOOD);
      return channel;
    }
    const handshake = new Handshake(options, channel, link, (agreement) => {
      connection.settings ??= this.#settingsOf(link);
      connection.exchange = new Exchange(options, agreement);
      this.#tend(agreement.link, connection);
    });
    const connection: Connection = { handshake, settings: isCalling(link) ? undefined : this.#settingsOf(link) };
    // A probe says nothing about the link.
    let counts = isCalling(link);
    handshake.onGreeted = () => (counts = true);
    channel.onEnd = (halt) => {
      running.connections.delete(connection);
      if (connection.exchange?.isFlowing !== true) running.address++;
      if (counts) this.#ended(running, link, halt);
    };
    channel.after(linkLimits.batchMs, () => connection.exchange?.isFlowing || channel.halt(NOT_READY));
    running.connections.add(connection);
    const [oldest] = running.connections;
    if (running.connections.size > CONNECTIONS_MAX)
      oldest?.handshake.channel.halt({ state: "offline", reason: "the site has called again" });
    if (this.#isRunning && options.canServe() && options.linkFacts.get(link.id) === link) handshake.begin();
    else channel.halt(NOT_READY);
    return channel;
  }

  #ended(running: Running, link: SiteLink, halt: Halt): void {
    const { environment, reports } = this.#options;
    const pauseMs = Math.min(REDIAL_MS.last, REDIAL_MS.first * 2 ** running.failures++);
    running.dialAtMs = environment.clock.monotonicMs() + pauseMs;
    if ([...running.connections].some(({ exchange }) => exchange?.isFlowing)) return;
    if (reports.view(link).state !== halt.state)
      environment.log("warn", `a link is ${halt.state}`, { link: link.terms.name, reason: halt.reason });
    reports.publish(link, halt);
  }
}

const NOT_READY: Halt = { state: "offline", reason: "too few members of a site are ready" };
const NO_TOKEN: Halt = {
  state: "blocked",
  reason: "this site can't read the link's token, as after a restore; repeat `kvorum link add`",
};

function haltAll({ connections }: Running, halt: Halt): void {
  for (const { handshake } of connections) handshake.channel.halt(halt);
}
