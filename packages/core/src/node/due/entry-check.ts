/** Compares a record with the order, and has the order mended only if they differ (I573). */
import { BucketNames, type KeyId } from "../../base/key-id.js";
import { inSeries } from "../../base/repeat.js";
import { spaces, without } from "../../ordering/spaces.js";
import { spanAt } from "../../ordering/span.js";
import type { Storage } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import type { EntryWriter } from "../order/entry-writer.js";
import type { OwnOrder } from "../order/own-order.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import { recordOf } from "../replica/held.js";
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

export class EntryCheck {
  readonly #options: EntryCheckOptions;
  readonly #names: BucketNames;

  constructor(options: EntryCheckOptions) {
    this.#options = options;
    this.#names = new BucketNames(options.environment.primitives);
  }

  /** Removes an entry that the key's record does not have. Such entries stay behind when a damaged record is replaced. */
  suspect(key: KeyId, entry: Uint8Array, done: () => void = () => {}): void {
    this.#check(key, entry, () => done());
  }

  /** Adds the entries that the key's record lacks. `done` gets whether there were any. */
  complete(key: KeyId, done: (wasWrong: boolean) => void): void {
    this.#check(key, undefined, done);
  }

  #check(key: KeyId, suspect: Uint8Array | undefined, done: (wasWrong: boolean) => void): void {
    const { storage, replica, deleted, order, entries, onMended } = this.#options;
    replica.hold(key, (held, release) => {
      const { base } = order;
      const record = recordOf(held);
      const builds = [base, ...entries.builds.of(this.#names.of(key.id)).builds];
      const built = builds.filter(({ isBuilt, damaged }) => isBuilt && !damaged.has(key.hash));
      const isKnown = built[0] === base && !deleted.isUnswept(key.id) && !(held.kind === "unknown" && held.damaged);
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
