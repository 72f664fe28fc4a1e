/**
 * Presents a strongly or eventually consistent bucket as the simple store that other libraries expect: a key has one
 * value, and the calls on a key take effect in their order.
 *
 * The adapters import this class through the package's name, and not by a relative path. A project may contain two
 * copies of the client, and only in this way do they get the copy whose error classes match those of the program's
 * client.
 */
import { nextTick, warn } from "#platform";
import { at, errorAt } from "../base/error-at.js";
import { KvorumError, ValidationError } from "../base/errors.js";
import { shownKey } from "../base/key.js";
import { untilAnswered } from "../base/retryable.js";
import { refuseUnlisted } from "../base/unknown-options.js";
import { Burst, type Pace } from "./burst.js";
import type { Change, Stored } from "./changes.js";
import { clientFrom, type AdapterOptions } from "./client-source.js";
import { PlainBucket, storedOf } from "./plain-bucket.js";

/**
 * A group of writes of one key that are combined into one request, with a read before it if needed. For each key, one
 * such group runs at a time, and new writes collect in the next. So the writes take effect in their order, and do not
 * become each other's siblings.
 */
interface Round {
  readonly changes: Change[];
  hasBegun: boolean;
  readonly written: ReturnType<PlainBucket["write"]>;
  /**
   * Resolves when the request for this group of writes has ended, whether or not it has succeeded. Later reads and
   * writes of the key wait for this.
   */
  readonly ended: Promise<unknown>;
}

/** How many keys `deleteAll` collects from a listing of keys before it deletes them concurrently. */
const PAGE_KEYS = 1_000;

export class PlainStore {
  readonly #name: string;
  #opening: Promise<PlainBucket> | undefined;
  /** The option `consistent`. It becomes false once the bucket was found in use, so that `clear` does not make it new. */
  #consistent: boolean | undefined;
  #burst: Burst | undefined;
  /**
   * For each key that is being written, its latest group of combined writes, whether that is running or still waiting.
   * A new call on that key waits for this group or joins it, so that calls take effect in their order.
   */
  readonly #rounds = new Map<string, Round>();
  readonly #watches = new Set<AbortController>();

  /**
   * `ownOptions` names the options that only this library's adapter has. With `isDeleteFinal`, a delete wins over a
   * concurrent change of the value, which would otherwise keep the key.
   */
  constructor(
    readonly options: AdapterOptions,
    library: string,
    ownOptions: readonly string[],
    private readonly isDeleteFinal = false,
  ) {
    if (!options?.client || !["object", "function"].includes(typeof options.client))
      throw new TypeError("the adapter needs a client, such as { client: connect(seeds) }");
    refuseUnlisted(`the ${library} adapter`, options, ["client", "bucket", "consistent", ...ownOptions]);
    this.#consistent = options.consistent ?? undefined;
    if (typeof (this.#consistent ?? true) !== "boolean")
      throw new ValidationError("bad-parameter", "the adapter's option consistent is true or false");
    this.#name = options.bucket ?? library;
    // If `client` is a promise that rejects, the adapter's calls report the error. Handle it here too, so that it does
    // not end the process as an unhandled rejection before the first call.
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

  /**
   * Runs `work` for all items concurrently. If any fails, it rejects with the error of the first such item, but only
   * after all have settled, so that none of the work is still running when the caller gets the error.
   */
  async each<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
    const results = items.map((item) => work(item));
    await Promise.allSettled(results);
    return Promise.all(results);
  }

  async *keys(prefix: string): AsyncGenerator<string> {
    yield* (await this.#forList()).bucket.keys({ prefix });
  }

  async *entries(prefix: string): AsyncGenerator<readonly [string, Stored]> {
    // Skip items with a sort key. The adapters write none, so those belong to someone else.
    for await (const entry of (await this.#forList()).bucket.entries({ prefix }))
      if (!entry.sort) yield [entry.key, storedOf(entry)];
  }

  async deleteAll(keys: AsyncIterable<string>): Promise<void> {
    const page: string[] = [];
    const deletePage = (): Promise<unknown> => this.each(page.splice(0), (key) => this.write(key, undefined));
    for await (const key of keys) if (page.push(key) === PAGE_KEYS) await deletePage();
    await deletePage();
  }

  /**
   * Calls `onChange` for each change of a key with `prefix`. Resolves, once the watch has begun, with a function that
   * ends it. If changes may have been missed (a `reset` event), every existing key with that prefix is reported as
   * changed. A delete that was missed is not reported.
   */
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
          // The first event only says that the watch has begun. A later `reset` or `ready` (as after the bucket has
          // changed between strongly and eventually consistent) means that changes may have been missed, so report all
          // keys. Retry the listing of them, because a reset often follows an outage that may not be over yet.
          else if (hasBegun) await untilAnswered(reportAll, { closed: signal });
          hasBegun = true;
          resolve(end);
        }
      };
      this.#watches.add(ending);
      // Keep retrying while the cluster is unreachable, because unstorage, the library that uses this watch, never asks
      // again for a watch that has failed to begin.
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

  /**
   * Ends the watches, and waits for all writes that are running or queued, so that the program may then close the
   * client.
   */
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

  /**
   * Runs `work` on the opened bucket. A bucket that is empty or was deleted can change between strongly and eventually
   * consistent, and then rejects the requests. In that case, this opens it again, and repeats `work`.
   */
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

  /**
   * Opens the bucket for a listing of its keys or entries, after the pending writes have ended. It does not use the
   * cached knowledge of whether the bucket is strongly consistent, which may be out of date. Other calls are simply
   * repeated if that knowledge proves wrong, but a listing cannot be repeated once it has yielded keys.
   */
  async #forList(): Promise<PlainBucket> {
    await this.#writesEnded();
    return this.#ask();
  }

  /**
   * Opens the bucket, which asks the cluster whether it is strongly consistent, unless the option `consistent` says so.
   * The result is cached, unless opening fails.
   */
  #open(): Promise<PlainBucket> {
    return (this.#opening ??= this.#ask().catch((error: unknown) => {
      this.#opening = undefined;
      throw error;
    }));
  }

  async #ask(): Promise<PlainBucket> {
    const client = await clientFrom(this.options.client);
    const opened = await PlainBucket.open(client, this.#name, this.#consistent, this.isDeleteFinal);
    if (!opened.isConsistent) this.#consistent = false;
    return opened;
  }
}
