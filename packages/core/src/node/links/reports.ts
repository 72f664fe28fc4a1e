/**
 * Each member's report on the state of a link. The members gossip their reports, so that any member can show a link's
 * status, and knows whether another member holds the link's connection.
 */
import { advice } from "../../base/advice.js";
import { Reader, Writer } from "../../base/bytes.js";
import { stampMs, type Stamp } from "../../base/hlc.js";
import { parseLike, unlessMalformed } from "../../base/json-shape.js";
import { limits } from "../../base/limits.js";
import { operands } from "../../base/shell.js";
import { COPY_ANEW, isCalling, isRevoked, type SiteLink } from "../../links/link.js";
import type { Narrowing } from "../../links/narrowing.js";
import { restoredHalt, type Halt } from "../../links/pairing.js";
import { plainText } from "../../base/plain-text.js";
import type { Clock } from "../../ports/clock.js";
import { clusterIdText } from "../api/identity.js";
import { linkStates, type LinkView } from "../api/links.js";
import type { Environment } from "../environment.js";
import type { FactStore } from "../membership/facts/fact-store.js";
import { FACT_VERSION } from "../membership/facts/facts.js";
import type { Membership } from "../membership/membership.js";

export interface LinkReport extends Omit<LinkView, "name" | "to" | "buckets" | keyof Narrowing | "via" | "lagMs"> {
  /**
   * A number by which the members' reports on a link's status are ordered, so that the newest can be found. It is
   * higher than the serial of every report that its author knew.
   */
  readonly serial: number;
  /**
   * Each member gossips a report on a link's status, and this identifies the link's settings when that report was made.
   * Once an operator has changed the settings, the status in the report (`state`, such as `blocked`) is out of date and
   * is ignored.
   */
  readonly terms: string;
}

export interface ReportsOptions {
  readonly environment: Environment;
  readonly facts: FactStore;
  readonly membership: Membership;
}

const PREFIX = "state/link/";
const UNSENT_PREFIX = "state/unsent/";
const NOTHING: LinkReport = {
  serial: 0,
  terms: "",
  state: "waiting",
  reason: "",
  lastContactAtMs: 0,
  syncedAtMs: 0,
  failedKeys: [],
  failedCount: 0,
  keysSent: 0,
  keysReceived: 0,
  keysLeft: 0,
};
const EXAMPLE: LinkReport = { ...NOTHING, failedKeys: [{ bucket: "", key: "", sort: "", reason: "" }] };

type Heard = LinkReport & { readonly via: string };

export class LinkReports {
  readonly #parsed = new WeakMap<Uint8Array, LinkReport | undefined>();

  constructor(readonly options: ReportsOptions) {}

