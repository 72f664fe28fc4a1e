/**
 * Stores or removes a key's record, and updates what is derived from it: the Merkle tree, the key counts, the sorted
 * index and the journal of deduplication records.
 */
import { assert } from "../../base/assert.js";
import { startsWith } from "../../base/bytes.js";
import { NONE } from "../../base/none.js";
import type { Primitives } from "../../base/primitives.js";
import { idOf, type KeyId } from "../../base/key-id.js";
import { SYSTEM_BUCKET, TABLE_KEY_PREFIX } from "../../base/names.js";
import { isRegisterBody, isSameDelete, isTombstone } from "../../consensus/register.js";
import { NO_DIGEST } from "../../merkle/sum.js";
import type { KeyRoom } from "../../ports/memory-gauge.js";
import type { EntryChanges, MetaWrite, Storage, RecordWrite, Reserve, StorageError } from "../../ports/storage.js";
import { isAbsent } from "../../ports/storage.js";
import type { Journal } from "../../receipts/journal.js";
import type { Addition } from "../../receipts/open-page.js";
import {
  bodyIn,
  digestIn,
  digestOf,
  RecordEncoder,
  numberIn,
  unlistedIn,
  type LocalRecord,
} from "../../replication/record.js";
import { isEmptied, isOnlyEmptied } from "../../versions/emptied.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { DamagedKeys } from "./damaged-keys.js";
import type { DeletedBuckets } from "./deleted-buckets.js";
import type { Actors } from "./actors.js";
import type { BucketTags } from "./bucket-tags.js";
import type { FeedNumbers } from "./feed-numbers.js";
import { LeavingReceipts } from "./leaving-receipts.js";
import type { OverwrittenValues } from "./overwritten-values.js";
import {
  isTombstone as countsAsTombstone,
  type PartitionStats,
  type StateOutline,
  type StateSummary,
} from "./partition-stats.js";
import { hasSameFlags, recordOf, type Change, type Held, type Removal, type Replacement } from "./held.js";
import type { Purges } from "./purges.js";
import type { RecentStates } from "./recent-states.js";
import type { EnteredRecord, EntriesToKeep } from "./entries-to-keep.js";
import { ONE_VALUE, type States } from "./states.js";
import type { TreesToKeep } from "./trees-to-keep.js";
import { treeDigest, markOf } from "./index-entry.js";

export interface RecordWriterOptions {
  readonly primitives: Primitives;
  readonly storage: Storage;
  readonly keyRoom?: KeyRoom | undefined;
  readonly states: States;
  readonly journal: Journal;
  readonly deleted: DeletedBuckets;
  readonly actors: Actors;
  readonly stats: PartitionStats;
  readonly tags: BucketTags;
  readonly entries: EntriesToKeep;
  readonly feedNumbers: Pick<FeedNumbers, "of" | "gaveUp">;
  readonly trees: TreesToKeep;
  readonly overwritten: Pick<OverwrittenValues, "keep" | "keepMissing" | "keepDiscarded">;
  readonly purges: Pick<Purges, "seeState">;
  /** Called before a state of this partition is stored. */
  readonly onWrite: (partition: number) => void;
  /**
   * Called before a new state is stored. Returns a callback that wraps `done`, and is called in its place after the
   * fsync. `before` is the previous state. It is only needed for registers, so the fast path for other keys omits it.
   */
  readonly onChange: (
    key: KeyId,
    before: Uint8Array | undefined,
    body: Uint8Array,
    digest: bigint,
    done: Stored,
  ) => Stored;
  /** Called when the disk had no space for a change in this partition. The change was undone. */
  readonly onFull: (partition: number) => void;
  /**
   * Called when an unreadable record is replaced or removed. Its contribution to the key counts and the sorted index is
   * unknown, and so cannot be subtracted.
   */
  readonly onDamageReplaced: (key: KeyId) => void;
}

type Stored = (status: StoredStatus) => void;

export const NO_META: readonly MetaWrite[] = NONE;
const NO_RECORDS: readonly RecordWrite[] = NONE;

export class RecordWriter {
  readonly #options: RecordWriterOptions;
  readonly #recent: RecentStates;
  readonly #damaged: DamagedKeys;
  readonly #leaving: LeavingReceipts;
  readonly #encoder: RecordEncoder;
  readonly #systemPrefix: Uint8Array;
  readonly #tablePrefix: Uint8Array;
  /**
   * Called when a register's tombstone is stored that is still in the sorted index, where range queries and scans have
   * to read and skip it. The callback schedules the background work that takes it out of that index
   * (ranges/chosen-tombstones.ts).
   */
  onTombstone: () => void = () => {};
  /**
   * How often the store has rolled back a write because the disk was full. Apart from such rollbacks, a key's state
   * never returns to an earlier one. Callers compare this number before and after their work, and retry if it has
   * changed.
   */
  rollbacks = 0;

