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
import type { TableBucket } from "../../api/table-buckets.js";
import type { Environment } from "../../environment.js";
import { entryOf, mergeEntries, NO_ENTRY, type BucketEntry } from "../facts/bucket-entry.js";
import { BucketFacts } from "./bucket-facts.js";
import type { FactStore } from "../facts/fact-store.js";
import {
  folded,
  owesRepetition,
  PART_STAMP_LEAD,
  repeated,
  settingsOf,
  wholesAfter,
  withParts,
} from "./setting-parts.js";
import { TableDefinitions, tableEntryOf } from "./table-definitions.js";

export interface BucketsOptions {
  readonly environment: Environment;
  readonly facts: FactStore;
  /** A new stamp above `floor`. */
  readonly stamp: (floor: Stamp) => Stamp;
  /** Called when this node learns of a deletion, and for each one that it knows at its start. */
  readonly onDeleted: (bucket: string, isOwn: boolean) => void;
}

/** Returns this member's new entry, given the one that changes nothing. */
type Edit = (entry: BucketEntry) => Outcome<BucketEntry>;

/** Why a change is too late. It is asked after the change has got its stamp, so no delay can come between the two. */
export type LateCheck = () => Outcome<never> | undefined;

const NEVER_LATE: LateCheck = () => undefined;

export class Buckets {
  readonly definitions = new TableDefinitions();
  /** How many deletions this node has heard of since its start. */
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
  /** Those of them that held the items of a table, by {@link uniqueOfTable}. */
  readonly #deletedTables = new Map<string, string>();
  /** The same stamps, which stay after a deletion was carried out, for as long as an earlier write may be retried. */
  readonly #lastDeletedAt = new Map<string, Stamp>();
  /** For each deleted bucket, {@link deletionsHeard} just after its deletion. */
  readonly #heardAs = new Map<string, number>();
  /** The buckets whose entry is being written, with the edits that wait for that. */
  readonly #turns = new Map<string, (() => void)[]>();
  /** The number of buckets whose first settings are being written. */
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

  /** Applies the facts that are on disk. */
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

  kindOf(bucket: string): KeyKind {
    return this.#kinds.get(bucket) ?? "plain";
  }

  /** The buckets that are consistent, ordered or both. */
  get kinds(): ReadonlyMap<string, KeyKind> {
    return this.#kinds;
  }

  /** The buckets that have indexes. Each change of its settings gives a bucket a new object. */
  get indexed(): ReadonlyMap<string, BucketConfig> {
    return this.#indexed;
  }

