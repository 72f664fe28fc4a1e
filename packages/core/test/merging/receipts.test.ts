/** The receipts by which a counter recognises an increment that it has counted already. */
import { expect, it } from "vitest";
import { sharedLimits } from "../../src/base/limits.js";
import { hasName, joined, NO_RECEIPTS, thinReceipts, withReceipt } from "../../src/merging/record/receipts.js";
import { boundOf, leafOf } from "../../src/merging/record/record.js";
import { dotAt } from "../versions/support.js";

const nameOf = (n: number): Uint8Array => new Uint8Array(BigUint64Array.of(BigInt(n)).buffer);
const receiptsOf = (length: number): Uint8Array =>
  joined(Array.from({ length }, (_, n) => withReceipt(NO_RECEIPTS, nameOf(n), n + 1, 1)));

it("name the increments that were counted, and no others", () => {
  expect([0, 2, 3, 2 ** 56].map((n) => hasName(receiptsOf(3), nameOf(n)))).toEqual([true, true, false, false]);
});

it("are cut to their limit in the middle, if too many are not settled", () => {
  const length = 15_000;
  const total = { dot: dotAt(1, length), from: 1, sum: length, stamp: 1, receipts: receiptsOf(length) };
  expect(total.receipts.length).toBeGreaterThan(sharedLimits.receiptsBytesMax);
  thinReceipts(leafOf({ ...boundOf([], [], 1), tally: { base: [], totals: [total] } }), undefined);
  expect(total.receipts.length).toBeLessThanOrEqual(sharedLimits.receiptsBytesMax);
  expect(total.receipts.length).toBeGreaterThan(sharedLimits.receiptsBytesMax / 2);
  expect([0, length / 2, length - 1].map((n) => hasName(total.receipts, nameOf(n)))).toEqual([true, false, true]);
});
