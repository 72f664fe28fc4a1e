/**
 * Checkpoints are the heartbeats of a link's connection. Each makes the other site save its position in this site's
 * change feeds, and tells up to which time the two sites are in sync.
 */
import { run, sleep, type Task } from "../../base/task.js";
import { feedName, furthest } from "../../feeds/feed.js";
import { feedLimits } from "../../feeds/limits.js";
import { linkLimits } from "../../links/limits.js";
import type { LinkMessage } from "../../links/messages.js";
import { siteText } from "../../links/pairing.js";
import type { Environment } from "../environment.js";
import { unexpected } from "./channel.js";
import { clockHalt, type Agreement } from "./handshake.js";
import { wallOf } from "./reports.js";
import type { SavedPosition, SavedPositions } from "./saved-positions.js";
import type { SiteFeeds } from "./site-feeds.js";

export interface CheckpointsOptions {
  readonly environment: Environment;
  readonly positions: SavedPositions;
}

/**
 * A link's saved position also records when the two sites were last in sync, which the link's status shows after a
 * restart. So even an idle link saves its position this often, to keep that time about right.
 */
const RESAVE_MS = 60_000;
const SAVE_ATTEMPTS = 5;
/**
 * Checkpoints are the periodic messages by which the sites learn how far they are in sync. For this long after a
 * change, they are sent every `EAGER_PAUSE_MS` instead of at the longer heartbeat interval, because an operator may be
 * waiting for the link to report that it is in sync.
 */
const EAGER_MS = 2_000;
const EAGER_PAUSE_MS = 500;

export class Checkpoints {
  #isSending = false;
  #sentAtMs = -Infinity;
  #changedAtMs: number;
  #savedAtMs = -Infinity;
  #isSaving = false;
  #copiedAtMs = -Infinity;
  #copy: "kept" | "writing" | "outdated" = "kept";
  /**
   * All writes that this site acknowledged before the time `#ownMs` have been replicated to the other site. `#otherMs`
   * says the same of the other site's writes. Each time is on the monotonic clock of the site that made the writes.
   */
  #ownMs = 0;
  #otherMs = 0;
  /**
   * A lower bound of how far this member's monotonic clock is ahead of the other site's. It converts the other site's
   * times to local ones.
   */
  #aheadMs = -Infinity;
  /**
   * The time up to which both sites have each other's writes, in milliseconds since the epoch. It is 0 until this
   * connection has caught up.
   */
  syncedAtMs = 0;
  otherKeysLeft = 0;
  /** Called with the round-trip time of each checkpoint. That measures the connection even while it is idle. */
  onResponse: (afterMs: number) => void = () => {};

  constructor(
    readonly options: CheckpointsOptions,
    readonly agreement: Agreement,
    readonly feeds: SiteFeeds,
  ) {
    this.#changedAtMs = options.environment.clock.monotonicMs();
  }

