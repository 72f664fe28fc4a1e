/**
 * Keeps what last-write-wins buckets overwrite, so that a person can view and restore it (decision 56; bytes in docs/formats/data-folder.md). The node that
 * has taken a value from a client writes it again in the batch that replaces it, into a partition of the store that the ring doesn't have.
 *
 * These values belong to this node alone: they are in no hash tree, and no transfer, read or repair uses them.
 */
import { high32, joined, low32, MalformedError, Reader, Writer } from "../../base/bytes.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { HASH_MAX, type IndexEntry, type RecordWrite, type Storage, type StoredRecord } from "../../ports/storage.js";
import { OverwrittenList, type OverwrittenEntry } from "../../replication/overwritten-list.js";
import { bodyIn, decodeRecord, RecordEncoder, type LocalRecord } from "../../replication/record.js";
import { holdsDot, live, type ConflictMode } from "../../versions/key-state.js";
import type { Sibling } from "../../versions/sibling.js";
import { PlainState } from "../../versions/plain/plain-state.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placements.js";
import type { DeletedBuckets } from "./deleted-buckets.js";
import { PacedScan, type HashWalk } from "./paced-scan.js";
import { checkOf, type PastOf } from "./past-question.js";
import type { States } from "./states.js";

export interface OverwrittenOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly states: States;
  readonly modeOf: (id: Uint8Array) => ConflictMode;
  readonly deleted: DeletedBuckets;
  readonly placements: Pick<Placements, "actsFor">;
}

const VERSION = 1;
const KIB = 1_024;
/** Partitions have 16 bits in the store, so the largest possible ring leaves no number for this one. */
const PARTITIONS_MAX = limits.partitionsMax - 1;
/** How often values are removed that are too old, and how many at once. */
const REMOVE_EVERY_MS = 60_000;
const REMOVE_AT_ONCE = 1_024;
const NOTHING: readonly RecordWrite[] = [];

