/** Which keys are records of transactions, and which of two transactions goes first. */
import { expect, test } from "vitest";
import { limits } from "../../src/base/limits.js";
import { isRecordId, recordIdOf } from "../../src/consensus/transactions/record-id.js";
import { isSenior, keyless } from "../../src/consensus/transactions/record.js";
import { testPrimitives } from "../primitives.js";

const begun = (firstAtMs: number, name: number) => ({ firstAtMs, name: Uint8Array.of(name) });

test("the key of a transaction's record is recognised as one", () => {
  expect(isRecordId(testPrimitives, recordIdOf(testPrimitives, Uint8Array.of(0, 9, 255)))).toBe(true);
});

test.each([
  ["it began earlier", begun(1_000, 2), begun(1_001, 1)],
  ["both began at once, and its name is first", begun(1_000, 1), begun(1_000, 2)],
  ["it began a little after a waiter that holds no key", begun(1_001, 2), keyless(begun(1_000, 1))],
  ["it holds no key, but has waited long", keyless(begun(1_000, 2)), begun(1_001 + limits.transactionCourtesyMs, 1)],
])("a transaction goes before another if %s", (_, one, other) => {
  expect([isSenior(one, other), isSenior(other, one)]).toEqual([true, false]);
});
