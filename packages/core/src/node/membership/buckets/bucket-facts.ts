/**
 * Merges what all members publish about each bucket, and publishes this member's own entries (decision 61). Each entry
 * is in a numbered fact, a *slot* (facts/bucket-entry.ts).
 *
 * Releases up to 0.1 published all settings of a bucket as one fact with one timestamp. Such a fact counts as a change
 * of every setting. Releases 0.2 and 0.3 repeated the merged settings in that old format, for members of 0.1. Such a
 * *mirror* does not count as a change.
 */
import { NO_STAMP, type Stamp } from "../../../base/hlc.js";
import type { Primitives } from "../../../base/primitives.js";
import type { StorageError } from "../../../ports/storage.js";
import { entryOf, mergeEntries, newestStampOf, NO_ENTRY, type BucketEntry } from "../facts/bucket-entry.js";
import type { FactStore } from "../facts/fact-store.js";
import * as facts from "../facts/facts.js";
import { withIndexesCut, withIndexesJoined } from "../facts/long-indexes.js";
import { isPiece, splitPieces } from "../facts/setting-pieces.js";

/** A decoded fact about a bucket, as one member has published it. */
interface Published {
  readonly by: number;
  readonly key: string;
  /**
   * The bucket that the fact describes. Empty if it describes none: gossip cannot remove a fact, so an unused one is
   * only blanked. Also empty if the fact is unreadable.
   */
  readonly bucket: string;
  readonly entry: BucketEntry;
  /**
   * A number that the publishing member increases with each new value of this fact. If it goes down, that member has
   * lost data, as after a start from an old copy of its data directory.
   */
  readonly serial: number;
  /** Set if the fact is in the format of release 0.1, which has all settings of the bucket under one timestamp. */
  readonly whole?: facts.BucketFact;
}

type Done = (error: StorageError | undefined) => void;

/**
 * The value that replaces a bucket's fact in the format of release 0.1, since gossip cannot remove a fact. No release
 * can decode this value, so it has no effect.
 */
const WITHDRAWN = Uint8Array.of(0);

/** The name of the piece of a long setting that this fact holds, if it is one of those. */
function pieceIn({ entry }: Published): string | undefined {
  return entry.settings.keys().find(isPiece);
}

export class BucketFacts {
  /** The facts of all members about buckets, by `instance/key`. */
  readonly #all = new Map<string, Published>();
  readonly #ofBucket = new Map<string, Set<Published>>();
  readonly #freeSlots: string[] = [];
  #slots = 0;
  #serial = 0;

  /**
   * `onChange` is called for each bucket whose gossiped facts have changed. Its argument `lost` is normally undefined.
   * But a member that was started from an old copy of its data directory goes back to older facts. `lost` then has the
   * settings and deletion which that member had published before, and which must not be undone (I80).
   */
  constructor(
    readonly primitives: Primitives,
    readonly store: FactStore,
    readonly onChange: (bucket: string, lost: BucketEntry | undefined) => void,
  ) {
    for (const prefix of [facts.bucketPrefix, facts.slotPrefix]) {
      for (const { instance, key, value } of store.entries(prefix)) this.#learn(instance, key, value);
      store.watch(prefix, ({ instance, key, value }) => this.#heard(instance, key, value), { isUrgent: true });
    }
    for (const { by, key, bucket, serial } of this.#all.values()) {
      if (by !== this.#self || !key.startsWith(facts.slotPrefix)) continue;
      this.#slots = Math.max(this.#slots, Number(key.slice(facts.slotPrefix.length)) + 1);
      this.#serial = Math.max(this.#serial, serial);
      if (bucket === "") this.#freeSlots.push(key);
    }
  }

  get #self(): number {
    return this.store.options.instance;
  }

  buckets(): string[] {
    return [...this.#ofBucket.keys()];
  }

  merged(bucket: string): BucketEntry {
    return withIndexesJoined(this.#of(bucket).reduce((all, { entry }) => mergeEntries(all, entry), NO_ENTRY));
  }

  own(bucket: string): BucketEntry {
    return this.#ownSlot(bucket)?.entry ?? NO_ENTRY;
  }

  /**
   * The highest timestamp in what any member has gossiped about the bucket's settings or its deletion. The next change
   * to the bucket must have a higher one, or it would lose when the members' facts are merged.
   */
  newestStamp(bucket: string): Stamp {
    const stamps = this.#of(bucket).map(({ entry, whole }) => whole?.stamp ?? newestStampOf(entry));
    return Math.max(NO_STAMP, ...stamps) as Stamp;
  }

  /**
   * Whether a member still publishes settings from before the bucket's deletion. If `by` is given, only the member with
   * that instance id is checked.
   */
  hasOutdated(bucket: string, by?: number): boolean {
    const { resetAt } = this.merged(bucket);
    return this.#of(bucket).some(({ by: author, entry, whole }) => {
      const stamped = whole === undefined ? [...entry.settings.values()] : [whole];
      return (by ?? author) === author && stamped.some(({ stamp }) => stamp <= resetAt);
    });
  }

  /**
   * `entry` has the settings and the deletion that this member wants to gossip for the bucket. Returns why that cannot
   * be published as a fact, for example because it is too large, or undefined if it can.
   */
  problemOf(bucket: string, entry: BucketEntry): string | undefined {
    const { others: settings } = splitPieces(withIndexesCut(entry).settings);
    const slot = facts.encodeSlot(this.primitives, { ...entry, settings, bucket, serial: Number.MAX_SAFE_INTEGER });
    return facts.factProblem(this.primitives, `${facts.slotPrefix}0`, slot);
  }

  /**
   * Publishes `entry`, the settings and the deletion that this member gossips for the bucket, in place of the previous
   * ones. An empty entry frees the numbered fact (slot) for another bucket. Calls for the same bucket must not overlap.
   */
  publish(bucket: string, entry: BucketEntry, done: Done): void {
    const { pieces, others } = splitPieces(withIndexesCut(entry).settings);
    const own = this.#of(bucket).filter(({ by }) => by === this.#self);
    const held = new Set(own.map(pieceIn));
    const outdated = own.filter((each) => pieceIn(each) !== undefined && !pieces.has(pieceIn(each) as string));
    // In this order, a crash leaves the old text or the new one.
    const steps: (readonly [BucketEntry, string | undefined])[] = [
      ...[...pieces]
        .filter(([name]) => !held.has(name))
        .map((piece) => [{ ...NO_ENTRY, settings: new Map([piece]) }, undefined] as const),
      [{ ...entry, settings: others }, this.#ownSlot(bucket)?.key],
      ...outdated.map(({ key }) => [NO_ENTRY, key] as const),
    ];
    const next: Done = (error) => {
      const step = error === undefined ? steps.shift() : undefined;
      if (step === undefined) done(error);
      else this.#publishSlot(bucket, ...step, next);
    };
    next(undefined);
  }

  /** `held` is the key of the slot that `entry` replaces, if any. */
  #publishSlot(bucket: string, entry: BucketEntry, held: string | undefined, done: Done): void {
    const isEmpty = entry.settings.size === 0 && entry.resetAt === NO_STAMP;
    if (isEmpty && held === undefined) return done(undefined);
    const key = held ?? this.#freeSlots.pop() ?? facts.slotPrefix + this.#slots++;
    const slot = { ...entry, bucket: isEmpty ? "" : bucket, serial: ++this.#serial };
    this.#publish(key, facts.encodeSlot(this.primitives, slot), (error) => {
      if (error === undefined ? isEmpty : held === undefined) this.#freeSlots.push(key);
      done(error);
    });
  }

