/**
 * There is always a way out of a full disk (I940 to I944). Each seed fills a simulated disk with random keys and sizes,
 * deletes in random order, and restarts in between: cleanly, by a kill at any step, or by a power cut.
 */
import { HASH_MAX, Rng, spanUnder, type Batch, type ReadOutcome, type StorageError } from "@kvorum/core";
import type { DiskFile } from "../src/disk.js";
import { SimulatedDisk, type LogOptions, type LogStorage } from "@kvorum/store";
import { describe, expect, it } from "vitest";
import { count } from "../../core/test/counts.js";
import { testPrimitives } from "../../core/test/primitives.js";
import { runFile } from "../src/format/order-manifest.js";
import { diskOptions, Ended, open, Turns } from "./crash/life.js";

const SEGMENT_BYTES = 24 * 1024;
const CAPACITY = 16 * SEGMENT_BYTES;
const SIZES: Partial<LogOptions> = {
  segmentBytes: SEGMENT_BYTES,
  segmentBytesMin: SEGMENT_BYTES / 2,
  reserveBytes: SEGMENT_BYTES,
  spaceTarget: 1.75,
  opensWhenFull: true,
};

interface Item {
  readonly key: Uint8Array;
  readonly size: number;
  /** How many entries it has in the order. */
  readonly indexes: number;
}

const addressOf = ({ key }: Item) => ({ partition: (key[0] as number) % 4, hash: testPrimitives.hash64(key), key });
const entriesOf = ({ key, indexes }: Item): Uint8Array[] =>
  Array.from({ length: indexes }, (_, space) => Uint8Array.of(space + 1, ...key));
const put = (item: Item): Batch => ({
  records: [{ ...addressOf(item), value: new Uint8Array(item.size) }],
  entries: { removed: [], added: entriesOf(item) },
});
const TOMBSTONE_BYTES = 60;
const tombstone = (item: Item): Batch => ({
  records: [{ ...addressOf(item), value: new Uint8Array(TOMBSTONE_BYTES), reserve: "tombstone" }],
});
/** The reaper writes a record once more, with a mark, before it removes it. */
const mark = (item: Item, size: number): Batch => ({
  records: [{ ...addressOf(item), value: new Uint8Array(size), reserve: "removal" }],
});
const removal = (item: Item): Batch => ({
  records: [{ ...addressOf(item), value: undefined }],
  entries: { removed: entriesOf(item), added: [] },
});

/** A store on a small disk, through any number of restarts. */
class Machine {
  disk: SimulatedDisk;
  turns: Turns;
  log: LogStorage;
  restarts = 0;

  /** `stepsMax`: each process ends within this many steps of the disk; never with 0. */
  constructor(
    readonly rng: Rng,
    public stepsMax = 0,
    readonly sizes = SIZES,
  ) {
    this.turns = new Turns(rng.fork("turns"));
    this.disk = new SimulatedDisk(diskOptions(rng, this.turns, 0));
    this.disk.capacity = CAPACITY;
    this.log = open(this.disk, this.turns, sizes);
  }

  restart(how: "killed" | "cut"): void {
    for (;;) {
      const rng = this.rng.fork(`life ${++this.restarts}`);
      this.turns = new Turns(rng);
      this.disk = this.disk[how](diskOptions(rng, this.turns, this.stepsMax && 1 + rng.below(this.stepsMax)));
      try {
        return void (this.log = open(this.disk, this.turns, this.sizes));
      } catch (error) {
        // `open` reports a disk that is too full to open in the same way as the end of its process.
        if (!(error instanceof Ended) || this.stepsMax === 0 || this.restarts > 5_000) throw error;
      }
    }
  }

  /** Repeats `work` after each end of the process. */
  surviving<T>(work: () => T): T {
    for (;;) {
      try {
        return work();
      } catch (error) {
        if (!(error instanceof Ended)) throw error;
        this.restart(this.rng.pick(["killed", "cut"]));
      }
    }
  }

