/**
 * Tracks which parts of the sorted index this node has built. There is one `Build` for the *base*, the entries that
 * every record has, and one for each secondary index. Builds of indexes are created and retired as the buckets'
 * definitions change.
 */
import { Writer } from "../../base/bytes.js";
import { countedAs } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";
import { Signal } from "../../base/task.js";
import { spaces } from "../../ordering/spaces.js";
import { HASH_MAX, type Storage } from "../../ports/storage.js";
import type { IndexDefinition, IndexesOf } from "../api/ranges.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { BuildMark, FoundMarks } from "./build-marks.js";
import type { KeptIndex } from "./index-entries.js";

export class Build {
  /**
   * How far the index is built, as last saved on disk: up to a key hash (`reached`), or completely (`built`). Undefined
   * if no progress has been saved.
   */
  progress: BuildMark | undefined;
  /**
   * The records that lack their entries in this index because they were damaged when the build read them. The map is
   * keyed by key hash, and has the `BuildMark` that records the damage on disk.
   */
  readonly damaged = new Map<bigint, BuildMark>();
  /**
   * Whether the index was dropped, so that writes no longer maintain it. With `unsaved`, that fact is not on disk yet.
   * Each write to the bucket must then store it (as a `retired` mark) in its own batch, or after a crash the outdated
   * index would count as valid.
   */
  retired: "no" | "unsaved" | "saved" = "no";
  /** The byte prefix that all entries of this index have in the sorted index. */
  readonly head: Uint8Array;

  constructor(
    primitives: Primitives,
    readonly counted: string,
    readonly index: string,
  ) {
    const writer = new Writer(primitives.text);
    writer.string(counted);
    writer.string(index);
    const hash = primitives.hash64(writer.view());
    writer.reset();
    writer.u8(spaces.index);
    writer.u64(hash);
    this.head = writer.take();
  }

  get isBuilt(): boolean {
    return this.progress?.kind === "built" && this.retired === "no";
  }

  get nextHash(): bigint {
    return this.progress?.hash ?? 0n;
  }

  /** The fraction that is built, from 0 to 1. */
  get share(): number {
    return this.isBuilt ? 1 : Number(this.nextHash) / Number(HASH_MAX);
  }

  mark(kind: BuildMark["kind"], hash = 0n, tag = 0): BuildMark {
    return { counted: this.counted, index: this.index, kind, hash, tag };
  }

  /**
   * Updates the build's state in memory after `mark` has been written to disk. A mark is a note about the build, such
   * as how far it has got, or that its index was dropped.
   */
  saved(mark: BuildMark): void {
    if (mark.kind === "retired") this.retired = "saved";
    else if (mark.kind === "damaged") this.damaged.set(mark.hash, mark);
    else if (mark.kind !== "begun") this.progress = mark;
  }
}

/**
 * The secondary indexes of one bucket on this node: how they are defined, which of them writes must maintain, and how
 * far each has been built.
 */
export interface BucketIndexes {
  readonly counted: string;
  readonly definitions: readonly IndexDefinition[];
  /**
   * The bucket's secondary indexes that every write must keep up to date, whether or not they are fully built. Dropped
   * indexes are not among them.
   */
  readonly kept: readonly (KeptIndex & { readonly build: Build })[];
  /** The builds of all the bucket's indexes, including dropped ones whose entries are still being removed. */
  readonly builds: readonly Build[];
}

export interface BuildsOptions {
  readonly environment: Pick<Environment, "primitives" | "log">;
  readonly storage: Pick<Storage, "orderLosses">;
  readonly buckets: Pick<Buckets, "configured" | "kindOf">;
  readonly indexesOf: IndexesOf;
  readonly found: FoundMarks;
}

const NO_INDEXES: BucketIndexes = { counted: "", definitions: [], kept: [], builds: [] };

export class Builds {
  readonly #options: BuildsOptions;
  readonly #buckets = new Map<string, BucketIndexes>();
  #base: Build;
  #losses: number;
  /**
   * Wakes the background job that builds indexes (builder.ts) when there is an index to build, or a dropped one to
   * remove.
   */
  readonly work = new Signal();

