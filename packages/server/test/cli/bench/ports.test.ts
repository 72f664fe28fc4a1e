/** Benchmarks that run at the same time get different ports. */
import { expect, it } from "vitest";
import { freePorts } from "../../../../../bench/src/ports.js";

it("gives no ports twice, although nobody listens on them yet", async () => {
  const bases = new Set<number>();
  for (let run = 0; run < 30; run++) bases.add(await freePorts());
  expect(bases.size).toBe(30);
});
