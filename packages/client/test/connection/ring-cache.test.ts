/** The client's copy of the ring: the addresses of each partition's owners. Invalid tables are refused. */
import { describe, expect, test } from "vitest";
import { MalformedError, type RingTable } from "@kvorum/core";
import { RingCache } from "../../src/connection/ring-cache.js";

const table = (owners: number[][]): RingTable => ({
  kind: "ring-table",
  version: "3",
  members: [
    { name: "n1", address: "a:1" },
    { name: "n2", address: "b:2" },
  ],
  owners,
  valueBytesMax: 100,
});

describe("RingCache", () => {
  test("gives a partition's owners as addresses, in the order of the preference list", () => {
    const ring = new RingCache(table([[0, 1], [1, 0], [1], []]));
    expect([ring.version, ring.partitions]).toEqual(["3", 4]);
    expect([0, 1, 2, 3].map((partition) => ring.owners(partition))).toEqual([
      ["a:1", "b:2"],
      ["b:2", "a:1"],
      ["b:2"],
      [],
    ]);
  });

  test("gives no owners for a partition that does not exist", () => {
    const ring = new RingCache(table([[0], [1]]));
    expect([ring.owners(-1), ring.owners(2)]).toEqual([[], []]);
  });

  test.each([[[]], [[[0], [0], [0]]]])("refuses %j, because its length is not a power of two", (owners) => {
    expect(() => new RingCache(table(owners))).toThrow(MalformedError);
  });

  test("leaves out a member whose address is not known yet", () => {
    const members = [...table([]).members, { name: "n3", address: "" }];
    const ring = new RingCache({ ...table([[2, 0], [2]]), members });
    expect(ring.members).toEqual(["a:1", "b:2"]);
    expect([ring.owners(0), ring.owners(1)]).toEqual([["a:1"], []]);
  });

  test("refuses an owner that is not a member", () => {
    expect(() => new RingCache(table([[0], [2]]))).toThrow(MalformedError);
  });
});
