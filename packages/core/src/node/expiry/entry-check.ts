/** Compares a record with its entries in the sorted index, and repairs the index only if they differ (I573). */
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
  /**
   * Called when a repair has changed entries from which expired keys and conflicts are counted, so that they must be
   * counted again.
   */
  readonly onMended: () => void;
}

/**
 * When a damaged record is replaced, its entries for expiries and conflicts stay in the sorted index, and a background
 * search must scan all such entries to remove them. Before each search, the job waits `delayMs` to collect more keys,
 * and `msForEntry` longer for each entry that the previous search scanned. One search covers at most `keysMax` keys.
 */
const SEARCH = { delayMs: 1_000, msForEntry: 0.05, keysMax: 65_536 };

export class EntryCheck {
  readonly #options: EntryCheckOptions;
  readonly #names: BucketNames;
  readonly #scope: Scope;
  readonly #pacing: Pacing;
  /**
   * The hashes of the keys whose damaged records were replaced, and which may have left stale entries in the sorted
   * index. The next background search looks for those entries.
   */
  #sought = new Set<bigint>();
  readonly #hasSought = new Signal();

  /**
   * Starts the background search for stale entries in the sorted index: entries about expiries and conflicts that their
   * key's record no longer has. They stay behind when a write replaces a damaged record. That can happen before the
   * node has fully started, so the search is started here in the constructor.
   */
  constructor(options: EntryCheckOptions, scope: Scope) {
    this.#options = options;
    this.#scope = scope;
    this.#names = new BucketNames(options.environment.primitives);
    this.#pacing = new Pacing(options.environment.clock);
    scope.start(this.#runSearches());
  }

  /**
   * Called when a key's damaged record was replaced. Schedules the removal of the old record's entries about expiries
   * and conflicts from the sorted index. Those entries are sorted by times that can no longer be read from the record,
   * so only a scan of all such entries finds them.
   */
  search({ hash }: KeyId): void {
    if (this.#sought.size < SEARCH.keysMax) this.#sought.add(hash);
    this.#hasSought.wake();
  }

  /**
   * Removes `entry` from the sorted index if the key's record should not have it. This starts {@link removeIfStale} in
   * the background, for callers that are not generator tasks.
   */
  suspect(key: KeyId, entry: Uint8Array, done: () => void = () => {}): void {
    this.#scope.start(this.removeIfStale(key, entry), done);
  }

  /**
   * Removes an entry from the sorted index if the key's record should not have it. Such entries stay behind when a
   * damaged record is replaced.
   */
  *removeIfStale(key: KeyId, entry: Uint8Array): Task {
    yield* this.#check(key, entry);
  }

  /** Adds the entries that the sorted index lacks for the key's record, and returns whether there were any. */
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
    // The keys in `sought` had damaged records, which were replaced. The node counts expired keys and conflicts by the
    // index entries that writes add and remove. A replacement adds all its entries, because the damaged record's cannot
    // be read, so an entry that was already there has been counted twice. Therefore count again, even if no entry was
    // removed.
    onMended();
    yield* this.#pacing.rest(Math.round(pauseMs), "further keys to search for");
  }

  *#check(key: KeyId, suspect: Uint8Array | undefined): Task<boolean> {
    const { replica, order, onMended } = this.#options;
    const wrong = yield* wait<Uint8Array[]>((done) =>
      replica.hold(key, (held, release) => {
        const { base } = order;
        // The record is locked while it is compared with its index entries. Run the comparison outside this job's
        // `Scope`, so that stopping the node does not cancel it and leave the record locked.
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

  /**
   * Finds the entries on which the sorted index and the key's record disagree. With a `suspect`, the result is that
   * entry if the index has it but should not. Without one, it is the entries that the index lacks.
   */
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
