/**
 * A local copy of just those change notifications of one member that this node's watchers need (decision 98). It
 * registers their *topics*, the watched keys and prefixes, and then stays idle until the member says that one of
 * them has changed. Topics are added and removed over time, so it tracks for each one how far back its log is complete
 * (I1371).
 */
import { TOPICS_MAX, type Subscribe, type Subscribed, type TopicWish } from "../../wire/topic-messages.js";
import type { Notice } from "../../wire/watch-messages.js";
import type { Membership } from "../membership/membership.js";
import { Mirror, type Exchange, type MirrorListener, type MirrorOptions } from "./mirror.js";
import { LEASE_MS } from "./topic-registrations.js";
import { TopicMap } from "./topics.js";

export interface TopicMirrorOptions extends MirrorOptions {
  readonly membership: Pick<Membership, "memberTable" | "seemsAlive">;
  /** Sends the member a message that ends a registration, without waiting for a response. */
  readonly tell: (member: string, end: Subscribe) => void;
  /** Identifies this node's current run, by the number of times it has started. */
  readonly boot: number;
}

/**
 * A placeholder for the sequence number of the member's newest change notification, which this node may not know.
 * Registering a key or prefix from `NOW` means that only its future changes are wanted.
 */
const NOW = Number.MAX_SAFE_INTEGER;

export function endOf({ boot, moments }: TopicMirrorOptions, bucket: string): Subscribe {
  const turn = { ownBoot: boot, turn: moments.next() };
  return { kind: "subscribe", bucket, step: "end", ...turn, boot: 0, after: 0, waitMs: 0, removed: [], added: [] };
}

export class TopicMirror extends Mirror {
  declare readonly options: TopicMirrorOptions;
  /**
   * For each registered topic (a watched key or prefix), the sequence number above which this mirror has all of the
   * member's change notifications for it.
   */
  #from = new TopicMap<number>();
  /**
   * The topics (watched keys and prefixes) for which this mirror cannot get any older change notifications than it
   * already has, because the member or the mirror has dropped them.
   */
  readonly #exhausted = new Set<number>();
  /**
   * The topics (watched keys and prefixes) for which the mirrored member has not yet confirmed this node's
   * registration, or has not yet sent all past change notifications that a watcher needs. Each has the sequence number
   * above which its notifications are wanted.
   */
  readonly #wanted = new Map<number, number>();
  /**
   * The topics (watched keys and prefixes) that this node no longer needs. Every request to the mirrored member lists
   * them for unregistering, until one such request gets a response. Each topic has the time at which it was given up,
   * on this node's logical clock (`Moments`). A response confirms only the topics that were given up before its request
   * was sent.
   */
  readonly #removed = new Map<number, number>();
  #isRegistered = false;
  /**
   * How often the mirrored member had started, according to gossip, when this node last asked it for change
   * notifications. A different number means that it has restarted since, and so has forgotten the registration.
   */
  #gossipedBoot: number | undefined;
  /**
   * When the registration must be renewed. It is kept on both clocks, because the monotonic clock stands still while
   * the machine is suspended.
   */
  #renewAt = { monotonicMs: Infinity, wallMs: Infinity };

  constructor(options: TopicMirrorOptions, member: string, instance: number, listener: MirrorListener) {
    super(options, member, instance, listener);
    this.#registerAnew();
  }

