/** The search for an order once gave up on this history: it took two points for one, though only one had used the read's version. */
import { expect, test } from "vitest";
import type { Call } from "../../src/check/consistent/calls.js";
import { linearizable } from "../../src/check/consistent/linearizable.js";

test.each([
  [3, 0],
  [5, 1],
])("a read of %i after four increments of unknown outcome gives %i violations", (amount, violations) => {
  const call = (name: string, action: "increment" | "get", startMs: number) =>
    ({ name, nodes: [], accesses: [{ key: "k", action }], startMs, endMs: startMs + 1 }) as const;
  const calls: Call[] = [1, 2, 3, 4].map((at) => ({
    ...call(`c${at}`, "increment", at),
    outcome: "unknown",
    told: [],
  }));
  calls.push({ ...call("read", "get", 10), outcome: "done", told: [{ version: "v", value: { amount } }] });
  expect(linearizable(calls)).toHaveLength(violations);
});