  /**
   * Updates this member's report on a link, and gossips it. The times of the last contact and the last sync stay as
   * they were if `news` lacks them. If `news` has no `state`, only those times are updated.
   */
  publish(link: SiteLink, news: Partial<LinkReport>): void {
    const { environment, facts, membership } = this.options;
    const all = this.#heard(link);
    const { via: _, ...own } = all.find(({ via }) => via === environment.self) ?? { ...NOTHING, via: "" };
    const state = news.state && { ...NOTHING, ...news, reason: plainText(news.reason ?? ""), terms: termsText(link) };
    const report = { ...(state ?? own), ...this.#times([...all, { ...NOTHING, ...news }]), serial: own.serial };
    const isLatest = state === undefined || isConnected(own) || own.serial === all[0]?.serial;
    if (isLatest && JSON.stringify(report) === JSON.stringify(own)) return;
    facts.say(PREFIX + link.id, this.#encode({ ...report, serial: state ? (all[0]?.serial ?? 0) + 1 : own.serial }));
    if (report.state !== own.state) membership.spread();
  }

  /**
   * While a link has no connection, each member counts its part of the keys that wait to be sent, and the link's status
   * shows the sum. This gossips this member's count. `keys` is undefined while the link has a connection.
   */
  publishUnsent({ id }: SiteLink, keys: number | undefined): void {
    const { environment, facts } = this.options;
    const thousandths = keys === undefined ? undefined : Math.round(1_000 * keys);
    if (thousandths === this.#unsentAt(environment.identity.instance, id)) return;
    const writer = new Writer(environment.primitives.text);
    writer.u8(FACT_VERSION);
    if (thousandths !== undefined) writer.uvarint(thousandths);
    facts.say(UNSENT_PREFIX + id, writer.take());
  }

  isUp(member: string): boolean {
    return member === this.options.environment.self || this.options.membership.seemsAlive(member);
  }

  /** The names of the members that are up and hold a connection of this link. */
  connected(link: SiteLink): string[] {
    return this.#heard(link)
      .filter((report) => this.#holds(report))
      .map(({ via }) => via);
  }

  lastContactAtMs(link: SiteLink): number {
    return this.#times(this.#heard(link)).lastContactAtMs;
  }

  syncedAtMs(link: SiteLink): number {
    return this.#times(this.#heard(link)).syncedAtMs;
  }

  view(link: SiteLink): LinkView {
    const { identity, clock } = this.options.environment;
    const { name, to, buckets, prefix, readOnly, tokenAt } = link.terms;
    const all = this.#heard(link);
    const current = all.filter(({ terms }) => terms === termsText(link));
    const holder = current.find((report) => this.#holds(report));
    const { serial: _serial, terms: _terms, ...shown } = holder ?? this.#unconnected(link, current[0]);
    const times = this.#times(all);
    const lagMs = Math.max(0, wallOf(clock) - (times.syncedAtMs || stampMs(tokenAt as Stamp)));
    const restored = restoredHalt(link, clusterIdText(identity.clusterId));
    const { state, reason } = restored ?? holder ?? haltOf(link, current[0]);
    const remedy = state === "diverged" ? `. ${adviceFor(link, restored)}` : "";
    const revoked = isRevoked(link) ? `. ${revokedText(name)}` : "";
    return { name, to, buckets, prefix, readOnly, ...shown, ...times, lagMs, state, reason: reason + remedy + revoked };
  }

  /**
   * The status of a link that has no connection. The second argument is the newest status report that any member has
   * gossiped about the link. The number of unsent keys is the sum of the counts that each member publishes for its own
   * change feeds. Until every member that is up has published one, the number in that report is used if it is higher.
   */
  #unconnected({ id }: SiteLink, { failedKeys, failedCount, keysLeft: reported }: LinkReport = NOTHING): Heard {
    const up = this.options.membership.memberTable.members().filter(({ name }) => this.isUp(name));
    const shares = up.map(({ instance }) => this.#unsentAt(instance, id));
    const counted = Math.round(shares.reduce((sum: number, share) => sum + (share ?? 0), 0) / 1_000);
    const keysLeft = shares.includes(undefined) ? Math.max(counted, reported) : counted;
    return { ...NOTHING, via: "", failedKeys, failedCount, keysLeft };
  }

  #unsentAt(instance: number, id: string): number | undefined {
    const { environment, facts } = this.options;
    const value = facts.gossip.get(instance, UNSENT_PREFIX + id);
    if (value?.[0] !== FACT_VERSION || value.length === 1) return undefined;
    return unlessMalformed(() => new Reader(environment.primitives.text, value, 1).uvarint());
  }

  /**
   * Given the members' status reports on a link, returns when this site was last in contact with the other site, and
   * when the two were last in sync. Times in the future are ignored: they come from a clock that was ahead, and would
   * hide all later times.
   */
  #times(reports: readonly LinkReport[]): Pick<LinkReport, "lastContactAtMs" | "syncedAtMs"> {
    const untilMs = this.options.environment.clock.wallMs() + 1_000;
    const latest = (time: "lastContactAtMs" | "syncedAtMs"): number =>
      Math.max(0, ...reports.map((report) => report[time]).filter((atMs) => atMs <= untilMs));
    return { lastContactAtMs: latest("lastContactAtMs"), syncedAtMs: latest("syncedAtMs") };
  }

  #holds(report: Heard): boolean {
    return isConnected(report) && this.isUp(report.via);
  }

  /** All members' reports on the link, the newest first. */
  #heard({ id }: SiteLink): Heard[] {
    const { facts, membership } = this.options;
    const all = membership.memberTable.members().flatMap(({ name, instance }) => {
      const value = facts.gossip.get(instance, PREFIX + id);
      const report = value && this.#decode(value);
      return report === undefined ? [] : { ...report, via: name };
    });
    return all.sort((a, b) => b.serial - a.serial);
  }

  #encode(report: LinkReport): Uint8Array {
    const writer = new Writer(this.options.environment.primitives.text);
    writer.u8(FACT_VERSION);
    writer.string(JSON.stringify(report));
    const bytes = writer.take();
    return bytes.length <= limits.gossipValueBytesMax
      ? bytes
      : this.#encode({ ...report, failedKeys: report.failedKeys.slice(0, -1) });
  }

  #decode(value: Uint8Array): LinkReport | undefined {
    if (!this.#parsed.has(value) && value[0] === FACT_VERSION) {
      const reader = new Reader(this.options.environment.primitives.text, value, 1);
      const report = unlessMalformed(() => parseLike(EXAMPLE, reader.string()));
      this.#parsed.set(value, report && linkStates.includes(report.state) ? report : undefined);
    }
    return this.#parsed.get(value);
  }
}

function isConnected({ state }: LinkReport): boolean {
  return state === "live" || state === "syncing";
}

function termsText({ terms }: SiteLink): string {
  return `${terms.tokenAt} ${terms.mergeAt} ${terms.resyncs}`;
}

function haltOf(link: SiteLink, last: Heard | undefined): Pick<LinkView, "state" | "reason"> {
  if (last !== undefined)
    return isConnected(last) ? { state: "offline", reason: `${last.via} held the connection, and is down` } : last;
  const [state, when] = link.pairing === undefined ? (["waiting", "yet"] as const) : (["offline", "again"] as const);
  return { state, reason: isCalling(link) ? "connecting" : `the other site has not called ${when}` };
}

function revokedText(name: string): string {
  return `The restore has revoked the link's token, so repeat the invitation of ${name} here, and give the other site the new token`;
}

function adviceFor(link: SiteLink, restored: Halt | undefined): string {
  const safe = restored === undefined ? advice.copiedSite : advice.restoredSite(link.terms.name);
  if (link.terms.readOnly) return `${safe} ${COPY_ANEW}`;
  const name = operands(link.terms.name);
  const { to, insecure } = link.terms;
  const flags = `${link.ca ? " --ca FILE" : ""}${insecure ? " --insecure" : ""}`;
  // A calling site that was restored from a backup must be given the link's token again. The backup has the token only
  // in encrypted form, without the key that decrypts it.
  const needsToken = restored !== undefined && isCalling(link);
  const command = needsToken ? `add --merge --to ${to} --link-token TOKEN${flags} ${name}` : `resync --merge ${name}`;
  const token = needsToken ? ". No backup has the token; if it is lost, repeat the invitation at the other site" : "";
  return `${safe} \`kvorum link ${command}\` keeps the data of both sites, but brings back keys whose tombstones are gone at one of them. To avoid that, ${advice.copySiteAnew("outdated")}${token}`;
}

export function wallOf(clock: Clock): number {
  return Math.max(0, Math.floor(clock.wallMs()));
}
