/**
 * Keeps what last-write-wins buckets overwrite, so that a person can view and restore it (decision 56; bytes in docs/formats/data-folder.md). The node that
 * has taken a value from a client writes it again in the batch that replaces it, into a partition of the store that the ring doesn't have.
 *
 * In other available buckets, the coordinator of a write keeps there the candidates that the write has discarded (I924).
 *
 * These values belong to this node alone: they are in no hash tree, and no transfer, read or repair uses them.
 */
import { high32, joined, low32, MalformedError, Reader, Writer } from "../../base/bytes.js";
import { compute, isOffloaded } from "../../base/computation.js";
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
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { DeletedBuckets } from "./deleted-buckets.js";
import type { Discarding } from "./held.js";
import { Pacing } from "./pacing.js";
import { checkOf, type PastKind, type PastOf } from "./history-request.js";
import type { States } from "./states.js";

export interface OverwrittenOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly states: States;
  readonly modeOf: (id: Uint8Array) => ConflictMode;
  readonly deleted: DeletedBuckets;
  readonly placements: Pick<Placements, "actsFor">;
}

/** The first byte of a stored value. */
const TAGS: Readonly<Record<PastKind, number>> = { overwritten: 1, discarded: 2 };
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
  /** False before {@link start} has read which values are on disk, after a stop, and if none are kept. */
  #isOpen = false;
  readonly #refused: RecordWrite[] = [];
  readonly #scope: Scope;
  readonly #pacing: Pacing;
  /** The searches for discarded candidates that run elsewhere, with the reads that wait for them. */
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

  start(): void {
    this.#scope.start(this.#run());
  }

  /** Reads which values are on disk, and from then on removes those that become too old. */
  *#run(): Task {
    const { storage, environment } = this.#options;
    if (this.#partition > PARTITIONS_MAX) return;
    if (environment.settings.lwwHistoryMs === 0) return storage.apply({ drops: [this.#partition] }, () => {});
    yield* this.#load();
    this.#isOpen = true;
    try {
      for (;;) {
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
    const values = states.live(states.decode(before.body), environment.clock.wallMs());
    const isMissing = ({ dot }: Sibling): boolean =>
      !holdsDot(siblings, dot) && placements.actsFor(key.partition, dot.actor.instance);
    if (!values.some(isMissing)) return NOTHING;
    return this.#write(key, this.#encoder.encode(key.hash, before));
  }

  /** Like {@link keep}, for writes that may have discarded candidates. Those of large values are found later, and get a batch of their own. */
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

  /** Gives the write's version with the discarded candidates as its value, unless there are none. They expire with their document. */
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

  /** Reads what this node has kept of a key, and what has not expired since. */
  read(past: PastOf, done: (versions: readonly Sibling[]) => void): void {
    const search = [...this.#searches].findLast(({ hash }) => hash === past.hash);
    if (search !== undefined) return void search.reads.push(() => this.#readStored(past, done));
    this.#readStored(past, done);
  }

  #readStored(past: PastOf, done: (versions: readonly Sibling[]) => void): void {
    const { storage, environment } = this.#options;
    const { hash } = past;
    const nowMs = environment.clock.wallMs();
    const versions: Sibling[] = [];
    if (!this.#isOpen) return done(versions);
    const take = ({ value }: { readonly value: Uint8Array }): boolean => {
      try {
        versions.push(...this.#versionsIn(past, value.slice(), nowMs));
      } catch (error) {
        // A damaged value is left out: no other member has to repair it.
        if (!(error instanceof MalformedError)) throw error;
      }
      return true;
    };
    storage.scan(this.#partition, storedHash(hash), storedHash(hash), take, () => done(versions));
  }

  #write({ hash: keyHash, id }: KeyId, record: Uint8Array, kind: PastKind = "overwritten"): readonly RecordWrite[] {
    // These values take at most half of the free space. They must not make a full disk refuse a delete, or refill what it frees.
    if (this.#options.storage.hasRoom?.(record.length + (this.#list.kiB * KIB) / 2) === false) return NOTHING;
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
   * The versions in a stored value. Another key may have the same hash, so each value contains its key's id.
   *
   * @throws MalformedError
   */
  #versionsIn({ kind, hash, check }: PastOf, value: Uint8Array, nowMs: number): readonly Sibling[] {
    const { environment, states } = this.#options;
    const { primitives, settings } = environment;
    const reader = new Reader(primitives.text, value);
    if (reader.u8() !== TAGS[kind] || reader.u48() < nowMs - settings.lwwHistoryMs) return [];
    const id = reader.blob();
    if (checkOf(states, id) !== check) return [];
    const record = decodeRecord(primitives, hash, reader.raw(reader.remaining));
    const body = record && this.#options.deleted.remainsOf(id, record.body);
    return body === undefined ? [] : states.live(states.decode(body), nowMs);
  }

  /** Removes the values of deleted buckets. `done` gets false if that must be tried again. */
  removeDeleted(done: (isKept: boolean) => void): void {
    this.#scope.start(this.#removeDeleted(), done);
  }

  *#removeDeleted(): Task<boolean> {
    const { storage, environment } = this.#options;
    if (this.#partition > PARTITIONS_MAX || environment.settings.lwwHistoryMs === 0) return true;
    if (!this.#isOpen) return false;
    const found: { readonly hash: bigint; readonly slot: number }[] = [];
    const { lastAt } = this.#list;
    const walk = this.#pacing.byHash<StoredRecord>(
      (from, visit, done) => storage.scan(this.#partition, from, HASH_MAX, visit, done),
      (stored) => this.#isDeleted(stored) && found.push({ hash: stored.hash, slot: stored.key[0] ?? 0 }),
    );
    while (yield* walk.next());
    while (found.length > 0) {
      const some = found.splice(0, REMOVE_AT_ONCE).filter(({ hash, slot }) => this.#list.drop(hash, slot, lastAt));
      const records = some.map(({ hash, slot }) => this.#removal(hash, slot));
      if ((yield* wait((done) => storage.apply({ records }, done))) !== undefined) return false;
    }
    return true;
  }

  #isDeleted({ hash, value }: StoredRecord): boolean {
    const { environment, deleted } = this.#options;
    try {
      const reader = new Reader(environment.primitives.text, value);
      if (!Object.values(TAGS).includes(reader.u8())) return false;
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

  /** Returns how many values it has removed. */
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

  /** The list has forgotten these values. If a full disk refuses their removal, it is repeated, unless a slot has a new value by then. */
  #removeForgotten(records: readonly RecordWrite[]): void {
    this.#options.storage.apply({ records }, (error) => error === "full" && this.#refused.push(...records));
  }
}

/** The bytes of versions may be parts of frames, which are used again after the write. */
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
 * A key's hash with its halves exchanged. The store's index needs hashes that are spread evenly. The upper bits of these
 * keys are not: they name the few partitions whose writes this node coordinates.
 */
function storedHash(keyHash: bigint): bigint {
  return joined(low32(keyHash), high32(keyHash));
}
