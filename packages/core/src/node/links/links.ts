/**
 * Manages this member's connections to other sites. For each link, the calling site's members are ranked in a fixed
 * order, and the first one that is up opens the connection. If two members connect at once, they only duplicate work,
 * so no election is needed.
 */
import { hashOfToken, hexOf } from "../../access/token.js";
import { advice } from "../../base/advice.js";
import { ok } from "../../base/failure.js";
import { stampMs, type Stamp } from "../../base/hlc.js";
import { plainText } from "../../base/plain-text.js";
import type { Scope } from "../../base/scope.js";
import { waitFor, type Cancel, type Task } from "../../base/task.js";
import { Allowance } from "../../links/allowance.js";
import { Cuts } from "../../links/cuts.js";
import { linkLimits } from "../../links/limits.js";
import { isCalling, isRevoked, type SiteLink } from "../../links/link.js";
import { EMPTY_GREETING, restoredHalt, type Greeting, type Halt } from "../../links/pairing.js";
import { isAbandoned } from "../../links/rivals.js";
import { openToken, sealToken } from "../../links/sealed-token.js";
import type { LinkDialer, LinkListener, LinkSocket, LinkTarget, LinkTargetCheck } from "../../ports/link-transport.js";
import { clusterIdText } from "../api/identity.js";
import type { LinkApi, LinkView } from "../api/links.js";
import type { Reply } from "../api/api.js";
import type { Jobs } from "../jobs.js";
import { Channel, FLOOD } from "./channel.js";
import { Exchange, type ExchangeOptions, type Unsent } from "./exchange.js";
import { CHANGED, Handshake, INVALID_GREETING, isValidGreeting, type HandshakeOptions } from "./handshake.js";

export interface LinksOptions extends ExchangeOptions, HandshakeOptions {
  readonly jobs: Jobs;
  /**
   * The group of tasks and timers in which this member manages its links. Stopping the group also closes all
   * connections to other sites.
   */
  readonly scope: Scope;
  /** False while this member is starting, or may have missed facts. */
  readonly canServe: () => boolean;
}

interface Connection {
  readonly handshake: Handshake;
  /**
   * Those settings of the link's buckets that both sites must have in common, such as the conflict mode and merge
   * rules, as they were when this connection was set up. If they change, the connection is restarted.
   */
  settings: string | undefined;
  exchange?: Exchange;
}

/** This member's runtime state for one link. */
interface Running {
  link: SiteLink;
  /**
   * The group of all background tasks of this link. The tasks of each connection are a subgroup of it, so stopping this
   * group stops them too.
   */
  readonly scope: Scope;
  /**
   * While the link has no connection: what it is waiting for, as shown to operators, and the function that ends that
   * display.
   */
  idle?: { readonly what: string | undefined; readonly end: Cancel };
  readonly connections: Set<Connection>;
  readonly calls: Allowance;
  readonly cuts: Cuts;
  /**
   * What was left over when the link's last connection ended: the keys that could not be replicated, and the number of
   * keys not sent yet. They are kept so that the link's status still shows them while it has no connection.
   */
  unsent?: Unsent;
  /** Since when, as far as this member knows, no member has held a connection for the link. */
  unheldSinceMs: number;
  dialAtMs: number;
  /**
   * Selects which of the other site's addresses to dial, modulo their number. It advances only after a connection that
   * did not get as far as replicating, so an address that has worked is tried again first.
   */
  address: number;
  failures: number;
  /** How many consecutive connection attempts the other site has refused. */
  refusals: number;
  /**
   * The link's status shows when the two sites were last in sync. After a restart, that time must be loaded once from
   * the link's saved position. This is the earliest time for the next attempt to load it. It is Infinity during an
   * attempt, and after one has succeeded.
   */
  loadAtMs: number;
}

const TICK_MS = 250;
/**
 * The bounds of the backoff between connection attempts. After refusals, it grows to `lastAfterRefusals` instead of
 * `last`, because a refusal lasts until an operator acts, and each one adds a line to the other site's audit log.
 */
