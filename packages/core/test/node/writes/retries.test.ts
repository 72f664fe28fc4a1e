/**
 * A client repeats a write that was replaced in the meantime. The retry must not undo the later writes, and these need
 * not carry any data for it.
 */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { Volume } from "../../../src/receipts/volume.js";
import { encodePast } from "../../../src/versions/past-operation.js";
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

  it("changes nothing after all owners have lost their power", () => {
    const cluster = overwritten(10, conflicts);
    for (const name of ["n1", "n2", "n3"]) cluster.cutPower(name);
    for (const name of ["n1", "n2", "n3"]) cluster.start(name);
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
  // As a search brings it, without the state.
  const journal = vi.spyOn(Volume.prototype, "atHand");
  onTestFinished(() => journal.mockRestore());
  journal.mockReturnValue([encodePast(operationsOf(cluster.stateOf(cluster.get(there, KEY, { local: true }))))]);
  write(cluster, here, "first", "first", 2);
  expect(cluster.values(here, KEY)).toEqual([`later ${here}`]);
});

it("an owner that remembers a replaced write does not show its other attempt, even before a repair", () => {
  const cluster = TestCluster.of(3, 1, { hints: false, antiEntropy: false, readRepair: false });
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
