/** A connection after its handshake. It checks the other site's position, and then runs both directions. */
import { namesOf } from "../../base/key-id.js";
import { Backlog } from "../../links/backlog.js";
import { linkLimits } from "../../links/limits.js";
import { plainText, type LinkMessage } from "../../links/messages.js";
import type { SiteNames } from "../membership/site-names.js";
import { InFlightEpochs } from "../../replication/in-flight-epochs.js";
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

/** A link that is further behind is `syncing`. */
const LIVE_LAG_MS = 30_000;
const AGING_MS = 30_000;
const NAME_CHARS = 100;

export class Exchange {
  readonly #backlog = new Backlog();
  readonly #feeds: SiteFeeds;
  readonly #sender: Sender;
  readonly #receiver: Receiver;
  readonly #checkpoints: Checkpoints;
  readonly #tellSites: () => void;
  #agedAtMs = -Infinity;
  #isReady = false;
  #isOtherReady = false;

  constructor(
    readonly options: ExchangeOptions,
    readonly agreement: Agreement,
  ) {
    this.#feeds = new SiteFeeds(options, agreement, this.#backlog);
    this.#sender = new Sender(options, agreement, this.#backlog);
    const isUncounted = options.environment.injectedBugs.has("reaping-ignores-fetches");
    const receiving = isUncounted ? { ...options, epochs: new InFlightEpochs(0, 0) } : options;
    this.#receiver = new Receiver(receiving, agreement, this.#backlog);
    this.#checkpoints = new Checkpoints(options, agreement, this.#feeds);
    this.#tellSites = options.siteNames.teller(agreement.link, (instances) =>
      agreement.channel.send({ kind: "sites", instances }),
    );
    this.#feeds.onAnswer = this.#sender.onProgress = () => this.step();
    agreement.channel.onMessage = (message) => this.#take(message);
  }

  get isFlowing(): boolean {
    return this.#feeds.isFlowing;
  }

  /** Does what is due. It must also be called from time to time. */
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
    if (this.isFlowing) this.#checkpoints.sendIfDue();
  }

  report(): Partial<LinkReport> {
    const { primitives, clock } = this.options.environment;
    const [{ syncedAtMs, otherKeysLeft }, { failing }] = [this.#checkpoints, this.#backlog];
    const failedKeys = failing.slice(0, linkLimits.failedKeysShown).map(({ id, problem }) => {
      const { bucket, key, sort = "" } = namesOf(primitives, id);
      return {
        bucket,
        key: plainText(key, NAME_CHARS),
        sort: plainText(sort, NAME_CHARS),
        reason: plainText(problem, 200),
      };
    });
    const isLive = failing.length === 0 && clock.wallMs() - syncedAtMs < LIVE_LAG_MS;
    return {
      state: isLive ? "live" : "syncing",
      reason: isLive ? "" : (failedKeys[0]?.reason ?? this.#feeds.problem ?? ""),
      lastContactAtMs: Math.max(0, Math.floor(clock.wallMs() - clock.monotonicMs() + this.agreement.channel.heardAtMs)),
      ...{ failedKeys, failedCount: failing.length, keysLeft: this.#feeds.keysLeft + otherKeysLeft },
      ...{ syncedAtMs, keysSent: this.#sender.keysSent, keysReceived: this.#receiver.keysReceived },
    };
  }

  /** After `keepDeletes`, the other site may have reaped a key. If a third one brings it back by `--merge`, it must cross again. */
  #ageIfDue(): void {
    const nowMs = this.options.environment.clock.monotonicMs();
    if (nowMs - this.#agedAtMs < Math.min(AGING_MS, this.agreement.keepDeletesMs / 4)) return;
    this.#agedAtMs = nowMs;
    this.#backlog.age();
  }

  /** The messages with which the other site begins something. Its responses go to the tasks that wait for them. */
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
      case "sites":
        return this.options.siteNames.hear(this.agreement.link, this.agreement.other.name, message.instances);
      default:
        throw unexpected(message);
    }
  }
}
