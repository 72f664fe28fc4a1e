/** A record leaves the order only while no reader can need it. */
import { expect, test } from "vitest";
import { spaces } from "../../../src/ordering/spaces.js";
import { spanUnder } from "../../../src/ordering/span.js";
import { valueOf } from "../consensus/register-cluster.js";
import { Shelf, UNREPAIRED } from "./shelf.js";

const sorts = (shelf: Shelf, by: string): unknown[] => shelf.read([by], { key: "k" }).map(({ sort }) => sort);
const listedAt = ({ cluster }: Shelf, name: string): number =>
  cluster.member(name).storage.disk.order.take(spanUnder(Uint8Array.of(spaces.item)), 1_000).length;

test("I563: a delete that is not chosen hides no item", () => {
  const shelf = new Shelf("ordered-consistent", UNREPAIRED);
  const { cluster } = shelf;
  const [proposer, voter, empty] = shelf.ownersOf("k") as [string, string, string];
  shelf.without(empty, () => shelf.write(proposer, "k", "1", "v"));
  for (const name of [voter, empty]) cluster.member(name).storage.full = true;
  expect(() => shelf.write(proposer, "k", "1", undefined)).toThrow();
  cluster.timeline.run(500);
  const seen: unknown[][] = [];
  for (const away of [voter, proposer])
    shelf.without(away, () => {
      for (const name of [voter, empty]) cluster.member(name).storage.full = false;
      seen.push(sorts(shelf, empty));
    });
  const hasReturned = seen[0]?.length === 0 && seen[1]?.length === 1;
  expect(hasReturned).toBe(false);
});

test.each(["ordered", "ordered-consistent"] as const)("an unlisted item that is written again is found: %s", (kind) => {
  for (const readDelayMs of [0, 1]) {
    const shelf = new Shelf(kind, { members: 1, readDelayMs });
    valueOf(shelf.cluster.put("n1", "", "v", { id: shelf.keyOf("k", "expired").id, ttlSeconds: 1 }));
    for (const value of ["v", undefined]) shelf.write("n1", "k", "deleted", value);
    shelf.cluster.timeline.run(1_100);
    expect(sorts(shelf, "n1")).toEqual([]);
    shelf.cluster.timeline.run(300);
    expect(listedAt(shelf, "n1")).toBe(0);
    for (const sort of ["deleted", "expired"]) shelf.write("n1", "k", sort, "again");
    expect(sorts(shelf, "n1")).toEqual(["deleted", "expired"]);
  }
});

test.each([false, true])(
  "I564: values that a wrong clock has unlisted return with the right time; restart: %s",
  (restarts) => {
    const shelf = new Shelf("ordered", { members: 1 });
    const { cluster } = shelf;
    for (let at = 0; at < 100; at++)
      valueOf(cluster.put("n1", "", "v", { id: shelf.keyOf("k", `${at}`).id, ttlSeconds: 3_600 }));
    cluster.member("n1").skewMs = 7_200_000;
    expect(sorts(shelf, "n1")).toEqual([]);
    cluster.timeline.run(10);
    expect(listedAt(shelf, "n1")).toBe(0);
    cluster.member("n1").skewMs = 0;
    if (restarts) shelf.without("n1", () => {});
    expect(sorts(shelf, "n1")).toHaveLength(100);
  },
);

test("I564: an expired item that is written again while a reader passes it stays listed", () => {
  const shelf = new Shelf("ordered", { members: 1, readDelayMs: 10 });
  const { cluster } = shelf;
  for (let afterMs = 5; afterMs < 50; afterMs += 10) {
    const { id } = shelf.keyOf("k", `${afterMs}`);
    valueOf(cluster.put("n1", "", "brief", { id, ttlSeconds: 1 }));
    cluster.timeline.run(1_100);
    shelf.begin("n1", { key: "k", prefix: `${afterMs}` }, () => {});
    cluster.timeline.run(afterMs);
    valueOf(cluster.put("n1", "", "again", { id }));
    cluster.timeline.run(100);
    const listed = listedAt(shelf, "n1");
    expect([listed, sorts(shelf, "n1")]).toEqual([(afterMs + 5) / 10, expect.arrayContaining([`${afterMs}`])]);
  }
});

test("a read passes an item that is still listed, although its record is gone", () => {
  const shelf = new Shelf("ordered", { members: 1 });
  for (const sort of ["gone", "kept"]) shelf.write("n1", "k", sort, "v");
  const { partition, hash, id } = shelf.keyOf("k", "gone");
  const { storage } = shelf.cluster.member("n1");
  shelf.cluster.wait((done) => storage.apply({ records: [{ partition, hash, key: id, value: undefined }] }, done));
  expect(listedAt(shelf, "n1")).toBe(2);
  expect(sorts(shelf, "n1")).toEqual(["kept"]);
});
