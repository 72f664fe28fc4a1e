/**
 * Keeps the values that are overwritten in last-write-wins buckets, so that a person can view and restore them
 * (decision 56; the format is in design/formats/data-folder.md). The node that accepted a value from a client saves a
 * copy of it in the batch that replaces the value. The copies are in an extra partition of the store, which is not part
 * of the ring.
 *
 * In other eventually consistent buckets, the coordinator of a write uses the same partition for the conflicting values
 * that the write has discarded (I924).
 *
 * These values belong to this node alone: they are in no Merkle tree, and no transfer, read or repair uses them.
 */
import { equalBytes, high32, joined, low32, MalformedError, Reader, Writer } from "../../base/bytes.js";
import { compute, isOffloaded } from "../../base/computation.js";
import { NO_STAMP } from "../../base/hlc.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { IDLE, wait, type Task } from "../../base/task.js";
import { lastExpiry } from "../../resolution/write-back.js";
import { FIND_DISCARDS } from "../../merging/write/discards.js";
import type { MergeVersion } from "../../merging/types.js";
import { HASH_MAX, type IndexEntry, type RecordWrite, type Storage, type StoredRecord } from "../../ports/storage.js";
import { OverwrittenList, type OverwrittenEntry } from "../../replication/overwritten-list.js";
import { bodyIn, decodeRecord, digestOf, RecordEncoder, type LocalRecord } from "../../replication/record.js";
import { holdsDot, type ConflictMode } from "../../versions/key-state.js";
import type { Sibling } from "../../versions/sibling.js";
import { PlainState } from "../../versions/plain/plain-state.js";
import { stateOfPast } from "../../versions/reading/past-versions.js";
import type { AskHistory, PastKind, Purge } from "../../wire/history-messages.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { DeletedBuckets } from "./deleted-buckets.js";
import type { Discarding } from "./held.js";
import { Pacing } from "./pacing.js";
import type { Purges } from "./purges.js";
import type { States } from "./states.js";

export interface OverwrittenOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly states: States;
  readonly modeOf: (id: Uint8Array) => ConflictMode;
  readonly deleted: DeletedBuckets;
  readonly purges: Pick<Purges, "load" | "isEmpty" | "stampOf">;
  readonly placements: Pick<Placements, "actsFor">;
}

/** The first byte of a saved value, which tells its kind. */
const TAGS: Readonly<Record<PastKind, number>> = { overwritten: 1, discarded: 2 };
const KIB = 1_024;
/**
 * Overwritten values are saved in an extra partition of the store, with the first number that the ring does not use.
 * The store has 16 bits for a partition's number. So a ring with more partitions than this leaves none free, and no
 * values are saved.
 */
