/**
 * The serving node's copy of one member's notices about a bucket. One question at a time keeps it up to date, for all
 * watchers. The subclasses say what it asks for: the watched topics, or the whole bucket.
 */
import { namesOf, type KeyNames } from "../../base/key-id.js";
import type { Message } from "../../wire/messages.js";
import type { Subscribe } from "../../wire/subscription-messages.js";
import type { AskChanges, Notice } from "../../wire/watch-messages.js";
import type { Environment } from "../environment.js";
import type { NoReply } from "../rpc/calls.js";
import { nameOf, NoticeLog, type NamedNotice, type LogMemory } from "./notice-log.js";

/** Counts events on the serving node, to tell which came first. The clock's milliseconds are too coarse for that. */
export class Moments {
  #last = 0;

  next(): number {
    return ++this.#last;
  }
}

export interface Heard extends NamedNotice {
  readonly names: KeyNames;
  readonly mirror: Mirror;
  /** The moment at which it reached this node. */
  readonly heardAt: number;
}

export type Question = AskChanges | Subscribe;

export interface MirrorOptions {
  readonly environment: Environment;
  readonly moments: Moments;
  readonly memory: LogMemory;
  /** Returns a function that ends the wait. */
  readonly ask: (member: string, question: Question, done: (reply: Message | NoReply) => void) => () => void;
  readonly isStray: (id: Uint8Array) => boolean;
}

export interface MirrorListener {
  readonly bucket: string;
  /** What the bucket's watchers on this node watch. */
  topics(): Iterable<number>;
  /** Called before the log gets these entries. */
  beforeEntries(entries: readonly Heard[]): void;
  /** Called before the mirror learns how far back it has the topic's notices. */
  beforeReach(topic: number): void;
  /** Called before the log is emptied. */
  beforeRestart(): void;
  /** Called after each reply, and when none came. */
  afterReply(mirror: Mirror): void;
}

export interface Exchange {
  readonly question: Question;
  /** Takes the reply, and says when the next question is due: at once, after a pause, or when the mirror is hurried. */
  take(reply: Message | NoReply): "ask" | "retry" | "rest";
}

/** Short, because a member counts as heard only at the moment when it was asked. */
const WAIT_MS = 2_000;
const RETRY_MS = 250;

export abstract class Mirror {
  readonly log: NoticeLog<Heard>;
  /** The start of the member to which the numbers belong; 0 until it has answered. */
  boot = 0;
  deletedAt = 0;
  /** The log has all notices of the watched topics that the member had at this moment. */
  completeAt = 0;
  /** Whether the member has had no room for the topics. */
  isRefused = false;
  #wantedAt = 0;
  #isWaiting = false;
  /** Whether no question is open or planned. */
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

  /** Whether a watcher of the topic that stands at this number is woken for each later notice. */
  abstract follows(topic: number, number: number): boolean;

  /**
   * Fetches the topic's notices above this number, if the log lacks them and the member may have them. Returns the number
   * above which the log has them all, or undefined until the member has said that.
   */
  abstract reach(topic: number, number: number): number | undefined;

  /** `waitMs`: how long the member may wait for a change. */
  protected abstract exchange(askedAt: number, waitMs: number): Exchange;

  protected dropped(_notice: Notice): void {}

  /** Makes `completeAt` pass this moment soon. */
  hurry(moment: number): void {
    this.#wantedAt = moment;
    if (this.#isWaiting) this.askAfter(0);
  }

  stop(): void {
    this.#cancel();
    this.#isWaiting = false;
    this.log.restart(0);
  }

  /** Gives up the question that is open. */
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
        // A copy of the id, which would otherwise keep its whole frame in memory.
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
