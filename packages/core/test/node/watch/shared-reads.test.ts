/** When a key counts as unreadable, so that its watchers get a reset and do not wait behind it. */
import { expect, test } from "vitest";
import { fail } from "../../../src/base/failure.js";
import { SharedReads } from "../../../src/node/watch/shared-reads.js";

test.each([
  ["quorum-not-met", true],
  ["clock-skew", true],
  ["overloaded", false],
] as const)("a key whose reads have long failed with %s is unreadable: %s", (code, isUnreadable) => {
  let nowMs = 0;
  const reads = new SharedReads({
    environment: { clock: { monotonicMs: () => nowMs } },
    moments: { next: () => nowMs },
    reader: { read: (_id, _named, done) => done(fail(code, "refused")) },
    stats: { reads: 0 },
  } as never);
  const read = () => reads.read({ mirrors: new Map() } as never, [{ name: "k", notice: {} } as never], 0, () => {});
  read();
  expect(reads.isUnreadable("k")).toBe(false);
  nowMs = 30_000;
  read();
  expect(reads.isUnreadable("k")).toBe(isUnreadable);
});
