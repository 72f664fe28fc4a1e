/**
 * The scrub: reads all records slowly, again and again, to find damage while other owners still have an intact copy to
 * repair it from (I49). It also checks the records against the store's index and the sorted index. It saves its
 * position, and continues from there some time after a restart (I573).
 */
import { u64At, Writer } from "../../base/bytes.js";
import { keyIdOfBytes, partitionOf, type KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { seal, unseal } from "../../base/sealed.js";
import { IDLE, wait, type Task } from "../../base/task.js";
import type { KeyDigest } from "../../merkle/descent.js";
import { cutInLane, dueIn, lanes } from "../../ordering/due-entries.js";
import { ALL_PENDING, idInPending } from "../../ordering/open-entries.js";
import { spaces } from "../../ordering/spaces.js";
import { HASH_MAX, type StoredRecord } from "../../ports/storage.js";
import type { EntryCheck } from "../expiry/entry-check.js";
import { treeDigest } from "../replica/index-entry.js";
import { Pacing } from "../replica/pacing.js";
import { IndexCheck, type IndexCheckOptions } from "./index-check.js";

export interface ScrubOptions extends IndexCheckOptions {
  readonly entryCheck: EntryCheck;
  /** Called when a partition has unreadable records whose keys are unknown. */
  readonly onUnreadable: (partition: number) => void;
}

const META_NAME = "scrub";
const SAVE_INTERVAL_MS = 10_000;

export class Scrub {
  readonly #options: ScrubOptions;
  readonly #indexCheck: IndexCheck;
  readonly #scope: Scope;
  readonly #pacing: Pacing;
  #savedAtMs = 0;
  #hasPosition = false;
  /** Whether a record in the previous step of the scrub lacked one of its entries in the sorted index. */
  #wasLacking = false;
  /** The number of records that the scrub has read. */
  records = 0;

  constructor(options: ScrubOptions, scope: Scope) {
    this.#scope = scope;
    this.#options = options;
    this.#indexCheck = new IndexCheck(options);
    const pace = { records: limits.scrubRecordsAtOnce, bytes: limits.scrubBytesAtOnce, pauseMs: limits.scrubPauseMs };
    this.#pacing = new Pacing(options.environment.clock, pace);
  }

  /** The number of records whose digest in the index was wrong. */
  get mismatches(): number {
    return this.#indexCheck.mismatches;
  }

  start(): void {
    this.#scope.start(this.#run());
  }

  *#run(): Task {
    const { clock, identity } = this.#options.environment;
    let from = yield* this.#savedPosition();
    yield* this.#pacing.rest(limits.scrubDelayMs, IDLE);
    for (;;) {
      this.#savedAtMs = clock.monotonicMs();
      for (let partition = partitionOf(from, identity.partitions); partition < identity.partitions; partition++) {
        yield* this.#readRecords(partition, from);
        from = 0n;
      }
      if (this.#hasPosition) this.#save(undefined);
      yield* this.#removeStaleEntries();
      yield* this.#pacing.rest(limits.scrubIntervalMs, IDLE);
    }
  }

  /**
   * Reads and checks a partition's records, from the hash `first` on. Nothing here handles a damaged record, because
   * the replica reports it for repair when it is read or decoded.
   */
  *#readRecords(partition: number, first: bigint): Task {
    const { environment, replica, onUnreadable } = this.#options;
    const found: (KeyId & KeyDigest)[] = [];
    const walk = this.#pacing.byHash<StoredRecord>(
      (from, visit, done) => replica.scan(partition, from, HASH_MAX, visit, done),
      (stored) => {
        const record = replica.decode(stored);
        if (record) found.push({ partition, hash: stored.hash, id: stored.key.slice(), digest: treeDigest(record) });
        this.records++;
      },
      first,
    );
    for (let step; (step = yield* walk.next());) {
      if (step.damage.damaged > (step.damage.hashes?.length ?? 0)) onUnreadable(partition);
      const read = found.splice(0);
      const last = read.at(-1);
      if (last === undefined) continue;
      // Comparing these records' digests with those in the store's index runs as a separate task. After a difference it
      // pauses and compares again, and the scan of the records should not wait for that.
      this.#scope.start(this.#indexCheck.compare(partition, step.from, step.next ?? HASH_MAX, read));
      if (environment.clock.monotonicMs() - this.#savedAtMs >= SAVE_INTERVAL_MS) this.#save(last.hash);
      // The path of a write reads keys too, and V8 would discard its optimized code for a key with another hidden class.
      yield* this.#addMissingEntries(read.map(({ id, hash }) => ({ id, hash, partition })));
    }
  }

  /**
   * Checks that the sorted index has all entries that these keys' records should have, and adds the missing ones. Each
   * check costs a disk seek, so normally only one of the keys is checked, as a sample. All are checked if the sample
   * lacks an entry, or if a key did in the previous step of the scan.
   */
  *#addMissingEntries(keys: readonly KeyId[]): Task {
    const { environment, entryCheck } = this.#options;
    const sample = keys[Math.floor(environment.clock.monotonicMs()) % keys.length] as KeyId;
    if (!(yield* entryCheck.complete(sample)) && !this.#wasLacking) return;
    this.#wasLacking = false;
    for (const key of keys) if (yield* entryCheck.complete(key)) this.#wasLacking = true;
  }

  /**
   * Removes stale entries from the sorted index: those that no longer match their record. This is the last step of each
   * scrub, the slow background scan of all records. It covers the entries from which conflicts and expired keys are
   * counted, since a stale one falsifies those counts.
   *
   * Most entries for expiry times are skipped, because the reaper, which removes tombstones and expired values, checks
   * them soon after they are due. These are the entries that are checked here:
   * - Those for conflicts, for transactions' intents, and for unpublished outboxes.
   * - Those for an expiry that does not decide when its record may be removed, so that the reaper never visits it.
   * - Those for an expired value whose record the reaper reads only once the key's writes can no longer be retried.
   */
  *#removeStaleEntries(): Task {
    const { environment, storage, entryCheck } = this.#options;
    const { primitives, identity, clock } = environment;
    const isReaped = (entry: Uint8Array): boolean => {
      if (entry[0] !== spaces.due) return false;
      const { lane, atMs } = dueIn(entry);
      return lane === lanes.late ? atMs > clock.wallMs() : lane !== lanes.kept;
    };
    const walk = this.#pacing.inOrder(
      ALL_PENDING,
      (span, limit, done) => storage.range(span, limit, done),
      (last) => (isReaped(last) ? cutInLane(last, Infinity) : undefined),
    );
    for (let step; (step = yield* walk.next());)
      for (const entry of step.entries) {
        if (isReaped(entry)) continue;
        const key = keyIdOfBytes(primitives, identity.partitions, idInPending(entry));
        yield* entryCheck.removeIfStale(key, entry);
      }
  }

  /** Returns the hash that an unfinished scrub had reached before the restart, or 0. */
  #savedPosition(): Task<bigint> {
    const { environment, storage } = this.#options;
    return wait((done) =>
      storage.getMeta(META_NAME, (outcome) => {
        const saved = outcome.kind === "found" ? unseal(environment.primitives, META_NAME, outcome.value) : undefined;
        this.#hasPosition = outcome.kind !== "absent";
        done(saved === undefined ? 0n : u64At(saved, 0));
      }),
    );
  }

  #save(hash: bigint | undefined): void {
    const { environment, storage } = this.#options;
    const { primitives, clock } = environment;
    const writer = new Writer(primitives.text);
    writer.u64(hash ?? 0n);
    this.#savedAtMs = clock.monotonicMs();
    this.#hasPosition = hash !== undefined;
    const value = this.#hasPosition ? seal(primitives, META_NAME, writer.view()) : undefined;
    storage.apply({ meta: [{ name: META_NAME, value }] }, () => {});
  }
}
