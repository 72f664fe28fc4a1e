/**
 * The registrations that nodes with watchers have at this member, for one bucket (decision 98). A node is notified only
 * of changes in its *topics*, the keys and prefixes that it watches (I1370). While nobody writes to those keys, the
 * node needs no long poll at this member, and this member sends it no message.
 */
import { limits } from "../../base/limits.js";
import type { Subscribe, Subscribed, TopicReach, TopicWish, Unsubscribed } from "../../wire/topic-messages.js";
import type { Notice } from "../../wire/watch-messages.js";
import type { Environment } from "../environment.js";
import { GATHER_MS, NoticePage, type NoticeLog } from "./notice-log.js";
import { TopicMap } from "./topics.js";

/** A registration expires this long after the registrant's last request. */
export const LEASE_MS = 10 * 60_000;
/**
 * `changes-due`, the message that tells a registrant to fetch new notifications, is not acknowledged. So it is repeated
 * at this interval until the registrant fetches them.
 */
const REMIND_MS = 1_000;
/**
 * Normally a registrant is sent `changes-due` when a watched key changes, and then fetches the notifications. If
 * it gets notifications at least this often, it is told to keep a long poll open instead. That saves the message and a
 * round trip for each change.
 */
const BUSY_MS = 2_000;
/** The estimated memory of one topic, and of each registration of that topic. */
const BYTES = { topic: 128, registered: 48 };

const LOST: Unsubscribed = { kind: "unsubscribed", why: "lost" };
const FULL: Unsubscribed = { kind: "unsubscribed", why: "full" };

type Answer = (reply: Subscribed | Unsubscribed) => void;

/** A node that serves watchers, and asks this member for change notifications. */
export interface Asker {
  readonly name: string;
  readonly instance: number;
}

export interface TopicRegistrationsOptions {
  readonly environment: Environment;
  /** Identifies this member's current run, by the number of times it has started. */
  readonly boot: number;
  /**
   * The memory budget for registrations at this member, which all buckets share. `clear` frees memory: in every bucket,
   * it forgets the watched keys and prefixes (*topics*) that no node has registered any more.
   */
  readonly room: { bytes: number; readonly bytesMax: number; clear(): void };
  readonly tellDue: (node: string) => void;
}

/**
 * What this member knows about one watched key or prefix. It is kept for a while after its last registrant has left,
 * for a watcher that is briefly away or moves to another node.
 */
interface Topic {
  /**
   * This member's log has all change notifications for this topic (a watched key or prefix) above this sequence number.
   *
   * This is tracked for each topic because the cursors of watchers do not advance while their keys do not change.
   * Writes to other keys soon make the log drop everything up to and beyond those cursors. Judged by the log as a
   * whole, these watchers would seem to have missed notifications, although they have not (I1373).
   */
  floor: number;
  /** No key of this topic (a watched key or prefix) has a change notification above this sequence number. */
  newest: number;
  registrants: number;
  leftAtMs: number;
}

class Registrant {
  readonly topics = new Set<number>();
  /**
   * How often the registrant had started when it sent its latest request. A delayed request from before that
   * start is rejected.
   */
  ownBoot = 0;
  /**
   * The number of the registrant's latest request, which grows with each request until that node restarts. A
   * delayed request with a lower number is rejected.
   */
  turn = 0;
  askedAtMs = 0;
  /**
   * Whether the registrant's registration at this member has ended. This object is kept for a while afterwards,
   * so that a delayed older request of the registrant is rejected, and cannot begin the registration again.
   */
  isEnded = true;
  /** The registrant has been sent all change notifications for its watched keys up to this sequence number. */
  toldUpTo = 0;
  /**
   * The lowest sequence number at which there may be a change notification that the registrant has still to be
   * sent, or Infinity if there is none.
   */
  firstDue = Infinity;
  toldAtMs = -Infinity;
  isResting = false;
  /**
   * Set while the registrant has a long poll open at this member, which waits for a change. Calling it sends the
   * response to that request.
   */
  waiting: ((reply?: Unsubscribed) => void) | undefined;
  cancelCall = (): void => {};

  constructor(readonly node: string) {}
}

export class TopicRegistrations {
  readonly #topics = new TopicMap<Topic>();
  /**
   * The registrants, keyed by instance ID rather than name. A node that replaces another has the same name, but counts
   * its starts from the beginning, so its requests would seem outdated.
   */
  readonly #registrants = new Map<number, Registrant>();
  #deletedAt = 0;