  sendIfDue(): void {
    const nowMs = this.options.environment.clock.monotonicMs();
    if (this.#isSending || nowMs - this.#sentAtMs < EAGER_PAUSE_MS) return;
    if (this.feeds.hasUnsavedKeys) this.#changedAtMs = nowMs;
    if (nowMs - this.#changedAtMs > EAGER_MS && nowMs - this.#sentAtMs < linkLimits.heartbeatMs) return;
    const { completeMs, keysLeft } = this.feeds;
    const { channel } = this.agreement;
    this.#sentAtMs = nowMs;
    channel.scope.start(this.#send({ kind: "checkpoint", ...this.feeds.unsaved(), completeMs, keysLeft }));
  }

  *#send(message: LinkMessage<"checkpoint">): Task {
    const { clock } = this.options.environment;
    const { channel } = this.agreement;
    this.#isSending = true;
    const arrived = channel.expect("saving the position", 2 * linkLimits.windowBytesMax);
    channel.send(message);
    if (this.feeds.hasUnsavedKeys || (message.cursors.length > 0 && this.#sentAtMs - this.#copiedAtMs > RESAVE_MS))
      this.keepCopy();
    const answer = yield* channel.next("saved");
    arrived();
    this.#isSending = false;
    this.onResponse(clock.monotonicMs() - this.#sentAtMs);
    const halt = clockHalt(clock, answer.wallMs, clock.monotonicMs() - this.#sentAtMs);
    if (halt !== undefined) return channel.halt(halt);
    this.agreement.otherMs = answer.wallMs;
    this.feeds.saved(message);
    this.#ownMs = Math.max(this.#ownMs, message.completeMs);
    this.#aheadMs = this.#sentAtMs - answer.monotonicMs;
    this.#noteSync();
  }

  /**
   * Stores at this site a copy of the other site's position in this site's change feeds. With it, each member can count
   * its unsent keys while the link has no connection. The write continues even if the connection ends.
   */
  keepCopy(): void {
    if (this.#copy !== "kept") return void (this.#copy = "outdated");
    const { position } = this.feeds;
    const feeds = new Set(position.map(feedName));
    const change = (kept: SavedPosition): SavedPosition => ({
      ...kept,
      cursors: furthest([...kept.cursors.filter((cursor) => feeds.has(feedName(cursor))), ...position]),
    });
    this.#copy = "writing";
    this.#copiedAtMs = this.#sentAtMs;
    run(this.options.positions.update(this.agreement.link, change, "sent"), () => {
      const isOutdated = this.#copy === "outdated";
      this.#copy = "kept";
      if (isOutdated) this.keepCopy();
    });
  }

  /**
   * Handles a `checkpoint` message, in which the other site says how far its change feeds have been replicated here.
   * Saves that position, and responds with `saved`.
   */
  checkpoint(message: LinkMessage<"checkpoint">): void {
    const { channel, link } = this.agreement;
    if (this.#isSaving || message.cursors.some(({ bucket }) => !link.terms.buckets.includes(bucket)))
      throw unexpected(message);
    channel.scope.start(this.#answer(message));
  }

  *#answer(message: LinkMessage<"checkpoint">): Task {
    const { clock } = this.options.environment;
    const isStale = this.syncedAtMs > 0 && clock.monotonicMs() - this.#savedAtMs > RESAVE_MS;
    this.#isSaving = true;
    if (message.cursors.length + message.gone.length > 0 || isStale) yield* this.#save(message);
    this.#isSaving = false;
    this.#otherMs = Math.max(this.#otherMs, message.completeMs);
    this.otherKeysLeft = message.keysLeft;
    this.#noteSync();
    this.agreement.channel.send({ kind: "saved", wallMs: wallOf(clock), monotonicMs: Math.ceil(clock.monotonicMs()) });
  }

  *#save(message: LinkMessage<"checkpoint">): Task {
    const { environment, positions } = this.options;
    const { channel, link } = this.agreement;
    const gone = new Set(message.gone);
    const change = (saved: SavedPosition): SavedPosition => ({
      cursors: furthest([...saved.cursors, ...message.cursors])
        .filter(({ instance }) => !gone.has(instance))
        .slice(-feedLimits.cursorsMax),
      syncedAtMs: this.syncedAtMs || saved.syncedAtMs,
      savedAtMs: wallOf(environment.clock),
    });
    for (let attempt = 1; ; attempt++) {
      if (this.syncedAtMs > 0) this.#savedAtMs = environment.clock.monotonicMs();
      const outcome = yield* positions.update(link, change);
      if (outcome.ok) return;
      const reason = `${siteText(link, true)} can't save its position: ${outcome.failure.detail}`;
      if (attempt === SAVE_ATTEMPTS) yield* channel.quit({ state: "blocked", reason });
      channel.scope.noteFailure(reason);
      yield* sleep(environment.clock, EAGER_PAUSE_MS, "the next attempt to save its position");
    }
  }

  #noteSync(): void {
    const { clock } = this.options.environment;
    if (this.#ownMs === 0 || this.#otherMs === 0) return;
    const agoMs = clock.monotonicMs() - Math.min(this.#ownMs, this.#otherMs + this.#aheadMs);
    this.syncedAtMs = Math.min(wallOf(clock), Math.max(this.syncedAtMs, Math.floor(clock.wallMs() - agoMs)));
  }
}