  called<T>(call: (done: (result: T) => void) => void): T {
    const results: T[] = [];
    call((result) => results.push(result));
    this.turns.until(() => results.length > 0);
    return results[0] as T;
  }

  /** The batches share a group. */
  apply(...batches: Batch[]): (StorageError | undefined)[] {
    return this.surviving(() => {
      const errors: (StorageError | undefined)[] = [];
      let open = batches.length;
      batches.forEach((batch, at) => this.log.apply(batch, (error) => ((errors[at] = error), open--)));
      this.turns.until(() => open === 0);
      return errors;
    });
  }

  rest(): void {
    this.surviving(() => this.turns.all());
  }

  sizeOf(item: Item): number | string {
    const outcome = this.surviving(() => this.called<ReadOutcome>((done) => this.log.get(addressOf(item), done)));
    return outcome.kind === "found" ? outcome.value.length : outcome.kind;
  }

  /** Writes until values are refused although merging is at rest. */
  fill(draw: () => Item): Item[] {
    const held: Item[] = [];
    for (let refusals = 0; refusals < 3;) {
      const items = Array.from({ length: 1 + this.rng.below(6) }, draw);
      const errors = this.apply(...items.map(put));
      held.push(...items.filter((_, at) => errors[at] === undefined));
      refusals = errors.includes(undefined) ? 0 : refusals + 1;
      if (refusals > 0) this.rest();
    }
    return held;
  }

  /** Applies as many batches as the store takes, and returns the items of the others. */
  offer(items: readonly Item[], batchOf: (item: Item) => Batch): Item[] {
    const left = [...items];
    for (let refusals = 0; left.length > 0 && refusals < 2;) {
      const some = left.splice(0, 1 + this.rng.below(24));
      const { restarts } = this;
      const errors = this.apply(...some.map(batchOf));
      left.push(...some.filter((_, at) => errors[at] !== undefined));
      // After a restart, merging may be at work again.
      refusals = errors.includes(undefined) ? 0 : this.restarts > restarts ? 1 : refusals + 1;
      if (refusals > 0) this.rest();
    }
    return left;
  }

  /** Another program takes every free byte. */
  crowd(): void {
    this.disk.capacity = this.disk.usedBytes;
  }
}

function drawing(rng: Rng, sizes: readonly [number, number], keyBytes = 16, indexes = 1): () => Item {
  return () => ({
    key: Uint8Array.from({ length: 8 + rng.below(keyBytes) }, () => rng.below(256)),
    size: sizes[0] + rng.below(sizes[1] - sizes[0] + 1),
    indexes,
  });
}

const shuffled = <T>(rng: Rng, items: readonly T[]): T[] =>
  items
    .map((item) => ({ item, place: rng.float() }))
    .toSorted((a, b) => a.place - b.place)
    .map(({ item }) => item);

/** As the node does it: a bucket's sweep, the reaping of expired values, or deletes whose tombstones are reaped when no more fit. */
function erase(machine: Machine, items: readonly Item[], how: "sweep" | "expiry" | "deletes"): void {
  for (let left = items; left.length > 0;) {
    const undeleted = new Set(how === "deletes" ? machine.offer(left, tombstone) : []);
    let dead = left.filter((item) => !undeleted.has(item));
    const unmarked = new Set(
      how === "sweep" ? [] : machine.offer(dead, (item) => mark(item, how === "expiry" ? item.size : TOMBSTONE_BYTES)),
    );
    expect(dead.length - unmarked.size, `${how} makes progress, with ${left.length} keys left`).toBeGreaterThan(0);
    dead = dead.filter((item) => !unmarked.has(item));
    expect(machine.offer(dead, removal).length, "keys whose removal is refused").toBe(0);
    left = [...undeleted, ...unmarked];
  }
}

