/**
 * Finds the tombstones and expired values that may be reaped now, from their entries in the `due` part of the sorted
 * index, which are sorted by time. So no record is read before it is due (I570).
 */
import { stampMs } from "../../base/hlc.js";
import { isRegister, type KeyId } from "../../base/key-id.js";
import { wait, type Task } from "../../base/task.js";
import { expiryIn } from "../../consensus/register.js";
import { isRecordId } from "../../consensus/transactions/record-id.js";
import { ALL_DUE, cutInLane, dueIn, idInDue, isEmptyingLane, lanes, reapDelayMs } from "../../ordering/due-entries.js";
import { isEmpty, restOf } from "../../ordering/span.js";
import type { Storage } from "../../ports/storage.js";
import type { DeadRecord } from "../../replication/reaping.js";
import type { LocalRecord } from "../../replication/record.js";
import { newestStamp, type ConflictMode } from "../../versions/key-state.js";
import { possibleRetries } from "../../versions/reapable.js";
import type { EntryCheck } from "../expiry/entry-check.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import { recordOf } from "../replica/held.js";
import { Pacing } from "../replica/pacing.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Budget } from "../rpc/budget.js";
import { spend } from "../rpc/waits.js";
import { emptiableUntilMs } from "./emptying.js";
import { HeldRecords } from "./held-records.js";
import type { Holds } from "./holds.js";
import type { LinkHolds } from "./link-holds.js";
import type { ReapTime } from "./reap-time.js";

export interface FoundDead {
  /** By partition, the tombstones and expired records that may be removed now, as far as this node can tell. */
  readonly due: Map<number, DeadRecord[]>;
  /**
   * By partition, the records that cannot be removed yet, but contain expired values whose bytes may be dropped to free
   * space.
   */
  readonly stale: Map<number, DeadRecord[]>;
  /**
   * The hashes of the records that this search for garbage has already collected, either to be removed (`due`) or only
   * to lose the bytes of their expired values (`stale`). A record can have several entries in the sorted index, and
   * must not be collected once for each.
   */
  readonly taken: Set<bigint>;
  /**
   * Of the tombstones and expired records that were found too recent to be removed, the oldest, for the report to
   * operators. `sinceMs` is when it was written and `dueMs` when it may be reaped, in milliseconds since the epoch.
   */
  notYet: { readonly id: Uint8Array; readonly sinceMs: number; readonly dueMs: number } | undefined;
}

export interface DueRecordsOptions {
  readonly environment: Environment;
  readonly membership: Pick<Membership, "ageDoubtMs">;
  readonly placements: Placements;
  readonly storage: Storage;
  readonly replica: Replica;
  readonly states: States;
  readonly budget: Budget;
  readonly time: ReapTime;
  readonly linkHolds: LinkHolds;
  readonly holds: Holds;
  readonly entryCheck: EntryCheck;
  readonly modeOf: (id: Uint8Array) => ConflictMode;
  /** Called for each register whose value has expired. Such a register must be deleted before it can be reaped. */
  readonly onExpired: (id: Uint8Array) => void;
}

/**
 * The bytes that are charged to the background budget for reading one dead record. Most of these records are small
 * tombstones.
 */
const RECORD_BYTES = 256;
const PACE = { records: 256, bytes: Infinity };
/**
 * The most records that one round of reaping takes, and the most index entries that it reads. The records are kept in
 * memory, so there must be a limit. It is high because each round waits for a quiescence check, and smaller rounds
 * could not keep up with the deletes.
 */
const ROUND = { records: 131_072, entries: 524_288 };

export class DueRecords {
  readonly #options: DueRecordsOptions;
  readonly #pacing: Pacing;
  /**
   * The range of the sorted index that the current *pass* has yet to read. A pass reads the index entries of all
   * tombstones and expired values once, to find those that may be removed, and may take several calls of `find`.
   */
  #rest = ALL_DUE;
  /**
   * When the reaper began its current *pass*, one scan of the index entries of all tombstones and expired values.
   * Records that become old enough for removal after this time are left to the next pass, so that a bucket with
   * constant deletes cannot keep this pass from ending.
   */
  #untilMs = 0;
  readonly held: HeldRecords;

