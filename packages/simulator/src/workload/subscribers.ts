/**
 * The workers of a random run's subscriptions. They crash at any step, fail on keys, and stall past their leases. The
 * workers of one subscription keep one copy of its bucket, which check/subscriptions.ts compares with the bucket.
 */
import { subscriptionLimits, type Got, type LeasedChange, type Message, type Rng } from "@kvorum/core";
import type { SubscriptionRequest } from "@kvorum/core";
import type { Company } from "./company.js";

const WAIT_MS = 500;
const ANSWER_MS = 6_000;
const RETRY_MS = 100;
/** A leader allows for this delay between a request and the handler of a change in its response. */
const PROMPT_MS = 2_000;

/** A change that a handler has got, with the times between which it was read. */
export interface Delivery {
  readonly key: string;
  readonly got: Got;
  readonly node: string;
  readonly startMs: number;
  readonly endMs: number;
}

export class Subscriber {
  /** The last change of each key that a handler has finished. */
  readonly copy = new Map<string, Got>();
  readonly workers: Worker[];
  /** Whether its workers still crash, fail and stall. */
  isHarsh = true;
  isOn = true;
  onDelivery: (delivery: Delivery) => void = () => {};

  constructor(
    readonly all: Company,
    readonly bucket: string,
    readonly name: string,
    readonly prefix: string,
    workers: number,
  ) {
    this.workers = Array.from({ length: workers }, (_, at) => new Worker(this, `${name}-${at + 1}`));
  }
}

export function startSubscribers(
  all: Company,
  count: number,
  buckets: readonly string[],
  activeMs: number,
): Subscriber[] {
  return Array.from({ length: count }, (_, at) => {
    const rng = all.world.rng(`subscriber/${at}`);
    const prefix = at < buckets.length ? "" : rng.pick(["", "hot"]);
    const subscriber = new Subscriber(
      all,
      buckets[at % buckets.length] as string,
      `job${at + 1}`,
      prefix,
      rng.pick([1, 3]),
    );
    const afterMs = rng.chance(0.5) ? 0 : rng.float() * activeMs;
    for (const worker of subscriber.workers) all.world.after(afterMs, () => worker.start());
    return subscriber;
  });
}

class Worker {
  readonly #rng: Rng;
  #place: number;
  #done: string[] = [];
  #failed: { readonly ticket: string; readonly problem: string }[] = [];
  /**
   * Whether it has written a change that another worker may have overtaken. A crash before its report would leave the
   * older state in the copy, which no protocol can prevent.
   */
  #owesReport = false;
  /** When it asked for the last changes, if none came. */
  quietSinceMs = -1;
  isStopped = false;

  constructor(
    readonly of: Subscriber,
    readonly name: string,
  ) {
    this.#rng = of.all.world.rng(`worker/${name}`);
    this.#place = this.#rng.below(of.all.world.names.length);
  }

  start(): void {
    const { prefix } = this.of;
    this.#send({ ...this.#named(), kind: "open-subscription", key: "", prefix, isFromNow: false }, (reply) =>
      reply?.kind === "subscription-said" ? this.#ask() : this.#retry(() => this.start()),
    );
  }

  #ask(): void {
    const { world } = this.of.all;
    if (this.#crashes()) return;
    const startMs = world.nowMs;
    const report = { done: this.#done, failed: this.#failed, working: [], returned: [] };
    const asked = { ...this.#named(), ...report, limit: this.#rng.pick([1, 8, 64]), waitMs: WAIT_MS };
    this.#send({ ...asked, kind: "work-on-subscription" }, (reply, node) => {
      if (reply?.kind === "failed" && reply.failure.code === "not-found") return this.#retry(() => this.start());
      if (reply?.kind !== "subscription-said") return this.#retry(() => this.#ask());
      this.#done = [];
      this.#failed = [];
      this.#owesReport = false;
      this.quietSinceMs = reply.changes.length === 0 && reply.restart === undefined ? startMs : -1;
      if (reply.restart !== undefined) {
        this.of.all.taken.mark("a subscription started over");
        this.of.copy.clear();
        this.#done.push(reply.restart.ticket);
        this.#owesReport = world.nowMs - startMs > PROMPT_MS;
      }
      const changes = reply.changes.map((each) => ({ ...each, got: { ...each.got, body: each.got.body.slice() } }));
      for (const { key, got } of changes) this.of.onDelivery({ key, got, node, startMs, endMs: world.nowMs });
      this.#handle(changes, startMs);
    });
  }

  #handle([change, ...rest]: readonly LeasedChange[], askedMs: number): void {
    const { all, copy, isHarsh } = this.of;
    if (change === undefined) return this.#ask();
    const stalls = isHarsh && this.#rng.chance(0.005);
    all.world.after(stalls ? 1.2 * subscriptionLimits.leaseMs : this.#rng.float() * 3, () => {
      if (stalls) all.taken.mark("a worker outlasted its lease");
      if (this.#crashes()) return;
      if (this.of.isHarsh && this.#rng.chance(0.05)) this.#failed.push({ ticket: change.ticket, problem: "by chance" });
      else {
        copy.set(change.key, change.got);
        this.#done.push(change.ticket);
        this.#owesReport ||= all.world.nowMs - askedMs > PROMPT_MS;
      }
      this.#handle(rest, askedMs);
    });
  }

  /** Forgets everything, and starts again a while later. */
  #crashes(): boolean {
    const { all, isHarsh } = this.of;
    if (!isHarsh || this.#owesReport || !this.#rng.chance(0.01)) return false;
    all.taken.mark("a worker crashed");
    this.#done = [];
    this.#failed = [];
    all.world.after(this.#rng.float() * 4_000, () => this.start());
    return true;
  }

  #retry(again: () => void): void {
    this.#place++;
    this.of.all.world.after(RETRY_MS, again);
  }

  #named(): Omit<SubscriptionRequest, "kind"> {
    return { bucket: this.of.bucket, name: this.of.name, hops: 0, lacksList: false };
  }

  #send(request: SubscriptionRequest, done: (reply: Message | undefined, node: string) => void): void {
    const { all, isOn } = this.of;
    const node = all.nodeAt(this.#place);
    this.isStopped = !isOn;
    if (isOn && node === undefined) done(undefined, "");
    else if (isOn && node !== undefined)
      all.world.request(this.name, node, request, ANSWER_MS, (reply) => done(reply, node));
  }
}