  constructor(
    readonly options: TopicRegistrationsOptions,
    readonly log: NoticeLog,
  ) {}

  get hasRegistrants(): boolean {
    return this.#registrants.values().some(({ isEnded }) => !isEnded);
  }

  handle(question: Subscribe, { name, instance }: Asker, answer: Answer): void {
    const { clock } = this.options.environment;
    const { step, ownBoot, turn } = question;
    const registrant = this.#registrants.getOrInsertComputed(instance, () => new Registrant(name));
    if ((ownBoot - registrant.ownBoot || turn - registrant.turn) <= 0) return answer(LOST);
    Object.assign(registrant, { ownBoot, turn, askedAtMs: clock.monotonicMs() });
    this.#interrupt(registrant);
    if (step !== "continue") this.#end(registrant);
    if (step === "begin") registrant.isEnded = false;
    if (registrant.isEnded || (step === "continue" && question.boot !== this.options.boot)) return answer(LOST);
    for (const topic of question.removed) this.#leave(registrant, topic);
    if (!question.added.every(({ topic }) => this.#enter(registrant, topic))) {
      this.#end(registrant);
      return answer(FULL);
    }
    if (question.waitMs === 0 || this.#startOf(registrant, question) < this.log.head)
      return answer(this.#reply(registrant, question));
    const end = (reply?: Unsubscribed): void => {
      cancel();
      registrant.waiting = undefined;
      answer(reply ?? this.#reply(registrant, question));
    };
    const cancel = clock.after(Math.min(question.waitMs, limits.watchWaitMs), () => end());
    registrant.waiting = end;
  }

  /**
   * Called with each new change notification. Schedules a message to each registrant that watches the changed
   * key. It must be called before the notification is appended to this member's log.
   */
  noted({ id, number }: Notice): void {
    for (const topic of this.#topics.covering(id)) {
      (this.#topics.get(topic) as Topic).newest = number;
      for (const registrant of this.#registrants.values())
        if (registrant.topics.has(topic)) this.#makeDue(registrant, number);
    }
  }

  /**
   * Called when this member's log has dropped a change notification to save memory. For each topic (watched key or
   * prefix) that includes the changed key, it records that the log now has all notifications only above the dropped
   * one's sequence number.
   */
  dropped({ id, number }: Notice): void {
    for (const topic of this.#topics.covering(id)) (this.#topics.get(topic) as Topic).floor = number;
  }

  /**
   * Called when this member's log of the bucket's change notifications was emptied, for example because the bucket was
   * deleted. Each registrant is notified, and must begin its registration again.
   */
  restarted(): void {
    const { floor } = this.log;
    this.#deletedAt = floor;
    for (const [, topic] of this.#topics.entries()) topic.floor = floor;
    for (const registrant of this.#registrants.values()) if (!registrant.isEnded) this.#makeDue(registrant, floor);
  }

  /**
   * Forgets the registrations that were not renewed in time, and the topics that have had no registrant for a long
   * time.
   */
  forgetOld(): void {
    const nowMs = this.options.environment.clock.monotonicMs();
    for (const [instance, registrant] of this.#registrants) {
      if (nowMs - registrant.askedAtMs <= LEASE_MS) continue;
      this.#end(registrant);
      this.#registrants.delete(instance);
    }
    this.forgetTopics(nowMs - limits.watchKeptMs);
  }

  /**
   * Frees the memory of the topics (watched keys and prefixes) that no node has registered any more, if the last
   * registrant left before `leftBeforeMs`.
   */
  forgetTopics(leftBeforeMs = Infinity): void {
    for (const [topic, { registrants, leftAtMs }] of this.#topics.entries()) {
      if (registrants > 0 || leftAtMs >= leftBeforeMs) continue;
      this.#topics.delete(topic);
      this.options.room.bytes -= BYTES.topic;
    }
  }

  stop(): void {
    for (const registrant of this.#registrants.values()) this.#end(registrant);
    this.forgetTopics();
  }

  /**
   * The sequence number above which this member's log must be searched for the change notifications that the
   * registrant has not received yet.
   */
  #startOf({ toldUpTo, firstDue }: Registrant, { step, after }: Subscribe): number {
    const { head } = this.log;
    if (step === "begin") return head;
    // `after` is the sequence number up to which the registrant has received its notifications. If that is less
    // than what it was sent (`toldUpTo`), the last response was lost, and those notifications are sent again.
    return after < toldUpTo ? after : Math.min(firstDue - 1, head);
  }

  #reply(registrant: Registrant, question: Subscribe): Subscribed | Unsubscribed {
    const { environment, boot } = this.options;
    const { log } = this;
    const start = this.#startOf(registrant, question);
    registrant.cancelCall();
    if (start < log.floor) return LOST;
    const earlier = new NoticePage();
    const later = new NoticePage();
    const reached = this.#reachBack(question.added, start, earlier);
    const isRegistered = (topic: number): boolean => registrant.topics.has(topic);
    const upTo = log.visitAfter(
      start,
      ({ notice }) => !this.#topics.covering(notice.id).some(isRegistered) || later.take(notice),
    );
    const nowMs = environment.clock.monotonicMs();
    const isBusy = nowMs - registrant.toldAtMs < BUSY_MS;
    const next = upTo < log.head ? "more" : isBusy || registrant.node === environment.self ? "ask" : "rest";
    if (later.notices.length > 0) registrant.toldAtMs = nowMs;
    registrant.toldUpTo = upTo;
    registrant.firstDue = next === "more" ? upTo + 1 : Infinity;
    registrant.isResting = next === "rest";
    const notices = [...earlier.notices.reverse(), ...later.notices];
    return { kind: "subscribed", boot, deletedAt: this.#deletedAt, upTo, notices, reached, next };
  }

  /**
   * A node that registers further topics (watched keys and prefixes) at this member may also want their past change
   * notifications, for a watcher that is behind. This method puts those into `page`. It begins at the sequence number
   * `start`, and goes back to ever older notifications.
   *
   * For each topic, it returns the sequence number above which the registrant then has all notifications. If
   * older ones did not fit into the page, that node asks for them again.
   */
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

  #makeDue(registrant: Registrant, number: number): void {
    if (registrant.firstDue !== Infinity) return;
    registrant.firstDue = number;
    this.#callAfter(registrant, GATHER_MS);
  }

  /**
   * Tells a registrant after `delayMs` that there are new change notifications for it. If the node has a long
   * poll open, that gets its response. If the node is idle, it is sent `changes-due`, repeatedly, until it fetches
   * them. A node in neither state is about to send a request anyway.
   */
  #callAfter(registrant: Registrant, delayMs: number): void {
    registrant.cancelCall = this.options.environment.clock.after(delayMs, () => {
      if (!registrant.isResting) return registrant.waiting?.();
      this.#callAfter(registrant, REMIND_MS);
      this.options.tellDue(registrant.node);
    });
  }

  /** Ends the registrant's open long poll, which it has abandoned, and cancels any scheduled message to it. */
  #interrupt(registrant: Registrant): void {
    registrant.cancelCall();
    registrant.isResting = false;
    registrant.waiting?.(LOST);
  }

  #end(registrant: Registrant): void {
    this.#interrupt(registrant);
    registrant.isEnded = true;
    for (const topic of registrant.topics) this.#leave(registrant, topic);
  }

  /** Registers a topic for the registrant. Returns false if the memory budget for registrations is used up. */
  #enter(registrant: Registrant, topic: number): boolean {
    const { room } = this.options;
    const { floor, head } = this.log;
    if (registrant.topics.has(topic)) return true;
    const hasRoom = (): boolean => room.bytes + BYTES.topic + BYTES.registered <= room.bytesMax;
    if (!hasRoom()) room.clear();
    if (!hasRoom()) return false;
    let known = this.#topics.get(topic);
    if (known === undefined) {
      this.#topics.set(topic, (known = { floor, newest: head, registrants: 0, leftAtMs: 0 }));
      room.bytes += BYTES.topic;
    }
    known.registrants++;
    registrant.topics.add(topic);
    room.bytes += BYTES.registered;
    return true;
  }

  #leave(registrant: Registrant, topic: number): void {
    if (!registrant.topics.delete(topic)) return;
    const known = this.#topics.get(topic) as Topic;
    known.registrants--;
    known.leftAtMs = this.options.environment.clock.monotonicMs();
    this.options.room.bytes -= BYTES.registered;
  }
}
