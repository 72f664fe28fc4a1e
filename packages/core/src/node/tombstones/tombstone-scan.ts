/**
 * Finds the dead records of a partition in several steps. The index shows which records can be dead, and only these are
 * read.
 */
import { stampMs } from "../../base/hlc.js";
import { isRegister } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { expiryIn } from "../../consensus/register.js";
import { isRecordId } from "../../consensus/transactions/record-id.js";
import { HASH_MAX, MARK_MAX, type IndexEntry, type Storage, type StoredRecord } from "../../ports/storage.js";
import type { DeadRecord } from "../../replication/reaping.js";
import { newestStamp, type ConflictMode } from "../../versions/key-state.js";
import { possibleRetries } from "../../versions/reapable.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Budget } from "../rpc/budget.js";
import type { ReapTime } from "./reap-time.js";

export interface FoundDead {
  /** Records that may be removed now, as far as this node can tell. */
  readonly due: readonly DeadRecord[];
  /** The oldest of the other dead records, and when it may be removed, in milliseconds since the epoch. */
  readonly notYet: { readonly record: DeadRecord; readonly dueMs: number } | undefined;
  /** Whether the partition has further records after these. */
  readonly more: boolean;
}

export interface TombstoneScanOptions {
  readonly environment: Environment;
  readonly membership: Pick<Membership, "ageDoubtMs">;
  readonly storage: Storage;
  readonly replica: Replica;
  readonly states: States;
  readonly budget: Budget;
  readonly time: ReapTime;
  readonly modeOf: (id: Uint8Array) => ConflictMode;
  /** Gets each register whose value has expired. It must be deleted before it can be reaped. */
  readonly onExpired: (id: Uint8Array) => void;
}

/** The records that must be read, and the result so far. */
interface Search {
  readonly hashes: readonly bigint[];
  readonly due: DeadRecord[];
  notYet: FoundDead["notYet"];
}

/** What reading a record costs of the background budget. Most of them are small tombstones. */
const RECORD_BYTES = 256;
/**
 * A store may call back before the call returns. After this many records a timer prevents a deep stack and lets other
 * work run.
 */
const READS_AT_ONCE = 64;
/** A partition may have millions of items, and the node does nothing else while it reads the index. */
const ENTRIES_AT_ONCE = 65_536;

export class TombstoneScan {
  readonly #options: TombstoneScanOptions;
  /** For each partition, where the next check continues if the last one did not reach the end. */
  readonly #from = new Map<number, bigint>();

  constructor(options: TombstoneScanOptions) {
    this.#options = options;
  }

  find(partition: number, done: (found: FoundDead) => void): void {
    const { storage, budget } = this.#options;
    const hashes: bigint[] = [];
    let seen = 0;
    let last: bigint | undefined;
    const look = ({ hash, mark }: IndexEntry): boolean => {
      // A mark of 0 means a tombstone, and MARK_MAX means values that expire, or very many values.
      if ((mark === 0 || mark === MARK_MAX) && hashes.at(-1) !== hash) hashes.push(hash);
      if (hashes.length >= limits.reapBatchMax || ++seen >= ENTRIES_AT_ONCE) last = hash;
      return last === undefined;
    };
    storage.scanIndex(partition, this.#from.get(partition) ?? 0n, HASH_MAX, look, () => {
      const next = (last ?? HASH_MAX) + 1n;
      const more = next <= HASH_MAX;
      if (more) this.#from.set(partition, next);
      else this.#from.delete(partition);
      const search: Search = { hashes, due: [], notYet: undefined };
      budget.spend("reaping", hashes.length * RECORD_BYTES, () =>
        this.#read(partition, search, 0, () => done({ due: search.due, notYet: search.notYet, more })),
      );
    });
  }

  #read(partition: number, search: Search, at: number, done: () => void): void {
    const hash = search.hashes[at];
    if (hash === undefined) return done();
    const take = (stored: StoredRecord): boolean => {
      this.#take(stored, search);
      return true;
    };
    const { environment, replica } = this.#options;
    replica.scan(partition, hash, hash, take, () => {
      const next = (): void => this.#read(partition, search, at + 1, done);
      if (at % READS_AT_ONCE === READS_AT_ONCE - 1) environment.clock.after(0, next);
      else next();
    });
  }

  #take(stored: StoredRecord, search: Search): void {
    const { environment, membership, replica, states, time } = this.#options;
    const record = replica.decode(stored);
    if (record === undefined || record.incomplete) return;
    const isOfRegister = isRegister(stored.key);
    const doubtMs = isOfRegister ? membership.ageDoubtMs : 0;
    if (isOfRegister && (expiryIn(record.body) ?? Infinity) <= time.nowMs) {
      // Its proposer would keep it, and be asked again at each round.
      if (doubtMs > 0 && isRecordId(environment.primitives, stored.key)) return;
      return this.#options.onExpired(stored.key);
    }
    const fromMs = states.reapableFromMs(record.body);
    if (fromMs === Infinity) return;
    const dueMs = doubtMs > 0 && fromMs > 0 ? Math.max(fromMs, time.nowMs + doubtMs) : fromMs;
    const state = states.decode(record.body);
    const sinceMs = stampMs(newestStamp(state));
    const actors = isOfRegister ? [] : state.vector.lifetimes.map(({ instance }) => instance);
    const needsAll = this.#options.modeOf(stored.key) === "lww";
    // A record is marked only after all owners have held it. Since then, some may have removed theirs.
    const mustBeHeld = isOfRegister && record.reaped !== true;
    const dead = {
      id: stored.key.slice(),
      hash: stored.hash,
      digest: record.digest,
      sinceMs,
      actors,
      needsAll,
      retries: possibleRetries(state),
      mustBeHeld,
    };
    if (dueMs <= time.nowMs) search.due.push(dead);
    else if (
      states.liveCount(record.body, environment.clock.wallMs()) === 0 &&
      sinceMs < (search.notYet?.record.sinceMs ?? Infinity)
    ) {
      search.notYet = { record: dead, dueMs };
    }
  }
}
