/**
 * This node's indexes of its own records, in memory (decision 73). Repair, transfers and reaping change records like any
 * write, so an index follows them without knowing of them. It may have entries too many, but lacks none (I416).
 */
import { equalBytes } from "../../base/bytes.js";
import { BucketNames, countedAs, idPrefixOf, SLASH, type KeyId } from "../../base/key-id.js";
import { repeat } from "../../base/repeat.js";
import { decodeRegister, isRegisterBody } from "../../consensus/register.js";
import { decodeIntent } from "../../consensus/transactions/intent.js";
import { indexPosition } from "../../ordering/index-positions.js";
import { SortedSet } from "../../ordering/sorted-set.js";
import { HASH_MAX, type StoredRecord } from "../../ports/storage.js";
import type { AskCandidates, CandidatesSaid } from "../../wire/messages.js";
import type { IndexDefinition, IndexesOf } from "../api/ranges.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets.js";
import type { Placements } from "../membership/placements.js";
import { scanSlowly } from "../ranges/slow-scan.js";
import { Waiters } from "../order/waiters.js";
import { recordOf } from "../replica/held.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Follower } from "../replica/record-writer.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Deadlines } from "../rpc/deadlines.js";
import { indexedValues } from "../order/indexed-values.js";

export interface OwnIndexesOptions {
  readonly environment: Environment;
  readonly deadlines: Deadlines;
  readonly placements: Placements;
  readonly buckets: Pick<Buckets, "configured" | "kindOf">;
  readonly replica: Pick<Replica, "scan" | "decode" | "readRaw">;
  readonly states: States;
  readonly stats: Pick<PartitionStats, "mayHave">;
  readonly indexesOf: IndexesOf | undefined;
}

interface Index {
  readonly definition: IndexDefinition;
  /** The name under which the bucket's keys were counted when the index was begun. */
  readonly counted: string;
  readonly positions: SortedSet;
  isBuilt: boolean;
}

/** How often the definitions are compared with the indexes. A query does that at once. */
const LOOK_MS = 1_000;
const ANSWER_BYTES_MAX = 1024 * 1024;
/** After reading so many records, the build lets requests have their turn before the next partition. */
const TURN_RECORDS = 256;
/** A larger record counts as several. */
const RECORD_BYTES = 4096;
const NOT_BUILT: CandidatesSaid = { kind: "candidates-said", covered: new Uint8Array(), positions: [], more: false };

export class OwnIndexes implements Follower {
  readonly #options: OwnIndexesOptions;
  readonly #names: BucketNames;
  /** By bucket. */
  readonly #indexes = new Map<string, readonly Index[]>();
  readonly #waiters = new Waiters();
  #cancel: (() => void) | undefined;
  #isStopped = false;

  constructor(options: OwnIndexesOptions) {
    this.#options = options;
    this.#names = new BucketNames(options.environment.primitives);
  }

