/** Versions with a change record, and touches, are written, merged and read without decoding a state. */
import { expect, test, vi } from "vitest";
import { valued } from "../../../src/versions/key-state.js";
import { touchOf } from "../../../src/versions/touch.js";
import { TestCluster } from "../cluster.js";

test("writes that bring their record, touches, and reads of their states take the fast path", () => {
  const cluster = TestCluster.of(3);
  cluster.put("n1", "k", "first", { w: "all" });
  const touch = touchOf(valued(cluster.stateOf(cluster.get("n1", "k"))));
  const spies = [...cluster.members.keys()].map((name) => vi.spyOn(cluster.node(name).states, "decode"));
  const writes = [{ touch, ttlSeconds: 60 }, { touch }, { ttlSeconds: 60 }, {}];
  for (const [at, more] of writes.entries()) {
    const name = `n${(at % 3) + 1}`;
    const write = { w: "all", context: cluster.contextOf(name, "k"), changes: Uint8Array.of(at), ...more } as const;
    expect(cluster.put(name, "k", "next", write)).toMatchObject({ ok: true, value: { siblings: 1 } });
  }
  const got = cluster.get("n2", "k", { r: "all" });
  expect(spies.flatMap(({ mock }) => mock.calls)).toEqual([]);
  expect(cluster.stateOf(got).siblings).toMatchObject([{ changes: Uint8Array.of(3) }]);
});