  add(topic: number): void {
    if (!this.#wanted.has(topic)) this.#want(topic, NOW);
  }

  /**
   * Unregisters a topic (a watched key or prefix) at the member. Normally no message is sent just for that. The
   * member is told with the next request for notifications, which is made at the latest when one of the topic's keys
   * changes.
   */
  remove(topic: number): void {
    this.#wanted.delete(topic);
    this.#removed.set(topic, this.options.moments.next());
    if (this.#removed.size < TOPICS_MAX) return;
    this.#registerAnew();
    this.askAfter(0);
  }

  follows(topic: number, number: number): boolean {
    return (this.#from.get(topic) ?? Infinity) <= number;
  }

  reach(topic: number, number: number): number | undefined {
    if (this.follows(topic, number) || this.#exhausted.has(topic)) return this.#from.get(topic);
    if (number < (this.#wanted.get(topic) ?? Infinity)) this.#want(topic, number);
    return undefined;
  }

  /**
   * Renews an idle registration if it is about to expire, or if the member may have restarted. A restarted member has
   * forgotten its registrations and sends nothing, so the mirror must detect that itself (I1372).
   */
  check(): void {
    const { environment, membership, moments } = this.options;
    const { clock, self } = environment;
    const isInDoubt =
      membership.memberTable.bootOf(this.member) !== this.#gossipedBoot ||
      (this.member !== self && !membership.seemsAlive(this.member));
    const isDue = clock.monotonicMs() > this.#renewAt.monotonicMs || clock.wallMs() > this.#renewAt.wallMs;
    if (this.isResting && (isInDoubt || isDue)) this.hurry(moments.next());
  }

  protected exchange(askedAt: number, waitMs: number): Exchange {
    this.#gossipedBoot = this.options.membership.memberTable.bootOf(this.member);
    for (const topic of this.#removed.keys()) {
      this.#from.delete(topic);
      this.#exhausted.delete(topic);
    }
    if (!this.#isRegistered) this.#removed.clear();
    const added: TopicWish[] = [];
    for (const [topic, after] of this.#wanted) {
      if (added.length === TOPICS_MAX) break;
      const upTo = (this.#isRegistered ? this.#from.get(topic) : undefined) ?? NOW;
      added.push({ topic, earlier: after === NOW ? undefined : { after, upTo } });
    }
    const hasAllTopics = added.length === this.#wanted.size;
    const question: Subscribe = {
      kind: "subscribe",
      bucket: this.listener.bucket,
      step: this.#isRegistered ? "continue" : "begin",
      ownBoot: this.options.boot,
      turn: askedAt,
      boot: this.boot,
      after: this.log.head,
      waitMs: this.#isRegistered && added.length === 0 ? waitMs : 0,
      removed: [...this.#removed.keys()],
      added,
    };
    const take: Exchange["take"] = (reply) => {
      if (reply.kind === "unsubscribed") {
        this.isRefused = reply.why === "full";
        this.#registerAnew();
        return question.step === "begin" ? "retry" : "ask";
      }
      if (reply.kind !== "subscribed" || reply.reached.length !== added.length) return "retry";
      this.#take(question, reply);
      // `completeAt` is the time up to which this mirror is known to have all of the member's notifications for the
      // watched topics. If topics were just added and more responses follow, there is no such time, so it is reset.
      //
      // The reason is that the member keeps only the newest notification for each key, and sends them in the order of
      // their numbers. Suppose that a key of a new topic changed long ago, and again just now. The old notification is
      // gone, and the new one is at the end of the member's log, so it may be in a response that is still to come.
      if (reply.next === "more" && added.length > 0) this.completeAt = 0;
      if (reply.next !== "more" && hasAllTopics) this.completeAt = askedAt;
      return reply.next === "rest" && this.#wanted.size === 0 ? "rest" : "ask";
    };
    return { question, take };
  }

  protected override dropped({ id, number }: Notice): void {
    for (const topic of this.#from.covering(id)) {
      if (!this.follows(topic, number)) continue;
      this.#from.set(topic, number);
      this.#exhausted.add(topic);
    }
  }

  #take({ step, turn, added }: Subscribe, { boot, deletedAt, upTo, notices, reached }: Subscribed): void {
    const { log, listener } = this;
    if (step === "begin") {
      listener.beforeRestart();
      log.restart(upTo);
      this.#from = new TopicMap();
      this.#exhausted.clear();
      this.#isRegistered = true;
      this.boot = boot;
      this.deletedAt = deletedAt;
    }
    const entries = this.entriesOf(notices);
    listener.beforeEntries(entries);
    for (const [topic, removedAt] of this.#removed) if (removedAt < turn) this.#removed.delete(topic);
    for (const [at, { from, isFloor }] of reached.entries()) {
      const { topic } = added[at] as TopicWish;
      // This response confirms the registration of the topic, but this node has given the topic up since it sent the
      // request. Its next request will tell the member to unregister. So do not record the topic as registered. If a
      // watcher needs the topic again before then, it must stay in `#wanted`, so that the same next request also
      // registers it anew.
      if (this.#removed.has(topic)) continue;
      listener.beforeReach(topic);
      if (!this.#exhausted.has(topic)) this.#from.set(topic, Math.min(from, this.#from.get(topic) ?? NOW));
      if (isFloor) this.#exhausted.add(topic);
      if (this.#exhausted.has(topic) || this.follows(topic, this.#wanted.get(topic) ?? NOW)) this.#wanted.delete(topic);
    }
    log.merge(entries);
    log.head = upTo;
    // Choose a random time for the renewal, so that the registrations of a cluster are not all renewed at once.
    const { clock, rng } = this.options.environment;
    const restMs = LEASE_MS * (0.5 + 0.4 * rng.float());
    this.#renewAt = { monotonicMs: clock.monotonicMs() + restMs, wallMs: clock.wallMs() + restMs };
  }

  #want(topic: number, after: number): void {
    this.#wanted.set(topic, after);
    this.hurry(this.options.moments.next());
  }

  /**
   * Makes the next request to the member begin a new registration, for all keys and prefixes that are being watched.
   * Until the member responds, watchers may still use the notifications that this mirror already has.
   */
  #registerAnew(): void {
    this.#isRegistered = false;
    for (const topic of this.listener.topics()) if (!this.#wanted.has(topic)) this.#wanted.set(topic, NOW);
  }
}
