/** Compares a record with the order, and has the order mended only if they differ (I573). */
import { BucketNames, keyIdOfBytes, type KeyId } from "../../base/key-id.js";
import type { Scope } from "../../base/scope.js";
import { IDLE, run, Signal, wait, type Task } from "../../base/task.js";
import { ALL_PENDING, idInPending } from "../../ordering/open-entries.js";
import { spaces, without } from "../../ordering/spaces.js";
import { spanAt } from "../../ordering/span.js";
import type { Storage } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import type { EntryWriter } from "../order/entry-writer.js";
import type { OwnOrder } from "../order/own-order.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import { recordOf, type Held } from "../replica/held.js";
import { Pacing } from "../replica/pacing.js";
import type { Replica } from "../replica/replica.js";

export interface EntryCheckOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly replica: Replica;
  readonly deleted: DeletedBuckets;
  readonly order: OwnOrder;
  readonly entries: EntryWriter;
  /** Entries that are counted have changed. */
  readonly onMended: () => void;
}

/** A search waits for further keys, and the longer the more entries the last one has passed. */
const SEARCH = { delayMs: 1_000, msForEntry: 0.05, keysMax: 65_536 };

export class EntryCheck {
  readonly #options: EntryCheckOptions;
  readonly #names: BucketNames;
  readonly #scope: Scope;
  readonly #pacing: Pacing;
  /** The hashes for the next search. */
  #sought = new Set<bigint>();
  readonly #hasSought = new Signal();

  /** Works from now on, because a write may replace a damaged record before the node has started. */
  constructor(options: EntryCheckOptions, scope: Scope) {
    this.#options = options;
    this.#scope = scope;
    this.#names = new BucketNames(options.environment.primitives);
    this.#pacing = new Pacing(options.environment.clock);
    scope.start(this.#runSearches());
  }

  /** Soon removes the counted entries of a damaged record that was replaced. Their times are unknown, so only a walk finds them. */
  search({ hash }: KeyId): void {
    if (this.#sought.size < SEARCH.keysMax) this.#sought.add(hash);
    this.#hasSought.wake();
  }

  /** {@link removeIfStale} for callers that are no tasks. */
  suspect(key: KeyId, entry: Uint8Array, done: () => void = () => {}): void {
    this.#scope.start(this.removeIfStale(key, entry), done);
  }

  /** Removes an entry that the key's record does not have. Such entries stay behind when a damaged record is replaced. */
  *removeIfStale(key: KeyId, entry: Uint8Array): Task {
    yield* this.#check(key, entry);
  }

  /** Adds the entries that the key's record lacks, and gives whether there were any. */
  complete(key: KeyId): Task<boolean> {
    return this.#check(key, undefined);
  }

  *#runSearches(): Task {
    for (;;) {
      yield* this.#hasSought.wait(IDLE);
      yield* this.#pacing.rest(SEARCH.delayMs, "further keys to search for");
      while (this.#sought.size > 0) yield* this.#searchAndRest();
    }
  }

  *#searchAndRest(): Task {
    const { environment, storage, onMended } = this.#options;
    const sought = this.#sought;
    this.#sought = new Set();
    let pauseMs = SEARCH.delayMs;
    const walk = this.#pacing.inOrder(ALL_PENDING, (span, limit, done) => storage.range(span, limit, done));
    for (let step; (step = yield* walk.next());)
      for (const entry of step.entries) {
        const key = keyIdOfBytes(environment.primitives, environment.identity.partitions, idInPending(entry));
        pauseMs += SEARCH.msForEntry;
        if (sought.has(key.hash)) yield* this.removeIfStale(key, entry);
      }
    // Entries that the old and the new record share were counted twice.
    onMended();
    yield* this.#pacing.rest(Math.round(pauseMs), "further keys to search for");
  }

  *#check(key: KeyId, suspect: Uint8Array | undefined): Task<boolean> {
    const { replica, order, onMended } = this.#options;
    const wrong = yield* wait<Uint8Array[]>((done) =>
      replica.hold(key, (held, release) => {
        const { base } = order;
        // No scope owns the comparison, so it always ends and releases the record, also after a stop.
        run(this.#wrongEntries(key, held, suspect), (found) => {
          release();
          done(order.base === base ? found : []);
        });
      }),
    );
    if (wrong.length === 0) return false;
    yield* wait<void>((done) => order.mend(key, wrong, done));
    if (wrong.some(([space]) => space === spaces.due || space === spaces.open)) onMended();
    return true;
  }

  /** The suspect, if only the order has it. Without a suspect: the record's entries that the order lacks. */
  *#wrongEntries(key: KeyId, held: Held, suspect: Uint8Array | undefined): Task<Uint8Array[]> {
    const { storage, deleted, order, entries } = this.#options;
    const record = recordOf(held);
    const builds = [order.base, ...entries.builds.of(this.#names.of(key.id)).builds];
    const built = builds.filter(({ isBuilt, damaged }) => isBuilt && !damaged.has(key.hash));
    const isUnreadable = record === undefined && held.kind === "unknown" && held.damaged;
    if (built[0] !== order.base || deleted.isUnswept(key.id) || isUnreadable) return [];
    const own = record === undefined ? [] : entries.entriesIn(key, record, built);
    const wrong: Uint8Array[] = [];
    for (const entry of suspect === undefined ? own : without([suspect], own)) {
      const found = yield* wait<readonly Uint8Array[] | undefined>((done) => storage.range(spanAt(entry), 1, done));
      if (found?.length === (suspect === undefined ? 0 : 1)) wrong.push(entry);
    }
    return wrong;
  }
}