  /**
   * Release 0.1 gossiped all settings of a bucket as a single fact. This withdraws this member's fact about the bucket
   * in that old format, if it has one. The caller must first have published the settings that are still valid in the
   * current format.
   */
  withdrawWhole(bucket: string, done: Done): void {
    const key = facts.bucketPrefix + bucket;
    if (this.#of(bucket).some((each) => each.by === this.#self && each.key === key))
      this.#publish(key, WITHDRAWN, done);
    else done(undefined);
  }

  #of(bucket: string): Published[] {
    return [...(this.#ofBucket.get(bucket) ?? [])];
  }

  #ownSlot(bucket: string): Published | undefined {
    return this.#of(bucket).find((each) => each.by === this.#self && !each.whole && pieceIn(each) === undefined);
  }

  #publish(key: string, value: Uint8Array, done: Done): void {
    this.store.publish(key, value, (error) => {
      if (error === undefined) this.#learn(this.#self, key, value);
      done(error);
    });
  }

  #heard(by: number, key: string, value: Uint8Array | undefined): void {
    const { before, now } = this.#learn(by, key, value);
    const isLost = before !== undefined && (now === undefined || now.serial < before.serial);
    if (before?.bucket && (isLost || before.bucket !== now?.bucket))
      this.onChange(before.bucket, isLost ? before.entry : undefined);
    if (now?.bucket) this.onChange(now.bucket, undefined);
  }

  #learn(by: number, key: string, value: Uint8Array | undefined): Record<"before" | "now", Published | undefined> {
    const name = `${by}/${key}`;
    const before = this.#all.get(name);
    const now = value && this.#decode(by, key, value);
    const others = before && this.#ofBucket.get(before.bucket);
    if (before !== undefined && others?.delete(before) && others.size === 0) this.#ofBucket.delete(before.bucket);
    if (now === undefined) this.#all.delete(name);
    else this.#all.set(name, now);
    if (now?.bucket) this.#ofBucket.getOrInsertComputed(now.bucket, () => new Set()).add(now);
    return { before, now };
  }

  #decode(by: number, key: string, value: Uint8Array): Published {
    const unreadable = { by, key, bucket: "", entry: NO_ENTRY, serial: 0 };
    if (key.startsWith(facts.slotPrefix)) {
      const slot = facts.decodeSlot(this.primitives, value);
      return slot === undefined ? unreadable : { by, key, bucket: slot.bucket, entry: slot, serial: slot.serial };
    }
    const whole = facts.decodeBucketFact(this.primitives, value);
    if (whole === undefined) return { ...unreadable, serial: Infinity };
    const { stamp, r, w, conflicts, ttlSeconds: ttl = null, isMirror } = whole;
    const entry = isMirror ? NO_ENTRY : entryOf({ r, w, conflicts, ttl }, stamp, by);
    return { by, key, bucket: key.slice(facts.bucketPrefix.length), entry, serial: stamp, whole };
  }
}
