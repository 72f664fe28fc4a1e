/**
 * A member's disk: what is flushed, what is only written, and what a power cut leaves of that. Batches are atomic and ordered, as in a transactional
 * store; records have the bytes of the shipped codec.
 */
import { Image, SortedSet, type Batch, type RecordKey, type Rng } from "@kvorum/core";
import type { SimulatedDisk } from "@kvorum/store";

const READS_TO_DAMAGE_MAX = 8;

export interface Lateness {
  readonly flushMs: number;
  readonly readMs: number;
}

export const PROMPT: Lateness = { flushMs: 0, readMs: 0 };

export interface DiskCopy {
  readonly image: Image;
  /** Only of a disk that simulates files. */
  readonly files: SimulatedDisk | undefined;
}

export const orderDamages = ["run-flipped", "manifest-flipped", "run-missing", "order-deleted"] as const;
export type OrderDamage = (typeof orderDamages)[number];

export class Disk {
  /** What survives every crash. */
  #proven = new Image();
  /** What a read finds: flushed or not. */
  #visible = new Image();
  /** Batches that were written but not flushed, oldest first. */
  #unflushed: Batch[] = [];
  /** How many batches were ever removed from {@link #unflushed}. It turns an index of that list into a position that stays valid. */
  #settled = 0;
  /** How many reads of the order it takes until one meets a flipped bit. */
  #readsToDamage = Infinity;

  /** The disk is full: writes fail, reads work. */
  full = false;
  /** The next flush fails. */
  failNextFlush = false;
  /** Reads and flushes take this many times as long. */
  slowness = 1;
  /** Each flush, and each read that no cache answers, takes this much longer. */
  lateness = PROMPT;
  /** Called before a batch becomes visible. */
  onWrite: ((batch: Batch) => void) | undefined;

  constructor(readonly rng: Rng) {}

  get visible(): Image {
    return this.#visible;
  }

  get proven(): Image {
    return this.#proven;
  }

  get unflushedBatches(): number {
    return this.#unflushed.length;
  }

  /** A position in the order of batches: everything written until now. */
  get writtenUpTo(): number {
    return this.#settled + this.#unflushed.length;
  }

  /** The records and the order of this moment. Valid until the next write. */
  withOrder(): Image {
    return this.#visible;
  }

  write(batch: Batch): void {
    this.onWrite?.(batch);
    this.#visible.apply(batch);
    this.#unflushed.push(batch);
  }

  /** Makes everything up to a position of {@link writtenUpTo} durable. */
  flush(upTo: number): void {
    const count = Math.max(0, upTo - this.#settled);
    for (const batch of this.#unflushed.splice(0, count)) this.#proven.apply(batch);
    this.#settled += count;
  }

  /**
   * After a power cut or a failed flush: a random first part of the unflushed batches is on disk after all, and the rest is lost. Sometimes a part of
   * one record of the next batch is there too. Returns true in that case.
   */
  lose(): boolean {
    this.flush(this.#settled + this.rng.below(this.#unflushed.length + 1));
    const isTorn = this.#tear(this.#unflushed[0]);
    this.#settled += this.#unflushed.length;
    this.#unflushed = [];
    this.#visible = this.#proven.clone();
    return isTorn;
  }

  /** Only the first record of a key can be torn: a store never overwrites a flushed record before the new one is flushed. */
  #tear({ records = [] }: Batch = {}): boolean {
    const record = records.findLast((each) => each.value !== undefined);
    if (record?.value === undefined || this.#proven.get(record) !== undefined || this.rng.chance(0.5)) return false;
    const value = record.value.slice(0, this.rng.below(record.value.length));
    this.#proven.apply({ records: [{ ...record, value }] });
    return true;
  }

  /** After a kill: batches that were handed to the kernel can still be read but are not flushed. The others are lost. */
  loseHeld(): void {
    const kept = this.rng.below(this.#unflushed.length + 1);
    this.#settled += this.#unflushed.length - kept;
    this.#unflushed = this.#unflushed.slice(0, kept);
    this.#visible = this.#proven.clone();
    for (const batch of this.#unflushed) this.#visible.apply(batch);
  }

  wipe(): void {
    this.#readsToDamage = Infinity;
    this.#proven = new Image();
    this.#visible = new Image();
    this.#settled += this.#unflushed.length;
    this.#unflushed = [];
  }

  /** Copies the folder while no process uses it, or puts such a copy back. */
  copy(): DiskCopy {
    return { image: this.#proven.clone(), files: undefined };
  }

  putBack({ image }: DiskCopy): void {
    this.restate(image.clone(), image.clone());
  }

  /** Flips a bit of a record that is flushed and was not written since. Returns false if there is no such record. */
  damage(key: RecordKey): boolean {
    const record = this.#proven.record(key);
    if (record === undefined || record.value !== this.#visible.get(key)) return false;
    this.#overwrite({ records: [{ ...record, value: this.#withFlippedBit(record.value) }] });
    return true;
  }

  /** The same for a fact. */
  damageFact(name: string): boolean {
    const value = this.#proven.meta.get(name);
    if (value === undefined || value.length === 0 || value !== this.#visible.meta.get(name)) return false;
    this.#overwrite({ meta: [{ name, value: this.#withFlippedBit(value) }] });
    return true;
  }

  /** A start notices all damage but that inside a run. Returns false if there is nothing to damage. */
  damageOrder(how: OrderDamage): boolean {
    if (how === "run-flipped") this.#readsToDamage = 1 + this.rng.below(READS_TO_DAMAGE_MAX);
    else this.#emptyOrder();
    return true;
  }

  /** Call it for each read of the order. If it returns true, the order is lost. */
  meetsOrderDamage(): boolean {
    if (--this.#readsToDamage > 0) return false;
    this.#emptyOrder();
    return true;
  }

  #emptyOrder(): void {
    this.#readsToDamage = Infinity;
    for (const image of [this.#proven, this.#visible]) image.order = new SortedSet();
    this.#unflushed = this.#unflushed.map((batch) => ({ ...batch, entries: undefined }));
  }

  #withFlippedBit(value: Uint8Array): Uint8Array {
    const damaged = value.slice();
    const at = this.rng.below(damaged.length);
    damaged[at] = (damaged[at] as number) ^ (1 << this.rng.below(8));
    return damaged;
  }

  #overwrite(write: Batch): void {
    this.#proven.apply(write);
    this.#visible.apply(write);
  }

  /** Replaces the content and forgets unflushed batches. */
  protected restate(proven: Image, visible: Image): void {
    this.#proven = proven;
    this.#visible = visible;
    this.#settled += this.#unflushed.length;
    this.#unflushed = [];
  }

  /** Removes a batch that did not fit on the disk, as if it had never been written. */
  protected withdraw(batch: Batch): void {
    this.#unflushed = this.#unflushed.filter((other) => other !== batch);
    this.#visible = this.#proven.clone();
    for (const other of this.#unflushed) this.#visible.apply(other);
  }

  heal(): void {
    this.full = false;
    this.failNextFlush = false;
    this.slowness = 1;
    this.lateness = PROMPT;
  }
}