const REDIAL_MS = { first: 100, last: 3_000, lastAfterRefusals: 300_000 };
/**
 * For each link, the calling site's members are ranked, and the first one that is up opens the connection. That member
 * may be unable to reach the other site. So the next `count` members in the ranking try too, each after a further
 * `afterMs` without a connection.
 */
const STAND_IN = { afterMs: 10_000, count: 2 };
/** The maximum number of connections for one link at this member. A further connection closes the oldest. */
const CONNECTIONS_MAX = 3;

export class Links implements LinkApi {
  readonly #options: LinksOptions;
  readonly #running = new Map<string, Running>();
  #cancelTick: Cancel | undefined;
  dialer: LinkDialer | undefined;
  checkTarget: LinkTargetCheck = ok;

  constructor(options: LinksOptions) {
    this.#options = options;
  }

  start(): void {
    const { linkFacts, scope } = this.#options;
    linkFacts.listeners.add(() => this.#tickAfter(0));
    if (!linkFacts.isEmpty) this.#tickAfter(0);
    scope.onStop(() => {
      for (const running of this.#running.values()) this.#drop(running, STOPPED);
    });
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

  /**
   * Converts a link's token to the form in which the link's settings store it (`LinkTerms.secret`). The calling site
   * must send the token, and so stores it encrypted. The inviting site only checks it, and so stores its hash.
   */
  secretOf(token: string, isForCalling: boolean): string {
    const { primitives } = this.#options.environment;
    return isForCalling ? sealToken(primitives, this.#key, token) : hexOf(hashOfToken(primitives, token));
  }

  /**
   * Decrypts the token with which this site authenticates to the site that it calls. Returns undefined after a restore
   * from a backup, because a backup does not contain the secret key with which the token was encrypted.
   */
  tokenOf({ terms }: SiteLink): string | undefined {
    return openToken(this.#options.environment.primitives, this.#key, terms.secret);
  }

  revokeInvitations(untilMs: number, kept: readonly string[], reply: Reply<true>): void {
    const { linkFacts } = this.#options;
    const link = linkFacts
      .all()
      .filter((each) => !isCalling(each) && !isRevoked(each) && !kept.includes(each.terms.name))
      .find(({ terms }) => stampMs(terms.tokenAt as Stamp) <= untilMs);
    if (link === undefined) return reply(ok(true));
    linkFacts.publish(link.id, "terms", { ...link.terms, secret: "" }, (published) =>
      published.ok ? this.revokeInvitations(untilMs, kept, reply) : reply(published),
    );
  }

  admit(token: string): ((socket: LinkSocket) => LinkListener) | undefined {
    const secret = this.secretOf(token, false);
    const link = this.#options.linkFacts.all().find((each) => !isCalling(each) && each.terms.secret === secret);
    return link && ((socket) => this.#connect(link, () => socket));
  }

  /**
   * Connects to another site with the link token in `target`, only to learn which link that token belongs to: its
   * buckets, key prefix and read-only flag. Replies with that site's greeting, which contains them, or with the reason
   * for the failure.
   */
  probe(target: LinkTarget, isPaired: boolean, reply: (result: Greeting | Halt) => void): void {
    const { environment, scope } = this.#options;
    const { dialer } = this;
    if (dialer === undefined) return reply({ state: "blocked", reason: "this node can't call other sites" });
    const channel = new Channel(environment, scope.child(), (listener) => dialer(target, listener));
    let greeting: Greeting | undefined;
    channel.onEnd = (halt) => reply(greeting ?? halt);
    channel.scope.onStop(() => channel.closed(STOPPED.reason));
    channel.scope.start(channel.next("hello"), (hello) => {
      if (!isValidGreeting(hello.greeting)) return channel.halt(INVALID_GREETING);
      ({ greeting } = hello);
      channel.closed("");
    });
    channel.expect("the greeting");
    const side = { ...EMPTY_GREETING.side, cluster: clusterIdText(environment.identity.clusterId) };
    channel.send({ kind: "hello", greeting: { ...EMPTY_GREETING, side, isPaired }, wallMs: 0 });
  }

  get #key(): Uint8Array {
    const { access, identity } = this.#options.environment;
    return access.memberKey ?? identity.secret;
  }

  #tickAfter(delayMs: number): void {
    this.#cancelTick?.();
    this.#cancelTick = this.#options.scope.after(delayMs, () => this.#tick());
  }

  /**
   * Reconciles each link's connections with the current links, members and settings. It runs periodically, because
   * these can change in any order.
   */
  #tick(): void {
    const { linkFacts, canServe, sendingRoom, receivingRoom } = this.#options;
    if (!linkFacts.isEmpty) this.#tickAfter(TICK_MS);
    for (const room of [sendingRoom, receivingRoom]) room.tend();
    for (const [id, running] of this.#running) if (linkFacts.get(id) === undefined) this.#drop(running, REMOVED);
    for (const link of linkFacts.all()) {
      const running = this.#runningOf(link);
      if (running.link.terms !== link.terms) running.dialAtMs = running.failures = running.refusals = 0;
      running.link = link;
      for (const connection of running.connections) this.#tend(link, connection);
      this.#report(running);
      const what = canServe() ? this.#serve(running) : "this member to catch up with the others";
      this.#showIdle(running, running.connections.size === 0 ? what : undefined);
    }
  }

  /**
   * Does the periodic work for one link, which includes connecting if this member should. Returns a text for operators
   * that says what the link waits for while it has no connection.
   */
  #serve(running: Running): string {
    const { environment, linkFacts } = this.#options;
    const { link } = running;
    if (link.pairing !== undefined && running.loadAtMs <= environment.clock.monotonicMs())
      running.scope.start(this.#loadTimes(running));
    const successor = linkFacts.successorOf(link);
    if (successor === undefined) return isCalling(link) ? this.#call(running) : "a call of the other site";
    // Two links can exclude each other, for example if two members have created them concurrently under the same name.
    // `link` has lost against `successor`. Remove `link` once that is final, because `successor` is newer and has a
    // pairing. If `link` stayed, tombstones in its buckets could never be reaped, because no site would confirm them
    // over it.
    if (isAbandoned(link, successor)) linkFacts.publish(link.id, "removed", true, () => {});
    return `its removal, because the link ${successor.terms.name} replaces it`;
  }

  /**
   * Shows operators what a link without a connection is waiting for. The displayed wait restarts only when its reason
   * changes, so that they see how long it has lasted.
   */
  #showIdle(running: Running, what: string | undefined): void {
    if (what === running.idle?.what) return;
    running.idle?.end();
    running.idle = { what, end: running.scope.start(waitFor(what, () => {})) };
  }

  #runningOf(link: SiteLink): Running {
    const unheldSinceMs = this.#options.environment.clock.monotonicMs();
    const running = this.#running.get(link.id) ?? {
      link,
      connections: new Set(),
      unheldSinceMs,
      dialAtMs: 0,
      address: 0,
      failures: 0,
      loadAtMs: 0,
      refusals: 0,
      scope: this.#options.jobs.scope(jobOf(link)).child(),
      calls: new Allowance(linkLimits.callRate),
      cuts: new Cuts(),
    };
    this.#running.set(link.id, running);
    return running;
  }

  /**
   * Stops all work for a link. Its background job is removed only if no other link uses it: two members may have
   * created links with the same name, and those share one job.
   */
  #drop(running: Running, halt: Halt): void {
    const job = jobOf(running.link);
    this.#running.delete(running.link.id);
    haltAll(running, halt);
    running.scope.stop();
    for (const room of [this.#options.sendingRoom, this.#options.receivingRoom]) room.forget(running.link.id);
    if (!this.#running.values().some(({ link }) => jobOf(link) === job)) this.#options.jobs.remove(job);
  }

  #tend(link: SiteLink, { handshake, exchange, settings }: Connection): void {
    const isSame =
      handshake.link.terms === link.terms &&
      handshake.resyncs === this.#options.feedLosses.resyncsOf(link) &&
      (settings === undefined || settings === this.#settingsOf(link)) &&
      (exchange === undefined || this.#options.linked.agreedOn(exchange.agreement.of) !== undefined);
    exchange?.shareAmong(this.#running.size);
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

  /**
   * Loads the time of the last sync from the link's saved position, and publishes it. After all members have restarted,
   * gossip no longer has that time.
   */
  *#loadTimes(running: Running): Task {
    const { environment, positions, reports } = this.#options;
    const { link } = running;
    running.loadAtMs = Infinity;
    const read = yield* positions.read(link);
    if (read.ok)
      return reports.publish(link, { syncedAtMs: read.value.syncedAtMs, lastContactAtMs: read.value.savedAtMs });
    running.scope.noteFailure(`its saved position can't be read: ${read.failure.detail}`);
    running.loadAtMs = environment.clock.monotonicMs() + REDIAL_MS.last;
  }

  /**
   * Connects to the other site if this member is the one that should. Returns a text for operators that says what the
   * link waits for while it has no connection.
   */
  #call(running: Running): string {
    const { environment, reports } = this.#options;
    const { link } = running;
    const { dialer } = this;
    const nowMs = environment.clock.monotonicMs();
    const order = this.#callersOf(link);
    const holders = reports.connected(link);
    const place = order.indexOf(environment.self);
    if (holders.length > 0) running.unheldSinceMs = nowMs;
    if (holders.some((name) => order.indexOf(name) < place))
      haltAll(running, { state: "offline", reason: "another member calls" });
    const isTurn = place >= 0 && place <= STAND_IN.count && nowMs >= running.unheldSinceMs + place * STAND_IN.afterMs;
    if (holders.length > 0) return `the end of the connection that ${holders[0]} holds`;
    if (!isTurn) return `${order[0]} to call the other site`;
    if (running.connections.size > 0 || nowMs < running.dialAtMs || dialer === undefined) return NEXT_CALL;
    if (restoredHalt(link, clusterIdText(environment.identity.clusterId)) !== undefined)
      return "an operator, because this site was restored from a backup";

    const token = this.tokenOf(link);
    const addresses = link.terms.to.split(",");
    const to = addresses[running.address % addresses.length] as string;
    if (token === undefined) this.#ended(running, link, noToken(link));
    else {
      const target = { to, token, ca: link.ca || undefined, insecure: link.terms.insecure };
      this.#connect(link, (listener) => dialer(target, listener));
    }
    return NEXT_CALL;
  }

  #callersOf({ id }: SiteLink): string[] {
    const { environment, membership } = this.#options;
    const names = membership.memberTable.members().map(({ name }) => name);
    const first = Number.parseInt(id.slice(-6), 16) % names.length;
    const order = [...names.slice(first), ...names.slice(0, first)];
    return order.filter((name) => name === environment.self || membership.seemsAlive(name));
  }

  #connect(link: SiteLink, connect: (listener: LinkListener) => LinkSocket): Channel {
    const options = this.#options;
    const running = this.#runningOf(link);
    const channel = new Channel(options.environment, running.scope.child(), connect);
    if (!isCalling(link) && !running.calls.take(options.environment.clock.monotonicMs())) {
      channel.halt(FLOOD);
      return channel;
    }
    const handshake = new Handshake(options, channel, link);
    const calledMs = options.environment.clock.monotonicMs();
    const connection: Connection = { handshake, settings: isCalling(link) ? undefined : this.#settingsOf(link) };
    channel.onEnd = (halt) => {
      running.connections.delete(connection);
      if (connection.exchange?.isFlowing !== true) running.address++;
      else if (this.#running.get(link.id) === running) running.unsent = connection.exchange.end();
      // Reset the backoff between connection attempts if this connection has replicated for a while, even if the link
      // did not catch up during that time.
      if (connection.exchange?.isFlowing && channel.heardAtMs - calledMs > REDIAL_MS.last) running.failures = 0;
      running.refusals = channel.isRefused ? running.refusals + 1 : 0;
      // Report the end of the connection in the link's status, unless it was only a probe, by which another site asks
      // what its token is for.
      if (isCalling(link) || handshake.isGreeted) this.#ended(running, link, halt);
    };
    channel.scope.after(linkLimits.batchMs, () => this.#demandFlow(connection));
    running.connections.add(connection);
    const [oldest] = running.connections;
    if (running.connections.size > CONNECTIONS_MAX)
      oldest?.handshake.channel.halt({ state: "offline", reason: "the site has called again" });
    if (options.canServe() && options.linkFacts.get(link.id) === link)
      channel.scope.start(this.#open(connection, running));
    else channel.halt(CATCHING_UP);
    return channel;
  }

  /**
   * Ends a connection that takes too long to finish its handshake and begin replicating. While data keeps arriving,
   * this check is postponed up to `looksLeft` times. The handshake carries a cursor for each member and bucket, which
   * can take long on a slow connection.
   */
  #demandFlow(connection: Connection, looksLeft = 10): void {
    const { channel } = connection.handshake;
    if (connection.exchange?.isFlowing) return;
    const isMoving = this.#options.environment.clock.monotonicMs() - channel.movedAtMs < linkLimits.silenceMs;
    if (!isMoving || looksLeft === 0) channel.halt(NOT_READY);
    else channel.scope.after(linkLimits.batchMs, () => this.#demandFlow(connection, looksLeft - 1));
  }

  *#open(connection: Connection, { cuts }: Running): Task {
    const agreement = yield* connection.handshake.run();
    connection.settings ??= this.#settingsOf(agreement.link);
    connection.exchange = new Exchange(this.#options, agreement, cuts);
    this.#tend(agreement.link, connection);
  }

  #ended(running: Running, link: SiteLink, halt: Halt): void {
    const { environment, reports } = this.#options;
    const pauseMs = Math.max(
      Math.min(REDIAL_MS.last, REDIAL_MS.first * 2 ** running.failures++),
      Math.min(REDIAL_MS.lastAfterRefusals, REDIAL_MS.first * 3 ** running.refusals),
    );
    running.dialAtMs = environment.clock.monotonicMs() + pauseMs;
    running.scope.noteFailure(plainText(halt.reason));
    if (running.connections.values().some(({ exchange }) => exchange?.isFlowing)) return;
    if (reports.view(link).state !== halt.state)
      environment.log("warn", `a link is ${halt.state}`, { link: link.terms.name, reason: halt.reason });
    reports.publish(link, { ...running.unsent, ...halt });
  }
}

const NEXT_CALL = "its next call of the other site";
const STOPPED: Halt = { state: "offline", reason: "a member has stopped" };
const REMOVED: Halt = { state: "blocked", reason: "the other site has removed the link" };
const NOT_READY: Halt = { state: "offline", reason: "too few members of a site are ready" };
const CATCHING_UP: Halt = {
  state: "offline",
  reason: "the member that was called is starting, or catching up with its cluster; a later call may succeed",
};

function noToken({ terms }: SiteLink): Halt {
  const remedy = `${advice.restoredSite(terms.name)} repeat \`kvorum link add\``;
  return { state: "blocked", reason: `this site can't read the link's token, as after a restore. ${remedy}` };
}

function jobOf({ terms }: SiteLink): string {
  return `link ${terms.name}`;
}

function haltAll({ connections }: Running, halt: Halt): void {
  for (const { handshake } of connections) handshake.channel.halt(halt);
}
