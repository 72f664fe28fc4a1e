#!/usr/bin/env node
/**
 * What HTTP adds to a request: the processor time of all nodes for a GET and a PUT of 1 KiB over HTTP, minus the same through the typed client, as a multiple of what
 * as many bare `node:http` servers take for such an answer. The three take turns in one run, and the median of the rounds counts. Usage, after `npm run build`:
 * node bench/http-cost.mjs [REQUESTS [ROUNDS [NODES]]]
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { Agent, createServer, request } from "node:http";
import { fileURLToPath } from "node:url";
import { bytes, connect } from "../packages/client/dist/index.js";
import { cpuMicros } from "./dist/cpu-time.js";
import { startCluster } from "./local-cluster.mjs";
import { KEYS, repeat, value } from "./repeat.mjs";

/** This file, started with `--bare`, is the bare server. */
function serveBare() {
  const server = createServer({ keepAliveTimeout: 0 }, (asked, response) => {
    if (asked.method === "GET") return response.writeHead(200, { "content-length": value.length }).end(value);
    asked.resume().on("end", () => response.writeHead(204).end());
  });
  server.listen(0, "127.0.0.1", () => process.send(server.address().port));
}

/** Returns a function that sends one request, to each port in turn. */
function overHttp(ports) {
  const agent = new Agent({ keepAlive: true });
  let turn = 0;
  return (method, key) =>
    new Promise((resolve, reject) => {
      const to = { agent, host: "127.0.0.1", port: ports[turn++ % ports.length], method, path: `/v1/kv/lww/${key}` };
      const sent = request(to, (answer) => {
        if (answer.statusCode >= 300) reject(new Error(`${method} ${key}: ${answer.statusCode}`));
        answer.resume().on("end", resolve);
      });
      sent.on("error", reject).end(method === "PUT" ? value : undefined);
    });
}

const median = (numbers) => numbers.toSorted((a, b) => a - b)[numbers.length >> 1];

async function measure(requests = 10_000, rounds = 5, nodes = 3) {
  const bare = Array.from({ length: nodes }, () => fork(fileURLToPath(import.meta.url), ["--bare"]));
  const barePorts = await Promise.all(bare.map(async (child) => (await once(child, "message"))[0]));
  const { pids, ports, peers, stop } = await startCluster(nodes);
  const client = await connect(peers);
  const bucket = client.bucket("lww", { codec: bytes() });
  const ways = [
    { pids: bare.map(({ pid }) => pid), send: overHttp(barePorts) },
    { pids, send: (method, key) => (method === "GET" ? bucket.get(key) : bucket.put(key, value)) },
    { pids, send: overHttp(ports) },
  ];
  await repeat(KEYS, (key) => bucket.put(key, value));
  console.log("µs of processor time | bare node:http | typed client | HTTP | (HTTP − client) / bare");
  for (const method of ["PUT", "GET"]) {
    const costs = ways.map(() => []);
    // The first round compiles the code and does not count.
    for (let round = 0; round <= rounds; round++) {
      for (const [at, way] of ways.entries()) {
        const before = cpuMicros(way.pids);
        await repeat(requests, (key) => way.send(method, key));
        if (round > 0) costs[at].push((cpuMicros(way.pids) - before) / requests);
      }
    }
    const [least, typed, http] = costs.map(median);
    console.log([method, ...[least, typed, http].map(Math.round), ((http - typed) / least).toFixed(2)].join(" | "));
  }
  await client.close();
  await stop();
  for (const child of bare) child.kill();
}

if (process.argv[2] === "--bare") serveBare();
else await measure(...process.argv.slice(2).map(Number));
