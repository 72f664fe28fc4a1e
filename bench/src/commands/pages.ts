/** `npm run bench -- pages`: one node, and many clients that each watch over a WebSocket of their own, as pages do. */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { text } from "@kvorum/client";
import { RawClient, systemClock } from "@kvorum/client/internal";
import { limits, type Clock } from "@kvorum/core";
import { whole } from "../arguments.js";
import { Cluster, until } from "../cluster.js";
import { exactCpuMicros, memoryOf } from "../cpu-time.js";
import { median } from "../median.js";
import { goalText, machine, markdown } from "../output.js";

/** Each watcher asks anew after five seconds without a change. */
const QUIET_MS = 10_000;
const SHARED_WRITES = 5;
const timeoutMs = 60_000;
/** Timers as in a hidden tab. Each client checks its deadlines twenty times a second, which one process cannot do for thousands. */
const clock: Clock = { ...systemClock, after: (ms, run) => systemClock.after(Math.max(ms, 1_000), run) };

const { values: flags } = parseArgs({
  options: {
    pages: { type: "string", default: "2000" },
    memory: { type: "string", default: "512mb" },
    writes: { type: "string", default: "200" },
    check: { type: "boolean" },
  },
});
const pages = whole("--pages", flags.pages);
const writes = whole("--writes", flags.writes);

const cluster = await Cluster.start(1, { flags: ["--memory", flags.memory] });
const pid = cluster.pids[0] as number;
const writer = (await cluster.connect()).bucket("pages", { codec: text() });
const emptyMb = memoryOf(pid, "VmRSS") / 2 ** 20;
/** When the watchers have heard of the last write. */
const heard: number[] = [];

const clients = await inGroups(Array.from({ length: pages }), () =>
  RawClient.connect([cluster.url()], { clock, timeoutMs }),
);
console.error(`${pages} pages are connected`);
const lines = [
  await measure("its own key", (page) => `user${page}`, writes, 1),
  await measure("the same key", () => "shared", SHARED_WRITES, pages),
];
const metrics = await (await fetch(`${cluster.url()}/metrics`)).text();
const reached = Number(/^kvorum_websocket_connections (\d+)/m.exec(metrics)?.[1]);
const goal = { what: "pages that are connected at the end", wanted: pages, reached, met: reached >= pages };
console.log(
  `${markdown(lines)}\n\n${pages} pages at one node with --memory ${flags.memory}, which took ${emptyMb.toFixed(0)} MB without them; ${machine.cpus} × ${machine.model}, Node.js ${machine.node}\n${goalText(goal)}`,
);
if (flags.check === true && !goal.met) process.exitCode = 1;

async function measure(name: string, keyOf: (page: number) => string, count: number, watchersOfKey: number) {
  const ended = new AbortController();
  await inGroups(clients, async (client, page) => {
    const scope = { bucket: "pages", key: keyOf(page), prefix: "" };
    let { cursor } = await client.watch({ ...scope, cursor: "", waitMs: 0 });
    // A failed request ends the benchmark.
    void (async () => {
      while (!ended.signal.aborted) {
        const next = await client.watch({ ...scope, cursor, waitMs: limits.watchWaitMs });
        cursor = next.cursor;
        if (next.changes.length > 0) heard.push(performance.now());
      }
    })();
  });
  const beforeMicros = exactCpuMicros([pid]);
  await sleep(QUIET_MS);
  const cpuPercent = (exactCpuMicros([pid]) - beforeMicros) / QUIET_MS / 10;
  const times: number[] = [];
  for (let write = 0; write < count; write++) {
    heard.length = 0;
    const startMs = performance.now();
    await writer.put(keyOf(write % pages), String(write).padEnd(100), { timeout: timeoutMs });
    await until("the watchers have the change", () => heard.length >= watchersOfKey);
    times.push(Math.max(...heard) - startMs);
  }
  ended.abort();
  await sleep(limits.watchWaitMs);
  return {
    "each page watches": name,
    "until the last watcher has a change, median, ms": median(times).toFixed(1),
    "slowest, ms": Math.max(...times).toFixed(1),
    "CPU without changes, %": cpuPercent.toFixed(0),
    "peak memory, MB": (memoryOf(pid, "VmHWM") / 2 ** 20).toFixed(0),
  };
}

async function inGroups<T, R>(items: readonly T[], run: (item: T, at: number) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let first = 0; first < items.length; first += 50)
    results.push(...(await Promise.all(items.slice(first, first + 50).map((item, at) => run(item, first + at)))));
  return results;
}
