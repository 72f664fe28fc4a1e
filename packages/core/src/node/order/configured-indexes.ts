/**
 * Derives index definitions from the buckets' settings, and caches them. Every write asks for its bucket's definitions,
 * and detects changes by object identity.
 */
import { NONE } from "../../base/none.js";
import type { Primitives } from "../../base/primitives.js";
import type { TimeOfRelease02 } from "../../merging/record/release-0.2.js";
import { shapeOf, type IndexShape } from "../../queries/index-keys.js";
import type { BucketConfig } from "../api/api.js";
import type { IndexSetting } from "../api/index-settings.js";
import type { IndexDefinition, IndexesOf } from "../api/ranges.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Releases } from "../membership/members/releases.js";
import { documentIndexes } from "./document-indexes.js";
import { UniqueIndexes } from "./unique-indexes.js";

export interface ConfiguredIndex extends IndexSetting {
  readonly name: string;
  readonly shape: IndexShape;
  readonly definition: IndexDefinition;
}

interface Derived {
  readonly release02: TimeOfRelease02 | undefined;
  readonly named: readonly ConfiguredIndex[];
  readonly definitions: readonly IndexDefinition[];
  readonly unique: UniqueIndexes | undefined;
}

export class ConfiguredIndexes {
  readonly #derived = new WeakMap<BucketConfig, Derived>();

  /**
   * Most buckets define their secondary indexes in their settings. The tables of the DynamoDB API do not: that API
   * defines their indexes, and supplies them through the function `ofTables`.
   */
  constructor(
    readonly primitives: Primitives,
    readonly buckets: Pick<Buckets, "indexed" | "nameOf">,
    readonly releases: Pick<Releases, "timeOfRelease02">,
    readonly ofTables: IndexesOf | undefined,
  ) {}

  readonly definitionsOf: IndexesOf = (bucket) => this.#of(bucket)?.definitions ?? this.ofTables?.(bucket) ?? NONE;

  /** The indexes in a bucket's settings, with their names, in the order in which the settings list them. */
  named(bucket: string): readonly ConfiguredIndex[] {
    return this.#of(bucket)?.named ?? NONE;
  }

  /** The unique indexes of the bucket that a register's id names, if it has any. */
  uniqueOf(id: Uint8Array): UniqueIndexes | undefined {
    return this.buckets.indexed.size === 0 ? undefined : this.#of(this.buckets.nameOf(id))?.unique;
  }

  #of(bucket: string): Derived | undefined {
    const { indexed } = this.buckets;
    const config = indexed.size === 0 ? undefined : indexed.get(bucket);
    if (config === undefined) return undefined;
    const known = this.#derived.get(config);
    const release02 = this.releases.timeOfRelease02;
    if (known !== undefined && known.release02 === release02) return known;
    const byName = documentIndexes(this.primitives, config, release02);
    const named = Object.entries(config.indexes ?? {}).map(([name, setting]) => ({
      ...setting,
      name,
      shape: shapeOf(setting),
      definition: byName.get(name) as IndexDefinition,
    }));
    const uniques = named.filter(({ unique }) => unique === true);
    const unique = uniques.length === 0 ? undefined : new UniqueIndexes(this.primitives, uniques);
    const derived = { release02, named, definitions: [...new Set(byName.values())], unique };
    this.#derived.set(config, derived);
    return derived;
  }
}
