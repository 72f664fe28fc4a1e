/**
 * Reads all records slowly, again and again, to find damage while other owners still have an intact copy to repair it
 * from (I49), and compares them with the order. Some time after a start it continues its round, or begins one (I573).
 */
import { u64At, Writer } from "../../base/bytes.js";
import { keyIdOfBytes, partitionOf, type KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { inSeries } from "../../base/repeat.js";
import { seal, unseal } from "../../base/sealed.js";
import type { KeyDigest } from "../../merkle/descent.js";
import { cutInLane, dueIn, lanes } from "../../ordering/due-entries.js";
import { ALL_PENDING, idInPending } from "../../ordering/open-entries.js";
import { spaces } from "../../ordering/spaces.js";
import { HASH_MAX, type StoredRecord } from "../../ports/storage.js";
import type { EntryCheck } from "../due/entry-check.js";
import { treeDigest } from "../replica/index-entry.js";
import { PacedScan, type EntryWalk, type HashWalk } from "../replica/paced-scan.js";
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
  readonly #paced: PacedScan;
  #savedAtMs = 0;
  #hasPosition = false;
  /** Whether a record of the last step lacked an entry. */
  #wasLacking = false;
  /** The number of records read. */
  records = 0;

  constructor(options: ScrubOptions) {
    this.#options = options;
    this.#indexCheck = new IndexCheck(options);
    const pace = { records: limits.scrubRecordsAtOnce, bytes: limits.scrubBytesAtOnce, pauseMs: limits.scrubPauseMs };
    this.#paced = new PacedScan(options.environment.clock, pace);
  }

  /** The number of records whose digest in the index was wrong. */
  get mismatches(): number {
    return this.#indexCheck.mismatches;
  }

  start(): void {
    const { environment, storage } = this.#options;
    storage.getMeta(META_NAME, (outcome) => {
      const saved = outcome.kind === "found" ? unseal(environment.primitives, META_NAME, outcome.value) : undefined;
      this.#hasPosition = outcome.kind !== "absent";
      this.#roundAfter(limits.scrubDelayMs, saved === undefined ? 0n : u64At(saved, 0));
    });
  }

  stop(): void {
    this.#paced.stop();
    this.#indexCheck.stop();
  }

  #roundAfter(delayMs: number, from: bigint): void {
    const { clock, identity } = this.#options.environment;
    this.#paced.after(delayMs, () => {
      this.#savedAtMs = clock.monotonicMs();
      this.#scrub(partitionOf(from, identity.partitions), from);
    });
  }

  #scrub(partition: number, first: bigint): void {
    const { environment, replica, onUnreadable } = this.#options;
    if (partition === environment.identity.partitions) return this.#endRound();
    const found: (KeyId & KeyDigest)[] = [];
    const walk: HashWalk<StoredRecord> = {
      from: first,
      scan: (from, visit, done) => replica.scan(partition, from, HASH_MAX, visit, done),
      visit: (stored) => {
        const record = replica.decode(stored);
        if (record) found.push({ partition, hash: stored.hash, id: stored.key.slice(), digest: treeDigest(record) });
        this.records++;
      },
      onStep: (goOn, { from, next, damage }) => {
        if (damage.damaged > (damage.hashes?.length ?? 0)) onUnreadable(partition);
        const read = found.splice(0);
        const last = read.at(-1);
        if (last === undefined) return goOn();
        this.#indexCheck.look(partition, from, next ?? HASH_MAX, read);
        if (environment.clock.monotonicMs() - this.#savedAtMs >= SAVE_INTERVAL_MS) this.#save(last.hash);
        this.#checkEntries(read, goOn);
      },
    };
    this.#paced.byHash(walk, () => this.#scrub(partition + 1, 0n));
  }

  /** Each entry costs a seek. So this checks one record of a step, and all of them for as long as it finds some lacking. */
  #checkEntries(keys: readonly KeyId[], done: () => void): void {
    const { environment, entryCheck } = this.#options;
    const sample = Math.floor(environment.clock.monotonicMs()) % keys.length;
    const check = (key: KeyId, next: () => void): void =>
      entryCheck.complete(key, (wasLacking) => {
        this.#wasLacking ||= wasLacking;
        next();
      });
    check(keys[sample] as KeyId, () => {
      if (!this.#wasLacking) return done();
      this.#wasLacking = false;
      inSeries(keys, check, done);
    });
  }

  /**
   * A round ends with the entries that are counted, but that the reaper meets never, or only after the time for retries. A stale one
   * would falsify the counts for so long.
   */
  #endRound(): void {
    const { environment, storage, entryCheck } = this.#options;
    const { primitives, identity, clock } = environment;
    const isReaped = (entry: Uint8Array): boolean => {
      if (entry[0] !== spaces.due) return false;
      const { lane, atMs } = dueIn(entry);
      return lane === lanes.late ? atMs > clock.wallMs() : lane !== lanes.kept;
    };
    const check = (entry: Uint8Array, next: () => void): void => {
      if (isReaped(entry)) return next();
      entryCheck.suspect(keyIdOfBytes(primitives, identity.partitions, idInPending(entry)), entry, next);
    };
    const walk: EntryWalk = {
      span: ALL_PENDING,
      range: (span, limit, done) => storage.range(span, limit, done),
      skip: (last) => (isReaped(last) ? cutInLane(last, Infinity) : undefined),
      onStep: (goOn, entries) => inSeries(entries, check, goOn),
    };
    if (this.#hasPosition) this.#save(undefined);
    this.#paced.inOrder(walk, () => this.#roundAfter(limits.scrubIntervalMs, 0n));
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