  constructor(options: RecordWriterOptions, recent: RecentStates, damaged: DamagedKeys) {
    this.#options = options;
    this.#recent = recent;
    this.#damaged = damaged;
    this.#leaving = new LeavingReceipts(options.journal, options.states, options.deleted);
    this.#encoder = new RecordEncoder(options.primitives);
    this.#systemPrefix = idOf(options.primitives, SYSTEM_BUCKET, "", "plain");
    this.#tablePrefix = idOf(options.primitives, SYSTEM_BUCKET, TABLE_KEY_PREFIX, "consistent");
  }

  replace(key: KeyId, replacement: Replacement, meta: readonly MetaWrite[], done: Stored): void {
    const { record: before, body, lifetime } = replacement;
    const { primitives, trees, states, stats, overwritten } = this.#options;
    const digest = digestOf(primitives, key.hash, body);
    const summary = states.outlineOfOne(body);
    if (isAbsent(before) && !this.#admitsKey(key, summary)) return done("full");
    // The previous record `before` points into the store's memory, which the store's next operation may overwrite. So
    // everything must be read from it first.
    const bodyBefore = isAbsent(before) ? undefined : bodyIn(before);
    const summaryBefore = bodyBefore && states.outlineOfOne(bodyBefore);
    if (bodyBefore !== undefined) this.#recent.replaced(key.hash, bodyBefore, body);
    const isAlike = summary === ONE_VALUE && summaryBefore === ONE_VALUE;
    const old = bodyBefore && enteredOf(before as Uint8Array, bodyBefore);
    const number = this.#options.feedNumbers.of(key, old, body, digest);
    const record = {
      body,
      digest,
      incomplete: false,
      lifetime,
      reaped: undefined,
      voted: undefined,
      unlisted: undefined,
      number,
    };
    const entries = this.#options.entries.changes(key, old, record, isAlike);
    const kept = isAbsent(before) ? NO_RECORDS : overwritten.keep(key, before);
    const receipts = this.#leaving.ofPlain(key, replacement.receipts);
    trees.changed(key.partition, key.hash, old?.digest ?? NO_DIGEST, digest);
    const stored = this.#options.onChange(key, undefined, body, digest, done);
    if (summary !== summaryBefore) stats.changed(key, summaryBefore, summary);
    this.#apply(key, record, summary, entries, kept, receipts, meta, stored);
  }

  /**
   * Stores a register's state as this node's vote in consensus. `before` is the record that it replaces, as
   * `Replica.glance` has just returned it.
   */
  replaceByVote(
    key: KeyId,
    before: Uint8Array | "absent",
    body: Uint8Array,
    done: (status: StoredStatus) => void,
  ): void {
    const { primitives, trees, states, stats } = this.#options;
    const digest = digestOf(primitives, key.hash, body);
    const summary = states.summary(key.id, body);
    if (isAbsent(before) && !this.#admitsKey(key, summary)) return done("full");
    const bodyBefore = isAbsent(before) ? undefined : bodyIn(before);
    const summaryBefore = bodyBefore && states.outline(bodyBefore);
    const isAlike = summary === ONE_VALUE && summaryBefore === ONE_VALUE;
    const old = bodyBefore && enteredOf(before as Uint8Array, bodyBefore);
    const unlisted = old?.unlisted === true && isSameDelete(old.body, body);
    const number = this.#options.feedNumbers.of(key, old, body, digest);
    const entries = this.#options.entries.changes(key, old, { body, unlisted, number }, isAlike);
    const receipts = this.#leaving.ofRegister(key, bodyBefore, body);
    stats.changed(key, summaryBefore, summary);
    trees.changed(key.partition, key.hash, old?.digest ?? NO_DIGEST, digest);
    this.#apply(
      key,
      { body, digest, incomplete: false, lifetime: undefined, voted: true, unlisted, number },
      summary,
      entries,
      NO_RECORDS,
      receipts,
      NO_META,
      this.#options.onChange(key, bodyBefore, body, digest, done),
    );
  }

  /** Writes the record that `Replica.modify` has decided on, in place of `held`. */
  keep(key: KeyId, held: Held, change: Change, done: (status: StoredStatus) => void): void {
    const { primitives, storage, states, stats, overwritten } = this.#options;
    const before = recordOf(held);
    const { meta = [] } = change;
    assert(change.body.length > 0, "a record contains a state");
    if (!isInIndex(held) && !this.#admitsKey(key, states.outline(change.body))) return done("full");
    const sameBody = before !== undefined && before.body === change.body;
    const receipts = this.#leaving.of(key, before?.body, change);
    const digest = sameBody ? before.digest : digestOf(primitives, key.hash, change.body);
    const number = this.#options.feedNumbers.of(key, before, change.body, digest, change.renumbered);
    if (sameBody && hasSameFlags(before, change) && number === before.number) {
      // The record is unchanged, so it is not written again. But its earlier write may not be on disk yet. Batches
      // become durable in order, so `done` waits for that fsync by waiting for the batch below.
      //
      // The batch also has `meta`, the metadata that the caller wants stored with the change. By default, metadata may
      // use the space that a nearly full disk reserves for cluster metadata. But `meta` may contain hints, and there
      // can be one for every key. So the batch may use only the reserve for tombstones, which a filling disk refuses
      // sooner.
      const reserve = meta.some(({ value }) => value !== undefined) ? "tombstone" : undefined;
      storage.apply({ records: receipts.map(({ write }) => write), meta, reserve }, (error) => {
        for (const added of receipts) added.settle(error);
        done(error ?? "durable");
      });
      return;
    }
    // The record is built field by field, as everywhere on the path of a write. An object spread with further fields
    // after it costs a microsecond, and its object stays in memory longer than the write takes.
    const { body, incomplete, lifetime, reaped, voted } = change;
    const staysUnlisted = before?.unlisted === true && (sameBody || isSameDelete(before.body, body));
    const unlisted = sameBody ? (change.unlisted ?? staysUnlisted) : staysUnlisted;
    const record: LocalRecord = { body, digest, incomplete, lifetime, reaped, voted, unlisted, number };
    this.#damaged.written(key.hash);
    this.#tellTree(key, held, treeDigest(record));
    const summary = states.summary(key.id, body, change.state);
    // Replaced values are not kept for registers: they have no three-way merge that needs an earlier value, and never
    // lose a value to a concurrent write.
    const isReplaced = !sameBody && before !== undefined && !isRegisterBody(body);
    if (isReplaced) this.#recent.replaced(key.hash, before.body, body);
    let kept = isReplaced ? overwritten.keepMissing(key, before, body) : NO_RECORDS;
    if (change.discardings !== undefined) kept = overwritten.keepDiscarded(key, change.discardings);
    const entries = this.#options.entries.changes(key, before, record);
    // *Emptying* drops the bytes of an expired value from a record, to free space. Readers see no difference, so
    // clients that watch the key are not notified. A full disk must accept such a write, whether this node has emptied
    // the value itself or has received the resulting state from another node.
    const isEmptying =
      isReplaced &&
      change.state?.siblings.some(isEmptied) === true &&
      isOnlyEmptied(change.state, states.vectorOf(before.body));
    const stored = sameBody || isEmptying ? done : this.#options.onChange(key, before?.body, body, digest, done);
    if (!sameBody) stats.changed(key, before && states.outline(before.body), summary);
    // Garbage collection removes a tombstone or an expired record in two steps: each owner first rewrites the record
    // with the flag `reaped`, which means "about to be removed", and then deletes it. The first step adds no data, and
    // no space can be freed without it. So it gets the priority of a removal, which a full disk still accepts (I940).
    const isMark = sameBody && reaped === true && meta.length === 0;
    this.#apply(
      key,
      record,
      summary,
      entries,
      kept,
      receipts,
      meta,
      stored,
      isMark ? "removal" : isEmptying ? "tombstone" : undefined,
    );
  }

  remove(key: KeyId, held: Held, { meta = [] }: Removal, done: (status: StoredStatus) => void): void {
    const { storage, states, stats } = this.#options;
    const before = recordOf(held);
    this.#damaged.written(key.hash);
    this.#tellTree(key, held, NO_DIGEST);
    if (before?.number !== undefined && before.reaped !== true) this.#options.feedNumbers.gaveUp();
    const { partition, hash, id } = key;
    const entries = this.#options.entries.changes(key, before, undefined);
    stats.changed(key, before && states.outline(before.body), undefined);
    const receipts = this.#leaving.ofDeleted(key, before?.body);
    // The removed record's deduplication records go to the journal. They may not use the space that a full disk holds
    // in reserve, because removals need that space.
    const kept = receipts.map(({ write }) => ({ ...write, reserve: undefined }));
    storage.apply({ records: [{ partition, hash, key: id, value: undefined }, ...kept], entries, meta }, (error) => {
      for (const added of receipts) added.settle(error);
      if (error === undefined && isInIndex(held)) this.#options.keyRoom?.release();
      this.#applied(key, error);
      done(error ?? "durable");
    });
  }

  /**
   * Whether this node has the memory for a key of which it has no record (I2520). Every way in which a key reaches a
   * node ends in this class, and the sender treats a refusal like that of a full disk. But nothing has been changed yet,
   * so nothing is rolled back. A dot that this node has just created for the key cannot be created again either, because
   * its lifetime would have been in the refused record (I5).
   *
   * A delete needs a tombstone on a replica that has missed the key. It may also need a new record in the system
   * bucket, for its transaction or its table's stream. So those two kinds of record may use the reserve.
   */
  #admitsKey(key: KeyId, summary: StateOutline): boolean {
    const { keyRoom } = this.#options;
    return keyRoom === undefined || keyRoom.admit(countsAsTombstone(summary) || startsWith(key.id, this.#systemPrefix));
  }

  #apply(
    key: KeyId,
    record: LocalRecord,
    summary: StateSummary,
    entries: EntryChanges | undefined,
    kept: readonly RecordWrite[],
    receipts: readonly Addition[],
    meta: readonly MetaWrite[],
    done: (status: StoredStatus) => void,
    ofBatch?: Reserve,
  ): void {
    const { storage, tags, purges } = this.#options;
    const { partition, hash, id } = key;
    this.#options.onWrite(partition);
    if (record.unlisted !== true && isTombstone(record.body)) this.onTombstone();
    const tag = tags.tagFor(id);
    const fact = tags.factFor(tag);
    const value = this.#encoder.encode(hash, record);
    // A full disk must still accept deletes, so two kinds of write may use the space that it holds in reserve. One is a
    // state without a value. The other is the register with a DynamoDB table's definition, because deleting the table
    // changes that register (I488).
    const mark = markOf(summary);
    const reserve = summary.valued === 0 ? "tombstone" : startsWith(id, this.#tablePrefix) ? "fact" : undefined;
    const write: RecordWrite = { partition, hash, key: id, value, digest: treeDigest(record), mark, tag, reserve };
    const records = kept.length === 0 ? [write] : [write, ...kept];
    for (const added of receipts) records.push(reserve === "fact" ? { ...added.write, reserve } : added.write);
    storage.apply(
      { records, entries, meta: fact === undefined ? meta : [...meta, fact], reserve: ofBatch },
      (error) => {
        for (const added of receipts) added.settle(error);
        if (error === undefined && fact !== undefined) tags.proven(tag);
        this.#applied(key, error);
        done(error ?? "durable");
      },
    );
    // This comes last, so that a purge also erases what its own batch has added to the history.
    if (summary.valued === 0 || summary.mayConflict) purges.seeState(key, record.body);
  }

  #applied(key: KeyId, error: StorageError | undefined): void {
    const { actors, trees, onFull } = this.#options;
    if (error !== "full") return;
    this.rollbacks++;
    // The disk was full, so the store has rolled back to the key's earlier record. Other members may already have
    // received the dot of the lost write. This node no longer knows that dot and could create it again, so it stops
    // using all its existing actors (I5).
    actors.retireAll();
    trees.doubt(key.partition);
    onFull(key.partition);
  }

  /**
   * Updates the partition's Merkle tree for a record that gets the new `digest`. Must be called before the record's
   * batch is passed to the store. A full disk may refuse the batch synchronously, and the node then discards the tree
   * and builds it again. If this method ran after that refusal, it would add a change that never happened.
   */
  #tellTree(key: KeyId, held: Held, digest: bigint): void {
    const { trees } = this.#options;
    const before = recordOf(held);
    const counted = before === undefined ? NO_DIGEST : treeDigest(before);
    trees.changed(key.partition, key.hash, counted, digest);
    if (held.kind !== "unknown" || !held.damaged || before !== undefined) return;
    // The Merkle tree still includes the damaged record's digest, which it took from the store's index. That digest is
    // not known here and cannot be subtracted, so the tree is reported as unreliable.
    trees.doubt(key.partition);
    this.#options.onDamageReplaced(key);
  }
}

/** Whether the store's index has an entry for the key. A damaged record has one. */
function isInIndex(held: Held): boolean {
  return recordOf(held) !== undefined || (held.kind === "unknown" && held.damaged);
}

function enteredOf(record: Uint8Array, body: Uint8Array): EnteredRecord {
  return { body, digest: digestIn(record), unlisted: unlistedIn(record), number: numberIn(record) };
}
