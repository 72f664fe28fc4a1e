#!/usr/bin/env node
/**
 * What tokens and TLS cost: two clusters of three nodes on this machine, one with both and one without, under the same load in turns. Usage, after
 * `npm run build`: node bench/secure.mjs [WORKLOAD [SECONDS [ROUNDS]]]
 *
 * Prints the medians of many short rounds on connections that stay open. The speed of a virtual machine changes from second to second, so each
 * round is compared with the other cluster's round beside it.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { connect } from "@kvorum/client";
import { clientTarget } from "../packages/server/dist/bench/client-target.js";
import { loadRecords } from "../packages/server/dist/bench/load-records.js";
import { runLoad } from "../packages/server/dist/bench/load.js";
import { parseWorkload, ValueSource, Workload, workloadNames } from "../packages/server/dist/bench/workloads.js";

const [letter = "a", seconds = "0.5", rounds = "21"] = process.argv.slice(2);
const workload = parseWorkload(letter);
if (workload === undefined) {
  console.error(`There is no workload "${letter}". Choose one of ${workloadNames.join(", ")}.`);
  process.exit(2);
}
const bin = fileURLToPath(new URL("../packages/server/bin/kvorum.js", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "kvorum-secure-"));
const NAMES = ["n1", "n2", "n3"];
const TICKS_PER_SECOND = 100;
const RECORDS = 20_000;
const VALUE_BYTES = 1_024;
const IN_FLIGHT = 64;
const processes = [];

/** Runs a command of kvorum, and returns what it prints. */
async function kvorum(args, env = {}) {
  const child = spawn(process.execPath, [bin, ...args], {
    env: { ...process.env, ...env },
    stdio: ["ignore", "pipe", "ignore"],
  });
  let text = "";
  child.stdout.on("data", (chunk) => (text += chunk));
  const [code] = await once(child, "close");
  if (code !== 0) throw new Error(`kvorum ${args.join(" ")} ended with ${code}: ${text}`);
  return text;
}

async function freePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await new Promise((done) => server.close(done));
  return port;
}

/** Starts three nodes, and returns them with the environment for clients. */
async function cluster(name, flagsOf, envOf = () => ({})) {
  const nodes = [];
  const [url, seed] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  for (const node of NAMES) {
    const isFirst = nodes.length === 0;
    const data = join(folder, `${name}-${node}`);
    const doors = isFirst
      ? ["--http", url, "--listen", seed]
      : ["--http", "127.0.0.1:0", "--listen", "127.0.0.1:0", "--seeds", seed];
    const args = [bin, "start", "--name", node, "--data", data, ...doors, ...flagsOf(node)];
    const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "ignore"] });
    processes.push(child);
    nodes.push(child);
    await once(child.stdout, "data");
  }
  const env = envOf(url);
  while (!JSON.parse(await kvorum(["status", "--json"], env)).settled) await sleep(200);
  return { name, nodes, env, rates: [], cpuMicros: [] };
}

/** The processor time that a process has used so far, in seconds. */
function cpuOf({ pid }) {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ");
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

const cpuOfAll = ({ nodes }) => nodes.reduce((sum, node) => sum + cpuOf(node), 0);
const median = (numbers) => numbers.toSorted((a, b) => a - b)[numbers.length >> 1];

/** Fills a cluster, and returns a function that loads it for so many milliseconds. */
async function loadOf({ env }) {
  const { members } = JSON.parse(await kvorum(["status", "--json"], env));
  const tls = env.KVORUM_TLS && { ca: readFileSync(env.KVORUM_TLS) };
  const client = await connect(members[0].address, { token: env.KVORUM_TOKEN, tls });
  await client.configure("bench", { conflicts: "lww" });
  const [target, values] = [clientTarget(client, "bench", VALUE_BYTES), new ValueSource(VALUE_BYTES, 0)];
  await loadRecords(target, RECORDS, values, IN_FLIGHT);
  const load = { target, values, workload: new Workload(workload, RECORDS, 1), concurrency: IN_FLIGHT, warmupMs: 0 };
  return (durationMs) => runLoad({ ...load, durationMs });
}

try {
  execFileSync(process.execPath, [bin, "certs", "init", "--dir", folder], { stdio: "ignore" });
  execFileSync(process.execPath, [bin, "certs", "node", ...NAMES, "--dir", folder], { stdio: "ignore" });
  const joinToken = `kvorum_${"1f".repeat(26)}`;
  const clusters = [
    await cluster(
      "plain",
      () => [],
      (url) => ({ KVORUM_URL: `http://${url}` }),
    ),
    await cluster(
      "secure",
      (node) => ["--auth", "--join-token", joinToken, "--tls", join(folder, node)],
      (url) => ({
        KVORUM_URL: `https://${url}`,
        KVORUM_TLS: join(folder, "ca.crt"),
        KVORUM_TOKEN: readFileSync(join(folder, "secure-n1", "admin-token"), "utf8").trim(),
      }),
    ),
  ];
  for (const each of clusters) {
    each.load = await loadOf(each);
    await each.load(4_000);
  }
  for (let round = 0; round < Number(rounds); round++) {
    for (const each of round % 2 === 0 ? clusters : clusters.toReversed()) {
      const before = cpuOfAll(each);
      const { ops, opsPerSecond } = await each.load(seconds * 1_000);
      each.cpuMicros.push((1e6 * (cpuOfAll(each) - before)) / ops);
      each.rates.push(opsPerSecond);
    }
  }
  for (const { name, rates, cpuMicros } of clusters)
    console.log(
      `${name}: ${median(rates).toFixed(0)} operations a second, ${median(cpuMicros).toFixed(0)} µs of the nodes' processor time for each`,
    );
  const [plain, secure] = clusters;
  const ratio = median(secure.rates.map((rate, round) => rate / plain.rates[round]));
  console.log(`secure / plain: ${ratio.toFixed(2)} of the rate`);
} finally {
  for (const child of processes) child.kill("SIGKILL");
  await sleep(200);
  rmSync(folder, { recursive: true, force: true });
}
