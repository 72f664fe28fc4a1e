/** The heartbeats of a connection. They make the other site save its position, and tell until when both sites are in sync. */
import { furthest } from "../../links/feed.js";
import { linkLimits } from "../../links/limits.js";
import type { LinkMessage } from "../../links/messages.js";
import { siteText } from "../../links/pairing.js";
import type { Environment } from "../environment.js";
import { unexpected } from "./channel.js";
import { clockHalt, wallOf, type Agreement } from "./handshake.js";
import type { SavedPosition, SavedPositions } from "./saved-positions.js";
import type { SiteFeeds } from "./site-feeds.js";

export interface CheckpointsOptions {
  readonly environment: Environment;
  readonly positions: SavedPositions;
}

/** Of an idle link, so that its status after a restart is about right. */
const RESAVE_MS = 60_000;
const SAVE_ATTEMPTS = 5;
/** For so long after a change, checkpoints follow each other quickly, since an operator may wait for them. */
const [EAGER_MS, EAGER_PAUSE_MS] = [2_000, 500];

export class Checkpoints {
  #unanswered: { readonly message: LinkMessage<"checkpoint">; readonly cancel: () => void } | undefined;
  #sentAtMs = -Infinity;
  #changedAtMs: number;
  #savedAtMs = -Infinity;
  #isSaving = false;
  /** Until when each site's writes have crossed, on its own monotonic clock. */
  #ownMs = 0;
  #otherMs = 0;
  /** This member's monotonic clock is ahead of the other's by at least so much. */
  #aheadMs = -Infinity;
  /** Milliseconds since the epoch; 0 until this connection has caught up. */
  syncedAtMs = 0;
  otherKeysLeft = 0;

  constructor(
    readonly options: CheckpointsOptions,
    readonly agreement: Agreement,
    readonly feeds: SiteFeeds,
  ) {
    this.#changedAtMs = options.environment.clock.monotonicMs();
  }

  sendIfDue(): void {
    const nowMs = this.options.environment.clock.monotonicMs();
    if (this.#unanswered !== undefined || nowMs - this.#sentAtMs < EAGER_PAUSE_MS) return;
    const unsaved = this.feeds.unsaved();
    if (unsaved.cursors.length > 0) this.#changedAtMs = nowMs;
    if (nowMs - this.#changedAtMs > EAGER_MS && nowMs - this.#sentAtMs < linkLimits.heartbeatMs) return;
    const [{ completeMs, keysLeft }, { channel }] = [this.feeds, this.agreement];
    const message = { kind: "checkpoint", ...unsaved, completeMs, keysLeft } as const;
    this.#unanswered = { message, cancel: channel.expect("saving the position", 16 * linkLimits.windowBytesMax) };
    this.#sentAtMs = nowMs;
    channel.send(message);
  }

  saved(answer: LinkMessage<"saved">): void {
    const { clock } = this.options.environment;
    if (this.#unanswered === undefined) throw unexpected(answer);
    const { message, cancel } = this.#unanswered;
    this.#unanswered = undefined;
    cancel();
    const halt = clockHalt(clock, answer.wallMs, clock.monotonicMs() - this.#sentAtMs);
    if (halt !== undefined) return this.agreement.channel.halt(halt);
    this.agreement.otherMs = answer.wallMs;
    this.feeds.saved(message);
    this.#ownMs = Math.max(this.#ownMs, message.completeMs);
    this.#aheadMs = this.#sentAtMs - answer.monotonicMs;
    this.#noteSync();
  }

  checkpoint(message: LinkMessage<"checkpoint">): void {
    const { clock } = this.options.environment;
    const { channel, link } = this.agreement;
    if (this.#isSaving || message.cursors.some(({ bucket }) => !link.terms.buckets.includes(bucket)))
      throw unexpected(message);
    const answer = (): void => {
      this.#isSaving = false;
      this.#otherMs = Math.max(this.#otherMs, message.completeMs);
      this.otherKeysLeft = message.keysLeft;
      this.#noteSync();
      channel.send({ kind: "saved", wallMs: wallOf(clock), monotonicMs: Math.ceil(clock.monotonicMs()) });
    };
    const isStale = this.syncedAtMs > 0 && clock.monotonicMs() - this.#savedAtMs > RESAVE_MS;
    if (message.cursors.length + message.gone.length === 0 && !isStale) return answer();
    this.#isSaving = true;
    this.#save(message, answer, 1);
  }

  #save(message: LinkMessage<"checkpoint">, done: () => void, attempt: number): void {
    const [{ environment, positions }, { channel, link }] = [this.options, this.agreement];
    const gone = new Set(message.gone);
    const change = (saved: SavedPosition): SavedPosition => ({
      cursors: furthest([...saved.cursors, ...message.cursors])
        .filter(({ instance }) => !gone.has(instance))
        .slice(-linkLimits.cursorsMax),
      syncedAtMs: this.syncedAtMs || saved.syncedAtMs,
      savedAtMs: wallOf(environment.clock),
    });
    if (this.syncedAtMs > 0) this.#savedAtMs = environment.clock.monotonicMs();
    positions.update(link, change, (outcome) => {
      if (outcome.ok) done();
      else if (attempt < SAVE_ATTEMPTS) channel.after(EAGER_PAUSE_MS, () => this.#save(message, done, attempt + 1));
      else
        channel.halt({
          state: "blocked",
          reason: `${siteText(link, true)} can't save its position: ${outcome.failure.detail}`,
        });
    });
  }

  #noteSync(): void {
    const { clock } = this.options.environment;
    if (this.#ownMs === 0 || this.#otherMs === 0) return;
    const agoMs = clock.monotonicMs() - Math.min(this.#ownMs, this.#otherMs + this.#aheadMs);
    this.syncedAtMs = Math.min(wallOf(clock), Math.max(this.syncedAtMs, Math.floor(clock.wallMs() - agoMs)));
  }
}
