/**
 * Tells when this member's values in a watched bucket expire, which no write marks. It remembers the keys that expire
 * next. It finds them by a scan when the watch begins, and again if there were too many to remember.
 */
import { idPrefixOf, isRegister } from "../../base/key-id.js";
import { HASH_MAX, type StoredRecord } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import { nameOf } from "./notice-log.js";

export interface ExpiriesOptions {
  readonly environment: Environment;
  readonly buckets: Pick<Buckets, "kindOf">;
  readonly stats: Pick<PartitionStats, "mayExpire">;
  readonly replica: Pick<Replica, "scan" | "decode">;
  readonly states: Pick<States, "outline">;
  /** Has a register's expired value deleted by a round, which is a change like any other. */
  readonly deleteExpired: (id: Uint8Array) => void;
}

const LOOK_MS = 250;
/** The memory for one bucket's keys, and what a key takes beside its id. */
const BYTES_MAX = 8 * 1024 * 1024;
const KEY_BYTES = 128;
const RECORDS_AT_ONCE = 256;

export class Expiries {
  /** By the key's name, the times at which its values expire, in ascending order. */
  readonly #times = new Map<string, readonly number[]>();
  #bytes = 0;
  /** Expiries from this time on are not remembered. */
  #horizonMs = Infinity;
  #nextMs = Infinity;
  #cancelLook: (() => void) | undefined;
  /** Tells the running scan from earlier ones. */
  #scans = 0;
  #isScanning = false;
  #isStopped = false;

  constructor(
    readonly options: ExpiriesOptions,
    readonly bucket: string,
    readonly onExpired: (id: Uint8Array, atMs: number) => void,
  ) {
    this.restart();
  }

  restart(): void {
    const { environment, stats } = this.options;
    const nowMs = environment.clock.wallMs();
    this.#times.clear();
    this.#bytes = 0;
    this.#scan(nowMs, (partition) => stats.mayExpire(partition, this.bucket));
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelLook?.();
  }

  /** The key has a new state, whose values expire at these times. */
  set(id: Uint8Array, times: readonly number[]): void {
    if (times.length > 0 || this.#times.size > 0) this.#set(nameOf(id), times);
  }

  #set(name: string, times: readonly number[]): void {
    if (this.#times.delete(name)) this.#bytes -= KEY_BYTES + name.length;
    const [first = Infinity] = times;
    if (first >= this.#horizonMs) return;
    this.#times.set(name, times);
    this.#bytes += KEY_BYTES + name.length;
    this.#nextMs = Math.min(this.#nextMs, first);
    if (this.#bytes > BYTES_MAX) this.#forgetLaterHalf();
    this.#lookSoon();
  }

  #forgetLaterHalf(): void {
    const firsts = Float64Array.from(this.#times.values(), ([first]) => first as number).sort();
    this.#horizonMs = firsts[firsts.length >>> 1] as number;
    for (const [name, [first]] of this.#times) if ((first as number) >= this.#horizonMs) this.#set(name, []);
  }

  #lookSoon(): void {
    if (this.#isStopped || (this.#times.size === 0 && this.#horizonMs === Infinity)) return;
    this.#cancelLook ??= this.options.environment.clock.after(LOOK_MS, () => {
      this.#cancelLook = undefined;
      this.#look(this.options.environment.clock.wallMs());
      this.#lookSoon();
    });
  }

  #look(nowMs: number): void {
    if (nowMs >= this.#nextMs) {
      this.#nextMs = Infinity;
      const due: (readonly [string, readonly number[]])[] = [];
      for (const entry of this.#times) {
        const first = entry[1][0] as number;
        if (first <= nowMs) due.push(entry);
        else this.#nextMs = Math.min(this.#nextMs, first);
      }
      for (const [name, times] of due) {
        const id = Uint8Array.from(name, (char) => char.charCodeAt(0));
        this.#take(id, times, 0, nowMs);
      }
    }
    if (nowMs >= this.#horizonMs && !this.#isScanning) this.#scan(this.#horizonMs, () => true);
  }

  /** Reports the key if a value has expired since `fromMs`, and remembers its later expiries. */
  #take(id: Uint8Array, times: readonly number[], fromMs: number, nowMs: number): void {
    const expiredAtMs = times.findLast((atMs) => atMs <= nowMs && atMs >= fromMs);
    const later = times.filter((atMs) => atMs > nowMs);
    this.set(id, later);
    if (expiredAtMs === undefined) return;
    if (isRegister(id)) this.options.deleteExpired(id);
    else this.onExpired(id, expiredAtMs);
  }

  #scan(fromMs: number, isWorthIt: (partition: number) => boolean): void {
    const { environment, buckets, replica, states } = this.options;
    const { clock, primitives, identity } = environment;
    const partitions = Array.from({ length: identity.partitions }, (_, partition) => partition).filter(isWorthIt);
    const prefix = idPrefixOf(primitives, this.bucket, "", buckets.kindOf(this.bucket));
    const scan = ++this.#scans;
    this.#horizonMs = Infinity;
    const step = (fromHash: bigint): void => {
      if (scan !== this.#scans || this.#isStopped) return;
      const partition = partitions.at(-1);
      this.#isScanning = partition !== undefined;
      if (partition === undefined) return;
      let left = RECORDS_AT_ONCE;
      let nextHash: bigint | undefined;
      const visit = (stored: StoredRecord): boolean => {
        if (--left < 0) nextHash = stored.hash;
        const isOwn = left >= 0 && prefix.every((byte, at) => stored.key[at] === byte);
        const record = isOwn ? replica.decode(stored) : undefined;
        const times = record === undefined ? [] : states.outline(record.body).expiries;
        if (times.length > 0) this.#take(stored.key.slice(), times, fromMs, clock.wallMs());
        return left >= 0;
      };
      const done = (): void => {
        if (nextHash === undefined) partitions.pop();
        clock.after(1, () => step(nextHash ?? 0n));
      };
      replica.scan(partition, fromHash, HASH_MAX, visit, done, prefix);
    };
    this.#isScanning = true;
    clock.after(0, () => step(0n));
  }
}
