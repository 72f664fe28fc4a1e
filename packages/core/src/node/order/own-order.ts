/**
 * Read access to this node's sorted index. A part of it that is fully built may have stale entries, but never lacks one
 * (I555).
 */
import type { KeyId } from "../../base/key-id.js";
import { without } from "../../ordering/spaces.js";
import type { Span } from "../../ordering/span.js";
import type { Storage } from "../../ports/storage.js";
import { decodeRecord } from "../../replication/record.js";
import { peerIdOf, type OrderProgress } from "../api/ranges.js";
import type { Environment } from "../environment.js";
import type { BucketTags } from "../replica/bucket-tags.js";
import type { Replica } from "../replica/replica.js";
import type { Deadlines } from "../rpc/deadlines.js";
import { BuildProgress } from "./build-progress.js";
import type { Build, Builds } from "./builds.js";
import type { EntryWriter } from "./entry-writer.js";
import { Waiters } from "./waiters.js";

export interface OwnOrderOptions {
  readonly environment: Environment;
  readonly deadlines: Deadlines;
  readonly storage: Storage & BuildProgress["storage"];
  /**
   * Returns this node's `Replica`. It is passed as a function because it does not exist yet when these options are
   * built: the replica itself needs `entries`, to update the sorted index on each write.
   */
  readonly replica: () => Replica;
  readonly tags: BucketTags;
  readonly builds: Builds;
  readonly entries: EntryWriter;
}

export class OwnOrder {
  readonly #options: OwnOrderOptions;
  readonly #progress: BuildProgress;
  readonly #waiters = new Waiters();

  constructor(options: OwnOrderOptions) {
    this.#options = options;
    this.#progress = new BuildProgress(options.builds, options.storage);
  }

  /**
   * Updates the node's readiness, and wakes the requests that wait for an index. It is called when the node starts, and
   * whenever a build has finished.
   */
  buildsChanged(): void {
    this.progress();
    this.#waiters.wake();
  }

  /**
   * The build of the base of the sorted index: the entries that every record has, apart from secondary indexes. If the
   * sorted index is lost, this becomes a new object, so callers can detect a loss by comparing it.
   */
  get base(): Build {
    return this.#options.builds.base;
  }

  /**
   * Returns the build, and so the progress, of one of a bucket's secondary indexes on this node. `index` is the ID by
   * which members name the index to each other (`peerIdOf`). Undefined if this node does not know the index.
   */
  indexOf(bucket: string, index: string): Build | undefined {
    return this.#options.builds.of(bucket).kept.find(({ definition }) => peerIdOf(definition) === index)?.build;
  }

  /**
   * The fraction of each of the bucket's indexes that is built on this node, keyed by the ID that members use for the
   * index.
   */
  sharesOf(bucket: string): Record<string, number> {
    const { kept } = this.#options.builds.of(bucket);
    return Object.fromEntries(kept.map(({ definition, build }) => [peerIdOf(definition), build.share]));
  }

  get unfinished(): Build[] {
    return this.#options.builds.all().filter(({ isBuilt, retired }) => !isBuilt && retired === "no");
  }

  /**
   * Returns the progress of the unfinished index builds, or undefined if there are none.
   *
   * After its start, a node reports that it is not ready (to load balancers, for example) until all indexes that
   * clients query are built. As a side effect, this call records when that has happened, so that indexes which are
   * defined later do not make the node unready again.
   */
  progress(): OrderProgress | undefined {
    return this.#progress.look(this.unfinished);
  }

  /** Calls `run` as soon as any index build finishes, or after a short timeout. */
  waitBriefly(run: () => void): void {
    this.#waiters.add(this.#options.deadlines, run);
  }

  /**
   * Reads up to `limit` entries of the sorted index. `done` gets undefined unless `build` was complete for the whole
   * duration of the read. Look `build` up again for each call, because builds are replaced when the sorted index is
   * lost.
   */
  read(build: Build, span: Span, limit: number, done: (entries: readonly Uint8Array[] | undefined) => void): void {
    const { base } = this;
    if (!build.isBuilt) return done(undefined);
    this.#options.storage.range(span, limit, (entries) =>
      done(this.base === base && build.isBuilt ? entries : undefined),
    );
  }

  /**
   * Returns the key hashes of one bucket's records that lack their entries in the given index, because they were
   * damaged when it was built. `counted` names the bucket (see `countedAs`). The bucket of a damaged record cannot
   * always be determined, and such records are included too. This node cannot claim that a query's results are complete
   * in a range that could contain one of these records.
   */
  doubts({ damaged }: Build, counted: string): bigint[] {
    const { tags } = this.#options;
    return [...damaged.values()]
      .filter(({ tag }) => (tags.bucketOf(tag) ?? counted) === counted)
      .map(({ hash }) => hash);
  }

  /**
   * Repairs a key's entries in the sorted index: adds all that its record should have, and removes those `suspects`
   * that it should not have. Stale entries remain when a damaged record is replaced, because its old entries cannot be
   * computed.
   */
  mend(key: KeyId, suspects: readonly Uint8Array[], done: () => void = () => {}): void {
    const { environment, storage, replica, entries } = this.#options;
    replica().hold(key, (_, release) =>
      // Compute which index entries the key's record should have. `hold` locks the record, and also provides it, but
      // without the versions from before a deletion of its bucket. Those versions keep their index entries until they
      // are removed from disk, so read the complete record directly from the store.
      storage.get({ partition: key.partition, hash: key.hash, key: key.id }, (outcome) => {
        const record =
          outcome.kind === "found" ? decodeRecord(environment.primitives, key.hash, outcome.value) : undefined;
        const added = record === undefined ? [] : entries.entriesIn(key, record);
        if (added.length > 0) entries.announce(key);
        if (record === undefined && outcome.kind !== "absent") done();
        else storage.apply({ entries: { removed: without(suspects, added), added } }, () => done());
        release();
      }),
    );
  }
}