const PARTITIONS_MAX = limits.partitionsMax - 1;
/** How often this node looks for saved copies of overwritten values that are too old to keep. */
const REMOVE_EVERY_MS = 60_000;
/** The most saved copies of overwritten values that are removed in one batch. */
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
  /**
   * Whether values are being saved. False until {@link start} has read which values are on disk, after a stop, and if
   * the feature is turned off.
   */
  #isOpen = false;
  /** Whether purged values may still be on disk, after a restart or because the disk has refused their removal. */
  #mayHavePurged = true;
  readonly #refused: RecordWrite[] = [];
  readonly #scope: Scope;
  readonly #pacing: Pacing;
  /**
   * To find out which conflicting values a write has discarded, the document is compared before and after the write.
   * For a large document, that runs in a worker. These are the running comparisons, each with the hash of its key, and
   * with the reads of that key's history that wait for its result.
   */
  readonly #searches = new Set<{ readonly hash: bigint; readonly reads: (() => void)[] }>();

  constructor(options: OverwrittenOptions, scope: Scope) {
    const { primitives, identity } = options.environment;
    this.#options = options;
    this.#scope = scope;
    this.#pacing = new Pacing(options.environment.clock);
    this.#writer = new Writer(primitives.text, 4 * KIB);
    this.#encoder = new RecordEncoder(primitives);
    this.#partition = identity.partitions;
  }

  get isEmpty(): boolean {
    return this.#list.count === 0;
  }

  start(): void {
    this.#scope.start(this.#run());
  }

  /** Reads which values are on disk, and from then on removes those that become too old. */
  *#run(): Task {
    const { storage, environment, purges } = this.#options;
    yield* wait<void>((done) => purges.load(done));
    if (this.#partition > PARTITIONS_MAX) return;
    if (environment.settings.lwwHistoryMs === 0) return storage.apply({ drops: [this.#partition] }, () => {});
    yield* this.#load();
    this.#isOpen = true;
    try {
      for (;;) {
        if (this.#mayHavePurged && !purges.isEmpty) yield* this.#erase(0n, HASH_MAX);
        else this.#mayHavePurged = false;
        const areMoreDue = this.#removeOld() >= REMOVE_AT_ONCE;
        yield* this.#pacing.rest(areMoreDue ? 1_000 : REMOVE_EVERY_MS, IDLE);
      }
    } finally {
      this.#isOpen = false;
    }
  }

  *#load(): Task {
    const found: OverwrittenEntry[] = [];
    const walk = this.#pacing.byHash<IndexEntry>(
      (from, visit, done) => this.#options.storage.scanIndex(this.#partition, from, HASH_MAX, visit, done),
      ({ hash, digest, mark, tag }) => found.push({ hash, at: Number(digest), slot: mark, sizeKiB: tag }),
    );
    while (yield* walk.next());
    this.#list.load(found);
  }

  /**
   * Returns the writes that save a copy of a key's only version before it is overwritten, so that a person can restore
   * it. They belong in the batch that overwrites it, and `record` is the key's record before that batch. The result is
   * empty if this node need not save the value, and is valid only until the next call.
   */
  keep(key: KeyId, record: Uint8Array): readonly RecordWrite[] {
    const { modeOf, placements } = this.#options;
    if (!this.#isOpen || modeOf(key.id) !== "lww" || !this.#plain.readToReplace(bodyIn(record))) return NOTHING;
    const { isLasting, isDeleted, expiresAtMs } = this.#plain;
    if (!isLasting && (isDeleted || expiresAtMs <= this.#options.environment.clock.wallMs())) return NOTHING;
    return placements.actsFor(key.partition, this.#plain.instance) ? this.#write(key, record) : NOTHING;
  }

  /**
   * Returns the writes that save a copy of a key's record `before` in this node's history of overwritten values, so
   * that a person can restore its values. Unlike {@link keep}, this handles a state with any number of versions.
   *
   * The record is saved only if the new state `after` lacks one of its unexpired values, and this node is the one
   * replica that must save that value. That is the node that accepted the value from the client or, if that node is not
   * an owner, the partition's first owner.
   */
  keepMissing(key: KeyId, before: LocalRecord, after: Uint8Array): readonly RecordWrite[] {
    const { states, environment, modeOf, placements } = this.#options;
    if (!this.#isOpen || modeOf(key.id) !== "lww") return NOTHING;
    const { siblings } = states.decode(after);
    const values = states.live(states.decode(before.body), environment.clock.wallMs());
    const isMissing = ({ dot }: Sibling): boolean =>
      !holdsDot(siblings, dot) && placements.actsFor(key.partition, dot.actor.instance);
    if (!values.some(isMissing)) return NOTHING;
    return this.#write(key, this.#encoder.encode(key.hash, before));
  }

  /**
   * `discardings` describe writes of a key that may have dropped conflicting values. Returns the storage writes that
   * save those values, so that a person can restore them. They belong in the batch that stores the key's new state. A
   * large document is instead examined in a worker, and its dropped values are saved later, in a batch of their own.
   */
  keepDiscarded(key: KeyId, discardings: readonly Discarding[]): readonly RecordWrite[] {
    if (!this.#isOpen) return NOTHING;
    const { primitives } = this.#options.environment;
    const found: Sibling[] = [];
    for (const each of discardings) {
      if (isOffloaded(primitives, FIND_DISCARDS.weightOf(each))) this.#keepLater(key, each);
      else this.#search(each, (discards) => found.push(...discards));
    }
    return this.#writeDiscards(key, found);
  }

  #keepLater({ partition, hash, id }: KeyId, discarding: Discarding): void {
    const key = { partition, hash, id: new Uint8Array(id) };
    const search = { hash, reads: [] as (() => void)[] };
    this.#searches.add(search);
    this.#search(copied(discarding), (discards) => {
      const records = this.#isOpen ? this.#writeDiscards(key, discards) : NOTHING;
      if (records.length > 0) this.#options.storage.apply({ records }, () => {});
      this.#searches.delete(search);
      for (const read of search.reads) read();
    });
  }

  /**
   * Finds the conflicting values that a write of a document has dropped, so that they can be saved for a person to
   * restore. `done` gets an empty list if there are none. Otherwise it gets one made-up version, which has the write's
   * dot and contains the dropped values. That version expires when the document would have.
   */
  #search(discarding: Discarding, done: (discards: readonly Sibling[]) => void): void {
    const { by, before } = discarding;
    const { dot, clock, stamp, origin } = by;
    const values = before.filter(({ deleted }) => !deleted);
    const expiresAtMs = lastExpiry(values.map((each) => ({ expires: each.expiresAtMs })));
    compute(this.#options.environment.primitives, FIND_DISCARDS, discarding, (found) => {
      const value = found.ok ? found.value : undefined;
      done(value ? [{ dot, clock, stamp, origin, deleted: false, contentType: "", value, expiresAtMs }] : []);
    });
  }

  #writeDiscards(key: KeyId, discards: readonly Sibling[]): readonly RecordWrite[] {
    if (discards.length === 0) return NOTHING;
    const { states, environment } = this.#options;
    const body = states.encode(stateOfPast(discards));
    const digest = digestOf(environment.primitives, key.hash, body);
    const record = this.#encoder.encode(key.hash, { body, digest, incomplete: false, lifetime: undefined });
    return this.#write(key, record, "discarded");
  }

  /**
   * Reads the unexpired earlier values that this node has saved for a key. If a worker is still searching a write of
   * the key for discarded values, the read waits for it.
   */
  read(past: AskHistory, done: (versions: readonly Sibling[]) => void): void {
    const search = [...this.#searches].findLast(({ hash }) => hash === past.hash);
    if (search !== undefined) return void search.reads.push(() => this.#readStored(past, done));
    this.#readStored(past, done);
  }

  #readStored(past: AskHistory, done: (versions: readonly Sibling[]) => void): void {
    const { storage, environment } = this.#options;
    const { hash } = past;
    const nowMs = environment.clock.wallMs();
    const versions: Sibling[] = [];
    if (!this.#isOpen) return done(versions);
    const take = ({ value }: { readonly value: Uint8Array }): boolean => {
      try {
        versions.push(...this.#versionsIn(past, value.slice(), nowMs));
      } catch (error) {
        // A saved value that is damaged is skipped. It cannot be repaired, because no other node has a copy of it.
        if (!(error instanceof MalformedError)) throw error;
      }
      return true;
    };
    storage.scan(this.#partition, storedHash(hash), storedHash(hash), take, () => done(versions));
  }

  #write({ hash: keyHash, id }: KeyId, record: Uint8Array, kind: PastKind = "overwritten"): readonly RecordWrite[] {
    // The saved copies of overwritten values take at most half of the disk's free space. Otherwise they could make a
    // full disk refuse a delete, or fill the space that the delete frees.
    if (this.#options.storage.hasRoom?.(record.length + (this.#list.kiB * KIB) / 2) === false) return NOTHING;
    if (this.#isPurged(id, bodyIn(record))) return NOTHING;
    const hash = storedHash(keyHash);
    const partition = this.#partition;
    const nowMs = this.#options.environment.clock.wallMs();
    const writes: RecordWrite[] = [];
    const entry = this.#list.add(hash, record.length, nowMs, (of, slot) => writes.push(this.#removal(of, slot)));
    if (entry === undefined) return NOTHING;
    const writer = this.#writer;
    writer.reset();
    writer.u8(TAGS[kind]);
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
   * Decodes the earlier versions of a key that this node has saved in `value`. Returns none if they are too old, if
   * they belong to another key with the same hash, or if they are not of the requested `kind`: either overwritten under
   * last-write-wins, or discarded from a conflict.
   *
   * @throws MalformedError if `value` is damaged so that it cannot be decoded.
   */
  #versionsIn({ of: kind, hash, check }: AskHistory, value: Uint8Array, nowMs: number): readonly Sibling[] {
    const { environment, states } = this.#options;
    const { primitives, settings } = environment;
    const reader = new Reader(primitives.text, value);
    if (reader.u8() !== TAGS[kind] || reader.u48() < nowMs - settings.lwwHistoryMs) return [];
    const id = reader.blob();
    if (!equalBytes(historyCheckOf(states, id), check)) return [];
    const record = decodeRecord(primitives, hash, reader.raw(reader.remaining));
    const body = record && this.#options.deleted.remainsOf(id, record.body);
    return body === undefined ? [] : states.live(states.decode(body), nowMs);
  }

  /**
   * Removes the saved copies of overwritten and discarded values whose bucket has been deleted. `done` gets false if
   * that must be tried again.
   */
  removeDeleted(done: (isKept: boolean) => void): void {
    this.#scope.start(this.#removeUnwanted(0n, HASH_MAX), done);
  }

  /** Removes the saved values that these purges cover. */
  erase(purges: readonly Purge[]): void {
    if (purges.some(({ prefix }) => prefix.length > 0)) return void this.#scope.start(this.#erase(0n, HASH_MAX));
    for (const hash of purges.map((each) => storedHash(each.hash)))
      if (this.#list.has(hash)) this.#scope.start(this.#erase(hash, hash));
  }

  *#erase(from: bigint, to: bigint): Task {
    if (from !== to) this.#mayHavePurged = false;
    if (!(yield* this.#removeUnwanted(from, to))) this.#mayHavePurged = true;
  }

  /** Removes the saved values with these hashes that were purged, or deleted with their bucket. */
  *#removeUnwanted(first: bigint, last: bigint): Task<boolean> {
    const { storage, environment } = this.#options;
    if (this.#partition > PARTITIONS_MAX || environment.settings.lwwHistoryMs === 0) return true;
    if (!this.#isOpen) return false;
    const found: { readonly hash: bigint; readonly slot: number }[] = [];
    const { lastAt } = this.#list;
    const walk = this.#pacing.byHash<StoredRecord>(
      (from, visit, done) => storage.scan(this.#partition, from > first ? from : first, last, visit, done),
      (stored) => this.#isUnwanted(stored) && found.push({ hash: stored.hash, slot: stored.key[0] ?? 0 }),
    );
    while (yield* walk.next());
    while (found.length > 0) {
      const some = found.splice(0, REMOVE_AT_ONCE).filter(({ hash, slot }) => this.#list.drop(hash, slot, lastAt));
      const records = some.map(({ hash, slot }) => this.#removal(hash, slot));
      if ((yield* wait((done) => storage.apply({ records }, done))) !== undefined) return false;
    }
    return true;
  }

  #isUnwanted({ hash, value }: StoredRecord): boolean {
    const { environment, deleted, purges } = this.#options;
    try {
      const reader = new Reader(environment.primitives.text, value);
      if (!Object.values(TAGS).includes(reader.u8())) return false;
      reader.u48();
      const id = reader.blob();
      if (!deleted.isUnswept(id) && purges.stampOf(id) === NO_STAMP) return false;
      const record = decodeRecord(environment.primitives, storedHash(hash), reader.raw(reader.remaining));
      return (
        record === undefined || this.#isPurged(id, record.body) || deleted.remainsOf(id, record.body) === undefined
      );
    } catch (error) {
      if (error instanceof MalformedError) return false;
      throw error;
    }
  }

  #isPurged(id: Uint8Array, body: Uint8Array): boolean {
    const { purges, states } = this.#options;
    const upTo = purges.stampOf(id);
    return upTo !== NO_STAMP && states.decode(body).siblings.some(({ stamp }) => stamp <= upTo);
  }

  #removal(hash: bigint, slot: number): RecordWrite {
    return { partition: this.#partition, hash, key: Uint8Array.of(slot), value: undefined };
  }

  /**
   * Removes a batch of this node's saved copies of overwritten values: those that are older than `lwwHistoryMs`, and
   * those whose removal a full disk has refused before. Returns how many it has removed.
   */
  #removeOld(): number {
    const { clock, settings } = this.#options.environment;
    const records = this.#refused
      .splice(0, REMOVE_AT_ONCE)
      .filter(({ hash, key }) => this.#list.drop(hash, key[0] ?? 0, 0));
    const untilMs = clock.wallMs() - settings.lwwHistoryMs;
    this.#list.removeBefore(untilMs, REMOVE_AT_ONCE - records.length, (hash, slot) =>
      records.push(this.#removal(hash, slot)),
    );
    if (records.length > 0) this.#removeForgotten(records);
    return records.length;
  }

  /**
   * Deletes saved copies of overwritten values from the disk, after they were taken out of `#list`, which tracks all
   * such copies in memory. If a full disk refuses that, `#removeOld` tries again, unless a new copy has been saved
   * under the same storage key by then.
   */
  #removeForgotten(records: readonly RecordWrite[]): void {
    this.#options.storage.apply({ records }, (error) => error === "full" && this.#refused.push(...records));
  }
}

/**
 * Returns a deep copy of `discarding`, which has a document's versions from before and after a write, so that a worker
 * can still examine them when that write has ended. The original bytes may point into a network buffer, which is then
 * reused.
 */
function copied(discarding: Discarding): Discarding {
  const copy = <Version extends MergeVersion>(version: Version): Version => ({
    ...version,
    value: new Uint8Array(version.value),
    changes: version.changes && new Uint8Array(version.changes),
  });
  const before = discarding.before.map(copy);
  const read = discarding.read === discarding.before ? before : discarding.read.map(copy);
  return {
    ...discarding,
    by: { ...discarding.by, value: new Uint8Array() },
    before,
    read,
    after: discarding.after.map(copy),
  };
}

/**
 * Returns the hash under which the saved copies of a key's overwritten values are stored: the key's hash with its
 * halves swapped.
 *
 * All saved copies are in one extra partition of the store, and the store's index needs the hashes within a partition
 * to be evenly spread. The upper bits of the keys' own hashes are not: they give the key's partition in the ring, and
 * this node saves values only for the few partitions that it owns.
 */
function storedHash(keyHash: bigint): bigint {
  return joined(low32(keyHash), high32(keyHash));
}

/** The `check` by which a request for a key's history tells that key from another one with the same hash. */
export function historyCheckOf({ primitives, secret }: States, id: Uint8Array): Uint8Array {
  return primitives.keyedHash(secret, id);
}
