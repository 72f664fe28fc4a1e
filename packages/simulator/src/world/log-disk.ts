/**
 * A member's disk as files, for the real log engine. A power cut leaves torn sectors and missing names, and the log must recover from them. The
 * images in the base class are only for checkers: what was durable, and what a read would find. They leave the order out, which checkers read from the files.
 */
import { HASH_MAX, Image, spanUnder, type Batch, type Primitives, type RecordKey, type Rng } from "@kvorum/core";
import {
  factPlaceOf,
  openLog,
  placeOf,
  run,
  SimulatedDisk,
  type FactPlace,
  type LogOptions,
  type LogStorage,
  type SimulatedDiskOptions,
} from "@kvorum/store";
import { Disk, type DiskCopy, type OrderDamage } from "./disk.js";

/** Small, so that segments rotate and merge within a run. */
const SIZES = {
  segmentBytes: 16 * 1024,
  segmentBytesMin: 4 * 1024,
  cacheBytes: 0,
  orderBytes: 8 * 1024,
  spaceTarget: 1.5,
} as const;
const RESERVE_BYTES = 4 * 1024;
const KEPT_VALUE_BYTES = 1;
const ORDER_MANIFEST = "ORDER";

export class LogDisk extends Disk {
  #files: SimulatedDisk;
  /** While a process runs: its log. Its index tells where records lie now. */
  #running: LogStorage | undefined;
  readonly #salt: bigint;

  constructor(
    rng: Rng,
    readonly primitives: Primitives,
    readonly options: Partial<LogOptions> = {},
  ) {
    super(rng);
    this.#salt = BigInt(rng.u32());
    this.#files = new SimulatedDisk(this.#atOnce());
  }

  /** The files of the running process, or of the last one. */
  get files(): SimulatedDisk {
    return this.#files;
  }

  get running(): LogStorage | undefined {
    return this.#running;
  }

  /** Returns the files for a new process. */
  begin(options: SimulatedDiskOptions): SimulatedDisk {
    this.#files = this.#files.killed(options);
    return this.#files;
  }

  logOptions(disk: SimulatedDisk, turns: Pick<LogOptions, "defer" | "pace">): LogOptions {
    // With a reserve, a full disk refuses a value at once. Without one, it undoes the value's group.
    const reserveBytes = this.#salt % 2n === 0n ? 0 : RESERVE_BYTES;
    return {
      ...SIZES,
      reserveBytes,
      ...this.options,
      ...turns,
      disk,
      primitives: this.primitives,
      salt: () => this.#salt,
    };
  }

  /** The log has been opened. What it has found is durable from now on. */
  opened(log: LogStorage): void {
    this.#running = log;
    const content = this.#content();
    this.restate(content, content.clone());
  }

  closed(): void {
    this.#running = undefined;
  }

  /** Passes requested faults on to the files, at a step where they apply. */
  aim(step: string): void {
    this.#files.capacity = this.full ? this.#files.usedBytes : Number.POSITIVE_INFINITY;
    if (!this.failNextFlush || !step.startsWith("flush") || !step.endsWith(".log")) return;
    this.failNextFlush = false;
    this.#files.failNextFlush = true;
  }

  refused(batch: Batch): void {
    this.withdraw(batch);
  }

  override lose(): boolean {
    this.#running = undefined;
    this.#files = this.#files.cut(this.#atOnce());
    const content = this.#content();
    this.restate(content, content.clone());
    return false;
  }

