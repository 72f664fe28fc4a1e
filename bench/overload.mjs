#!/usr/bin/env node
/**
 * What a cluster of three nodes still does with ten times as many callers as it needs to be busy: half reads, half writes of 1 KiB. Each caller sends its next request
 * when it has the answer. Prints the rate, how long accepted requests took, how many were refused, and whether each node still took the others for alive. Usage, after
 * `npm run build`: node bench/overload.mjs [CALLERS [SECONDS [ROUNDS]]]
 */
import { setTimeout as sleep } from "node:timers/promises";
import { bytes, connect } from "../packages/client/dist/index.js";
import { startCluster } from "./local-cluster.mjs";

const KEYS = 20_000;
const CLIENTS = 5;
const SETTLE_MS = 3_000;
const value = new Uint8Array(1024).fill(7);
const [callers = 64, seconds = 8, rounds = 3] = process.argv.slice(2).map(Number);

async function load(count) {
  const took = [];
  const failures = new Map();
  let isCounted = false;
  let isOver = false;
  const call = async (bucket) => {
    const startedMs = performance.now();
    const key = `k${Math.floor(Math.random() * KEYS)}`;
    try {
      if (Math.random() < 0.5) await bucket.put(key, value);
      else await bucket.get(key);
      if (isCounted) took.push(performance.now() - startedMs);
    } catch ({ code }) {
      if (isCounted) failures.set(code, (failures.get(code) ?? 0) + 1);
    }
  };
  const caller = async (bucket) => {
    while (!isOver) await call(bucket);
  };
  const all = Array.from({ length: count }, (_, i) => caller(buckets[i % buckets.length]));
  await sleep(SETTLE_MS);
  isCounted = true;
  await sleep(seconds * 1_000);
  isCounted = false;
  const members = (await Promise.all(ports.map(statuses))).flat();
  isOver = true;
  await Promise.all(all);
  took.sort((a, b) => a - b);
  const at = (share) => Math.round(took[Math.floor(took.length * share)] ?? 0);
  const refused = [...failures].map(([code, many]) => `${many} ${code}`).join(", ");
  const down = members.filter((status) => status !== "up").length;
  console.log([count, Math.round(took.length / seconds), at(0.5), at(0.99), refused || 0, down].join(" | "));
}

async function statuses(port) {
  const { members } = await (await fetch(`http://127.0.0.1:${port}/v1/cluster`)).json();
  return members.map(({ status }) => status);
}

const { ports, peers, stop } = await startCluster(3);
const clients = await Promise.all(Array.from({ length: CLIENTS }, () => connect(peers)));
const buckets = clients.map((client) => client.bucket("b", { codec: bytes() }));
console.log("callers | answered a second | median, ms | 99 %, ms | refused | members not up");
for (let round = 0; round < rounds; round++) for (const count of [callers, callers * 10]) await load(count);
await Promise.all(clients.map((client) => client.close()));
await stop();
