/** A request of the inbox that fails after it has changed an item does not say that it had no effect. */
import { fail } from "@kvorum/core";
import { afterEach, expect, test, vi } from "vitest";
import { applyRule, undoRule } from "../../src/conflicts/bulk.js";
import { showConflict } from "../../src/conflicts/inbox.js";
import { type KeyWrite, NodeKeys } from "../../src/conflicts/node-keys.js";
import { undo } from "../../src/conflicts/undo.js";
import { NodeFailure } from "../../src/base/node-failure.js";
import { virtualInbox } from "./virtual-inbox.js";
import { N, S } from "../dynamodb/virtual-tables.js";

const RULE = {
  rule: "newest",
  previewed: undefined,
  bucket: undefined,
  ageMs: 0,
  limit: 10,
  cursor: undefined,
  dryRun: false,
  batch: undefined,
  by: undefined,
} as const;

afterEach(() => void vi.restoreAllMocks());

async function inConflict() {
  const inbox = virtualInbox();
  const { tables, cluster, keys, name } = inbox;
  for (const other of ["n2", "n3"]) cluster.cut("n1", other);
  for (const [n, at] of ["n1", "n2"].entries())
    await tables.call("PutItem", { TableName: "carts", Item: { pk: S("a"), n: N(n) } }, { at });
  for (const other of ["n2", "n3"]) cluster.heal("n1", other);
  cluster.timeline.run(20_000);
  return {
    ...inbox,
    shown: () => tables.wait(showConflict(keys, name)),
    problemOf: (request: Promise<unknown>) => tables.wait(request.catch((error: NodeFailure) => error.problem)),
  };
}

/** The writes for which `isRefused` is true are refused as by a node that is overloaded. */
function refuse(isRefused: (write: KeyWrite, key: string) => boolean): void {
  vi.restoreAllMocks();
  const write = Reflect.get(NodeKeys.prototype, "write");
  vi.spyOn(NodeKeys.prototype, "write").mockImplementation(function (this: NodeKeys, name, what) {
    if (!isRefused(what, name.key)) return write.call(this, name, what);
    return Promise.reject(new NodeFailure(fail("overloaded", "too busy").failure));
  });
}

test("a rule that cannot store which items it has resolved", async () => {
  const { keys, shown, problemOf } = await inConflict();
  refuse((_, key) => key.startsWith("batch/"));
  const problem = await problemOf(applyRule(keys, RULE));
  expect((await shown()).story.versions).toHaveLength(1);
  expect(problem).toMatchObject({ effect: "unknown", detail: expect.stringContaining("has resolved 1 of") });
});

test.each([
  ["that has lost its answer", 2],
  ["that release 0.2 has left half done", 1],
])("an undo %s can be sent again", async (_, restored) => {
  const { tables, keys, name, shown, problemOf } = await inConflict();
  await tables.wait(applyRule(keys, RULE));
  const id = (await shown()).resolutions[0]?.id as string;
  vi.spyOn(NodeKeys.prototype, "writeSiblings").mockImplementationOnce(async (_name, write, call) => {
    const operation = restored === 2 ? call.operation : "a put";
    await keys.writeSiblings(name, { ...write, versions: write.versions.slice(0, restored) }, { ...call, operation });
    throw new NodeFailure(fail("quorum-not-met", "cut off", "unknown").failure);
  });
  expect(await problemOf(undo(keys, name, id, undefined))).toMatchObject({ effect: "unknown" });
  expect((await shown()).story.versions).toHaveLength(restored);
  expect(await tables.wait(undo(keys, name, id, undefined))).toBe(2);
  expect((await shown()).story.versions).toHaveLength(2);
});

test("the undo of a rule that has restored the items, and cannot write the history", async () => {
  const { tables, keys, shown, problemOf } = await inConflict();
  const { batch } = await tables.wait(applyRule(keys, RULE));
  refuse((_, key) => key === "history");
  const problem = await problemOf(undoRule(keys, batch as string, { page: 0, by: undefined }));
  expect((await shown()).story.versions).toHaveLength(2);
  expect(problem).toMatchObject({ effect: "unknown" });
});

test.each([true, false])("the undo of a rule whose write had an unknown effect (applied: %s)", async (isApplied) => {
  const { tables, keys, shown } = await inConflict();
  const write = Reflect.get(NodeKeys.prototype, "write");
  vi.spyOn(NodeKeys.prototype, "write").mockImplementation(async function (this: NodeKeys, name, what) {
    if (what.operation?.startsWith("resolve ") !== true) return await write.call(this, name, what);
    if (isApplied) await write.call(this, name, what);
    throw new NodeFailure(fail("quorum-not-met", "too few answered", "unknown").failure);
  });
  const { batch, results } = await tables.wait(applyRule(keys, RULE));
  expect(results).toMatchObject([{ outcome: "failed" }]);
  expect((await shown()).story.versions).toHaveLength(isApplied ? 1 : 2);
  const { undone } = await tables.wait(undoRule(keys, batch as string, { page: 0, by: undefined }));
  expect(undone).toBe(isApplied ? 1 : 0);
  expect((await shown()).story.versions).toHaveLength(2);
});
