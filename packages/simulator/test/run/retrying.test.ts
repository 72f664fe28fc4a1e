// tier: more
/** The workloads that retry late are repeatable. Ordinary seeds run them under faults. */
import { expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { run } from "../../src/run/runner.js";
import { smallRetrying } from "../../src/run/small-retrying.js";

it("a run through the DynamoDB API is the same when it is run again", async () => {
  const script = smallRetrying(1, "table-changes");
  const first = await run(script, { primitives });
  expect(first.violations).toEqual([]);
  expect(first.sometimes).toHaveProperty(["a call of an SDK was retried after all members had restarted"]);
  expect(await run(script, { primitives })).toEqual(first);
});