function playSeed(seed: number): number {
  const rng = new Rng(seed);
  const sizes = rng.pick([
    [0, 8],
    [0, 200],
    [500, 2_000],
    [0, 9_000],
  ] as const);
  const draw = drawing(rng.fork("items"), sizes, rng.pick([8, 40, 100]), rng.pick([0, 1, 1, 4]));
  const machine = new Machine(rng.fork("machine"));
  const held = shuffled(rng, machine.fill(draw));
  const { diskBytes, order } = machine.log.stats();
  expect(diskBytes + order.diskBytes).toBeGreaterThan(CAPACITY * 0.4);
  const kept = held.splice(0, Math.floor(held.length * rng.pick([0, 0.1, 0.5])));

  machine.rest();
  if (rng.chance(0.3)) machine.crowd();
  machine.stepsMax = rng.pick([0, 300, 2_000]);
  machine.restart("killed");
  erase(machine, held, (["sweep", "expiry", "deletes"] as const)[seed % 3] as "sweep");

  machine.stepsMax = 0;
  machine.restart("cut");
  machine.rest();
  expect(machine.log.stats().keys).toBe(kept.length);
  for (const item of kept) expect(machine.sizeOf(item)).toBe(item.size);
  const entries = machine.called<readonly Uint8Array[] | undefined>((done) =>
    machine.log.range(spanUnder(new Uint8Array()), Infinity, done),
  );
  expect(entries?.length).toBe(kept.flatMap(entriesOf).length);
  const bytesOf = (items: readonly Item[]): number => items.reduce((sum, { size }) => sum + size + 200, 0);
  expect(bytesOf(machine.fill(draw)), "what fits again").toBeGreaterThan(bytesOf(held) * 0.6);
  return machine.restarts;
}

