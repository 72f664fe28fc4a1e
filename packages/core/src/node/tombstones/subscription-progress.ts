/**
 * How far each subscription has got in this member's change feed. The member stores that itself, so the cursor and the
 * feed are lost or restored together. A tombstone stays until every subscription has passed it (I1788).
 */
import { Reader, Writer } from "../../base/bytes.js";
import { BucketNames, namesOf } from "../../base/key-id.js";
import { seal, unseal } from "../../base/sealed.js";
import { IDLE, Signal, sleep, wait, type Task } from "../../base/task.js";
import { cursorList, endingWithSpans } from "../../feeds/cursor-codec.js";
import { hasPassed, type Cursor, type FeedNumber } from "../../feeds/feed.js";
import type { MetaWrite, Storage } from "../../ports/storage.js";
import { fields, uvarint, type ValueOf } from "../../wire/fields.js";
import { failures, NO_FAILURES, since } from "../../wire/leader-messages.js";
import { isWatched } from "../../wire/watch-messages.js";
import type { Environment } from "../environment.js";
import {
  fullNameOf,
  type Subscription,
  type SubscriptionFacts,
  type SubscriptionName,
} from "../membership/subscription-facts.js";
import type { FeedNumbers } from "../replica/feed-numbers.js";

const stored = endingWithSpans(
  fields({
    pass: uvarint,
    /** Always one: the cursor in this member's feed. */
    cursors: cursorList,
    since,
    /** The values that have expired up to this time have been given a new place in the feed. */
    expiredMs: uvarint,
    /** When a worker last ran the subscription, in milliseconds since the epoch. */
    runAtMs: uvarint,
    failures,
  }),
);
export type Progress = Omit<ValueOf<typeof stored>, "cursors"> & { readonly cursor: Cursor };

const PREFIX = "subscription/";
const VERSION = 1;
/**
 * A member that learns of a new subscription within this time takes its feed so far for older than the subscription. A
 * later one may have taken writes since, so the other replicas must tell which of its states are old.
 */
const TIMELY_MS = 5_000;
/**
 * A member stores one cursor in each `everyMs`, and `atOnce` of them after a quiet time. So the subscriptions of a busy
 * cluster write no more than a single one would, and each repeats more changes after a power cut of all members.
 */
const SAVES = { everyMs: 100, atOnce: 16 };

export interface ProgressOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly subscriptionFacts: SubscriptionFacts;
  readonly feedNumbers: FeedNumbers;
}

export class SubscriptionProgress {
  readonly #names: BucketNames;
  readonly #known = new Map<string, Progress>();
  /**
   * By bucket, the time up to which all expiries have their place in the feed. An expired record stays until then,
   * although its earlier place was passed.
   */
  readonly announcedMs = new Map<string, number>();
  /** The subscriptions whose progress is newer than what the disk has. */
  readonly #unsaved = new Set<string>();
  readonly #hasUnsaved = new Signal();
  isLoaded = false;

