/**
 * `npm run bench -- profile [BUILT_CHECKOUT]`: where the microseconds of one GET and one PUT go, on three nodes together. The processor time is measured
 * without a profiler. Then V8's profiler tells how that of the main threads divides among the folders of the source.
 */
import { readFileSync, rmSync } from "node:fs";
import type { Profiler } from "node:inspector";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type * as Client from "@kvorum/client";
import { BENCH_BUCKET } from "../../../packages/server/dist/cli/bench/cluster-setup.js";
import { Cluster, until } from "../cluster.js";
import { cpuMicros } from "../cpu-time.js";
import { repeat } from "../measure.js";
import { markdown } from "../output.js";

const KEYS = 10_000;
const COUNTS = { PUT: 50_000, GET: 200_000 };
/** The first pattern that matches a function's file or name counts. */
const PARTS = {
  "core/node": /core\/dist\/node\//,
  "core/versions": /core\/dist\/versions\//,
  "rest of core": /core\/dist\//,
  store: /store\/dist\//,
  hashing: /wasm|crypto|primitives|^(oneShotDigest|Hash|digest|update)$/,
  "connections, metrics": /(server|client)\/dist\//,
  "garbage collection": /garbage/,
  "Node.js, system calls": /^/,
};

const checkout = resolve(process.argv[2] ?? fileURLToPath(new URL("../../..", import.meta.url)));
process.env["PROFILED"] = checkout;
const { bytes, connect } = (await import(resolve(checkout, "packages/client/dist/index.js"))) as typeof Client;
const cluster = await Cluster.start(3, { program: fileURLToPath(new URL("profiled-node.js", import.meta.url)) });
const { pids } = cluster;
const bucket = (await connect(cluster.seeds)).bucket(BENCH_BUCKET, { codec: bytes() });
const value = Buffer.alloc(1_024, "v");
const ofAll = (): number => cpuMicros(pids) ?? NaN;
const ofMainThreads = (): number => cpuMicros(pids.map((pid) => `${pid}/task/${pid}`)) ?? NaN;
const toggleProfilers = (): void => pids.forEach((pid) => process.kill(pid, "SIGWINCH"));

const table: Record<string, Record<string, string>> = {};
for (const [method, count] of Object.entries(COUNTS)) {
  const load = (): Promise<void> =>
    repeat(count, (at) => (method === "GET" ? bucket.get(`k${at % KEYS}`) : bucket.put(`k${at % KEYS}`, value)));
  const note = (part: string, micros: number): string =>
    ((table[part] ??= { part })[`${method}, µs`] = (micros / count).toFixed(1));
  await load();
  const [allBefore, mainBefore] = [ofAll(), ofMainThreads()];
  await load();
  const [all, main] = [ofAll() - allBefore, ofMainThreads() - mainBefore];
  toggleProfilers();
  await load();
  toggleProfilers();
  const samples = await samplesByPart();
  const total = [...samples.values()].reduce((sum, each) => sum + each);
  for (const [part, each] of samples) note(part, (main * each) / total);
  note("other threads", all - main);
  note("all", all);
}
console.log(markdown(Object.values(table)));

/** In the profiles of all nodes together. */
async function samplesByPart(): Promise<ReadonlyMap<string, number>> {
  const samples = new Map(Object.keys(PARTS).map((part) => [part, 0]));
  for (const file of cluster.names.map((name) => `${cluster.dataOf(name)}.profile`)) {
    const { nodes } = JSON.parse(await until(file, () => readFileSync(file, "utf8"))) as Profiler.Profile;
    for (const { callFrame, hitCount = 0 } of nodes) {
      if (callFrame.functionName === "(idle)") continue;
      const [part = ""] =
        Object.entries(PARTS).find(([, pattern]) => pattern.test(callFrame.url || callFrame.functionName)) ?? [];
      samples.set(part, (samples.get(part) ?? 0) + hitCount);
    }
    rmSync(file);
  }
  return samples;
}
