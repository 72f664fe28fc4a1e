/** The metrics of the event loop. They are tested in a process of their own, which nothing else wakes up. */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it } from "vitest";

const PROGRAM = `
  import { stat } from "node:fs/promises";
  import { setTimeout as sleep } from "node:timers/promises";
  import { Registry } from "prom-client";
  import { addProcessMetrics } from "./src/observability/metrics/process-metrics.ts";

  const registry = new Registry();
  addProcessMetrics(registry);
  const turns = () => performance.nodeTiming.uvMetricsInfo.loopCount;
  await sleep(1);
  const before = turns();
  const sinceMs = performance.now();
  await sleep(400);
  const idleTurns = ((turns() - before) * 1000) / (performance.now() - sinceMs);
  await sleep(150);

  await stat(".");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  await sleep(150);
  const [, longest] = /^nodejs_eventloop_lag_max_seconds (.*)$/m.exec(await registry.metrics());
  console.log(JSON.stringify({ idleTurns, longestSeconds: Number(longest) }));
`;

it("a stall in a callback of I/O is reported, and an idle process wakes few times a second", async () => {
  const cwd = fileURLToPath(new URL("../..", import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", PROGRAM], { cwd });
  const { idleTurns, longestSeconds } = JSON.parse(stdout) as { idleTurns: number; longestSeconds: number };
  expect(idleTurns).toBeLessThan(40);
  expect(longestSeconds).toBeGreaterThan(0.15);
});