  constructor(readonly options: ProgressOptions) {
    this.#names = new BucketNames(options.environment.primitives);
    options.subscriptionFacts.listeners.add((name) => this.#changed(name));
  }

  /** Reads the stored cursors. A damaged one begins again, which only repeats changes. */
  *load(): Task {
    const { environment, storage, subscriptionFacts } = this.options;
    const { primitives } = environment;
    const live = new Set(subscriptionFacts.live().map(fullNameOf));
    const unused: string[] = [];
    const visit = (name: string, value: Uint8Array): void => {
      const fullName = name.slice(PREFIX.length);
      const bytes = live.has(fullName) ? unseal(primitives, name, value) : undefined;
      if (bytes?.[0] !== VERSION) return void unused.push(name);
      const { cursors, ...rest } = stored.read(new Reader(primitives.text, bytes, 1));
      if (!this.#known.has(fullName)) this.#known.set(fullName, { ...rest, cursor: cursors[0] as Cursor });
    };
    yield* wait<void>((done) => storage.scanMeta(PREFIX, visit, done));
    const meta = unused
      .filter((name) => !this.#known.has(name.slice(PREFIX.length)))
      .map((name) => ({ name, value: undefined }));
    if (meta.length > 0) storage.apply({ meta }, () => {});
    this.isLoaded = true;
  }

  of(subscription: Subscription): Progress {
    const { bucket, pass, sinceMs } = subscription;
    const known = this.#known.get(fullNameOf(subscription));
    if (known?.pass === pass) return known;
    const { instance } = this.options.environment.identity;
    const cursor = { instance, bucket, pass: 0, reached: 0n, end: 0n, mark: 0, count: 0 };
    return { pass, cursor, expiredMs: sinceMs, runAtMs: sinceMs, failures: NO_FAILURES };
  }

  /**
   * Changes what is stored of a subscription. It applies at once: if a crash undoes it, changes are only delivered
   * again, and a tombstone that was removed meanwhile has been delivered.
   */
  save(subscription: Subscription, change: Partial<Progress>): void {
    this.#known.set(fullNameOf(subscription), { ...this.of(subscription), ...change });
    this.#store([fullNameOf(subscription)]);
  }

  /** Like {@link save}, but the write may wait while many subscriptions are moving. */
  saveSoon(subscription: Subscription, change: Partial<Progress>): void {
    this.#known.set(fullNameOf(subscription), { ...this.of(subscription), ...change });
    this.#unsaved.add(fullNameOf(subscription));
    this.#hasUnsaved.wake();
  }

  /** Makes the writes that are waiting. */
  *run(): Task {
    const { clock } = this.options.environment;
    for (let paidUntilMs = -Infinity; ;) {
      yield* this.#hasUnsaved.until(IDLE, () => this.#unsaved.size > 0);
      const nowMs = clock.monotonicMs();
      paidUntilMs = Math.max(paidUntilMs, nowMs - SAVES.atOnce * SAVES.everyMs) + this.#unsaved.size * SAVES.everyMs;
      this.flush();
      if (paidUntilMs > nowMs) yield* sleep(clock, paidUntilMs - nowMs, IDLE);
    }
  }

  flush(): void {
    if (this.#unsaved.size > 0) this.#store([...this.#unsaved]);
  }

  #store(fullNames: readonly string[]): void {
    const { primitives } = this.options.environment;
    const meta = fullNames.flatMap((fullName): MetaWrite[] => {
      const progress = this.#known.get(fullName);
      this.#unsaved.delete(fullName);
      if (progress === undefined) return [];
      const writer = new Writer(primitives.text);
      writer.u8(VERSION);
      stored.write(writer, { ...progress, cursors: [progress.cursor] });
      return [{ name: PREFIX + fullName, value: seal(primitives, PREFIX + fullName, writer.view()) }];
    });
    this.options.storage.apply({ meta }, (error) => {
      if (error === undefined) return;
      for (const fullName of fullNames) this.#unsaved.add(fullName);
      this.#hasUnsaved.wake();
    });
  }

  /** The live subscriptions of the key's bucket. */
  subscribersOf(id: Uint8Array): readonly Subscription[] {
    const { subscriptionFacts } = this.options;
    return subscriptionFacts.isEmpty ? [] : subscriptionFacts.of(this.#names.of(id));
  }

  /** Returns a subscription that has yet to deliver this tombstone or expired record, which is due at `dueMs`. */
  holderOf(id: Uint8Array, number: FeedNumber | undefined, dueMs: number): Subscription | undefined {
    return this.subscribersOf(id).find((subscription) => {
      if (!isWatched(subscription, namesOf(this.options.environment.primitives, id))) return false;
      const isAnnounced = dueMs <= (this.announcedMs.get(subscription.bucket) ?? -1);
      return number === undefined || !isAnnounced || !hasPassed(this.of(subscription).cursor, number);
    });
  }

  #changed(name: SubscriptionName): void {
    const { environment, storage, subscriptionFacts, feedNumbers } = this.options;
    const subscription = subscriptionFacts.get(name);
    if (subscription === undefined || subscription.endedAtMs !== undefined) {
      if (subscriptionFacts.of(name.bucket).length === 0) this.announcedMs.delete(name.bucket);
      if (this.#known.delete(fullNameOf(name)))
        storage.apply({ meta: [{ name: PREFIX + fullNameOf(name), value: undefined }] }, () => {});
      return;
    }
    const { created, pass, sinceMs, isFromNow } = subscription;
    const isNew = this.isLoaded && pass === created && this.#known.get(fullNameOf(name))?.pass !== pass;
    if (!isNew || Math.abs(environment.clock.wallMs() - sinceMs) > TIMELY_MS) return;
    const { end } = feedNumbers;
    const { cursor } = this.of(subscription);
    this.save(subscription, { since: end, cursor: isFromNow ? { ...cursor, reached: end, end } : cursor });
  }
}
