/**
 * The subscriptions of the serving nodes to one bucket on this member (decision 98). A node hears only of changes in its
 * topics (I1370). While there are none, no question is open and no frame is sent.
 */
import { limits } from "../../base/limits.js";
import type { Subscribe, Subscribed, TopicReach, TopicWish, Unsubscribed } from "../../wire/subscription-messages.js";
import type { Notice } from "../../wire/watch-messages.js";
import type { Environment } from "../environment.js";
import { GATHER_MS, NoticePage, type NoticeLog } from "./notice-log.js";
import { TopicMap } from "./topics.js";

/** A subscription ends this long after its last question. */
export const LEASE_MS = 10 * 60_000;
/** `changes-due` is sent again after this time, because it has no answer. */
const REMIND_MS = 1_000;
/** A node that gets notices this often keeps a question open, which saves it the `changes-due` and a round trip. */
const BUSY_MS = 2_000;
/** By estimate: a topic, and its place in one subscription. */
const BYTES = { topic: 128, subscribed: 48 };

const LOST: Unsubscribed = { kind: "unsubscribed", why: "lost" };
const FULL: Unsubscribed = { kind: "unsubscribed", why: "full" };

type Answer = (reply: Subscribed | Unsubscribed) => void;

/** A serving node. */
export interface Asker {
  readonly name: string;
  readonly instance: number;
}

export interface SubscriptionsOptions {
  readonly environment: Environment;
  /** The number of this start. */
  readonly boot: number;
  /** Shared by all buckets. `clear` makes each forget its unused topics. */
  readonly room: { bytes: number; readonly bytesMax: number; clear(): void };
  readonly tellDue: (node: string) => void;
}

/** It outlasts its subscribers, for a watcher that is away or moves to another node. */
interface Topic {
  /**
   * The log has all its notices above this number. The cursors of a quiet topic do not advance, so the log's own floor soon
   * passes them, although they have lost nothing (I1373).
   */
  floor: number;
  /** It has no notices above this number. */
  newest: number;
  subscribers: number;
  leftAtMs: number;
}

class Subscriber {
  readonly topics = new Set<number>();
  /** Of its last question. */
  ownBoot = 0;
  turn = 0;
  askedAtMs = 0;
  /** An ended subscription is kept for a while, to recognize questions that come late. */
  isEnded = true;
  /** Its topics have no notices above `toldUpTo` and below `firstDue`. */
  toldUpTo = 0;
  firstDue = Infinity;
  toldAtMs = -Infinity;
  isResting = false;
  /** Answers the question that waits. */
  waiting: ((reply?: Unsubscribed) => void) | undefined;
  cancelCall = (): void => {};

  constructor(readonly node: string) {}
}

export class Subscriptions {
  readonly #topics = new TopicMap<Topic>();
  /** By instance, because a node that replaces another has its name, and counts its starts anew. */
  readonly #subscribers = new Map<number, Subscriber>();
  #deletedAt = 0;

  constructor(
    readonly options: SubscriptionsOptions,
    readonly log: NoticeLog,
  ) {}

