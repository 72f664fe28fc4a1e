#!/usr/bin/env node
/**
 * What HTTP adds to a request: the processor time of a node for a GET and a PUT of 1 KiB over HTTP, minus the same through the typed client, as a multiple of what a
 * bare `node:http` server takes for such an answer. The three take turns in one run, and the median of the rounds counts. Usage, after `npm run build`:
 * node bench/http-cost.mjs [REQUESTS [ROUNDS]]
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { connect as dial } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { bytes, connect } from "../packages/client/dist/index.js";
import { Child } from "./dist/child.js";
import { cpuMicros } from "./dist/cpu-time.js";
import { freePorts } from "./dist/ports.js";

const IN_FLIGHT = 32;
const KEYS = 1_000;
const value = Buffer.alloc(1_024, "v");

/** This file, started with a port instead of a number of requests, is the bare server. */
function serveBare(port) {
  createServer((request, response) => {
    if (request.method === "GET") return response.writeHead(200, { "content-length": value.length }).end(value);
    const parts = [];
    request.on("data", (part) => parts.push(part));
    request.on("end", () => response.writeHead(204).end());
  }).listen(port, "127.0.0.1", () => process.send("ready"));
}

/** Sends `count` requests over keep-alive connections, each of which has one request in flight. */
async function overHttp(port, method, count, pathOf) {
  let next = 0;
  const connection = async () => {
    const socket = dial(port, "127.0.0.1").setNoDelay();
    const head = (path) => `${method} ${path} HTTP/1.1\r\nhost: 127.0.0.1:${port}\r\n`;
    const body = method === "PUT" ? value.toString() : "";
    const more =
      method === "PUT" ? `content-type: application/octet-stream\r\ncontent-length: ${value.length}\r\n` : "";
    await new Promise((done, fail) => {
      const send = () => (next < count ? socket.write(`${head(pathOf(next++))}${more}\r\n${body}`) : socket.end(done));
      let text = "";
      socket.on("error", fail);
      socket.on("data", (chunk) => {
        text += chunk.toString("latin1");
        const end = text.indexOf("\r\n\r\n");
        const length = Number(/content-length: (\d+)/i.exec(text)?.[1] ?? 0);
        if (end < 0 || text.length < end + 4 + length) return;
        if (!text.startsWith("HTTP/1.1 20")) return fail(new Error(text));
        text = "";
        send();
      });
      socket.on("connect", send);
    });
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, connection));
}

async function throughClient(bucket, method, count, keyOf) {
  let next = 0;
  const caller = async () => {
    while (next < count) {
      const key = keyOf(next++);
      if (method === "GET") await bucket.get(key);
      else await bucket.put(key, value);
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, caller));
}

async function measure(requests, rounds) {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-http-cost-"));
  const port = await freePorts();
  const barePort = port + 10;
  const bare = fork(fileURLToPath(import.meta.url), ["--bare", `${barePort}`]);
  await once(bare, "message");
  const bin = fileURLToPath(new URL("../packages/server/bin/kvorum.js", import.meta.url));
  const doors = ["--http", `127.0.0.1:${port}`, "--listen", `127.0.0.1:${port + 1}`];
  const node = await Child.start("n1", bin, ["start", "--name", "n1", "--data", join(folder, "n1"), ...doors]);
  const client = await connect([`127.0.0.1:${port + 1}`]);
  const bucket = client.bucket("b", { codec: bytes() });
  const costs = new Map();
  const cost = async (name, { pid }, load) => {
    const before = cpuMicros([pid]);
    await load();
    costs.set(name, [...(costs.get(name) ?? []), (cpuMicros([pid]) - before) / requests]);
  };
  let written = 0;
  await throughClient(bucket, "PUT", KEYS, (i) => `k${i}`);
  // The first round compiles the code and does not count.
  for (let round = 0; round <= rounds; round++) {
    if (round === 1) costs.clear();
    for (const method of ["GET", "PUT"]) {
      // Each PUT writes a new key: over HTTP, a second one would become a sibling.
      const keys = () => {
        const from = (written += requests);
        return method === "GET" ? (i) => `k${i % KEYS}` : (i) => `new${from + i}`;
      };
      const [first, second] = [keys(), keys()];
      await cost(`${method} bare`, bare, () => overHttp(barePort, method, requests, (i) => `/v1/kv/b/${first(i)}`));
      await cost(`${method} http`, node, () => overHttp(port, method, requests, (i) => `/v1/kv/b/${first(i)}`));
      await cost(`${method} client`, node, () => throughClient(bucket, method, requests, second));
    }
  }
  await client.close();
  await node.stop();
  bare.kill();
  rmSync(folder, { recursive: true });
  return costs;
}

const median = (numbers) => numbers.toSorted((a, b) => a - b)[numbers.length >> 1];

if (process.argv[2] === "--bare") serveBare(Number(process.argv[3]));
else {
  const [requests = 10_000, rounds = 5] = process.argv.slice(2).map(Number);
  const costs = await measure(requests, rounds);
  console.log("µs of processor time | bare node:http | Kvorum, typed client | Kvorum, HTTP | (HTTP − client) / bare");
  for (const method of ["GET", "PUT"]) {
    const [bare, client, http] = ["bare", "client", "http"].map((name) => median(costs.get(`${method} ${name}`)));
    const each = [bare, client, http].map((micros) => micros.toFixed(0));
    console.log([method, ...each, ((http - client) / bare).toFixed(2)].join(" | "));
  }
}
