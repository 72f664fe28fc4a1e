/** What the responses about a strongly consistent key say of its value and version. */
import { expect, it } from "vitest";
import { RegisterCluster, valueOf, versionOf } from "../consensus/register-cluster.js";

/** Leaves only the last owner of `k` running. It is not the proposer, so it cannot change its record alone. */
function leaveOneOwner(registers: RegisterCluster): string {
  const [first, second, last] = registers.owners("k");
  registers.cluster.timeline.run(100);
  for (const name of [first, second]) registers.cluster.kill(name);
  return last;
}

function readLocal(registers: RegisterCluster, name: string, key: string) {
  const { cluster } = registers;
  const got = cluster.get(name, key, { id: registers.id(key), local: true });
  const { version, needed, received } = valueOf(got);
  return { values: cluster.stateOf(got).siblings.map(({ value }) => cluster.text(value)), version, needed, received };
}

it("a local read gives this node's value and version, and does not claim a majority", () => {
  const registers = new RegisterCluster();
  const version = versionOf(registers.put("n1", "k", "v"));
  const owner = leaveOneOwner(registers);
  expect(readLocal(registers, owner, "k")).toEqual({ values: ["v"], version, needed: 1, received: 1 });
  expect(readLocal(registers, owner, "missing")).toEqual({ values: [], version: undefined, needed: 1, received: 1 });
});

it("a local read hides a value as soon as it has expired, before anything has removed it", () => {
  const registers = new RegisterCluster();
  valueOf(registers.put("n1", "k", "v", { ttlSeconds: 5 }));
  const owner = leaveOneOwner(registers);
  expect(readLocal(registers, owner, "k").values).toEqual(["v"]);
  registers.cluster.timeline.run(6_000);
  expect(readLocal(registers, owner, "k")).toMatchObject({ values: [], version: undefined });
});

it("a delete reports no value and no version, as the next read does", () => {
  const registers = new RegisterCluster();
  const written = valueOf(registers.put("n1", "k", "v"));
  expect(written).toMatchObject({ siblings: 1, version: registers.read("n2", "k")?.version });
  expect(valueOf(registers.put("n1", "k", undefined))).toMatchObject({ siblings: 0, version: undefined });
  expect(valueOf(registers.cluster.get("n2", "k", { id: registers.id("k") })).version).toBeUndefined();
});
