#!/usr/bin/env node
/**
 * Where the microseconds of one GET and one PUT go, on three nodes together. The processor time is measured without a profiler. Then V8's profiler tells how that of the
 * main threads divides among the folders of the source. Usage: node bench/profile.mjs [BUILT_CHECKOUT]
 */
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { cpuMicros } from "./dist/cpu-time.js";
import { startCluster } from "./local-cluster.mjs";
import { repeat, value } from "./repeat.mjs";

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

/** This file, started like `kvorum start`, is a node from unbundled modules. One signal starts its profiler, and the next one saves the profile. */
async function runNode() {
  const file = `${process.argv[process.argv.indexOf("--data") + 1]}.profile`;
  const session = new Session();
  session.connect();
  await session.post("Profiler.enable");
  let isOn = false;
  const toggle = async () => {
    isOn = !isOn;
    const { profile } = await session.post(isOn ? "Profiler.start" : "Profiler.stop");
    if (profile === undefined) return;
    writeFileSync(`${file}.new`, JSON.stringify(profile));
    renameSync(`${file}.new`, file);
  };
  process.on("SIGWINCH", () => void toggle());
  const { main } = await import(join(process.env.PROFILED, "packages/server/dist/cli/main.js"));
  await main(process.argv);
}

/** The number of samples of each part, in the profiles of all nodes. */
async function samplesIn(folder) {
  const samples = new Map(Object.keys(PARTS).map((part) => [part, 0]));
  for (const file of ["n1", "n2", "n3"].map((name) => join(folder, `${name}.profile`))) {
    while (!existsSync(file)) await sleep(50);
    for (const { callFrame, hitCount } of JSON.parse(readFileSync(file, "utf8")).nodes) {
      if (callFrame.functionName === "(idle)") continue;
      const part = Object.keys(PARTS).find((each) => PARTS[each].test(callFrame.url || callFrame.functionName));
      samples.set(part, samples.get(part) + hitCount);
    }
    rmSync(file);
  }
  return samples;
}

async function measure(checkout = fileURLToPath(new URL("..", import.meta.url))) {
  process.env.PROFILED = resolve(checkout);
  const { bytes, connect } = await import(resolve(checkout, "packages/client/dist/index.js"));
  const { pids, peers, folder, stop } = await startCluster(3, fileURLToPath(import.meta.url));
  const client = await connect(peers);
  const bucket = client.bucket("lww", { codec: bytes() });
  const used = () => [cpuMicros(pids), cpuMicros(pids.map((pid) => `${pid}/task/${pid}`))];
  const toggle = () => pids.forEach((pid) => process.kill(pid, "SIGWINCH"));
  const table = {};
  for (const [method, count] of Object.entries(COUNTS)) {
    const load = () => repeat(count, (key) => (method === "GET" ? bucket.get(key) : bucket.put(key, value)));
    const note = (part, micros) => ((table[part] ??= {})[method] = Number(micros.toFixed(1)));
    await load();
    const before = used();
    await load();
    const [all, main] = used().map((micros, at) => (micros - before[at]) / count);
    toggle();
    await load();
    toggle();
    const samples = await samplesIn(folder);
    const total = [...samples.values()].reduce((sum, each) => sum + each);
    for (const [part, each] of samples) note(part, (main * each) / total);
    note("other threads", all - main);
    note("all", all);
  }
  console.table(table);
  await client.close();
  await stop();
}

await (process.argv[2] === "start" ? runNode() : measure(process.argv[2]));