export class OverwrittenValues {
  readonly #options: OverwrittenOptions;
  readonly #list = new OverwrittenList({
    versionsMax: limits.overwrittenVersionsMax,
    perMinuteMax: limits.overwrittenPerMinuteMax,
    keyKiBMax: limits.overwrittenKeyBytesMax / KIB,
    nodeKiBMax: limits.overwrittenBytesMax / KIB,
    kiBPerSecond: limits.overwrittenBytesPerSecond / KIB,
  });
  readonly #writer: Writer;
  readonly #encoder: RecordEncoder;
  readonly #plain = new PlainState();
  readonly #partition: number;
  /** False before {@link start} has read which values are on disk, and if none are kept. */
  #isOpen = false;
  readonly #paced: PacedScan;

  constructor(options: OverwrittenOptions) {
    const { primitives, identity } = options.environment;
    this.#options = options;
    this.#paced = new PacedScan(options.environment.clock);
    this.#writer = new Writer(primitives.text, 4 * KIB);
    this.#encoder = new RecordEncoder(primitives);
    this.#partition = identity.partitions;
  }

  start(): void {
    const { storage, environment } = this.#options;
    if (this.#partition > PARTITIONS_MAX) return;
    if (environment.settings.lwwHistoryMs === 0) return storage.apply({ drops: [this.#partition] }, () => {});
    const found: OverwrittenEntry[] = [];
    const walk: HashWalk<IndexEntry> = {
      scan: (from, visit, done) => storage.scanIndex(this.#partition, from, HASH_MAX, visit, done),
      visit: ({ hash, digest, mark, tag }) => found.push({ hash, at: Number(digest), slot: mark, sizeKiB: tag }),
    };
    this.#paced.byHash(walk, () => {
      this.#list.load(found);
      this.#isOpen = true;
      this.#removeOld();
    });
  }

  stop(): void {
    this.#isOpen = false;
    this.#paced.stop();
  }

  /**
   * Returns what must be written in the batch that replaces the only version of a key. `record`: the key's record until
   * then. The result is valid until the next call.
   */
  keep(key: KeyId, record: Uint8Array): readonly RecordWrite[] {
    const { modeOf, placements } = this.#options;
    if (!this.#isOpen || modeOf(key.id) !== "lww" || !this.#plain.readToReplace(bodyIn(record))) return NOTHING;
    const { isLasting, isDeleted, expiresAtMs } = this.#plain;
    if (!isLasting && (isDeleted || expiresAtMs <= this.#options.environment.clock.wallMs())) return NOTHING;
    return placements.actsFor(key.partition, this.#plain.instance) ? this.#write(key, record) : NOTHING;
  }

  /** Like {@link keep}, for any change of a key's state. Nothing is kept unless a value that still stood is missing in `after`. */
  keepMissing(key: KeyId, before: LocalRecord, after: Uint8Array): readonly RecordWrite[] {
    const { states, environment, modeOf, placements } = this.#options;
    if (!this.#isOpen || modeOf(key.id) !== "lww") return NOTHING;
    const { siblings } = states.decode(after);
    const values = live(states.decode(before.body), environment.clock.wallMs());
    const isMissing = ({ dot }: Sibling): boolean =>
      !holdsDot(siblings, dot) && placements.actsFor(key.partition, dot.actor.instance);
    if (!values.some(isMissing)) return NOTHING;
    return this.#write(key, this.#encoder.encode(key.hash, before));
  }

  /** Reads the values that this node has overwritten, and that have not expired since. */
  read({ hash, check }: PastOf, done: (versions: readonly Sibling[]) => void): void {
    const { storage, environment } = this.#options;
    const nowMs = environment.clock.wallMs();
    const versions: Sibling[] = [];
    if (!this.#isOpen) return done(versions);
    const take = ({ value }: { readonly value: Uint8Array }): boolean => {
      try {
        versions.push(...this.#versionsIn(hash, check, value.slice(), nowMs));
      } catch (error) {
        // A damaged value is left out: no other member has to repair it.
        if (!(error instanceof MalformedError)) throw error;
      }
      return true;
    };
    storage.scan(this.#partition, storedHash(hash), storedHash(hash), take, () => done(versions));
  }

  #write({ hash: keyHash, id }: KeyId, record: Uint8Array): readonly RecordWrite[] {
    const hash = storedHash(keyHash);
    const partition = this.#partition;
    const nowMs = this.#options.environment.clock.wallMs();
    const writes: RecordWrite[] = [];
    const entry = this.#list.add(hash, record.length, nowMs, (of, slot) => writes.push(this.#removal(of, slot)));
    if (entry === undefined) return NOTHING;
    const writer = this.#writer;
    writer.reset();
    writer.u8(VERSION);
    writer.u48(nowMs);
    writer.blob(id);
    writer.raw(record);
    const { slot, at, sizeKiB } = entry;
    const key = Uint8Array.of(slot);
    writes.push({
      partition,
      hash,
      key,
      value: writer.view(),
      digest: BigInt(at),
      mark: slot,
      tag: sizeKiB,
      isCold: true,
    });
    return writes;
  }

  /**
   * The versions in a stored value. Another key may have the same hash, so each value contains its key's id.
   *
   * @throws MalformedError
   */
  #versionsIn(hash: bigint, check: string, value: Uint8Array, nowMs: number): readonly Sibling[] {
    const { environment, states } = this.#options;
    const { primitives, settings } = environment;
    const reader = new Reader(primitives.text, value);
    if (reader.u8() !== VERSION || reader.u48() < nowMs - settings.lwwHistoryMs) return [];
    const id = reader.blob();
    if (checkOf(states, id) !== check) return [];
    const record = decodeRecord(primitives, hash, reader.raw(reader.remaining));
    const body = record && this.#options.deleted.remainsOf(id, record.body);
    return body === undefined ? [] : live(states.decode(body), nowMs);
  }

  /** Removes the values of deleted buckets. `done` gets false if that must be tried again. */
  removeDeleted(done: (isKept: boolean) => void): void {
    const { storage, environment } = this.#options;
    if (this.#partition > PARTITIONS_MAX || environment.settings.lwwHistoryMs === 0) return done(true);
    if (!this.#isOpen) return done(false);
    const found: { readonly hash: bigint; readonly slot: number }[] = [];
    const { lastAt } = this.#list;
    const walk: HashWalk<StoredRecord> = {
      scan: (from, visit, scanned) => storage.scan(this.#partition, from, HASH_MAX, visit, scanned),
      visit: (stored) => this.#isDeleted(stored) && found.push({ hash: stored.hash, slot: stored.key[0] ?? 0 }),
    };
    this.#paced.byHash(walk, () => {
      const gone = found.filter(({ hash, slot }) => this.#list.drop(hash, slot, lastAt));
      const records = gone.map(({ hash, slot }) => this.#removal(hash, slot));
      storage.apply({ records }, (error) => done(error === undefined));
    });
  }

  #isDeleted({ hash, value }: StoredRecord): boolean {
    const { environment, deleted } = this.#options;
    try {
      const reader = new Reader(environment.primitives.text, value);
      if (reader.u8() !== VERSION) return false;
      reader.u48();
      const id = reader.blob();
      if (!deleted.isUnswept(id)) return false;
      const record = decodeRecord(environment.primitives, storedHash(hash), reader.raw(reader.remaining));
      return record === undefined || deleted.remainsOf(id, record.body) === undefined;
    } catch (error) {
      if (error instanceof MalformedError) return false;
      throw error;
    }
  }

  #removal(hash: bigint, slot: number): RecordWrite {
    return { partition: this.#partition, hash, key: Uint8Array.of(slot), value: undefined };
  }

  #removeOld(): void {
    const { environment, storage } = this.#options;
    const { clock, settings } = environment;
    const records: RecordWrite[] = [];
    const untilMs = clock.wallMs() - settings.lwwHistoryMs;
    this.#list.removeBefore(untilMs, REMOVE_AT_ONCE, (hash, slot) => records.push(this.#removal(hash, slot)));
    if (records.length > 0) storage.apply({ records }, () => {});
    const pauseMs = records.length < REMOVE_AT_ONCE ? REMOVE_EVERY_MS : 1_000;
    this.#paced.after(pauseMs, () => this.#removeOld());
  }
}

/**
 * A key's hash with its halves exchanged. The store's index needs hashes that are spread evenly. The upper bits of these
 * keys are not: they name the few partitions whose writes this node coordinates.
 */
function storedHash(keyHash: bigint): bigint {
  return joined(low32(keyHash), high32(keyHash));
}
