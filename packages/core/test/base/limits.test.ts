/** The limits of memory, added up: together they must fit into the 1 GiB that a member asks for in deploy/helm/values.yaml. */
import { expect, test } from "vitest";
import { limits } from "../../src/base/limits.js";

/** An operation in the memory that recognises repeated writes, with its place in the index. */
const OPERATION_BYTES = 80;
/** What may wait for one open page of the console. */
const EVENTS_BYTES = 256 * 1024;
/** The owners of a partition that are asked for each page of a list. */
const OWNERS_ASKED = 2;

test("all budgets of memory together fit into 1 GiB", () => {
  const page = limits.listLimitMax * (limits.bucketBytesMax + 1 + limits.keyBytesMax);
  const budgets = {
    peerPort: limits.peerBytesMax,
    peerWrites: limits.peerWritesBytesMax,
    unflushed: limits.unflushedBytesMax,
    http: limits.httpBytesMax,
    consoles: limits.httpEventStreamsMax * EVENTS_BYTES,
    cache: limits.storeCacheBytes,
    lists: limits.pagesAtOnceMax * OWNERS_ASKED * page,
    readRepair: limits.readRepairBytesMax,
    hints: limits.hintWaitsBytesMax,
    operations: limits.operationsRememberedMax * OPERATION_BYTES,
  };
  expect(Object.values(budgets).reduce((sum, bytes) => sum + bytes, 0)).toBeLessThan(1024 ** 3);
});