  constructor(options: BuildsOptions) {
    this.#options = options;
    const { primitives } = options.environment;
    this.#losses = options.found.losses;
    let build = (this.#base = new Build(primitives, "", ""));
    for (const mark of options.found.marks) {
      if (mark.counted !== build.counted || mark.index !== build.index) {
        build = new Build(primitives, mark.counted, mark.index);
        this.#setBuilds(build, (builds) => [...builds, build]);
      }
      build.saved(mark);
    }
  }

  /**
   * The build of the base of the sorted index: the entries that every record has, apart from secondary indexes. If the
   * sorted index is lost, this becomes a new object, so callers can detect a loss by comparing it.
   */
  get base(): Build {
    this.#noticeLoss();
    return this.#base;
  }

  /**
   * Returns the bucket's secondary indexes, after bringing them into line with its current definitions. Each new index
   * gets a `Build`, which tracks how far it has been built. An index that is no longer defined is flagged as `retired`:
   * writes stop maintaining it, and a background job removes its entries.
   */
  of(bucket: string): BucketIndexes {
    const { environment, buckets, indexesOf } = this.#options;
    this.#noticeLoss();
    const definitions = indexesOf(bucket);
    const known = this.#buckets.get(bucket) ?? NO_INDEXES;
    if (known === NO_INDEXES && definitions.length === 0) return known;
    const counted = countedAs(bucket, buckets.kindOf(bucket));
    const isSame = definitions.every((definition, at) => definition === known.definitions[at]);
    if (isSame && definitions.length === known.definitions.length && counted === known.counted) return known;
    const wanted = definitions.map((definition) => {
      const build =
        known.builds.find((each) => each.counted === counted && each.index === definition.id) ??
        new Build(environment.primitives, counted, definition.id);
      return { head: build.head, definition, build };
    });
    const builds = wanted.map(({ build }) => build);
    const unwanted = known.builds.filter((build) => !builds.includes(build));
    for (const build of unwanted) if (build.retired === "no") build.retired = "unsaved";
    // If a dropped index is defined again, it is not maintained until its old entries are removed. It is then built
    // from scratch.
    const kept = wanted.filter(({ build }) => build.retired === "no");
    const indexes = { counted, definitions, kept, builds: [...builds, ...unwanted] };
    this.#buckets.set(bucket, indexes);
    this.work.wake();
    return indexes;
  }

  /**
   * The state of every index build on this node, finished or not. The first is for the entries of the sorted index that
   * every record has (`base`), and the others are for the secondary indexes.
   */
  all(): Build[] {
    const names = new Set([...this.#options.buckets.configured(), ...this.#buckets.keys()]);
    return [this.base, ...[...names].flatMap((bucket) => this.of(bucket).builds)];
  }

  /**
   * Forgets the build of a dropped index, once all its entries, and the saved records of its progress, have been
   * removed from disk.
   */
  forget(build: Build): void {
    this.#setBuilds(build, (builds) => builds.filter((other) => other !== build));
  }

  /**
   * Replaces the list of index builds for the given build's bucket. It also clears the cached definitions of that
   * bucket's indexes. The next call of {@link of} therefore reads them again, creates a build for each index that has
   * none, and marks the builds of indexes that are no longer defined for removal.
   */
  #setBuilds({ counted }: Build, change: (builds: readonly Build[]) => Build[]): void {
    const bucket = counted.split("/")[0] as string;
    const builds = change(this.#buckets.get(bucket)?.builds ?? []);
    if (builds.length === 0) this.#buckets.delete(bucket);
    else this.#buckets.set(bucket, { ...NO_INDEXES, builds });
  }

  #noticeLoss(): void {
    const { environment, storage } = this.#options;
    if (storage.orderLosses === this.#losses) return;
    environment.log("error", "the sorted index of keys was damaged, and is being rebuilt; no data is lost");
    this.#losses = storage.orderLosses;
    this.#base = new Build(environment.primitives, "", "");
    this.#buckets.clear();
    this.work.wake();
  }
}
