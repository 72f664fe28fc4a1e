/**
 * A mirror of the notices that this node's watchers need (decision 98). It subscribes to their topics, and then rests until
 * the member says that one of them has changed. Topics come and go, so it knows for each how far back the log has it (I1371).
 */
import { TOPICS_MAX, type Subscribe, type Subscribed, type TopicWish } from "../../wire/subscription-messages.js";
import type { Notice } from "../../wire/watch-messages.js";
import type { Membership } from "../membership/membership.js";
import { Mirror, type Exchange, type MirrorListener, type MirrorOptions } from "./mirror.js";
import { LEASE_MS } from "./subscriptions.js";
import { TopicMap } from "./topics.js";

export interface TopicMirrorOptions extends MirrorOptions {
  readonly membership: Pick<Membership, "memberTable" | "seemsAlive">;
  /** Sends the member a step that needs no answer. */
  readonly tell: (member: string, end: Subscribe) => void;
  /** The number of this node's start. */
  readonly boot: number;
}

/** Stands for the member's newest number. */
const NOW = Number.MAX_SAFE_INTEGER;

export function endOf({ boot, moments }: TopicMirrorOptions, bucket: string): Subscribe {
  const turn = { ownBoot: boot, turn: moments.next() };
  return { kind: "subscribe", bucket, step: "end", ...turn, boot: 0, after: 0, waitMs: 0, removed: [], added: [] };
}

export class TopicMirror extends Mirror {
  declare readonly options: TopicMirrorOptions;
  /** The log has all notices of a topic above its number. */
  #from = new TopicMap<number>();
  /** The topics of which no earlier notices can be had. */
  readonly #exhausted = new Set<number>();
  /** What the member has not confirmed yet: the topics to add, with the number above which their notices are wanted. */
  readonly #wanted = new Map<number, number>();
  /** And the topics to remove, with the moment at which their last watcher had gone. */
  readonly #removed = new Map<number, number>();
  #isSubscribed = false;
  /** The member's start as gossip knew it at the last question. */
  #gossipedBoot: number | undefined;
  /** By both clocks, because the monotonic one stands still while the machine is suspended. */
  #renewAt = { monotonicMs: Infinity, wallMs: Infinity };

  constructor(options: TopicMirrorOptions, member: string, instance: number, listener: MirrorListener) {
    super(options, member, instance, listener);
    this.#subscribeAnew();
  }

  add(topic: number): void {
    if (!this.#wanted.has(topic)) this.#want(topic, NOW);
  }

  /** The member learns of it with the next question, which a write to the topic causes at the latest. */
  remove(topic: number): void {
    this.#wanted.delete(topic);
    this.#removed.set(topic, this.options.moments.next());
    if (this.#removed.size < TOPICS_MAX) return;
    this.#subscribeAnew();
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

  /** A member that has restarted knows no subscription, and sends nothing. So the mirror must notice that itself (I1372). */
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
    if (!this.#isSubscribed) this.#removed.clear();
    const added: TopicWish[] = [];
    for (const [topic, after] of this.#wanted) {
      if (added.length === TOPICS_MAX) break;
      const upTo = (this.#isSubscribed ? this.#from.get(topic) : undefined) ?? NOW;
      added.push({ topic, earlier: after === NOW ? undefined : { after, upTo } });
    }
    const hasAllTopics = added.length === this.#wanted.size;
    const question: Subscribe = {
      kind: "subscribe",
      bucket: this.listener.bucket,
      step: this.#isSubscribed ? "continue" : "begin",
      ownBoot: this.options.boot,
      turn: askedAt,
      boot: this.boot,
      after: this.log.head,
      waitMs: this.#isSubscribed && added.length === 0 ? waitMs : 0,
      removed: [...this.#removed.keys()],
      added,
    };
    const take: Exchange["take"] = (reply) => {
      if (reply.kind === "unsubscribed") {
        this.isRefused = reply.why === "full";
        this.#subscribeAnew();
        return question.step === "begin" ? "retry" : "ask";
      }
      if (reply.kind !== "subscribed" || reply.reached.length !== added.length) return "retry";
      this.#take(question, reply);
      // A notice that the log was to get as an earlier one may have been replaced by one that is still to come.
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
      this.#isSubscribed = true;
      this.boot = boot;
      this.deletedAt = deletedAt;
    }
    const entries = this.entriesOf(notices);
    listener.beforeEntries(entries);
    for (const [topic, removedAt] of this.#removed) if (removedAt < turn) this.#removed.delete(topic);
    for (const [at, { from, isFloor }] of reached.entries()) {
      const { topic } = added[at] as TopicWish;
      // The next question removes it. If it is watched again, that question must also add it.
      if (this.#removed.has(topic)) continue;
      listener.beforeReach(topic);
      if (!this.#exhausted.has(topic)) this.#from.set(topic, Math.min(from, this.#from.get(topic) ?? NOW));
      if (isFloor) this.#exhausted.add(topic);
      if (this.#exhausted.has(topic) || this.follows(topic, this.#wanted.get(topic) ?? NOW)) this.#wanted.delete(topic);
    }
    log.merge(entries);
    log.head = upTo;
    // At random, so that the renewals of a cluster do not come all at once.
    const { clock, rng } = this.options.environment;
    const restMs = LEASE_MS * (0.5 + 0.4 * rng.float());
    this.#renewAt = { monotonicMs: clock.monotonicMs() + restMs, wallMs: clock.wallMs() + restMs };
  }

  #want(topic: number, after: number): void {
    this.#wanted.set(topic, after);
    this.hurry(this.options.moments.next());
  }

  /** The log stays valid up to its head until the member has answered. */
  #subscribeAnew(): void {
    this.#isSubscribed = false;
    for (const topic of this.listener.topics()) if (!this.#wanted.has(topic)) this.#wanted.set(topic, NOW);
  }
}
