/** The settings and deletions of buckets that are in force on this node, and the changes that it makes to them. */
import { fail, ok, type Outcome, WAYS_OUT } from "../../../base/failure.js";
import { NO_STAMP, stampMs, type Stamp } from "../../../base/hlc.js";
import {
  BucketNames,
  isConsistentKind,
  isItem,
  isOrderedKind,
  isRegister,
  namesOf,
  type KeyKind,
} from "../../../base/key-id.js";
import { limits } from "../../../base/limits.js";
import { isTableBucket, SYSTEM_BUCKET, uniqueOfTable } from "../../../base/names.js";
import type { StorageError } from "../../../ports/storage.js";
import type { ConflictMode } from "../../../versions/key-state.js";
import type { BucketChange, BucketConfig, BucketEdit, Reply } from "../../api/api.js";
import { bucketChangeProblem, defaultBucketSettings, kindOfBucket } from "../../api/bucket-change.js";
import { schemaIn } from "../../api/schema-setting.js";
import type { TableBucket } from "../../api/table-buckets.js";
import type { Environment } from "../../environment.js";
import { entryOf, mergeEntries, NO_ENTRY, type BucketEntry } from "../facts/bucket-entry.js";
import { BucketFacts } from "./bucket-facts.js";
import type { FactStore } from "../facts/fact-store.js";
import { lacksIndexPieces } from "../facts/long-indexes.js";
import { joinedPieces } from "../facts/setting-pieces.js";
import { folded, PART_STAMP_LEAD, settingsOf, wholesAfter, withParts } from "./setting-parts.js";
import { TableDefinitions, tableEntryOf } from "./table-definitions.js";

export interface BucketsOptions {
  readonly environment: Environment;
  readonly facts: FactStore;
  /** Returns a new timestamp that is higher than `floor`. */
  readonly stamp: (floor: Stamp) => Stamp;
  /**
   * Called when this node learns of a bucket's deletion, and at its start for each deletion that it knows. `isOwn` says
   * whether the deletion is among this node's own facts. It is if this node has made the deletion, or has taken it over
   * from a member that lost it.
   */
  readonly onDeleted: (bucket: string, isOwn: boolean) => void;
}

/**
 * A change of what this member publishes about a bucket. It gets an entry with the settings that are in effect, and
 * returns the entry to publish, or an error.
 */
type Edit = (entry: BucketEntry) => Outcome<BucketEntry>;

/**
 * Returns an error if a request to change a bucket has waited too long to be applied. It is called after the change has
 * got its timestamp, so that a pause after the check cannot give an old request a newer timestamp.
 */
export type LateCheck = () => Outcome<never> | undefined;

const NEVER_LATE: LateCheck = () => undefined;

export class Buckets {
  readonly definitions = new TableDefinitions();
  /** How many deletions of buckets, other than those of DynamoDB tables, this node has heard of since its start. */
  deletionsHeard = 0;
  readonly #options: BucketsOptions;
  readonly #facts: BucketFacts;
  readonly #names: BucketNames;
  readonly #default: BucketConfig;
  readonly #configs = new Map<string, BucketConfig>();
  readonly #kinds = new Map<string, KeyKind>();
  readonly #indexed = new Map<string, BucketConfig>();
  readonly #merging = new WeakMap<BucketConfig, string>();
  readonly #deletedAt = new Map<string, Stamp>();
  /** The deleted buckets that held the items of a DynamoDB table, by the table's unique id ({@link uniqueOfTable}). */
  readonly #deletedTables = new Map<string, string>();
  /**
   * The timestamp of each bucket's last deletion. `#deletedAt` has it only until the bucket's keys have been removed.
   * This map keeps it for as long as a write from before the deletion may be retried, so that the retry can ignore the
   * deduplication records from that time.
   */
  readonly #lastDeletedAt = new Map<string, Stamp>();
  /**
   * {@link deletionsHeard} counts the deletions of buckets that this node has heard of. This map has, for each deleted
   * bucket, the count just after its deletion. A request notes the count when it begins, and can tell from this map
   * whether its bucket was deleted since.
   */
  readonly #heardAs = new Map<string, number>();
  /**
   * For each bucket for which this node is writing a change of the settings or a deletion to disk, the queue of further
   * changes that wait for that write.
   */
  readonly #turns = new Map<string, (() => void)[]>();
  /**
   * The number of buckets that have no settings yet, and whose first settings are being written to disk. They already
   * count toward the limit on buckets with settings.
   */
  #arriving = 0;

