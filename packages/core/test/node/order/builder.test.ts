// tier: more
/** The builder gives stored records their entries once, whichever writes, kills and full disks come between (I558). */
import { expect, test } from "vitest";
import { spaces } from "../../../src/ordering/spaces.js";
import { spanUnder } from "../../../src/ordering/span.js";
import { BY_PARTS, Shelf } from "../ranges/shelf.js";

const ITEMS = 3_000;

function indexed() {
  const shelf = new Shelf("ordered", { members: 1 });
  shelf.indexes = [BY_PARTS];
  shelf.fill("k", ITEMS, "red,1");
  const { cluster } = shelf;
  const storage = () => cluster.member("n1").storage;
  const count = (space: keyof typeof spaces) =>
    storage().disk.order.take(spanUnder(Uint8Array.of(spaces[space])), Infinity).length;
  const coloured = (colour: string) => shelf.read(["n1"], { index: "parts", equal: [colour], limit: 1_000 }).length;
  const write = (at: number, value: string) => shelf.write("n1", "k", String(at).padStart(5, "0"), value);
  return { shelf, cluster, storage, count, coloured, write };
}

test("I558: a build continues after a power cut, and a later start builds nothing", () => {
  const { cluster, storage, count, coloured } = indexed();
  storage().loseOrder();
  cluster.timeline.until(() => count("item") > ITEMS / 2, 5_000, "half of the build");
  cluster.cutPower("n1");
  const kept = count("item");
  expect(kept).toBeGreaterThan(0);
  for (const unbuilt of [ITEMS - kept, 0]) {
    storage().visited = 0;
    cluster.restart("n1");
    cluster.timeline.run(500);
    expect([storage().visited, count("item"), coloured("red")]).toEqual([expect.closeTo(unbuilt, -1), ITEMS, ITEMS]);
    cluster.kill("n1");
  }
});

test("I558: writes during a build leave no entry too few or too many", () => {
  const { shelf, cluster, storage, count, coloured, write } = indexed();
  const scan = storage().scan.bind(storage());
  storage().scan = (partition, from, to, visit, done, only) =>
    scan(
      partition,
      from,
      to,
      visit,
      (result) => cluster.timeline.after(partition === shelf.keyOf("k").partition ? 200 : 0, () => done(result)),
      only,
    );
  storage().loseOrder();
  for (let at = 0; at < 200; at++) write(at, at % 2 === 0 ? "blue,1" : "red,1");
  cluster.timeline.run(3_000);
  expect([count("item"), count("index"), coloured("blue"), coloured("red")]).toEqual([ITEMS, ITEMS, 100, ITEMS - 100]);
});

test("a build waits for room on the disk", () => {
  const { cluster, storage, count, coloured } = indexed();
  storage().full = true;
  storage().loseOrder();
  cluster.timeline.run(3_000);
  storage().full = false;
  cluster.timeline.run(3_000);
  expect([count("item"), coloured("red")]).toEqual([ITEMS, ITEMS]);
});

test("an index that has missed a write is built anew, also after a kill, and a dropped one leaves nothing", () => {
  const { shelf, cluster, count, coloured, write } = indexed();
  shelf.indexes = [];
  write(0, "blue,1");
  cluster.kill("n1");
  shelf.indexes = [BY_PARTS];
  cluster.restart("n1");
  cluster.timeline.run(2_000);
  expect([count("index"), coloured("blue")]).toEqual([ITEMS, 1]);
  shelf.indexes = [];
  cluster.timeline.run(2_000);
  expect([count("index"), count("build")]).toEqual([0, 1]);
});
