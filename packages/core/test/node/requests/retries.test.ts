/**
 * A client repeats a write that was replaced in the meantime. The retry must not undo the later writes, and these need
 * not carry any data for it.
 */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { OperationMemory } from "../../../src/versions/operation-memory.js";
import { operationsOf } from "../../../src/versions/retries.js";
import type { OperationTag } from "../../../src/wire/messages.js";
import type { ConflictMode } from "../../../src/versions/key-state.js";
import { TestCluster } from "../cluster.js";

const KEY = "k";
const NOTHING: Uint8Array = new Uint8Array();

function write(cluster: TestCluster, node: string, id: string, value: string, attempt: number, context = NOTHING) {
  const command = { ...cluster.putCommand(KEY, value), context };
  const operation: OperationTag = cluster.node(node).operationOf(id, command, attempt);
  const outcome = cluster.put(node, KEY, value, { context, operation });
  if (!outcome.ok) throw new Error(outcome.failure.detail);
  return outcome.value.context;
}

/** Writes `first` through n1, and then replaces it `times` times, each time with an operation id. */
function overwritten(times: number, conflicts: ConflictMode): TestCluster {
  const cluster = TestCluster.of(3);
  cluster.node("n1").setBucketConfig("b", { conflicts }, () => {});
  cluster.timeline.run(1_000);
  let context = write(cluster, "n1", "first", "first", 1);
  for (let i = 0; i < times; i++) context = write(cluster, "n2", `later ${i}`, `later ${i}`, 1, context);
  cluster.timeline.run(limits.hintWaitMs);
  return cluster;
}

describe.each<ConflictMode>(["siblings", "lww"])("a retry of a write that was replaced since (%s)", (conflicts) => {
  it.each([1, 2, 100])("changes nothing after %i later writes, through any node", (times) => {
    const cluster = overwritten(times, conflicts);
    for (const name of ["n1", "n2", "n3"]) {
      write(cluster, name, "first", "first", 2);
      expect(cluster.values(name, KEY, { r: "all" })).toEqual([`later ${times - 1}`]);
    }
  });

  it("changes nothing through a node that has restarted and forgotten the first attempt", () => {
    const cluster = overwritten(10, conflicts);
    cluster.kill("n3");
    cluster.start("n3");
    cluster.settle();
    write(cluster, "n3", "first", "first", 2);
    expect(cluster.values("n3", KEY, { r: "all" })).toEqual(["later 9"]);
  });

  it("changes nothing while one owner is down", () => {
    const cluster = overwritten(10, conflicts);
    cluster.kill("n2");
    write(cluster, "n3", "first", "first", 2);
    expect(cluster.values("n1", KEY)).toEqual(["later 9"]);
  });
});

it.each([
  ["n1", "n3"],
  ["n3", "n1"],
])("a retry through %s is recognised although %s remembers a second attempt", (here, there) => {
  const cluster = TestCluster.of(3, 1, { hints: false, antiEntropy: false, readRepair: false });
  const others = [here, "n2"];
  for (const name of others) cluster.cut(there, name);
  for (const name of [here, there]) {
    const operation = cluster.node(name).operationOf("first", cluster.putCommand(KEY, "first"), 1);
    const first = cluster.put(name, KEY, "first", { operation, w: 1 });
    cluster.put(name, KEY, `later ${name}`, { context: first.ok ? first.value.context : NOTHING, w: 1 });
  }
  // As an answer to `recall` brings it, without the state.
  const memory = vi.spyOn(OperationMemory.prototype, "find");
  onTestFinished(() => memory.mockRestore());
  memory.mockReturnValue([...operationsOf(cluster.stateOf(cluster.get(there, KEY, { local: true })))]);
  write(cluster, here, "first", "first", 2);
  expect(cluster.values(here, KEY)).toEqual([`later ${here}`]);
});

it("an owner that remembers a replaced write does not show its other attempt, even before a repair", () => {
  const cluster = TestCluster.of(3, 1, { hints: false, antiEntropy: false, readRepair: false });
  cluster.timeline.run(limits.operationMemoryFreshMs);
  for (const name of ["n1", "n2"]) cluster.cut("n3", name);
  const operation = cluster.node("n3").operationOf("first", cluster.putCommand(KEY, "first"), 1);
  expect(cluster.put("n3", KEY, "first", { operation }).ok).toBe(false);
  let context = write(cluster, "n1", "first", "first", 2);
  for (const value of ["second", "third"]) context = write(cluster, "n1", value, value, 1, context);
  for (const name of ["n1", "n2"]) cluster.heal("n3", name);
  cluster.settle();

  expect(cluster.values("n3", KEY, { local: true })).toEqual(["first"]);
  for (const name of ["n1", "n2"]) expect(cluster.values(name, KEY, { r: "all" })).toEqual(["third"]);
});

describe("after a restart", () => {
  /** n3 holds a first attempt that the others never saw. They have replaced its second one, and then restarted. */
  function restarted(afterMs: number) {
    const cluster = TestCluster.of(3, 1, { hints: false, antiEntropy: false, readRepair: false });
    cluster.timeline.run(limits.operationMemoryFreshMs);
    for (const name of ["n1", "n2"]) cluster.cut("n3", name);
    const operation = cluster.node("n3").operationOf("first", cluster.putCommand(KEY, "first"), 1);
    expect(cluster.put("n3", KEY, "first", { operation }).ok).toBe(false);
    const context = write(cluster, "n1", "second", "second", 1, write(cluster, "n1", "first", "first", 2));
    cluster.timeline.run(afterMs);
    for (const name of ["n1", "n2"]) cluster.kill(name);
    for (const name of ["n1", "n2"]) cluster.start(name);
    cluster.timeline.run(30_000);
    const named = (): number => operationsOf(cluster.stateOf(cluster.get("n1", KEY, { local: true }))).length;
    return { cluster, named, context: write(cluster, "n1", "third", "third", 1, context) };
  }

  it("the next write names what its coordinator has forgotten, so the other attempt does not come back", () => {
    const { cluster } = restarted(0);
    for (const name of ["n1", "n2"]) cluster.heal("n3", name);
    cluster.settle();
    expect(cluster.values("n3", KEY, { r: "all" })).toEqual(["third"]);
  });

  it("only that write is larger, and only if the key was written shortly before", () => {
    const { cluster, named, context } = restarted(0);
    expect(named()).toBe(3);
    write(cluster, "n1", "fourth", "fourth", 1, context);
    expect(named()).toBe(2);
    expect(restarted(limits.operationMemoryMs).named()).toBe(2);
  });
});