  constructor(options: BucketsOptions) {
    const { primitives, identity } = options.environment;
    this.#options = options;
    this.#names = new BucketNames(primitives);
    this.#default = this.#configOf(NO_ENTRY, identity.replicas);
    this.#facts = new BucketFacts(primitives, options.facts, (bucket, lost) => {
      if (lost !== undefined) return this.#adopt(bucket, lost);
      this.#apply(bucket);
      this.#tidy(bucket);
    });
  }

  /** Puts into effect the settings and deletions of buckets that this node had stored before its start. */
  load(): void {
    for (const bucket of this.#facts.buckets()) this.#apply(bucket);
  }

  start(): void {
    for (const bucket of this.#facts.buckets()) this.#tidy(bucket);
  }

  configured(): readonly string[] {
    return [...this.#configs.keys()];
  }

  isConfigured(bucket: string): boolean {
    return this.#configs.has(bucket);
  }

  config(bucket: string): BucketConfig {
    return { ...(this.#configs.get(bucket) ?? this.#default) };
  }

  keepsLastWrite(bucket: string): boolean {
    return this.#configs.get(bucket)?.conflicts === "lww";
  }

  kindOf(bucket: string): KeyKind {
    return this.#kinds.get(bucket) ?? "plain";
  }

  /** The buckets that are consistent, ordered or both. */
  get kinds(): ReadonlyMap<string, KeyKind> {
    return this.#kinds;
  }

  /**
   * The settings of the buckets that have indexes. Each change of a bucket's settings creates a new object, so callers
   * can detect changes by comparing references.
   */
  get indexed(): ReadonlyMap<string, BucketConfig> {
    return this.#indexed;
  }

  get hasConsistent(): boolean {
    return this.#kinds.values().some(isConsistentKind);
  }

  /**
   * Whether a key's id has the wrong form for its bucket, because the member that built it had not yet heard that the
   * bucket is consistent or ordered.
   */
  isStray(id: Uint8Array): boolean {
    const kind = this.#kinds.size > 0 ? this.#kinds.get(this.#names.of(id)) : undefined;
    if (kind === undefined) return false;
    return (isConsistentKind(kind) && !isRegister(id)) || (isOrderedKind(kind) && !isItem(id));
  }

  /**
   * Whether the key belongs to a deleted DynamoDB table, or to that table's stream. Unlike other deleted buckets, a
   * table's bucket is never used again.
   */
  isDropped(id: Uint8Array): boolean {
    if (this.#deletedAt.size === 0) return false;
    const named = this.#names.of(id);
    const bucket = named === SYSTEM_BUCKET ? this.#deletedTableOfStream(id) : named;
    return (
      bucket !== undefined && this.#deletedAt.has(bucket) && isTableBucket(bucket) && !this.definitions.has(bucket)
    );
  }

  #deletedTableOfStream(id: Uint8Array): string | undefined {
    if (this.#deletedTables.size === 0 || !isItem(id) || !isRegister(id)) return undefined;
    const unique = uniqueOfTable(namesOf(this.#options.environment.primitives, id).key);
    return unique && this.#deletedTables.get(unique);
  }

  /**
   * Whether this node has heard of a deletion of the key's bucket since its counter {@link deletionsHeard} had the
   * value `heard`. This does not cover DynamoDB tables: see {@link isDropped}.
   */
  isDeletedSince(id: Uint8Array, heard: number): boolean {
    return heard < this.deletionsHeard && this.isBucketDeletedSince(this.#names.of(id), heard);
  }

  isBucketDeletedSince(bucket: string, heard: number): boolean {
    return heard < (this.#heardAs.get(bucket) ?? 0);
  }

  /** The bucket that a key's id names. */
  nameOf(id: Uint8Array): string {
    return this.#names.of(id);
  }

  /** The conflict mode (siblings or last-write-wins) of the bucket that a key's id (`bucket/key`) names. */
  modeOf(id: Uint8Array): ConflictMode {
    return this.configOf(id).conflicts;
  }

  /**
   * The timestamp of the bucket's deletion: its versions with a timestamp up to this one are deleted. `NO_STAMP` if no
   * deletion is in effect.
   */
  deletedAt(bucket: string): Stamp {
    return this.#deletedAt.get(bucket) ?? NO_STAMP;
  }

  /**
   * The timestamp that a new version of this key must exceed, so that it does not count as deleted along with a bucket.
   */
  floorOf(id: Uint8Array): Stamp {
    if (this.#deletedAt.size === 0) return NO_STAMP;
    const bucket = this.#names.of(id);
    if (bucket !== SYSTEM_BUCKET) return this.deletedAt(bucket);
    // The system bucket is where nodes keep their own data. A version there counts as deleted if it is about a deleted
    // bucket, and is not newer than this bound. The key's id does not show which bucket that is, so return the
    // timestamp of the latest deletion of any bucket. Older versions that are about other buckets stay (see
    // `DeletedBuckets.remainsOf`).
    return this.#deletedAt.values().reduce((a, b) => (a > b ? a : b));
  }

  /**
   * The timestamp of the last deletion of the key's bucket, if it is so recent that deduplication records from before
   * it may still exist. Otherwise `NO_STAMP`. Retries ignore those records (I1145).
   */
  recentDeletionOf(id: Uint8Array): Stamp {
    const stamp = this.#lastDeletedAt.size === 0 ? undefined : this.#lastDeletedAt.get(this.#names.of(id));
    return stamp !== undefined && this.#isRecent(stamp) ? stamp : NO_STAMP;
  }

  /**
   * Given the id of an item of a DynamoDB table, returns the buckets of recently deleted tables with the same name, the
   * most recently deleted first.
   */
  predecessorsOf(id: Uint8Array): string[] {
    const bucket = this.#names.of(id);
    if (this.#lastDeletedAt.size === 0 || !isTableBucket(bucket)) return [];
    const stemOf = (name: string): string => name.slice(0, name.lastIndexOf("."));
    return [...this.#lastDeletedAt]
      .filter(([name, stamp]) => name !== bucket && stemOf(name) === stemOf(bucket) && this.#isRecent(stamp))
      .sort(([, a], [, b]) => b - a)
      .map(([name]) => name);
  }

  #isRecent(stamp: Stamp): boolean {
    return this.#options.environment.clock.wallMs() < stampMs(stamp) + limits.receiptLifeMs;
  }

  /**
   * The deletions of buckets that are among this node's own facts, with their timestamps. These are the ones that it
   * has made, or has taken over from a member that lost them.
   */
  ownDeletions(): Map<string, Stamp> {
    const own = [...this.#deletedAt.keys()].map((bucket) => [bucket, this.#facts.own(bucket).deletedAt] as const);
    return new Map(own.filter(([, stamp]) => stamp !== NO_STAMP));
  }

  /** The timestamp of an index's definition. An index that is removed and added again has a new one. */
  stampOfIndex(bucket: string, name: string): Stamp {
    const { settings } = this.#facts.merged(bucket);
    return (settings.get(`indexes ${name}`) ?? settings.get("indexes"))?.stamp ?? NO_STAMP;
  }

  /** Whether some member still gossips settings of the bucket from before the bucket was deleted. */
  hasOutdated(bucket: string): boolean {
    return this.#facts.hasOutdated(bucket);
  }

  /**
   * Converts an edit that changes individual merge rules or indexes (`parts`) into a change of the whole settings
   * `merge` and `indexes` that has the same result on the bucket's current settings.
   */
  wholeChangeOf(bucket: string, edit: BucketEdit): BucketChange {
    const { parts, ifAbsent: _condition, ...change } = edit;
    return parts === undefined ? change : { ...change, ...wholesAfter(this.#facts.merged(bucket), parts) };
  }

  /** Changes the given settings of a bucket, and calls `reply` when the change is on this member's disk. */
  set(bucket: string, asked: BucketEdit, reply: Reply<true>, late = NEVER_LATE): void {
    const { consistency, ordered, parts, ifAbsent: _condition, ...settings } = asked;
    const { environment, stamp } = this.#options;
    const { identity } = environment;
    const edit: Edit = (entry) => {
      if (!this.#hasRoomFor(bucket)) return TOO_MANY;
      const kind = this.kindOf(bucket);
      const change = {
        ...settings,
        ...(consistency === "consistent" && !isConsistentKind(kind) && { consistency }),
        ...(ordered === true && !isOrderedKind(kind) && { ordered }),
      };
      // `parts` has changes of individual merge rules and indexes. The complete settings that result from them are
      // computed and validated only now, because another change of the bucket may have been applied while this one was
      // queued.
      const wholes = this.wholeChangeOf(bucket, { parts });
      const problem = bucketChangeProblem(wholes);
      if (problem !== undefined) return fail("bad-parameter", problem);
      // If the request names no setting and the bucket has none yet, the default settings are stored, so that the
      // bucket still appears in the list of configured buckets.
      const named = entryOf(change, NO_STAMP, 0).settings.size > 0 || entry.settings.size > 0;
      const at = stamp((this.#facts.newestStamp(bucket) + (parts === undefined ? 0 : PART_STAMP_LEAD)) as Stamp);
      const first = entryOf(defaultBucketSettings, (this.#facts.merged(bucket).resetAt + 1) as Stamp, 0);
      const changed = mergeEntries(entry, named ? entryOf(change, at, identity.instance) : first);
      return late() ?? ok(withParts(changed, wholes, at, identity.instance));
    };
    this.#edit(bucket, edit, reply);
  }

  #hasRoomFor(bucket: string): boolean {
    return this.#configs.has(bucket) || this.#configs.size + this.#arriving < limits.bucketsConfiguredMax;
  }

  tableRefusal(table: TableBucket): Outcome<never> | undefined {
    if (!this.#hasRoomFor(table.bucket)) return TOO_MANY;
    const problem = this.#facts.problemOf(table.bucket, tableEntryOf(table));
    if (problem === undefined) return undefined;
    const detail = `the table's definition can't be stored (${problem}, and the limit is ${limits.gossipValueBytesMax}): use shorter names for its indexes and attributes`;
    return fail("too-large", detail);
  }

  /**
   * Publishes a DynamoDB table's definition with the settings of its bucket, and calls `reply` when they are on this
   * member's disk. It has no effect if a later revision of the table, or its deletion, is in effect.
   */
  defineTable(table: TableBucket, reply: Reply<true>): void {
    this.#edit(table.bucket, (entry) => ok(mergeEntries(entry, tableEntryOf(table))), reply);
  }

  /**
   * Deletes a bucket: its settings, and all versions up to a new timestamp, which is higher than `floor`. Calls `reply`
   * when the deletion is on this member's disk.
   */
  delete(bucket: string, floor: Stamp, reply: Reply<true>, late = NEVER_LATE): void {
    const edit: Edit = () => {
      const deletedAt = this.#options.stamp(Math.max(floor, this.deletedAt(bucket)) as Stamp);
      const resetAt = Math.max(deletedAt, this.#facts.newestStamp(bucket)) as Stamp;
      return late() ?? ok({ ...NO_ENTRY, deletedAt, resetAt });
    };
    this.#edit(bucket, edit, reply);
  }

  /**
   * Stops gossiping that a bucket's keys are deleted, once they have been removed. Does nothing if the bucket was
   * deleted again since. The deletion's timestamp moves from `deletedAt`, which hides all older versions, to `resetAt`,
   * which does not. It is kept there because retries of earlier writes still need it.
   */
  endDeletion(bucket: string, deletedAt: Stamp): void {
    const edit: Edit = (entry) =>
      ok(entry.deletedAt === deletedAt ? { ...entry, deletedAt: NO_STAMP, resetAt: deletedAt } : entry);
    this.#edit(bucket, edit, () => {});
  }

  /**
   * After a deleted bucket's keys have been removed, this member still gossips the time of the deletion (`resetAt`). A
   * retry of a write needs that time to ignore deduplication records from before it, whose writes were deleted with the
   * bucket. This method stops gossiping the time for deletions that are so old that no such retry can come.
   */
  forgetOldDeletions(): void {
    const isOver = ({ deletedAt, resetAt }: BucketEntry): boolean =>
      deletedAt === NO_STAMP && resetAt !== NO_STAMP && !this.#isRecent(resetAt);
    const edit: Edit = (entry) => ok(isOver(entry) ? { ...entry, resetAt: NO_STAMP } : entry);
    for (const bucket of Array.from(this.#lastDeletedAt.keys()))
      if (isOver(this.#facts.own(bucket))) this.#edit(bucket, edit, () => {});
  }

  /**
   * Publishes a bucket's settings or deletion (`lost`) that another member used to publish, and has lost because it was
   * started from an old copy of its data directory. Otherwise the cluster would go back to the bucket's earlier
   * settings (I80).
   */
  #adopt(bucket: string, lost: BucketEntry): void {
    const edit: Edit = (entry) => ok(mergeEntries(entry, lost));
    this.#edit(bucket, edit, () => {});
  }

  /** Publishes again what this member gossips about a bucket, if that has settings from before the bucket's deletion. */
  #tidy(bucket: string): void {
    const isDue = this.#facts.hasOutdated(bucket, this.#self);
    if (isDue && !this.#turns.has(bucket)) this.#edit(bucket, ok, () => {});
  }

  get #self(): number {
    return this.#options.environment.identity.instance;
  }

  #edit(bucket: string, edit: Edit, reply: Reply<true>): void {
    const waiting = this.#turns.get(bucket) ?? [];
    const turn = (): void =>
      this.#write(bucket, edit, (outcome) => {
        this.#apply(bucket);
        const next = waiting.shift();
        if (next === undefined) this.#turns.delete(bucket);
        reply(outcome);
        if (next !== undefined) next();
        else if (outcome.ok) this.#tidy(bucket);
      });
    if (this.#turns.has(bucket)) return void waiting.push(turn);
    this.#turns.set(bucket, waiting);
    turn();
  }

  /**
   * Applies `edit` to what this member gossips about the bucket, its settings and its deletion (a `BucketEntry`), and
   * publishes the result.
   *
   * The result includes all settings that are in effect, each with its original timestamp, and not only the changed
   * ones. That matters if this member still gossips an older fact about the bucket, in the format of release 0.1, which
   * must be withdrawn after the bucket's deletion. That fact may be the only source of a setting that is in effect.
   * Once the result is on disk, the fact can be withdrawn without losing any.
   */
  #write(bucket: string, edit: Edit, done: Reply<true>): void {
    const facts = this.#facts;
    const edited = edit({ ...facts.own(bucket), settings: facts.merged(bucket).settings });
    if (!edited.ok) return done(edited);
    const full = edited.value;
    const entry = facts.problemOf(bucket, full) === undefined ? full : folded(full, this.#self);
    const problem = facts.problemOf(bucket, entry);
    if (problem !== undefined) return done(fail("bad-parameter", `the settings can't be stored: ${problem}`));
    const arriving = this.#configs.has(bucket) || entry.settings.size === 0 ? 0 : 1;
    this.#arriving += arriving;
    facts.publish(bucket, entry, (error) => {
      this.#arriving -= arriving;
      if (error !== undefined) return done(notKept(error, "none"));
      this.#apply(bucket);
      if (!facts.hasOutdated(bucket, this.#self)) return done(ok(true));
      facts.withdrawWhole(bucket, (failed) => done(failed === undefined ? ok(true) : notKept(failed, "unknown")));
    });
  }

  #apply(bucket: string): void {
    const merged = this.#facts.merged(bucket);
    if (merged.settings.size === 0) this.#configs.delete(bucket);
    else this.#configs.set(bucket, this.#configOf(merged, this.#default.n, this.#configs.get(bucket)));
    const config = this.#configs.get(bucket) ?? this.#default;
    if (config.indexes === undefined) this.#indexed.delete(bucket);
    else this.#indexed.set(bucket, config);
    const kind = kindOfBucket(config);
    if (kind === "plain") this.#kinds.delete(bucket);
    else this.#kinds.set(bucket, kind);
    const before = this.deletedAt(bucket);
    if (merged.deletedAt === NO_STAMP) this.#deletedAt.delete(bucket);
    else this.#deletedAt.set(bucket, merged.deletedAt);
    const unique = uniqueOfTable(bucket);
    if (unique !== undefined && merged.deletedAt === NO_STAMP) this.#deletedTables.delete(unique);
    else if (unique !== undefined) this.#deletedTables.set(unique, bucket);
    if (merged.resetAt === NO_STAMP) this.#lastDeletedAt.delete(bucket);
    else this.#lastDeletedAt.set(bucket, merged.deletedAt || merged.resetAt);
    if (merged.deletedAt === NO_STAMP) this.#heardAs.delete(bucket);
    else if (merged.deletedAt > before && !isTableBucket(bucket)) this.#heardAs.set(bucket, ++this.deletionsHeard);
    this.definitions.apply(bucket, merged);
    if (merged.deletedAt > before)
      this.#options.onDeleted(bucket, this.#facts.own(bucket).deletedAt === merged.deletedAt);
  }

  #configOf(entry: BucketEntry, n: number, before?: BucketConfig): BucketConfig {
    const text = joinedPieces("schema-text", entry.settings);
    // Until all pieces of a new schema or of new indexes have arrived, the old ones apply.
    const schema = text === undefined ? before?.schema : schemaIn(text);
    const values = { ...settingsOf(entry), ...(lacksIndexPieces(entry) && { indexes: before?.indexes }) };
    // A consistent bucket ignores the settings that do not apply to it. Another member may have set them before it
    // learned that the bucket is consistent.
    const { consistency, ordered } = values;
    const suiting =
      consistency === "consistent"
        ? { consistency, ...(ordered && { ordered }), ttl: values.ttl, indexes: values.indexes }
        : values;
    const { ttl, merge, changes, indexes, schema: _, ...others } = { ...defaultBucketSettings, ...(suiting as object) };
    const config = {
      n,
      ...others,
      ...(ttl ? { ttl } : {}),
      ...(merge !== null && Object.keys(merge).length > 0 && { merge }),
      ...(changes !== defaultBucketSettings.changes && { changes }),
      ...(indexes && Object.keys(indexes).length > 0 && { indexes }),
      ...(schema && { schema }),
    };
    const merging = JSON.stringify({
      merge: config.merge,
      changes: config.conflicts === "lww" ? "off" : config.changes,
      conflicts: config.merge !== undefined && config.conflicts === "lww" ? "lww" : undefined,
    });
    if (merging !== "{}") this.#merging.set(config, merging);
    return config;
  }

  /**
   * The merge settings of the key's bucket, as the JSON that is sent with the response to a read (`Got.merging`).
   * Undefined if they are the defaults.
   */
  mergingOf(id: Uint8Array): string | undefined {
    return this.#configs.size > 0 ? this.#merging.get(this.configOf(id)) : undefined;
  }

  /** The settings of the bucket that a key's id (`bucket/key`) names. */
  configOf(id: Uint8Array): BucketConfig {
    return (this.#configs.size > 0 && this.#configs.get(this.#names.of(id))) || this.#default;
  }
}

const TOO_MANY = fail(
  "bad-parameter",
  `at most ${limits.bucketsConfiguredMax} buckets can have settings; use one of them, or delete one`,
);

function notKept(error: StorageError, effect: "none" | "unknown"): Outcome<never> {
  const detail = "this node could not write the change of the bucket to its disk; try another node";
  // A write whose fsync has failed may still have reached the disk. The change of the bucket then takes effect when the
  // node restarts, so its effect is reported as unknown.
  if (error === "failed") return fail("storage-failed", detail, "unknown");
  return fail("storage-full", `${detail}, or ${WAYS_OUT}`, effect);
}
