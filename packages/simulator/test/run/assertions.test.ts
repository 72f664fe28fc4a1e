// tier: more
/** An assertion that fails inside a simulated node is a violation of the run. */
import { broken, Starter } from "@kvorum/core";
import { afterEach, expect, it, vi } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { drawScript } from "../../src/run/script.js";
import { run } from "../../src/run/runner.js";

afterEach(() => vi.restoreAllMocks());

it("is reported with what should have been true", async () => {
  const receive = Object.getOwnPropertyDescriptor(Starter.prototype, "receive")?.value as Starter["receive"];
  let calls = 0;
  vi.spyOn(Starter.prototype, "receive").mockImplementation(function (this: Starter, envelope, link) {
    if (++calls === 1_000) broken("messages are fewer than a thousand");
    receive.call(this, envelope, link);
  });
  const { violations } = await run(drawScript(1), { primitives });
  expect(violations).toHaveLength(1);
  expect(violations[0]?.invariant).toBe("no-exception");
  expect(violations[0]?.what).toContain("messages are fewer than a thousand");
});
