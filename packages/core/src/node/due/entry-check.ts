/** Compares a record with the order, and has the order mended only if they differ (I573). */
import { BucketNames, keyIdOfBytes, type KeyId } from "../../base/key-id.js";
import { inSeries } from "../../base/repeat.js";
import { ALL_PENDING, idInPending } from "../../ordering/open-entries.js";
import { spaces, without } from "../../ordering/spaces.js";
import { spanAt } from "../../ordering/span.js";
import type { Storage } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import type { EntryWriter } from "../order/entry-writer.js";
import type { OwnOrder } from "../order/own-order.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import { recordOf } from "../replica/held.js";
import { PacedScan, type EntryWalk } from "../replica/paced-scan.js";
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
  readonly #paced: PacedScan;
  /** The hashes for the next search. */
  #sought = new Set<bigint>();
  #isSearching = false;
  #isStopped = false;

  constructor(options: EntryCheckOptions) {
    this.#options = options;
    this.#names = new BucketNames(options.environment.primitives);
    this.#paced = new PacedScan(options.environment.clock);
  }

  /** No further check begins or calls back. */
  stop(): void {
    this.#isStopped = true;
    this.#paced.stop();
  }

  /** Soon removes the counted entries of a damaged record that was replaced. Their times are unknown, so only a walk finds them. */
  search({ hash }: KeyId): void {
    if (this.#sought.size < SEARCH.keysMax) this.#sought.add(hash);
    if (!this.#isSearching) this.#paced.after(SEARCH.delayMs, () => this.#search());
    this.#isSearching = true;
  }

  /** Removes an entry that the key's record does not have. Such entries stay behind when a damaged record is replaced. */
  suspect(key: KeyId, entry: Uint8Array, done: () => void = () => {}): void {
    this.#check(key, entry, () => done());
  }

  /** Adds the entries that the key's record lacks. `done` gets whether there were any. */
  complete(key: KeyId, done: (wasWrong: boolean) => void): void {
    this.#check(key, undefined, done);
  }

  #search(): void {
    const { environment, storage, onMended } = this.#options;
    const sought = this.#sought;
    this.#sought = new Set();
    this.#isSearching = sought.size > 0;
    if (sought.size === 0) return;
    let pauseMs = SEARCH.delayMs;
    const check = (entry: Uint8Array, next: () => void): void => {
      const key = keyIdOfBytes(environment.primitives, environment.identity.partitions, idInPending(entry));
      pauseMs += SEARCH.msForEntry;
      if (sought.has(key.hash)) this.suspect(key, entry, next);
      else next();
    };
    const walk: EntryWalk = {
      span: ALL_PENDING,
      range: (span, limit, done) => storage.range(span, limit, done),
      onStep: (goOn, entries) => inSeries(entries, check, goOn),
    };
    this.#paced.inOrder(walk, () => {
      // Entries that the old and the new record share were counted twice.
      onMended();
      this.#paced.after(Math.round(pauseMs), () => this.#search());
    });
  }

  #check(key: KeyId, suspect: Uint8Array | undefined, done: (wasWrong: boolean) => void): void {
    const { storage, replica, deleted, order, entries, onMended } = this.#options;
    if (this.#isStopped) return;
    replica.hold(key, (held, release) => {
      const { base } = order;
      const record = recordOf(held);
      const builds = [base, ...entries.builds.of(this.#names.of(key.id)).builds];
      const built = builds.filter(({ isBuilt, damaged }) => isBuilt && !damaged.has(key.hash));
      const isUnreadable = record === undefined && held.kind === "unknown" && held.damaged;
      const isKnown = built[0] === base && !deleted.isUnswept(key.id) && !isUnreadable;
      const own = record === undefined ? [] : entries.entriesIn(key, record, built);
      const wrong: Uint8Array[] = [];
      const look = (entry: Uint8Array, next: () => void): void =>
        storage.range(spanAt(entry), 1, (found) => {
          if (found?.length === (suspect === undefined ? 0 : 1)) wrong.push(entry);
          next();
        });
      const asked = suspect === undefined ? own : without([suspect], own);
      inSeries(isKnown ? asked : [], look, () => {
        release();
        if (wrong.length === 0 || order.base !== base) return done(false);
        order.mend(key, wrong, () => {
          if (wrong.some(([space]) => space === spaces.due || space === spaces.open)) onMended();
          done(true);
        });
      });
    });
  }
}
