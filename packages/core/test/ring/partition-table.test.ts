/** The guide's table of partitions says what the ring does, as nodes join one by one (I3). */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { Stamp } from "../../src/base/hlc.js";
import type { MembershipEvent } from "../../src/ring/membership-log.js";
import { foldRing, type Ring } from "../../src/ring/ring.js";
import { count } from "../counts.js";

const REPLICAS = 3;
/** The table's columns: by how many percent the fullest node may exceed the average. */
const BOUNDS = [2, 5, 10];

const page = readFileSync(new URL("../../../../docs/guide/sizing.md", import.meta.url), "utf8");
const rows = [...page.matchAll(/^\| ([\d,]+)[^|]*((?:\| [\d,]+ ){3})\|$/gm)].map(([, partitions, cells]) => ({
  partitions: Number(partitions?.replaceAll(",", "")),
  nodes: (cells?.match(/[\d,]+/g) ?? []).map((cell) => Number(cell.replaceAll(",", ""))),
}));

/** The rings of 1, 2, 3, … equal nodes in one zone. */
function* growing(partitions: number): Generator<Ring, never> {
  let ring = foldRing([], { partitions, replicas: REPLICAS });
  for (let n = 1; ; n++) {
    const placing = { instance: n, zone: "z", weight: 1 };
    const join: MembershipEvent = { kind: "joined", stamp: n as Stamp, by: 1, name: `n${n}`, ...placing };
    yield (ring = foldRing([...ring.events, join], ring.config, ring));
  }
}

/** By how many percent the fullest node exceeds the average, counting the first `places` owners of each partition. */
function excessPercent(ring: Ring, places = REPLICAS): number {
  const owners = Array.from({ length: ring.partitions }, (_, at) => ring.owners(at).slice(0, places)).flat();
  const held = new Map<string, number>();
  for (const name of owners) held.set(name, (held.get(name) ?? 0) + 1);
  return (100 * (Math.max(...held.values()) * ring.members.length - owners.length)) / owners.length;
}

test("the table has its rows", () => {
  expect(rows.map(({ partitions }) => partitions)).toEqual([64, 256, 1024, 4096]);
});

test.each(rows.filter(({ partitions }) => partitions <= count(1024, 4096)))(
  "with $partitions partitions, each number of nodes is the last before its bound is first exceeded",
  { timeout: 600_000 },
  ({ partitions, nodes }) => {
    const found: number[] = [];
    for (const ring of growing(partitions)) {
      while (excessPercent(ring) > (BOUNDS[found.length] ?? Infinity)) found.push(ring.members.length - 1);
      if (found.length === BOUNDS.length) break;
    }
    expect(found).toEqual(nodes);
  },
);

test("the figures for 50 nodes on 256 partitions are the ring's", () => {
  const rings = growing(256);
  let ring = rings.next().value;
  while (ring.members.length < 50) ring = rings.next().value;
  expect(page).toContain(`holds ${Math.round(excessPercent(ring))}% more than the average`);
  expect(page).toContain(`comes first in ${Math.round(excessPercent(ring, 1))}% more partitions`);
});