  get hasConsistent(): boolean {
    return [...this.#kinds.values()].some(isConsistentKind);
  }

  /** Whether the id was built by a member that had not heard yet that its bucket is consistent, or ordered. */
  isStray(id: Uint8Array): boolean {
    const kind = this.#kinds.size > 0 ? this.#kinds.get(this.#names.of(id)) : undefined;
    if (kind === undefined) return false;
    return (isConsistentKind(kind) && !isRegister(id)) || (isOrderedKind(kind) && !isItem(id));
  }

  /** Whether the id is of a table that was dropped, or of its stream. Its bucket is never used again, unlike others that are deleted. */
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

  /** Whether this node has heard of a deletion of the key's bucket since {@link deletionsHeard} was `heard`. For tables see {@link isDropped}. */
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

  /** The mode of the bucket that a key's id (`bucket/key`) names. */
  modeOf(id: Uint8Array): ConflictMode {
    return this.configOf(id).conflicts;
  }

  /** Versions of the bucket with a stamp up to this one are deleted. */
  deletedAt(bucket: string): Stamp {
    return this.#deletedAt.get(bucket) ?? NO_STAMP;
  }

  /** The stamp that a write of this key must exceed, so that no deletion of a bucket covers it. */
  floorOf(id: Uint8Array): Stamp {
    if (this.#deletedAt.size === 0) return NO_STAMP;
    const bucket = this.#names.of(id);
    if (bucket !== SYSTEM_BUCKET) return this.deletedAt(bucket);
    // Its keys may belong to any bucket.
    return [...this.#deletedAt.values()].reduce((a, b) => (a > b ? a : b));
  }

  /** The stamp of the last deletion of the key's bucket, while the receipts of writes from before it may be found (I1145). */
  recentDeletionOf(id: Uint8Array): Stamp {
    const stamp = this.#lastDeletedAt.size === 0 ? undefined : this.#lastDeletedAt.get(this.#names.of(id));
    return stamp !== undefined && this.#isRecent(stamp) ? stamp : NO_STAMP;
  }

  /** For the item of a table: the buckets of the recently deleted tables with that name, the latest first. */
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

  /** The deletions that this member publishes. */
  ownDeletions(): Map<string, Stamp> {
    const own = [...this.#deletedAt.keys()].map((bucket) => [bucket, this.#facts.own(bucket).deletedAt] as const);
    return new Map(own.filter(([, stamp]) => stamp !== NO_STAMP));
  }

  /** Whether a member still publishes settings from before the bucket's deletion. */
  hasOutdated(bucket: string): boolean {
    return this.#facts.hasOutdated(bucket);
  }

  /** The change of whole settings that has the same result now. */
  wholeChangeOf(bucket: string, { parts, ...change }: BucketEdit): BucketChange {
    return parts === undefined ? change : { ...change, ...wholesAfter(this.#facts.merged(bucket), parts) };
  }

  /** Changes the named settings, and answers when that is on this member's disk. */
  set(
    bucket: string,
    { consistency, ordered, parts, ...settings }: BucketEdit,
    reply: Reply<true>,
    late = NEVER_LATE,
  ): void {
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
      // Another change may have come first while this one waited for its turn.
      const wholes = this.wholeChangeOf(bucket, { parts });
      const problem = bucketChangeProblem(wholes);
      if (problem !== undefined) return fail("bad-parameter", problem);
      // A change that names no setting still makes the bucket appear in the list.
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

  /** Like {@link set}. It has no effect if a later revision or a deletion is in force. */
  defineTable(table: TableBucket, reply: Reply<true>): void {
    this.#edit(table.bucket, (entry) => ok(mergeEntries(entry, tableEntryOf(table))), reply);
  }

  /** Deletes the settings and all versions up to a new stamp above `floor`. Answers when that is on this member's disk. */
  delete(bucket: string, floor: Stamp, reply: Reply<true>, late = NEVER_LATE): void {
    const edit: Edit = () => {
      const deletedAt = this.#options.stamp(Math.max(floor, this.deletedAt(bucket)) as Stamp);
      const resetAt = Math.max(deletedAt, this.#facts.newestStamp(bucket)) as Stamp;
      return late() ?? ok({ ...NO_ENTRY, deletedAt, resetAt });
    };
    this.#edit(bucket, edit, reply);
  }

  /** Ends a deletion, unless the bucket was deleted again since. Its stamp stays as `resetAt`, where it hides nothing any more. */
  endDeletion(bucket: string, deletedAt: Stamp): void {
    const edit: Edit = (entry) =>
      ok(entry.deletedAt === deletedAt ? { ...entry, deletedAt: NO_STAMP, resetAt: deletedAt } : entry);
    this.#edit(bucket, edit, () => {});
  }

  /** Stops publishing the stamps of ended deletions that no retry needs any more. */
  forgetOldDeletions(): void {
    const isOver = ({ deletedAt, resetAt }: BucketEntry): boolean =>
      deletedAt === NO_STAMP && resetAt !== NO_STAMP && !this.#isRecent(resetAt);
    const edit: Edit = (entry) => ok(isOver(entry) ? { ...entry, resetAt: NO_STAMP } : entry);
    for (const bucket of Array.from(this.#lastDeletedAt.keys()))
      if (isOver(this.#facts.own(bucket))) this.#edit(bucket, edit, () => {});
  }

  /** The author of an entry was started from an old copy of its folder. This member publishes the entry instead (I80). */
  #adopt(bucket: string, lost: BucketEntry): void {
    const edit: Edit = (entry) => ok(mergeEntries(entry, lost));
    this.#edit(bucket, edit, () => {});
  }

  /** Withdraws this member's settings from before a deletion, and repeats its parts where release 0.4 reads them. */
  #tidy(bucket: string): void {
    const isDue = this.#facts.hasOutdated(bucket, this.#self) || owesRepetition(this.#facts.merged(bucket), this.#self);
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

  /** The entry contains all settings in force with their own stamps, so it can replace this member's fact of the earlier form. */
  #write(bucket: string, edit: Edit, done: Reply<true>): void {
    const facts = this.#facts;
    const edited = edit({ ...facts.own(bucket), settings: facts.merged(bucket).settings });
    if (!edited.ok) return done(edited);
    const { resetAt } = facts.merged(bucket);
    const full = repeated(edited.value, this.#self, resetAt);
    const entry = facts.problemOf(bucket, full) === undefined ? full : folded(edited.value, this.#self);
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
    else this.#configs.set(bucket, this.#configOf(merged, this.#default.n));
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

  #configOf(entry: BucketEntry, n: number): BucketConfig {
    const values = settingsOf(entry);
    // Another member may have made a change that does not suit a consistent bucket before it knew that this is one.
    const { consistency, ordered } = values;
    const suiting =
      consistency === "consistent"
        ? { consistency, ...(ordered && { ordered }), ttl: values.ttl, indexes: values.indexes }
        : values;
    const { ttl, merge, changes, indexes, ...others } = { ...defaultBucketSettings, ...(suiting as object) };
    const config = {
      n,
      ...others,
      ...(ttl ? { ttl } : {}),
      ...(merge !== null && Object.keys(merge).length > 0 && { merge }),
      ...(changes !== defaultBucketSettings.changes && { changes }),
      ...(indexes && Object.keys(indexes).length > 0 && { indexes }),
    };
    const merging = JSON.stringify({
      merge: config.merge,
      changes: config.conflicts === "lww" ? "off" : config.changes,
      conflicts: config.merge !== undefined && config.conflicts === "lww" ? "lww" : undefined,
    });
    if (merging !== "{}") this.#merging.set(config, merging);
    return config;
  }

  /** What the answer to a read of this key says about merging (`Got.merging`). */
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
  // A flush that has failed may have stored the change, which then applies after the restart.
  if (error === "failed") return fail("storage-failed", detail, "unknown");
  return fail("storage-full", `${detail}, or ${WAYS_OUT}`, effect);
}
