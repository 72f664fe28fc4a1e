/** This node's order, for its readers. A part that is built may have entries too many, but lacks none (I555). */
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
  /** The replica is created later, because its writes need `entries`. */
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

  /** Called at the start, and when a build has ended. */
  buildsChanged(): void {
    this.progress();
    this.#waiters.wake();
  }

  /** Of the spaces that all records have. After the order was lost, this is a new object. */
  get base(): Build {
    return this.#options.builds.base;
  }

  /** Undefined if this node does not know the index. */
  indexOf(bucket: string, index: string): Build | undefined {
    return this.#options.builds.of(bucket).kept.find(({ definition }) => peerIdOf(definition) === index)?.build;
  }

  /** How much of each index of the bucket is built, by the ids that all members know. */
  sharesOf(bucket: string): Record<string, number> {
    const { kept } = this.#options.builds.of(bucket);
    return Object.fromEntries(kept.map(({ definition, build }) => [peerIdOf(definition), build.share]));
  }

  get unfinished(): Build[] {
    return this.#options.builds.all().filter(({ isBuilt, retired }) => !isBuilt && retired === "no");
  }

  /** Undefined if all is built. Also notes when the node has ceased to wait for its order. */
  progress(): OrderProgress | undefined {
    return this.#progress.look(this.unfinished);
  }

  /** Calls `run` when a build ends, or after a short time. */
  waitBriefly(run: () => void): void {
    this.#waiters.add(this.#options.deadlines, run);
  }

  /** Gives undefined unless the part was built from the beginning of the read to its end. Get `build` anew for each call. */
  read(build: Build, span: Span, limit: number, done: (entries: readonly Uint8Array[] | undefined) => void): void {
    const { base } = this;
    if (!build.isBuilt) return done(undefined);
    this.#options.storage.range(span, limit, (entries) =>
      done(this.base === base && build.isBuilt ? entries : undefined),
    );
  }

  /** The hashes of damaged records that may be of this bucket (`countedAs`), and lack their entries. A reader cannot vouch for their places. */
  doubts({ damaged }: Build, counted: string): bigint[] {
    const { tags } = this.#options;
    return [...damaged.values()]
      .filter(({ tag }) => (tags.bucketOf(tag) ?? counted) === counted)
      .map(({ hash }) => hash);
  }

  /**
   * Gives the key's record all its entries, and removes the `suspects` that are not among them. Such entries stay behind
   * when a damaged record is replaced.
   */
  mend(key: KeyId, suspects: readonly Uint8Array[], done: () => void = () => {}): void {
    const { environment, storage, replica, entries } = this.#options;
    replica().hold(key, (_, release) =>
      // What `hold` shows lacks the versions of a deleted bucket, which keep their entries until they are swept.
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
