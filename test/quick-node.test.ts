// tier: short
/** The other tests' nodes do start from the code cache: V8 silently rejects one that does not fit, and the tests would only be slower. */
import { expect, it } from "vitest";
import { isLong } from "../packages/core/test/counts.js";
import { kvorum } from "./support/program.js";

it.skipIf(isLong)("V8 accepts the code cache with the flags of a node", async () => {
  const { code, stderr } = await kvorum(["start", "--help"], { env: { NODE_DEBUG: "quick-node" } });
  expect([code, stderr]).toEqual([0, expect.stringContaining("cache rejected: false")]);
});