  get hasSubscribers(): boolean {
    return [...this.#subscribers.values()].some(({ isEnded }) => !isEnded);
  }

  handle(question: Subscribe, { name, instance }: Asker, answer: Answer): void {
    const { clock } = this.options.environment;
    const { step, ownBoot, turn } = question;
    const subscriber = this.#subscribers.get(instance) ?? new Subscriber(name);
    this.#subscribers.set(instance, subscriber);
    if ((ownBoot - subscriber.ownBoot || turn - subscriber.turn) <= 0) return answer(LOST);
    Object.assign(subscriber, { ownBoot, turn, askedAtMs: clock.monotonicMs() });
    this.#interrupt(subscriber);
    if (step !== "continue") this.#end(subscriber);
    if (step === "begin") subscriber.isEnded = false;
    if (subscriber.isEnded || (step === "continue" && question.boot !== this.options.boot)) return answer(LOST);
    for (const topic of question.removed) this.#leave(subscriber, topic);
    if (!question.added.every(({ topic }) => this.#enter(subscriber, topic))) {
      this.#end(subscriber);
      return answer(FULL);
    }
    if (question.waitMs === 0 || this.#startOf(subscriber, question) < this.log.head)
      return answer(this.#reply(subscriber, question));
    const end = (reply?: Unsubscribed): void => {
      cancel();
      subscriber.waiting = undefined;
      answer(reply ?? this.#reply(subscriber, question));
    };
    const cancel = clock.after(Math.min(question.waitMs, limits.watchWaitMs), () => end());
    subscriber.waiting = end;
  }

  /** Called before the log gets the notice. */
  noted({ id, number }: Notice): void {
    for (const topic of this.#topics.covering(id)) {
      (this.#topics.get(topic) as Topic).newest = number;
      for (const subscriber of this.#subscribers.values())
        if (subscriber.topics.has(topic)) this.#makeDue(subscriber, number);
    }
  }

  /** The log has dropped the notice for room. */
  dropped({ id, number }: Notice): void {
    for (const topic of this.#topics.covering(id)) (this.#topics.get(topic) as Topic).floor = number;
  }

  /** The bucket was deleted, and the log has begun anew. So each node must begin its subscription again. */
  restarted(): void {
    const { floor } = this.log;
    this.#deletedAt = floor;
    for (const [, topic] of this.#topics.entries()) topic.floor = floor;
    for (const subscriber of this.#subscribers.values()) if (!subscriber.isEnded) this.#makeDue(subscriber, floor);
  }

  /** Forgets the subscriptions that were not renewed, and the topics that have long had none. */
  forgetOld(): void {
    const nowMs = this.options.environment.clock.monotonicMs();
    for (const [instance, subscriber] of this.#subscribers) {
      if (nowMs - subscriber.askedAtMs <= LEASE_MS) continue;
      this.#end(subscriber);
      this.#subscribers.delete(instance);
    }
    this.forgetTopics(nowMs - limits.watchKeptMs);
  }

  /** Those without subscribers. */
  forgetTopics(leftBeforeMs = Infinity): void {
    for (const [topic, { subscribers, leftAtMs }] of this.#topics.entries()) {
      if (subscribers > 0 || leftAtMs >= leftBeforeMs) continue;
      this.#topics.delete(topic);
      this.options.room.bytes -= BYTES.topic;
    }
  }

  stop(): void {
    for (const subscriber of this.#subscribers.values()) this.#end(subscriber);
    this.forgetTopics();
  }

  /** The number above which the reply must look for the subscriber's notices. */
  #startOf({ toldUpTo, firstDue }: Subscriber, { step, after }: Subscribe): number {
    const { head } = this.log;
    if (step === "begin") return head;
    // The last reply was lost.
    return after < toldUpTo ? after : Math.min(firstDue - 1, head);
  }

  #reply(subscriber: Subscriber, question: Subscribe): Subscribed | Unsubscribed {
    const { environment, boot } = this.options;
    const { log } = this;
    const start = this.#startOf(subscriber, question);
    subscriber.cancelCall();
    if (start < log.floor) return LOST;
    const earlier = new NoticePage();
    const later = new NoticePage();
    const reached = this.#reachBack(question.added, start, earlier);
    const isSubscribed = (topic: number): boolean => subscriber.topics.has(topic);
    const upTo = log.visitAfter(
      start,
      ({ notice }) => !this.#topics.covering(notice.id).some(isSubscribed) || later.take(notice),
    );
    const nowMs = environment.clock.monotonicMs();
    const isBusy = nowMs - subscriber.toldAtMs < BUSY_MS;
    const next = upTo < log.head ? "more" : isBusy || subscriber.node === environment.self ? "ask" : "rest";
    if (later.notices.length > 0) subscriber.toldAtMs = nowMs;
    subscriber.toldUpTo = upTo;
    subscriber.firstDue = next === "more" ? upTo + 1 : Infinity;
    subscriber.isResting = next === "rest";
    const notices = [...earlier.notices.reverse(), ...later.notices];
    return { kind: "subscribed", boot, deletedAt: this.#deletedAt, upTo, notices, reached, next };
  }

  /** Fills the page with the wanted notices up to `start`, the newest first. The node asks again for those that do not fit. */
  #reachBack(wishes: readonly TopicWish[], start: number, page: NoticePage): TopicReach[] {
    const spans = new Map<number, { readonly after: number; readonly upTo: number }>();
    let lowest = Infinity;
    let highest = 0;
    for (const { topic, earlier } of wishes) {
      const { floor, newest } = this.#topics.get(topic) as Topic;
      if (earlier === undefined) continue;
      const span = { after: Math.max(earlier.after, floor), upTo: Math.min(earlier.upTo, start, newest) };
      if (span.after >= span.upTo) continue;
      spans.set(topic, span);
      lowest = Math.min(lowest, span.after);
      highest = Math.max(highest, span.upTo);
    }
    const stoppedAt = this.log.visitBack(highest, lowest, ({ notice }) => {
      const isWanted = (topic: number): boolean => {
        const span = spans.get(topic);
        return span !== undefined && span.after < notice.number && notice.number <= span.upTo;
      };
      return !this.#topics.covering(notice.id).some(isWanted) || page.take(notice);
    });
    return wishes.map(({ topic, earlier }) => {
      const { floor } = this.#topics.get(topic) as Topic;
      const unsent = Math.min(stoppedAt, spans.get(topic)?.upTo ?? 0);
      const from = Math.max(floor, unsent, Math.min(earlier?.after ?? start, start));
      return { from, isFloor: from === floor };
    });
  }

  #makeDue(subscriber: Subscriber, number: number): void {
    if (subscriber.firstDue !== Infinity) return;
    subscriber.firstDue = number;
    this.#callAfter(subscriber, GATHER_MS);
  }

  /** A node that neither waits nor rests is about to ask. */
  #callAfter(subscriber: Subscriber, delayMs: number): void {
    subscriber.cancelCall = this.options.environment.clock.after(delayMs, () => {
      if (!subscriber.isResting) return subscriber.waiting?.();
      this.#callAfter(subscriber, REMIND_MS);
      this.options.tellDue(subscriber.node);
    });
  }

  /** The node has given up the question that waits, and needs no reminder. */
  #interrupt(subscriber: Subscriber): void {
    subscriber.cancelCall();
    subscriber.isResting = false;
    subscriber.waiting?.(LOST);
  }

  #end(subscriber: Subscriber): void {
    this.#interrupt(subscriber);
    subscriber.isEnded = true;
    for (const topic of subscriber.topics) this.#leave(subscriber, topic);
  }

  /** Returns false if there is no room. */
  #enter(subscriber: Subscriber, topic: number): boolean {
    const { room } = this.options;
    const { floor, head } = this.log;
    if (subscriber.topics.has(topic)) return true;
    const hasRoom = (): boolean => room.bytes + BYTES.topic + BYTES.subscribed <= room.bytesMax;
    if (!hasRoom()) room.clear();
    if (!hasRoom()) return false;
    let known = this.#topics.get(topic);
    if (known === undefined) {
      this.#topics.set(topic, (known = { floor, newest: head, subscribers: 0, leftAtMs: 0 }));
      room.bytes += BYTES.topic;
    }
    known.subscribers++;
    subscriber.topics.add(topic);
    room.bytes += BYTES.subscribed;
    return true;
  }

  #leave(subscriber: Subscriber, topic: number): void {
    if (!subscriber.topics.delete(topic)) return;
    const known = this.#topics.get(topic) as Topic;
    known.subscribers--;
    known.leftAtMs = this.options.environment.clock.monotonicMs();
    this.options.room.bytes -= BYTES.subscribed;
  }
}
