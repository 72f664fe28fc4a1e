/** Finds the dead records that may be reaped, by their entries in `due`. It reads no record before its time (I570). */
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
import type { LinkHolds } from "./link-holds.js";
import type { ReapTime } from "./reap-time.js";

export interface FoundDead {
  /** By partition, the records that may be removed now, as far as this node can tell. */
  readonly due: Map<number, DeadRecord[]>;
  /** The same for records that must stay, and have expired values that may go. */
  readonly stale: Map<number, DeadRecord[]>;
  /** The hashes of both. A record may have several entries. */
  readonly taken: Set<bigint>;
  /** The oldest of the dead records that are due next, and when it is, in milliseconds since the epoch. */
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
  readonly entryCheck: EntryCheck;
  readonly modeOf: (id: Uint8Array) => ConflictMode;
  /** Gets each register whose value has expired. It must be deleted before it can be reaped. */
  readonly onExpired: (id: Uint8Array) => void;
}

/** What reading a record costs of the background budget. Most of them are small tombstones. */
const RECORD_BYTES = 256;
const PACE = { records: 256, bytes: Infinity };
/** A round keeps its records in memory. It waits for a quiescence check, so smaller rounds would fall behind the deletes. */
const ROUND = { records: 131_072, entries: 524_288 };

export class DueRecords {
  readonly #options: DueRecordsOptions;
  readonly #pacing: Pacing;
  /** What is left of a *pass* over all entries, which may take several rounds. */
  #rest = ALL_DUE;
  /** When the pass began. It leaves later entries to the next one, so that a busy bucket cannot hold it. */
  #untilMs = 0;
  readonly held: HeldRecords;

  constructor(options: DueRecordsOptions) {
    this.#options = options;
    this.#pacing = new Pacing(options.environment.clock, PACE);
    this.held = new HeldRecords(options.environment, options.linkHolds);
  }

  get isInPass(): boolean {
    return this.#rest !== ALL_DUE;
  }

  /** `quotas`: the partitions of which this node reaps, each with the number of records to read at most. They are used up. */
  *find(quotas: Map<number, number>): Task<FoundDead> {
    const { storage, budget, time } = this.#options;
    if (!this.isInPass) this.#untilMs = time.nowMs;
    const found: FoundDead = { due: new Map(), stale: new Map(), taken: new Set(), notYet: undefined };
    const left = { ...ROUND };
    // The store is read directly, even while the order is being built: on a full disk, the build waits for what the reaper frees.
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

  /** A lane is sorted by time, so after an entry that is not due, the rest of its lane is skipped. So is that of a resting bucket. */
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
      // The proposer would keep a transaction's record, and be asked again at each round.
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
    } else if (!linkHolds.links.isEmpty && this.held.isHeld(idInDue(entry), sinceMs, dueMs)) return false;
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

  /** The record decides, since it may have changed. Returns false if it is not due. */
  #take(
    { id, hash, partition }: KeyId,
    { body, digest, reaped, number }: LocalRecord,
    found: FoundDead,
    mayEmpty: boolean,
  ): boolean {
    const { membership, states, time, modeOf, onExpired, linkHolds } = this.#options;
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
    const holder = reaped === true ? undefined : linkHolds.holderOf(id, number, fromMs);
    if (holder !== undefined && !mayEmpty) return this.held.note({ id, sinceMs }, holder, "read");
    const expiredByMs = isEarly || holder !== undefined ? emptiableUntilMs(this.#options, id, body) : undefined;
    if (expiredByMs === 0) return false;
    const due = expiredByMs === undefined ? found.due : found.stale;
    found.taken.add(hash);
    const records = due.get(partition) ?? [];
    due.set(partition, records);
    records.push({
      id,
      hash,
      digest,
      sinceMs,
      expiredByMs,
      actors: isOfRegister ? [] : state.vector.lifetimes.map(({ instance }) => instance),
      // Any member may be receiving an older state from another site.
      needsAll: modeOf(id) === "lww" || linkHolds.isLinked(id),
      retries: possibleRetries(state),
      // A record is marked only after all owners have held it. Since then, some may have removed theirs.
      mustBeHeld: isOfRegister && reaped !== true,
    });
    return true;
  }
}