describe("a full disk", () => {
  it("I940, I941: gives its space back after deletes in any order, with any sizes, through crashes", () => {
    const first = Number(process.env["KVORUM_SEED"] ?? 1);
    const seeds = Number(process.env["KVORUM_SEEDS"] ?? count(6, 1_000));
    let restarts = 0;
    // In seed 31, a merge begins while a group of marks waits for the reserve file. In 418, a start must repeat a large group after a crash in a merge.
    for (const seed of [31, 418, ...Array.from({ length: seeds }, (_, at) => first + at)]) {
      try {
        restarts += playSeed(seed);
      } catch (error) {
        throw new Error(`KVORUM_SEED=${seed}: ${(error as Error).message}`, { cause: error });
      }
    }
    expect(restarts).toBeGreaterThan(seeds * 3);
  }, 3_600_000);

  it("I943: refuses a value alone, and takes the delete of the same flush", () => {
    const rng = new Rng(1);
    const machine = new Machine(rng);
    const draw = drawing(rng, [500, 500]);
    const [first] = machine.fill(draw) as [Item];
    const fact = { meta: [{ name: "fact", value: Uint8Array.of(1) }] };
    expect(machine.apply(put(draw()), tombstone(first), put(draw()), fact)).toEqual([
      "full",
      undefined,
      "full",
      undefined,
    ]);
    expect(machine.log.hasRoom(0)).toBe(false);
    machine.disk.capacity *= 2;
    expect([machine.log.hasRoom(0), ...machine.apply(put(draw()))]).toEqual([true, undefined]);
  });

  it("I942: that another program fills again after each kill has room for starts, and keeps it from values", () => {
    const rng = new Rng(2);
    const machine = new Machine(rng);
    const draw = drawing(rng, [500, 500]);
    const items = Array.from({ length: 30 }, draw);
    for (const item of items) machine.apply(put(item));
    machine.rest();
    for (let round = 0; round < 5; round++) {
      machine.crowd();
      expect(machine.apply(put(draw()))).toEqual(["full"]);
      machine.restart("killed");
      expect(machine.apply({ meta: [{ name: "boot", value: Uint8Array.of(round) }], reserve: "start" })).toEqual([
        undefined,
      ]);
    }
    for (const item of items) expect(machine.sizeOf(item)).toBe(500);
  });

  it.each([0, 40, 200, 900, 1_500])(
    "I944: with %i free bytes and no reserve opens for reads, and takes writes when there is space",
    (free) => {
      const rng = new Rng(3);
      const machine = new Machine(rng);
      const draw = drawing(rng, [500, 500]);
      const items = Array.from({ length: 60 }, draw);
      for (const item of items) machine.apply(put(item));
      machine.rest();
      const expectAll = (): void => {
        for (const item of items) expect(machine.sizeOf(item)).toBe(500);
        const entries = machine.called<readonly Uint8Array[] | undefined>((done) =>
          machine.log.range(spanUnder(new Uint8Array()), Infinity, done),
        );
        expect(entries).toHaveLength(items.length);
      };
      machine.called((done) => machine.disk.remove("RESERVE", done));
      machine.disk.capacity = machine.disk.usedBytes + free;
      for (const how of ["killed", "cut", "killed"] as const) {
        machine.restart(how);
        expectAll();
        expect([machine.log.hasRoom(0), ...machine.apply(put(draw()), {})]).toEqual([false, "full", undefined]);
        if (how === "cut") machine.called<void>((done) => machine.log.close(done));
      }
      machine.disk.capacity = CAPACITY;
      machine.rest();
      machine.log.hasRoom(0);
      machine.rest();
      items.push(draw());
      expect(machine.apply(put(items.at(-1) as Item))).toEqual([undefined]);
      machine.restart("cut");
      expectAll();
    },
  );

  it("I944: that an unfinished run of the order has filled takes the first write after the start", () => {
    const rng = new Rng(6);
    const machine = new Machine(rng);
    const draw = drawing(rng, [500, 500]);
    for (let n = 0; n < 30; n++) machine.apply(put(draw()));
    machine.rest();
    machine.called((done) => machine.disk.remove("RESERVE", done));
    const run = machine.called((done) => machine.disk.create(runFile(999), done)) as DiskFile;
    machine.called((done) => run.append(new Uint8Array(CAPACITY - machine.disk.usedBytes), done));
    expect(machine.disk.freeBytesNow()).toBe(0);
    machine.restart("killed");
    expect(machine.apply({ meta: [{ name: "boot", value: Uint8Array.of(1) }], reserve: "start" })).toEqual([undefined]);
  });

  it("gives up the damaged segments that were kept for examination", () => {
    const rng = new Rng(4);
    const machine = new Machine(rng);
    const draw = drawing(rng, [500, 500]);
    const held = machine.fill(draw);
    // Each of the first segments gets a damaged record, which a scan finds.
    for (const item of held.filter((_, at) => at % 20 === 0)) {
      const { file, at, length } = machine.log.placeOf(addressOf(item)) as { file: string; at: number; length: number };
      machine.disk.bytes(file)?.fill(7, at + length - 100, at + length - 90);
    }
    machine.restart("killed");
    for (let partition = 0; partition < 4; partition++)
      machine.called((done) => machine.log.scan(partition, 0n, HASH_MAX, () => true, done));
    expect(machine.log.stats().damagedRecords).toBeGreaterThan(0);
    erase(machine, shuffled(rng, held), "sweep");
    expect(machine.fill(draw).length).toBeGreaterThan(held.length * 0.9);
    expect(machine.disk.names.filter((name) => name.endsWith(".bad"))).toEqual([]);
  });
});

it("a value above the size that an entry of the index can name counts as live with all its bytes", () => {
  const machine = new Machine(new Rng(5), 0, { segmentBytes: 1024 * 1024, segmentBytesMin: 1024 * 1024 });
  machine.disk.capacity = Infinity;
  const draw = drawing(machine.rng, [3_000_000, 3_000_000]);
  const items = [draw(), draw()];
  for (const item of items) machine.apply(put(item));
  expect(machine.log.stats().liveBytes).toBeGreaterThan(6_000_000);
  machine.restart("killed");
  expect(machine.log.stats().liveBytes).toBeGreaterThan(6_000_000);
  machine.apply(...items.map(removal));
  expect(machine.log.stats().liveBytes).toBe(0);
});
