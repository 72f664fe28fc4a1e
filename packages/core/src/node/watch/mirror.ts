/**
 * A *mirror* is the copy of one member's change notifications for a bucket, kept on the node that serves the watchers.
 * It is updated by one request at a time, on behalf of all watchers. The subclasses decide what to request: only the
 * watched topics, or the whole bucket.
 */
import { namesOf, type KeyNames } from "../../base/key-id.js";
import type { Message } from "../../wire/messages.js";
import type { Subscribe } from "../../wire/topic-messages.js";
import type { AskChanges, Notice } from "../../wire/watch-messages.js";
import type { Environment } from "../environment.js";
import type { NoReply } from "../rpc/calls.js";
import { nameOf, NoticeLog, type NamedNotice, type LogMemory } from "./notice-log.js";

/**
 * A logical clock for the watches on this node. Each call of `next` returns a higher number, called a *moment*. A
 * moment is taken when, for example, a request is sent, a notification arrives or a read begins, to tell later which of
 * them came first. The real clock's milliseconds are too coarse for that.
 */
export class Moments {
  #last = 0;

  next(): number {
    return ++this.#last;
  }
}

export interface Heard extends NamedNotice {
  readonly names: KeyNames;
  readonly mirror: Mirror;
  /**
   * When the notification reached this node, by the logical clock `Moments`, whose numbers only tell what happened
   * first on this node. A read of the key that began later is sure to include the notified change.
   */
  readonly heardAt: number;
}

export type Question = AskChanges | Subscribe;

export interface MirrorOptions {
  readonly environment: Environment;
  readonly moments: Moments;
  readonly memory: LogMemory;
  /** Sends a request to a member. Returns a function that cancels the wait for the response. */
  readonly ask: (member: string, question: Question, done: (reply: Message | NoReply) => void) => () => void;
  readonly isStray: (id: Uint8Array) => boolean;
}

export interface MirrorListener {
  readonly bucket: string;
  /**
   * The keys and prefixes that this node's watchers of the bucket are watching, each encoded as a number (a *topic*).
   */
  topics(): Iterable<number>;
  /** Called just before these change notifications are added to the mirror's log. */
  beforeEntries(entries: readonly Heard[]): void;
  /**
   * Called when a member has confirmed this node's registration of a topic (a watched key or prefix), just before the
   * mirror records how far back it has that topic's notifications.
   */
  beforeReach(topic: number): void;
  /**
   * Called just before a mirror discards all its copies of a member's change notifications, in order to fetch them
   * anew.
   */
  beforeRestart(): void;
  /** Called after each of the mirror's requests has ended, whether or not the member responded. */
  afterReply(mirror: Mirror): void;
}

export interface Exchange {
  readonly question: Question;
  /**
   * Processes the member's response to a request for change notifications. The result says when to send the next such
   * request: at once (`ask`), after a pause (`retry`), or only when there is a reason (`rest`), such as a message from
   * the member that a watched key has changed.
   */
  take(reply: Message | NoReply): "ask" | "retry" | "rest";
}

/**
 * How long a member may delay its response to a request for change notifications (a long poll) while nothing changes. A
 * response proves only that the mirror has all notifications from before its request was sent. The wait is short so
 * that new requests are sent often, and the time up to which the mirror is known to be complete stays recent.
 */
const WAIT_MS = 2_000;
const RETRY_MS = 250;

export abstract class Mirror {
  readonly log: NoticeLog<Heard>;
  /**
   * Identifies the member's current run, by the number of times it has started. Notification numbers are valid only
   * within one run. It is 0 until the member has responded.
   */
  boot = 0;
  deletedAt = 0;
  /**
   * The mirror's log has every notification for the watched keys that the mirrored member had created by this time. It
   * is the time at which this node sent its last request that was answered in full, or 0. It is not in milliseconds,
   * but a number from `Moments`, a logical clock that only tells what happened first on this node.
   */
  completeAt = 0;
  /**
   * Whether the member has refused this node's registration of individual keys and prefixes, because it has no memory
   * for them. This node must then fetch its notifications for the whole bucket.
   */
  isRefused = false;
  #wantedAt = 0;
  #isWaiting = false;
  /** Whether the mirror is idle: no request to the member is in flight or scheduled. */
  protected isResting = false;
  #cancel = (): void => {};