  constructor(options: DueRecordsOptions) {
    this.#options = options;
    this.#pacing = new Pacing(options.environment.clock, PACE);
    this.held = new HeldRecords(options.environment, options.holds);
  }

  get isInPass(): boolean {
    return this.#rest !== ALL_DUE;
  }

  /**
   * Returns the next tombstones and expired values that are old enough to be removed. It reads their entries in the
   * sorted index, from where the previous call stopped. `quotas` has the partitions that this node reaps now, each with
   * the most records to read. The method counts these numbers down.
   */
  *find(quotas: Map<number, number>): Task<FoundDead> {
    const { storage, budget, time } = this.#options;
    if (!this.isInPass) this.#untilMs = time.nowMs;
    const found: FoundDead = { due: new Map(), stale: new Map(), taken: new Set(), notYet: undefined };
    const left = { ...ROUND };
    // The entries that point to tombstones and expired values are read directly from the store, without waiting until
    // the sorted index is completely built. On a full disk, building that index needs the space that removing these
    // records frees.
    const walk = this.#pacing.inOrder(this.#rest, storage.range.bind(storage), (last) => this.#skipAfter(last));
    for (let step; left.entries > 0 && left.records > 0 && (step = yield* walk.next());) {
      const wanted = step.entries.filter((entry) => this.#isWanted(entry, quotas, found));
      this.#rest = restOf(ALL_DUE, step.next);
      left.entries -= step.entries.length;
      left.records -= wanted.length;
      if (wanted.length > 0) yield* spend(budget, "reaping", wanted.length * RECORD_BYTES);
      for (const entry of wanted) yield* this.#read(entry, found);
    }
    yield* walk.end();
    if (isEmpty(this.#rest)) this.#rest = ALL_DUE;
    return found;
  }

  /**
   * Returns the position in the sorted index to which the search for removable records can skip after this entry, or
   * undefined if it must read on.
   *
   * A bucket's entries for tombstones and expired values are in several lists (*lanes*), each sorted by time. After an
   * entry whose time has not come, the rest of its lane is skipped, since it is later still. The rest is also skipped
   * while links or subscriptions keep the bucket's records from being removed.
   */
  #skipAfter(entry: Uint8Array): Uint8Array | undefined {
    const { lane, atMs } = dueIn(entry);
    const id = idInDue(entry);
    const dueMs = atMs + reapDelayMs(lane);
    const isHeld = (): boolean =>
      isEmptyingLane(lane)
        ? dueMs > this.#options.linkHolds.mostConfirmedMs(id, lane === lanes.edit)
        : this.held.isResting(id);
    return dueMs > this.#untilMs || isHeld() ? cutInLane(entry, Infinity) : undefined;
  }

  #isWanted(entry: Uint8Array, quotas: Map<number, number>, found: FoundDead): boolean {
    const { environment, membership, placements, linkHolds } = this.#options;
    const { lane, atMs, partition, sinceMs } = dueIn(entry);
    const doubtMs = membership.ageDoubtMs;
    if (lane === lanes.kept || !placements.isOwner(partition)) return false;
    if (lane === lanes.register) {
      // An expired register is deleted by its partition's proposer. But a register that is a transaction's record must
      // stay for as long as the transaction can be retried. While a member's wrong clock may make it look older than it
      // is (`doubtMs`), the proposer refuses to delete it. So such a register is skipped here, or the proposer would be
      // asked in vain again and again.
      const isKept = doubtMs > 0 && isRecordId(environment.primitives, idInDue(entry));
      return atMs <= this.#untilMs && quotas.has(partition) && !isKept;
    }
    const isDoubted = doubtMs > 0 && atMs > 0 && isRegister(idInDue(entry));
    const dueMs = Math.max(atMs + reapDelayMs(lane), isDoubted ? this.#untilMs + doubtMs : 0);
    if (isEmptyingLane(lane)) {
      if (dueMs > Math.min(this.#untilMs, linkHolds.confirmedMs(idInDue(entry), lane === lanes.edit))) return false;
    } else if (dueMs > this.#untilMs) {
      const isDead = lane === lanes.dead || atMs <= environment.clock.wallMs();
      if (isDead && sinceMs < (found.notYet?.sinceMs ?? Infinity))
        found.notYet = { id: idInDue(entry), sinceMs, dueMs };
      return false;
    } else if (this.held.isHeld(entry, sinceMs, dueMs)) return false;
    const quota = quotas.get(partition) ?? 0;
    if (quota > 0) quotas.set(partition, quota - 1);
    return quota > 0;
  }

  *#read(entry: Uint8Array, found: FoundDead): Task {
    const { placements, replica, entryCheck } = this.#options;
    const key = placements.keyOf(idInDue(entry));
    if (found.taken.has(key.hash)) return;
    const isDue = yield* wait<boolean>((done) =>
      replica.readRaw(key, (held) => {
        const record = recordOf(held);
        done(record?.incomplete === false && this.#take(key, record, found, isEmptyingLane(dueIn(entry).lane)));
      }),
    );
    if (!isDue) yield* wait<void>((done) => entryCheck.suspect(key, entry, done));
  }

  /**
   * Checks whether a record that the sorted index lists as a tombstone or as expired may really be garbage-collected
   * now, and if so adds it to `found`. The record may have changed since its index entry was read. Returns false if the
   * record's time has not come, which suggests that the entry is stale.
   *
   * Two kinds of records are not collected yet:
   *
   * - A register whose value has expired. Consensus must first replace that value by a tombstone, so the key is passed
   *   to `onExpired`. The tombstone is collected later.
   * - A record that a linked site or a subscription still needs. It is noted in `held`, so that operators can be told why it stays.
   *
   * With `mayEmpty`, a record that has to stay can still be added to `found`, to lose only the bytes of its expired
   * values.
   */
  #take(
    { id, hash, partition }: KeyId,
    { body, digest, reaped, number }: LocalRecord,
    found: FoundDead,
    mayEmpty: boolean,
  ): boolean {
    const { membership, states, time, modeOf, onExpired, linkHolds, holds } = this.#options;
    const isOfRegister = isRegister(id);
    if (isOfRegister && (expiryIn(body) ?? Infinity) <= time.nowMs) {
      onExpired(id);
      return true;
    }
    const fromMs = states.reapableFromMs(body);
    const isEarly = fromMs > time.nowMs || (isOfRegister && fromMs > 0 && membership.ageDoubtMs > 0);
    if (isEarly && !mayEmpty) return false;
    const state = states.decode(body);
    const sinceMs = stampMs(newestStamp(state));
    const holder = reaped === true ? undefined : holds.holderOf(id, number, fromMs);
    if (holder !== undefined && !mayEmpty) return this.held.note({ id, sinceMs }, holder, "read");
    const expiredByMs = isEarly || holder !== undefined ? emptiableUntilMs(this.#options, id, body) : undefined;
    if (expiredByMs === 0) return false;
    const due = expiredByMs === undefined ? found.due : found.stale;
    found.taken.add(hash);
    const records = due.getOrInsert(partition, []);
    records.push({
      id,
      hash,
      digest,
      sinceMs,
      expiredByMs,
      actors: isOfRegister ? [] : state.vector.lifetimes.map(({ instance }) => instance),
      // In two cases, any member may have an older state that would come back without this record, so all members must
      // confirm that they have none. Under last-write-wins, a tombstone also deletes versions that it has never seen.
      // And in a linked bucket, any member may be receiving an older state from another site.
      needsAll: modeOf(id) === "lww" || linkHolds.isLinked(id),
      retries: possibleRetries(state),
      // A register's tombstone may be removed only after every owner has stored it. Storing it makes an owner reject
      // older proposals, so an owner without it could still accept a delayed one, and bring the value back. If the
      // tombstone is already flagged as about to be removed (`reaped`), that was checked before, and some owners may
      // have removed theirs since.
      mustBeHeld: isOfRegister && reaped !== true,
    });
    return true;
  }
}