  override loseHeld(): void {
    this.#running = undefined;
    this.#files = this.#files.killed(this.#atOnce());
    this.restate(this.proven.clone(), this.#content());
  }

  override wipe(): void {
    this.#running = undefined;
    super.wipe();
    this.#files = new SimulatedDisk(this.#atOnce());
  }

  override copy(): DiskCopy {
    return { ...super.copy(), files: this.#files.copy(this.#atOnce()) };
  }

  override putBack({ files }: DiskCopy): void {
    if (files === undefined) return;
    this.#files = files.copy(this.#atOnce());
    const content = this.#content();
    this.restate(content, content.clone());
  }

  /** Flips a bit of the record, wherever it lies in its segment. */
  override damage(key: RecordKey): boolean {
    const record = this.proven.record(key);
    if (record === undefined || record.value !== this.visible.get(key)) return false;
    const { primitives } = this;
    let place = this.#running?.placeOf(key);
    if (this.#running === undefined) {
      run(placeOf(this.#files.copy(this.#atOnce()), primitives, key), (found) => (place = found));
    }
    if (place === undefined || !this.#flipIn(place.file, place.at, place.length)) return false;
    // Cut the record short in the images, so that checkers see it as damaged.
    const write: Batch = { records: [{ ...record, value: record.value.slice(0, KEPT_VALUE_BYTES) }] };
    this.proven.apply(write);
    this.visible.apply(write);
    return true;
  }

  /**
   * Flips a bit in the fact's record and one in the index file that repeats it, since either is repaired from the other. Not possible while a process
   * runs, because it has its facts in memory.
   */
  override damageFact(name: string): boolean {
    if (this.#running !== undefined) return false;
    let place: FactPlace | undefined;
    run(factPlaceOf(this.#files.copy(this.#atOnce()), this.primitives, name), (found) => (place = found));
    if (place === undefined || !this.#flipIn(place.record.file, place.record.at, place.record.length)) return false;
    const index = this.#files.bytes(place.index);
    if (index !== undefined) this.#flipIn(place.index, 0, index.length);
    const content = this.#content();
    this.restate(content, content.clone());
    return true;
  }

  override damageOrder(how: OrderDamage): boolean {
    const files = this.#files;
    const runs = files.names.filter((name) => name.endsWith(".run"));
    if (runs.length === 0) return false;
    if (how === "run-flipped" || how === "manifest-flipped") {
      const name = how === "run-flipped" ? this.rng.pick(runs) : ORDER_MANIFEST;
      const length = files.bytes(name)?.length ?? 0;
      return length > 0 && this.#flipIn(name, 0, length);
    }
    const all = this.rng.chance(0.5) ? runs : [...runs, ORDER_MANIFEST];
    for (const name of how === "run-missing" ? [this.rng.pick(runs)] : all) files.remove(name, () => {});
    return true;
  }

  /** As a start after a kill would find them. The order is empty if any part of it is damaged. */
  override withOrder(): Image {
    const { log, until } = this.#openCopy();
    const image = imageOf(log, this.proven);
    let isRead = false;
    log.range(spanUnder(new Uint8Array()), Infinity, (added = []) => {
      image.apply({ entries: { removed: [], added } });
      isRead = true;
    });
    until(() => isRead);
    return image;
  }

  #flipIn(file: string, at: number, length: number): boolean {
    const bytes = this.#files.bytes(file);
    if (bytes === undefined || at + length > bytes.length) return false;
    const place = at + this.rng.below(length);
    bytes[place] = (bytes[place] as number) ^ (1 << this.rng.below(8));
    return true;
  }

  #atOnce(): SimulatedDiskOptions {
    return { rng: this.rng, answer: (answer) => answer() };
  }

  /** What a start would find. */
  #content(): Image {
    return imageOf(this.#openCopy().log, this.proven);
  }

  /** The copy answers at once, and `until` runs what it defers. */
  #openCopy(): { log: LogStorage; until: (isDone: () => boolean) => void } {
    const later: (() => void)[] = [];
    const until = (isDone: () => boolean): void => {
      while (!isDone()) {
        const task = later.shift();
        if (task === undefined) throw new Error("a copy of the log does not answer");
        task();
      }
    };
    let log: LogStorage | undefined;
    const turns = {
      defer: (task: () => void) => void later.push(task),
      pace: (_: number, __: number, go: () => void) => void later.push(go),
    };
    const files = this.#files.copy(this.#atOnce());
    // Opening needs some free space, even on a full disk.
    files.capacity = Number.POSITIVE_INFINITY;
    run(openLog({ ...this.logOptions(files, turns), reserveBytes: 0 }), (opened) => {
      if (typeof opened === "string") throw new Error(`a copy of the log does not open: ${opened}`);
      log = opened;
    });
    until(() => log !== undefined);
    return { log: log as LogStorage, until };
  }
}

/** Reads all records of a log that answers at once. For damaged records, uses their last known content. */
function imageOf(log: LogStorage, before: Image): Image {
  const image = new Image();
  const marks = new Map<string, { digest: bigint; mark: number; tag: number }[]>();
  for (let partition = 0; partition < log.partitionsUpTo; partition++) {
    const unreadable: bigint[] = [];
    log.scanIndex(
      partition,
      0n,
      HASH_MAX,
      ({ hash, ...said }) => {
        const at = `${partition}/${hash}`;
        marks.set(at, [...(marks.get(at) ?? []), said]);
        return true;
      },
      () => {},
    );
    log.scan(
      partition,
      0n,
      HASH_MAX,
      (record) => {
        const said = marks.get(`${partition}/${record.hash}`)?.shift();
        image.apply({ records: [{ ...record, ...said }] });
        return true;
      },
      ({ hashes = [] }) => unreadable.push(...hashes),
    );
    for (const hash of unreadable) {
      for (const record of before.range(partition, hash, hash)) {
        image.apply({ records: [{ ...record, value: record.value.slice(0, KEPT_VALUE_BYTES) }] });
      }
    }
  }
  log.scanMeta(
    "",
    (name, value) => image.apply({ meta: [{ name, value }] }),
    () => {},
  );
  return image;
}