  constructor(
    readonly options: MirrorOptions,
    readonly member: string,
    readonly instance: number,
    readonly listener: MirrorListener,
  ) {
    this.log = new NoticeLog(options.memory, (notice) => this.dropped(notice));
    this.askAfter(0);
  }

  /**
   * Whether this mirror has all of the member's change notifications for the topic (a watched key or prefix) above the
   * sequence number `number`, and keeps receiving new ones. If so, a watcher that has processed everything up to
   * `number` misses none.
   */
  abstract follows(topic: number, number: number): boolean;

  /**
   * Makes this mirror fetch past change notifications from the member that it copies: those for the topic (a watched
   * key or prefix) above the sequence number `number`. It does so only if the mirror lacks some, and the member may
   * still have them. Returns the sequence number above which the mirror has all of the topic's notifications, or
   * undefined while it waits for the member's response.
   */
  abstract reach(topic: number, number: number): number | undefined;

  /**
   * Builds the next request to the member, with the function that processes its response. `waitMs` is how long the
   * member may wait for a change before it responds.
   */
  protected abstract exchange(askedAt: number, waitMs: number): Exchange;

  protected dropped(_notice: Notice): void {}

  /**
   * Makes the mirror promptly fetch every notification that the mirrored member has by now, instead of waiting for a
   * long poll to end. `moment` stands for now: it is a number from `Moments`, a logical clock that only tells what
   * happened first on this node. The caller can tell that the notifications have arrived when `completeAt`, the time up
   * to which the mirror lacks none, exceeds `moment`.
   */
  hurry(moment: number): void {
    this.#wantedAt = moment;
    if (this.#isWaiting) this.askAfter(0);
  }

  stop(): void {
    this.#cancel();
    this.#isWaiting = false;
    this.log.restart(0);
  }

  /**
   * Schedules the next request for the member's change notifications after `delayMs`, and abandons the one that is in
   * flight, if any. With Infinity, no request is scheduled.
   */
  protected askAfter(delayMs: number): void {
    this.#cancel();
    this.#isWaiting = delayMs > 0;
    this.isResting = delayMs === Infinity;
    if (!this.isResting) this.#cancel = this.options.environment.clock.after(delayMs, () => this.#ask());
  }

  protected entriesOf(notices: readonly Notice[]): Heard[] {
    const { environment, moments, isStray } = this.options;
    const heardAt = moments.next();
    return notices
      .filter(({ id }) => !isStray(id))
      .map(({ number, id, bytes, digest, version, isDeleted, expiredAtMs }) => ({
        // Copy the ID, which would otherwise keep the whole network frame in memory.
        notice: { number, id: id.slice(), bytes, digest, version, isDeleted, expiredAtMs },
        name: nameOf(id),
        names: namesOf(environment.primitives, id),
        mirror: this,
        heardAt,
      }));
  }

  #ask(): void {
    const askedAt = this.options.moments.next();
    const exchange = this.exchange(askedAt, this.completeAt > this.#wantedAt ? WAIT_MS : 0);
    this.#isWaiting = exchange.question.waitMs > 0;
    let isOpen = true;
    const cancel = this.options.ask(this.member, exchange.question, (reply) => {
      if (!isOpen) return;
      isOpen = false;
      const next = exchange.take(reply);
      this.askAfter(next === "ask" || this.#wantedAt > askedAt ? 0 : next === "retry" ? RETRY_MS : Infinity);
      this.listener.afterReply(this);
    });
    if (!isOpen) return;
    this.#cancel = () => {
      isOpen = false;
      cancel();
    };
  }
}
