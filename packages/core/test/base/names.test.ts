/** Which buckets belong to tables. */
import { expect, test } from "vitest";
import { isItemsBucket, isTableBucket, tableBucket } from "../../src/base/names.js";

const UNIQUE = "0123456789ab";

test.each([
  [tableBucket("orders", UNIQUE), true, true],
  [tableBucket(`old.${UNIQUE}`, UNIQUE), true, true],
  [`${tableBucket("orders", UNIQUE)}.stream`, true, false],
  [`${tableBucket("orders", UNIQUE)}c`, false, false],
  [`orders.${UNIQUE}`, false, false],
])("%s is of a table: %s, and holds its items: %s", (bucket, isOfTable, holdsItems) => {
  expect([isTableBucket(bucket), isItemsBucket(bucket)]).toEqual([isOfTable, holdsItems]);
});
