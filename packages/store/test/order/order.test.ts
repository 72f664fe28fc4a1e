// tier: more
/** What the order does about damage (I557), and what its reads cost (I559). */
import { Rng } from "@kvorum/core";
import { checkStore, run, SimulatedDisk, type LogStorage } from "@kvorum/store";
import { expect, test, vi } from "vitest";
import { count as countOf } from "../../../core/test/counts.js";
import { testPrimitives } from "../../../core/test/primitives.js";
import { bytes, close, range, settled } from "../../../server/test/storage/asking.js";
import { Cursor } from "../../src/order/cursor.js";
import { opened } from "../log-on.js";

const options = { rng: new Rng(1), answer: (answer: () => void) => queueMicrotask(answer) };
const SIZES = { segmentBytes: 1024 * 1024, orderBytes: 16 * 1024 };
const entryOf = (number: number) => `e${String(number).padStart(7, "0")}`;
const entries = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => entryOf(from + at));

async function change(storage: LogStorage, how: "added" | "removed", all: readonly string[]) {
  for (let at = 0; at < all.length; at += 500)
    await settled(storage, { entries: { removed: [], added: [], [how]: all.slice(at, at + 500).map(bytes) } });
}

async function filled(count: number, sizes = SIZES) {
  const disk = new SimulatedDisk(options);
  const storage = await opened(disk, sizes);
  await change(
    storage,
    "added",
    Array.from({ length: count }, (_, at) => entryOf((at * 7_919) % count)),
  );
  await close(storage);
  return disk;
}

/** The damage that the store has not noticed. */
async function unnoticed() {
  const intact = await filled(1_500);
  const damages: Record<string, (disk: SimulatedDisk, name: string, at: number) => void> = {
    flipped: (disk, name, at) => void (disk.bytes(name)![at]! ^= 4),
    cut: (disk, name, at) => disk.shorten(name, at),
    missing: (disk, name) => disk.remove(name, () => {}),
  };
  const found: string[] = [];
  for (const name of intact.names.filter((each) => /ORDER|\.run/.test(each))) {
    for (const [kind, damage] of Object.entries(damages)) {
      for (let at = intact.bytes(name)!.length - 1; at >= 0; at -= kind === "flipped" ? 97 : Infinity) {
        const disk = intact.copy(options);
        damage(disk, name, at);
        const report = await new Promise((done) => run(checkStore(disk, testPrimitives), done));
        if (disk.names.includes("ORDER"))
          expect(report).toMatchObject({ problems: [expect.stringContaining("sorted index")] });
        const storage = await opened(disk, SIZES);
        const first = await range(storage, "e", "f");
        await change(storage, "added", ["e"]);
        await close(storage);
        const again = await range(await opened(disk, SIZES), "e", "f");
        if ((first?.length ?? 0) > 0 || again?.length !== 1) found.push(`${name} ${kind} at ${at}`);
      }
    }
  }
  return found;
}

test("I557: after damage to any of its files the order is empty, never incomplete, and works again", async () => {
  expect(await unnoticed()).toEqual([]);
});

test("I557: runs that are ahead of the log, or behind a damaged part of it, are discarded", async () => {
  const disk = new SimulatedDisk(options);
  const storage = await opened(disk, SIZES);
  await change(storage, "added", ["e1"]);
  const { length } = disk.bytes("00000001.log")!;
  await change(storage, "added", ["e2"]);
  await change(storage, "added", ["e3"]);
  const intact = disk.copy(options);
  const behind = disk.copy(options);
  behind.bytes("00000001.log")![length + 66]! ^= 1;
  await close(storage);
  disk.remove("00000001.idx", () => {});
  disk.shorten("00000001.log", length);
  const found = await Promise.all(
    [intact, behind, disk].map(async (each) => range(await opened(each, SIZES), "e", "f")),
  );
  expect(found).toEqual([["e1", "e2", "e3"], [], []]);
});

