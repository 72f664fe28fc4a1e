// tier: more
/**
 * The order through kills, power cuts and full disks (I556). Each batch also stores its number as a fact, so the fact says
 * which entries the order must have.
 */
import { Rng } from "@kvorum/core";
import { SimulatedDisk, type LogStorage } from "@kvorum/store";
import { test } from "vitest";
import { count } from "../../../core/test/counts.js";
import { bytes, record, text } from "../../../server/test/storage/asking.js";
import { diskOptions, Ended, open, Turns } from "../crash/life.js";

const ENTRIES = 150;
const entryOf = (number: number) => `e${String(number).padStart(3, "0")}`;

class History {
  /** By the number of the batch. */
  readonly #states: ReadonlySet<string>[] = [new Set()];
  /** For each running read, the states that the order has had since its beginning. */
  reads = new Set<Set<ReadonlySet<string>>>();

  constructor(readonly rng: Rng) {}

  stateOf(storage: LogStorage): ReadonlySet<string> {
    let number = 0;
    storage.getMeta("batch", (fact) => (number = fact.kind === "found" ? Number(text(fact.value)) : 0));
    return this.#states[number]!;
  }

  write(storage: LogStorage): void {
    const { rng } = this;
    const neighbours = (first: number) =>
      Array.from({ length: rng.below(rng.chance(0.15) ? 80 : 6) }, (_, at) => entryOf(first + at));
    const removed = rng.chance(0.4) ? neighbours(rng.below(ENTRIES)) : [];
    const added = neighbours(rng.below(ENTRIES));
    const state = new Set([...[...this.stateOf(storage)].filter((entry) => !removed.includes(entry)), ...added]);
    const note = () => this.reads.forEach((seen) => seen.add(this.stateOf(storage)));
    const batch = {
      records: [record(0, BigInt(rng.below(6)), "k", "v".repeat(rng.below(300)))],
      entries: { removed: removed.map(bytes), added: added.map(bytes) },
      meta: [{ name: "batch", value: bytes(String(this.#states.push(state) - 1)) }],
    };
    storage.apply(batch, note);
    note();
  }

  /** A read must show what was there all the time, and nothing that never was. */
  read(storage: LogStorage, from = "e", to = "f"): void {
    const seen = new Set([this.stateOf(storage)]);
    const reverse = this.rng.chance(0.5);
    this.reads.add(seen);
    storage.range({ from: bytes(from), to: bytes(to), reverse }, Infinity, (entries) => {
      this.reads.delete(seen);
      if (storage.orderLosses > 0) throw new Error("the order is lost without damage");
      const states = [...seen];
      const found = entries!.map(text);
      const lasting = [...states[0]!].filter(
        (entry) => entry >= from && entry < to && states.every((state) => state.has(entry)),
      );
      // The process that emptied it may have ended before any read.
      if (from === "e" && found.length === 0 && lasting.length > 0) throw new Error("the order is lost without damage");
      if (!lasting.every((entry) => found.includes(entry))) throw new Error("an entry is missing");
      if (!found.every((entry) => states.some((state) => state.has(entry)))) throw new Error("an entry is too many");
    });
  }
}

function play(seed: number): void {
  const rng = new Rng(seed);
  const history = new History(rng);
  let disk = new SimulatedDisk(diskOptions(rng, new Turns(rng), 0));
  let wasFull = false;
  for (let life = 0; life < 5; life++) {
    const turns = new Turns(rng);
    const options = diskOptions(rng, turns, 1 + rng.below(rng.chance(0.2) ? 40 : 1_200));
    disk = rng.chance(0.6) ? disk.cut(options) : disk.killed(options);
    disk.capacity = Infinity;
    // A full disk may cost the order, so that segments can go.
    if (wasFull && !disk.names.includes("ORDER")) return;
    history.reads = new Set();
    try {
      const storage = open(disk, turns, { orderBytes: 1_600 });
      history.read(storage);
      turns.until(() => history.reads.size === 0);
      for (let batches = rng.below(50); batches > 0; batches--) {
        if (seed % 3 === 0 && rng.chance(0.15))
          disk.capacity = rng.chance(0.5) ? Infinity : disk.usedBytes + rng.below(600);
        wasFull ||= disk.capacity < Infinity;
        history.write(storage);
        if (rng.chance(0.5)) history.read(storage, entryOf(rng.below(60)), entryOf(ENTRIES + rng.below(60)));
        for (let left = rng.below(100); left > 0; left--) turns.turn();
      }
      let isOver = rng.chance(0.7);
      if (!isOver) storage.close(() => (isOver = true));
      turns.until(() => isOver);
    } catch (error) {
      if (!(error instanceof Ended)) throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
}

function playSeeds(seeds: number): void {
  const first = Number(process.env["KVORUM_SEED"] ?? 1);
  for (let seed = first; seed < first + seeds; seed++) play(seed);
}

test("I556: the order has the changes of exactly the batches that the log has", () => {
  playSeeds(count(60, 1_000));
});
