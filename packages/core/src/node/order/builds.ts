/** Which parts of its order this node has built: the spaces of all records, and each index. Indexes follow their definitions. */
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
  /** The mark of its progress that is on disk. */
  progress: BuildMark | undefined;
  /** The marks of damaged records that are on disk, by hash. */
  readonly damaged = new Map<bigint, BuildMark>();
  /** `unsaved`: each write to its bucket must carry the mark. */
  retired: "no" | "unsaved" | "saved" = "no";
  /** What the entries of an index begin with. */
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

  /** How much of it is built, from 0 to 1. */
  get share(): number {
    return this.isBuilt ? 1 : Number(this.nextHash) / Number(HASH_MAX);
  }

  mark(kind: BuildMark["kind"], hash = 0n, tag = 0): BuildMark {
    return { counted: this.counted, index: this.index, kind, hash, tag };
  }

  /** The mark is on disk. */
  saved(mark: BuildMark): void {
    if (mark.kind === "retired") this.retired = "saved";
    else if (mark.kind === "damaged") this.damaged.set(mark.hash, mark);
    else if (mark.kind !== "begun") this.progress = mark;
  }
}

/** The indexes of one bucket. */
export interface BucketIndexes {
  readonly counted: string;
  readonly definitions: readonly IndexDefinition[];
  /** Those that writes keep up to date, built or not. */
  readonly kept: readonly (KeptIndex & { readonly build: Build })[];
  /** Also the retired ones. */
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
  /** Wakes the builder when there is something to build or to remove. */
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

  /** Of the spaces that all records have. After the order was lost, this is a new object. */
  get base(): Build {
    this.#noticeLoss();
    return this.#base;
  }

  /** Begins the bucket's new indexes, and retires those that it has no more. */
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
    // An index that is defined again begins anew when its old entries are gone.
    const kept = wanted.filter(({ build }) => build.retired === "no");
    const indexes = { counted, definitions, kept, builds: [...builds, ...unwanted] };
    this.#buckets.set(bucket, indexes);
    this.work.wake();
    return indexes;
  }

  /** The base first. */
  all(): Build[] {
    const names = new Set([...this.#options.buckets.configured(), ...this.#buckets.keys()]);
    return [this.base, ...[...names].flatMap((bucket) => this.of(bucket).builds)];
  }

  /** A retired index has no entries and no marks any more. */
  forget(build: Build): void {
    this.#setBuilds(build, (builds) => builds.filter((other) => other !== build));
  }

  /** The next call of {@link of} compares them with the definitions. */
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