test("I557: a kill after the order was emptied does not bring its last batch back", async () => {
  const disk = await filled(1_500);
  const storage = await opened(disk, SIZES);
  await change(storage, "added", ["e: all is built"]);
  await new Promise((done) => setImmediate(() => setImmediate(done)));
  for (const name of disk.names) if (name.endsWith(".run")) disk.bytes(name)!.fill(0);
  expect(await range(storage, "e", "f")).toBeUndefined();
  while (disk.names.some((name) => name.endsWith(".run"))) await new Promise((done) => setImmediate(done));
  expect(await range(await opened(disk.killed(options), SIZES), "e", "f")).toEqual([]);
});

test("I557: a kill keeps a new entry after a merge has deleted the batch of the last one", async () => {
  const disk = new SimulatedDisk(options);
  const start = (on = disk) => opened(on, { orderBytes: SIZES.orderBytes });
  const first = await start();
  await change(first, "added", ["e1"]);
  await close(first);
  await close(await start());
  await change(await start(), "added", ["e2"]);
  expect(await range(await start(disk.killed(options)), "e", "f")).toEqual(["e1", "e2"]);
});

test("I559: a start and a page read a few blocks, with few runs and bounded memory", async () => {
  const sizes = { ...SIZES, orderBytes: 256 * 1024 };
  const disk = await filled(200_000, sizes);
  const { bytesRead } = disk;
  const storage = await opened(disk, sizes);
  expect(await range(storage, entryOf(5_000), "f", 100)).toEqual(entries(5_000, 5_100));
  expect(disk.bytesRead - bytesRead).toBeLessThan(64 * 1024);
  expect((await range(storage, "e", "f"))?.length).toBe(200_000);
  expect(storage.stats().order.runs).toBeLessThan(10);
  expect(storage.stats().order.memoryBytes).toBeLessThan(sizes.orderBytes);
});

test.each([false, true])(
  "I559: a queue's reader passes each removed entry only a few times: reverse %s",
  async (reverse) => {
    const disk = await filled(40_000);
    const storage = await opened(disk, SIZES);
    const queue = reverse ? entries(0, 40_000).reverse() : entries(0, 40_000);
    const [gone] = queue.slice(4_000);
    await change(storage, "removed", queue.splice(0, 8_000));
    const take = async () => {
      const { bytesRead } = disk;
      const first = (await range(storage, "e", "f", 1, reverse))!;
      const cost = disk.bytesRead - bytesRead;
      expect(first).toEqual([queue.shift()]);
      await change(storage, "removed", first);
      return cost;
    };
    const firstCost = await take();
    await change(storage, "added", [gone!]);
    queue.unshift(gone!);
    for (let round = 0; round < 100; round++) expect(await take()).toBeLessThan(firstCost / 5);
  },
);

test("I1108: each read of a steady queue passes a few removals, however many there are", async () => {
  const storage = await opened(new SimulatedDisk(options), { ...SIZES, orderBytes: 256 * 1024 });
  await change(storage, "added", entries(0, 10));
  const step = vi.spyOn(Cursor.prototype, "step");
  const passed: number[] = [];
  for (let first = 0; first < countOf(2_000, 20_000); first++) {
    step.mockClear();
    expect(await range(storage, "e", "f", 1)).toEqual([entryOf(first)]);
    passed.push(step.mock.calls.length);
    await settled(storage, { entries: { removed: [bytes(entryOf(first))], added: [bytes(entryOf(first + 10))] } });
  }
  step.mockRestore();
  // A merge of runs uses a cursor too, and may fall into a read.
  expect(passed.filter((steps) => steps > 40).length).toBeLessThan(passed.length / 100);
  expect(Math.max(...passed.slice(-100))).toBeGreaterThan(8);
});

test("removed entries give their space back", async () => {
  const storage = await opened(await filled(20_000), SIZES);
  const { diskBytes } = storage.stats().order;
  await change(storage, "removed", entries(0, 20_000));
  await close(storage);
  expect(storage.stats().order.diskBytes).toBeLessThan(diskBytes / 4);
});
