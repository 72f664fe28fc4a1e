/**
 * Runs a link's connection after its handshake. It checks the other site's saved position against this site's change
 * feeds, and then replicates in both directions.
 */
import { durationText } from "../../base/duration-text.js";
import { namesOf } from "../../base/key-id.js";
import { plainText } from "../../base/plain-text.js";
import { Backlog, isFailing, type WaitingKey } from "../../feeds/backlog.js";
import { feedLimits } from "../../feeds/limits.js";
import { isRefusal } from "../../links/arrival.js";
import type { Cuts } from "../../links/cuts.js";
import { linkLimits } from "../../links/limits.js";
import { type LinkMessage, type Offered } from "../../links/messages.js";
import type { SiteNames } from "../membership/site-names.js";
import { unexpected } from "./channel.js";
import { Checkpoints, type CheckpointsOptions } from "./checkpoints.js";
import type { Agreement } from "./handshake.js";
import { Receiver, type ReceiverOptions } from "./receiver.js";
import type { LinkReport } from "./reports.js";
import { Sender, type SenderOptions } from "./sender.js";
import { SiteFeeds, type SiteFeedsOptions } from "./site-feeds.js";

export type ExchangeOptions = SiteFeedsOptions &
  SenderOptions &
  ReceiverOptions &
  CheckpointsOptions & { readonly siteNames: SiteNames };

export type Unsent = Pick<LinkReport, "failedKeys" | "failedCount" | "keysLeft">;

/** A link that lags by more than this has the status `syncing` instead of `live`. */
const LIVE_LAG_MS = 30_000;
const AGING_MS = 30_000;
const NAME_CHARS = 100;
/**
 * When a link is lagging, its status tells operators what it is waiting for: the other site, memory, or a large value
 * that is being sent. A wait is named there only once it has lasted this long.
 */
const NOTICED_MS = 5_000;
const SLOW_BYTES_PER_SECOND = 125_000;

export class Exchange {
  readonly #backlog = new Backlog({ isRefusal });
  readonly #feeds: SiteFeeds;
  readonly #sender: Sender;
  readonly #receiver: Receiver;
  readonly #checkpoints: Checkpoints;
  readonly #tellSites: () => void;
  #agedAtMs = -Infinity;
  #isReady = false;
  #isOtherReady = false;
  #toldHeld = "";
  #otherHeld: readonly Offered[] = [];