  get memoryBytes(): number {
    return [...this.#indexes.values()].flat().reduce((sum, { positions }) => sum + positions.memoryBytes, 0);
  }

  get isBuilding(): boolean {
    return [...this.#indexes.values()].flat().some(({ isBuilt }) => !isBuilt);
  }

  start(): void {
    const { environment, buckets, indexesOf } = this.#options;
    if (indexesOf === undefined || this.#isStopped) return;
    for (const bucket of new Set([...buckets.configured(), ...this.#indexes.keys()])) this.#follow(bucket);
    this.#cancel = environment.clock.after(LOOK_MS, () => this.start());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  /** If the index is not built yet, or not known here, the answer waits for that briefly. */
  handle(ask: AskCandidates, answer: (said: CandidatesSaid) => void): void {
    const said = this.#candidates(ask);
    if (said !== NOT_BUILT) return answer(said);
    this.#waiters.add(this.#options.deadlines, () => answer(this.#candidates(ask)));
  }

  changed({ id }: KeyId, before: Uint8Array | undefined, after: Uint8Array | undefined): void {
    const indexes = this.#indexes.size > 0 && before !== after ? this.#indexes.get(this.#names.of(id)) : undefined;
    if (indexes === undefined) return;
    const keepsOld = this.#options.environment.injectedBugs.has("candidate-not-checked");
    const [old = [], now = []] = [before, after].map((body) => body && this.#valuesIn(body, indexes[0]?.definition));
    // A register is also written to empty its outbox, and finding the keys in a large value takes long.
    if (old.length === now.length && old.every((value, at) => equalBytes(value, now[at] as Uint8Array))) return;
    if (!keepsOld) this.#change(indexes, "delete", id, old);
    this.#change(indexes, "add", id, now);
  }

  undone(key: KeyId): void {
    if (this.#indexes.has(this.#names.of(key.id)))
      this.#options.replica.readRaw(key, (held) => this.changed(key, undefined, recordOf(held)?.body));
  }

  #candidates(ask: AskCandidates): CandidatesSaid {
    const index = this.#follow(ask.bucket).find(({ definition }) => definition.id === ask.index);
    if (index?.isBuilt !== true) return NOT_BUILT;
    const found = index.positions.take(ask, ask.limit + 1);
    let bytes = 0;
    const positions = found.filter(
      ({ length }, at) => at === 0 || (at < ask.limit && (bytes += length) < ANSWER_BYTES_MAX),
    );
    return { kind: "candidates-said", covered: this.#covered(), positions, more: positions.length < found.length };
  }

  #covered(): Uint8Array {
    const { environment, placements } = this.#options;
    const covered = new Uint8Array(Math.ceil(environment.identity.partitions / 8));
    for (const partition of placements.owned) {
      if (placements.isSyncing(partition) || !placements.of(partition).reads.includes(environment.self)) continue;
      covered[partition >>> 3] = (covered[partition >>> 3] as number) | (1 << (partition & 7));
    }
    return covered;
  }

  /** Begins the bucket's new indexes, and drops those that it has no more. */
  #follow(bucket: string): readonly Index[] {
    const { buckets, indexesOf } = this.#options;
    const before = this.#indexes.get(bucket) ?? [];
    const counted = countedAs(bucket, buckets.kindOf(bucket));
    const indexes = (indexesOf?.(bucket) ?? []).map(
      (definition): Index =>
        before.find((index) => index.definition.id === definition.id && index.counted === counted) ?? {
          definition,
          counted,
          positions: new SortedSet(),
          isBuilt: false,
        },
    );
    if (indexes.length === 0) this.#indexes.delete(bucket);
    else this.#indexes.set(bucket, indexes);
    const begun = indexes.filter((index) => !before.includes(index));
    if (begun.length > 0) this.#build(bucket, counted, begun);
    return indexes;
  }

  /** Writes change the indexes from now on, so one pass over the records is enough. */
  #build(bucket: string, counted: string, indexes: readonly Index[]): void {
    const { environment, buckets, replica, stats } = this.#options;
    const { clock, identity, primitives } = environment;
    const prefix = idPrefixOf(primitives, bucket, "", buckets.kindOf(bucket));
    const only = new Set([counted]);
    const isWanted = (): boolean =>
      !this.#isStopped && indexes.some((index) => this.#indexes.get(bucket)?.includes(index));
    let [partition, records] = [-1, 0];
    const visit = (record: StoredRecord): void => {
      records += Math.ceil(record.value.length / RECORD_BYTES);
      // A damaged record is indexed when its repair writes it.
      const body = replica.decode(record)?.body;
      if (body !== undefined) this.#change(indexes, "add", record.key, this.#valuesIn(body, indexes[0]?.definition));
    };
    repeat((again) => {
      if (++partition === identity.partitions) {
        for (const index of indexes) index.isBuilt = true;
        return this.#waiters.wake();
      }
      if (!stats.mayHave(partition, only)) return again();
      scanSlowly({ clock, replica }, { partition, hashes: { from: 0n, to: HASH_MAX }, prefix, visit, isWanted }, () => {
        if (records < TURN_RECORDS) return again();
        records = 0;
        clock.after(0, again);
      });
    });
  }

  #change(indexes: readonly Index[], change: "add" | "delete", id: Uint8Array, values: readonly Uint8Array[]): void {
    const { text } = this.#options.environment.primitives;
    const counted = this.#names.countedAs(id);
    const name = id.subarray(id.indexOf(SLASH) + 1);
    for (const value of values) {
      for (const index of indexes) {
        const indexKey = index.counted === counted ? index.definition.keyOf(value) : undefined;
        if (indexKey !== undefined) index.positions[change](indexPosition(text, indexKey, name));
      }
    }
  }

  /** A transaction is acknowledged before its intents are applied, so their values are candidates too. */
  #valuesIn(body: Uint8Array, definition: IndexDefinition | undefined): Uint8Array[] {
    const { states, environment } = this.#options;
    if (!isRegisterBody(body)) return indexedValues(environment.primitives, states.decode(body), definition);
    const { text } = environment.primitives;
    const { value, intent } = decodeRegister(text, body).content;
    const change = intent && decodeIntent(text, intent).change;
    return [value, change].filter((each) => typeof each === "object").map(({ bytes }) => bytes);
  }
}
