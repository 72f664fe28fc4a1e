/**
 * A bucket of either kind as other libraries expect a store: a key has one value, and its calls take effect in their order.
 * The adapters import it by the package's name. A project may hold two copies of the client, and only so do they get the one whose errors they meet.
 */
import { nextTick, warn } from "#platform";
import { at, errorAt } from "../buckets/error-at.js";
import { KvorumError, ValidationError } from "../errors.js";
import { shownKey } from "../base/key.js";
import { untilAnswered } from "../base/retryable.js";
import { Burst, type Pace } from "./burst.js";
import type { Change, Stored } from "./changes.js";
import { clientFrom, type AdapterOptions } from "./client-source.js";
import { PlainBucket, storedOf } from "./plain-bucket.js";

/** The writes of a key that share their requests. One round runs, and at most one waits for it. */
interface Round {
  readonly changes: Change[];
  hasBegun: boolean;
  readonly written: ReturnType<PlainBucket["write"]>;
  /** Never rejects. */
  readonly ended: Promise<unknown>;
}

/** How many keys of a list are deleted together. */
const PAGE_KEYS = 1_000;

export class PlainStore {
  readonly #name: string;
  #opening: Promise<PlainBucket> | undefined;
  #burst: Burst | undefined;
  /** The last round of each key that is being written. */
  readonly #rounds = new Map<string, Round>();
  readonly #watches = new Set<AbortController>();

  constructor(
    readonly options: AdapterOptions,
    library: string,
  ) {
    if (!options?.client || !["object", "function"].includes(typeof options.client))
      throw new TypeError("the adapter needs a client, such as { client: connect(seeds) }");
    this.#name = options.bucket ?? library;
    // The calls report a failed connection. Until the first one, it must not end the process as an unhandled rejection.
    Promise.resolve(options.client).catch(() => {});
  }

  async get(key: string): Promise<Stored | undefined> {
    await this.#rounds.get(key)?.ended;
    return this.#inBurst((opened) => opened.get(key));
  }

  async write(key: string, change: Change): Promise<void> {
    const last = this.#rounds.get(key);
    const round = last?.hasBegun === false ? last : this.#roundAfter(last, key);
    const place = round.changes.push(change) - 1;
    const { errors } = await at(shownKey(this.#name, key), round.written);
    if (errors.has(place)) throw errorAt(shownKey(this.#name, key), errors.get(place));
  }

  /** Runs `work` for all items. Rejects with the first error, but only when no request runs any more. */
  async each<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
    const results = items.map((item) => work(item));
    await Promise.allSettled(results);
    return Promise.all(results);
  }

  async *keys(prefix: string): AsyncGenerator<string> {
    yield* (await this.#forList()).bucket.keys({ prefix });
  }

  async *entries(prefix: string): AsyncGenerator<readonly [string, Stored]> {
    // The adapters write no sort keys.
    for await (const entry of (await this.#forList()).bucket.entries({ prefix }))
      if (!entry.sort) yield [entry.key, storedOf(entry)];
  }

  async deleteAll(keys: AsyncIterable<string>): Promise<void> {
    const page: string[] = [];
    const deletePage = (): Promise<unknown> => this.each(page.splice(0), (key) => this.write(key, undefined));
    for await (const key of keys) if (page.push(key) === PAGE_KEYS) await deletePage();
    await deletePage();
  }

  /** Resolves when the watch has begun, with the function that ends it. After a reset, each key counts as changed. */
  watch(prefix: string, onChange: (key: string, isDeleted: boolean) => void): Promise<() => void> {
    const ending = new AbortController();
    const { signal } = ending;
    const end = (): void => ending.abort();
    const report = (key: string, isDeleted: boolean): void => {
      try {
        if (!signal.aborted) onChange(key, isDeleted);
      } catch (error) {
        warn("KVORUM_UNHEARD_ERROR", `a listener of a storage's watch has failed: ${String(error)}`);
      }
    };
    const reportAll = async (): Promise<void> => {
      for await (const key of this.keys(prefix)) report(key, false);
    };
    return new Promise((resolve, reject) => {
      let hasBegun = false;
      const follow = async ({ bucket }: PlainBucket): Promise<void> => {
        for await (const event of bucket.watch({ prefix, signal })) {
          if (event.type === "change") report(event.key, event.deleted);
          // A reset often follows an outage, which the list may still meet. A second `ready` follows a change of the bucket's kind.
          else if (hasBegun) await untilAnswered(reportAll, { closed: signal });
          hasBegun = true;
          resolve(end);
        }
      };
      this.#watches.add(ending);
      // unstorage never asks a second time for a watch that has failed to begin.
      void untilAnswered(() => this.#use(follow), { closed: signal })
        .catch((error: unknown) => {
          if (signal.aborted) return;
          if (hasBegun) warn("KVORUM_WATCH_ENDED", `a storage's watch has ended: ${String(error)}`);
          else reject(error);
        })
        .finally(() => {
          this.#watches.delete(ending);
          resolve(end);
        });
    });
  }

  /** Ends the watches, and waits for the writes that have begun. The program may close the client then. */
  async finish(): Promise<void> {
    for (const ending of this.#watches) ending.abort();
    await this.#writesEnded();
  }

  #writesEnded(): Promise<unknown> {
    return Promise.all([...this.#rounds.values()].map(({ ended }) => ended));
  }

  #roundAfter(last: Round | undefined, key: string): Round {
    const written = Promise.resolve(last?.ended).then(() => {
      round.hasBegun = true;
      return this.#inBurst((opened) => opened.write(key, round.changes));
    });
    const forget = (): unknown => this.#rounds.get(key) === round && this.#rounds.delete(key);
    const round: Round = { changes: [], hasBegun: false, written, ended: written.then(forget, forget) };
    this.#rounds.set(key, round);
    return round;
  }

  #inBurst<T>(work: (opened: PlainBucket) => Promise<T>): Promise<T> {
    if (this.#burst === undefined) nextTick(() => (this.#burst = undefined));
    return (this.#burst ??= new Burst()).run((pace) => this.#use(work, pace));
  }

  /** A bucket that is empty, or was deleted, can change its kind. It then refuses `work`, which is repeated for the new kind. */
  async #use<T>(work: (opened: PlainBucket) => Promise<T>, pace?: Pace): Promise<T> {
    const opening = this.#open();
    const opened = await opening;
    try {
      return await work(pace?.(opened) ?? opened);
    } catch (error) {
      const isRefused = error instanceof KvorumError && error.effect === "none";
      if (!isRefused || (error.code !== "kind-fixed" && !(error instanceof ValidationError))) throw error;
      if (this.#opening === opening) this.#opening = undefined;
      if ((await this.#open()).isConsistent === opened.isConsistent) throw error;
      return this.#use(work, pace);
    }
  }

  /** A list cannot be repeated once it has begun, so it asks for the bucket's kind first. */
  async #forList(): Promise<PlainBucket> {
    await this.#writesEnded();
    return this.#ask();
  }

  /** Asks for the bucket's kind once, and again after a failure. */
  #open(): Promise<PlainBucket> {
    return (this.#opening ??= this.#ask().catch((error: unknown) => {
      this.#opening = undefined;
      throw error;
    }));
  }

  async #ask(): Promise<PlainBucket> {
    return PlainBucket.open(await clientFrom(this.options.client), this.#name, this.options.consistent);
  }
}