  constructor(
    readonly options: ExchangeOptions,
    readonly agreement: Agreement,
    readonly cuts: Cuts,
  ) {
    this.#feeds = new SiteFeeds(options, agreement, this.#backlog);
    this.#sender = new Sender(options, agreement, this.#backlog, cuts);
    this.#receiver = new Receiver(options, agreement, this.#backlog);
    this.#checkpoints = new Checkpoints(options, agreement, this.#feeds);
    this.#checkpoints.onResponse = (afterMs) => this.#sender.pace.responded(afterMs);
    this.#tellSites = options.siteNames.teller(agreement.link, (instances) =>
      agreement.channel.send({ kind: "sites", instances }),
    );
    this.#feeds.onAnswer = this.#sender.onProgress = () => this.step();
    agreement.channel.onMessage = (message) => this.#take(message);
  }

  get isFlowing(): boolean {
    return this.#feeds.isFlowing;
  }

  /**
   * Sets this link's limit on keys waiting to be sent, as its part of a limit that all `links` of this member share.
   */
  shareAmong(links: number): void {
    const { least, ofAllLinks } = linkLimits.backlogKeys;
    this.#backlog.keysMax = Math.max(least, Math.min(feedLimits.backlogKeysMax, Math.floor(ofAllLinks / links)));
  }

  /**
   * Call this after the connection has ended. Returns the failed and unsent keys, which the link's status continues to
   * show.
   */
  end(): Unsent {
    this.#sender.end();
    this.#checkpoints.keepCopy();
    return { ...this.#failures(), keysLeft: this.#feeds.keysLeft };
  }

  /**
   * Does whatever is due on this link's connection: offers keys to the other site, polls the members' change feeds, and
   * tells the other site which position to save. It is called whenever one of those has made progress, and must also be
   * called periodically.
   */
  step(): void {
    this.#ageIfDue();
    if (!this.#isReady && this.#feeds.isChecked) {
      this.#isReady = true;
      this.agreement.channel.send({ kind: "ready" });
    }
    this.#feeds.isFlowing = this.#isReady && this.#isOtherReady;
    if (this.isFlowing) this.#tellSites();
    this.#sender.offer();
    this.#feeds.poll();
    if (!this.isFlowing) return;
    this.#tellHeld();
    this.#checkpoints.sendIfDue();
  }

  report(): Partial<LinkReport> {
    const { clock } = this.options.environment;
    const { syncedAtMs, otherKeysLeft } = this.#checkpoints;
    const failures = this.#failures();
    const isLive = failures.failedCount === 0 && clock.wallMs() - syncedAtMs < LIVE_LAG_MS;
    return {
      state: isLive ? "live" : "syncing",
      reason: isLive ? "" : (failures.failedKeys[0]?.reason ?? this.#feeds.problem ?? this.#delay()),
      lastContactAtMs: Math.max(0, Math.floor(clock.wallMs() - clock.monotonicMs() + this.agreement.channel.heardAtMs)),
      ...failures,
      keysLeft: this.#feeds.keysLeft + otherKeysLeft,
      syncedAtMs,
      keysSent: this.#sender.keysSent,
      keysReceived: this.#receiver.keysReceived,
    };
  }

  #failures(): Omit<Unsent, "keysLeft"> {
    const own = this.#keysThat((key) => isFailing(key) || this.cuts.isTooLarge(key.bytes));
    const failing = [
      ...own.map((key) => ({ id: key.id, reason: isFailing(key) ? key.problem : tooLargeText("a", key.bytes) })),
      ...this.#otherHeld.map(({ id, bytes }) => ({ id, reason: tooLargeText("the other site's", bytes) })),
    ];
    const failedKeys = failing.slice(0, linkLimits.failedKeysShown).map(({ id, reason }) => {
      const { bucket, key, sort = "" } = namesOf(this.options.environment.primitives, id);
      const names = { bucket, key: plainText(key, NAME_CHARS), sort: plainText(sort, NAME_CHARS) };
      return { ...names, reason: plainText(reason, 200) };
    });
    return { failedKeys, failedCount: failing.length };
  }

  /**
   * Returns the backlog's keys for which `holds` is true, without duplicates. A key can be in the backlog twice: once
   * while it is being sent, and once more if another owner's feed has listed it since.
   */
  #keysThat(holds: (key: WaitingKey) => boolean): WaitingKey[] {
    return [...new Map(this.#backlog.keys.filter(holds).map((key) => [key.name, key])).values()];
  }

  /**
   * Tells the other site which keys this site is holding back, because their states are too large to arrive before the
   * connection breaks. The other site shows them in its own status. It may be a single node on a device, such as a
   * point-of-sale terminal, whose operator cannot see this site's status.
   */
  #tellHeld(): void {
    const held = this.cuts.hasLimit ? this.#keysThat(({ bytes }) => this.cuts.isTooLarge(bytes)) : [];
    const shown = held.sort((a, b) => (a.name < b.name ? -1 : 1)).slice(0, linkLimits.failedKeysShown);
    const { channel } = this.agreement;
    const names = shown.map(({ name }) => name).join();
    if (names === this.#toldHeld) return;
    this.#toldHeld = names;
    channel.send({ kind: "held", keys: shown.map(({ id, bytes }) => ({ id, bytes, digest: 0n })) });
  }

  /**
   * Explains why the link is lagging although no key is failing. Returns an empty text while keys are replicated at a
   * good rate.
   */
  #delay(): string {
    const { channel } = this.agreement;
    const { large, pace } = this.#sender;
    const nowMs = this.options.environment.clock.monotonicMs();
    if (nowMs - channel.heardAtMs > NOTICED_MS)
      return `the other site has been silent for ${durationText(nowMs - channel.heardAtMs)}; the connection may be lost`;
    if (channel.claimsSinceMs.values().some((sinceMs) => nowMs - sinceMs > NOTICED_MS))
      return "a batch waits for memory that other slow links are using";
    const rate = pace.bytesPerSecond > 0 ? `, at about ${sizeText(pace.bytesPerSecond)}/s` : "";
    if (large !== undefined && nowMs - large.beganMs > NOTICED_MS)
      return `a value of ${sizeText(large.bytes)} is being sent${rate}`;
    const isSending = this.#backlog.size > 0;
    if (nowMs - channel.movedAtMs > NOTICED_MS) {
      const what = isSending ? "does not take the keys that it is offered" : "has not sent all of its changes";
      return `nothing has moved for ${durationText(nowMs - channel.movedAtMs)}: the other site ${what}; see the link's status there`;
    }
    const isSlow = isSending && rate !== "" && pace.bytesPerSecond < SLOW_BYTES_PER_SECOND;
    return isSlow ? `the connection is slow: keys are being sent${rate}` : "";
  }

  /**
   * This site remembers which states the other site has, and does not offer those again. This method periodically
   * forgets the older ones, because the other site may not have them any more.
   *
   * For example, a key is deleted, and both sites reap its tombstone once the link's period for keeping tombstones
   * (`keepDeletes`) is over. A third site that still has the key's old state is then linked to this site with
   * `--merge`, which keeps the data of both. The old state is now back here. Unless it is sent to the other site again,
   * the two sites differ.
   */
  #ageIfDue(): void {
    const nowMs = this.options.environment.clock.monotonicMs();
    if (nowMs - this.#agedAtMs < Math.min(AGING_MS, this.agreement.keepDeletesMs / 4)) return;
    this.#agedAtMs = nowMs;
    this.#backlog.age();
  }

  /**
   * Handles the messages that the other site sends on its own initiative. Its responses do not come here, but go to the
   * tasks that are waiting for them.
   */
  #take(message: LinkMessage): void {
    if (message.kind === "ready" ? this.#isOtherReady : !this.isFlowing) throw unexpected(message);
    switch (message.kind) {
      case "ready":
        this.#isOtherReady = true;
        return this.step();
      case "offer":
        return this.#receiver.offer(message);
      case "checkpoint":
        return this.#checkpoints.checkpoint(message);
      case "held":
        if (message.keys.some(({ id }) => this.options.linked.offerProblem(this.agreement.link, id) !== undefined))
          throw unexpected(message);
        this.#otherHeld = message.keys;
        return;
      case "sites":
        return this.options.siteNames.hear(this.agreement.link, this.agreement.other.name, message.instances);
      default:
        throw unexpected(message);
    }
  }
}

function tooLargeText(whose: string, bytes: number): string {
  return `${whose} value of ${sizeText(bytes)} is too large for a connection that ends so soon; it is sent when the connection is faster or lasts longer`;
}

function sizeText(bytes: number): string {
  return bytes < 1e6 ? `${Number((bytes / 1e3).toPrecision(2))} kB` : `${Number((bytes / 1e6).toPrecision(2))} MB`;
}
