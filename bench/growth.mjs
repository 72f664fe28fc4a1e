#!/usr/bin/env node
/**
 * What grows with a cluster: cost, memory and start with the number of keys; the cost of a read with the number of siblings; gossip with the number of
 * members; repair with the number of keys. Prints tables, and draws a plot for each into docs/growth. Usage, after `npm run build`:
 *
 *     node bench/growth.mjs keys 10000,100000,1000000
 *     node bench/growth.mjs siblings 1,4,16,64,256
 *     node bench/growth.mjs members 3,10,30,100,300,1000
 *     node bench/growth.mjs repair 10000,100000,1000000
 */
import { execFile } from "node:child_process";
import { createWriteStream, readFileSync, writeFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { finished } from "node:stream/promises";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { connect, text } from "../packages/client/dist/index.js";
import { nodeText } from "../packages/client/dist/primitives.js";
import { limits, Reader, Rng, Writer } from "../packages/core/dist/index.js";
import { decodeGossip, encodeGossip } from "../packages/core/dist/gossip/codec.js";
import { choosePeers } from "../packages/core/dist/gossip/peers.js";
import { GossipState } from "../packages/core/dist/gossip/state.js";
import { Child } from "./dist/child.js";
import { cpuMicros } from "./dist/cpu-time.js";
import { freePorts } from "./dist/ports.js";
import { linePlot } from "./line-plot.mjs";

const kvorum = fileURLToPath(new URL("../packages/server/bin/kvorum.js", import.meta.url));
const run = promisify(execFile);
const VALUE = "v".repeat(100);
/** Operations for each measured point, and how many are in flight. */
const OPERATIONS = 20_000;
const IN_FLIGHT = 64;

/** One node on a folder of its own. */
class OneNode {
  static async open() {
    const node = new OneNode();
    node.folder = await mkdtemp(join(tmpdir(), "kvorum-growth-"));
    node.port = await freePorts();
    await node.start();
    return node;
  }

  async start() {
    const startedMs = performance.now();
    const doors = ["--http", `127.0.0.1:${this.port}`, "--listen", `127.0.0.1:${this.port + 1}`];
    this.child = await Child.start("n1", kvorum, [
      "start",
      "--name",
      "n1",
      "--data",
      join(this.folder, "n1"),
      ...doors,
    ]);
    this.client = await connect([`127.0.0.1:${this.port + 1}`]);
    return performance.now() - startedMs;
  }

  async stop() {
    await this.client.close();
    await this.child.stop();
  }

  async destroy() {
    await this.stop();
    await rm(this.folder, { recursive: true });
  }

  /** Resident memory in MB. */
  get memory() {
    return Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${this.child.pid}/status`, "utf8"))[1]) / 1_024;
  }

  /** The node's processor time for one operation, in µs. */
  async cost(operation, count = OPERATIONS) {
    const load = async (from, to) => {
      let next = from;
      const caller = async () => {
        while (next < to) await operation(next++);
      };
      await Promise.all(Array.from({ length: IN_FLIGHT }, caller));
    };
    await load(0, count / 4);
    const before = cpuMicros([this.child.pid]);
    await load(count / 4, count / 4 + count);
    return (cpuMicros([this.child.pid]) - before) / count;
  }
}

const keyOf = (at) => `user${String(at).padStart(10, "0")}`;

async function keys(counts) {
  const rows = [];
  for (const count of counts) {
    const node = await OneNode.open();
    const file = join(node.folder, "lines");
    const lines = createWriteStream(file);
    for (let at = 0; at < count; at++) {
      if (!lines.write(`${JSON.stringify({ key: keyOf(at), value: VALUE })}\n`))
        await new Promise((resolve) => lines.once("drain", resolve));
    }
    lines.end();
    await finished(lines);
    const url = ["--url", `http://127.0.0.1:${node.port}`];
    const begunMs = performance.now();
    await run(process.execPath, [kvorum, "import", "b", file, ...url]);
    const importMs = performance.now() - begunMs;
    await node.stop();
    const startMs = await node.start();
    await pause(3_000);
    const memory = node.memory;
    const rng = new Rng(7);
    const bucket = node.client.bucket("b", { codec: text() });
    const any = () => keyOf(Math.floor(rng.float() * count));
    const read = await node.cost(() => bucket.getSiblings(any()));
    const write = await node.cost((at) => bucket.put(any(), `${at}${VALUE}`));
    rows.push({
      keys: count,
      "import, keys a second": Math.round((count * 1_000) / importMs),
      "start, ms": Math.round(startMs),
      "memory, MB": Math.round(memory),
      "read, µs": Math.round(read),
      "write, µs": Math.round(write),
    });
    await node.destroy();
  }
  return rows;
}

async function siblings(counts) {
  const node = await OneNode.open();
  const bucket = node.client.bucket("b", { codec: text() });
  const rows = [];
  for (const count of counts) {
    for (let at = 0; at < count; at++) await bucket.put(`k${count}`, `${at}${VALUE}`, { context: null });
    const read = await node.cost(() => bucket.getSiblings(`k${count}`), Math.max(200, OPERATIONS / count));
    rows.push({ siblings: count, "read, µs": Math.round(read), "for each sibling, µs": Math.round(read / count) });
  }
  await node.destroy();
  return rows;
}

/** Gossip alone, without networks and clocks: all members gossip once in each round. */
class GossipWorld {
  rng = new Rng(1);
  bytes = 0;
  rounds = 0;

  constructor(size) {
    const instanceOf = (at) => ((at + 1) * 0x9e37_79b9_7f4b) % 0xffff_ffff_ffff;
    this.states = new Map(
      Array.from({ length: size }, (_, at) => [
        instanceOf(at),
        new GossipState({ instance: instanceOf(at), boot: 1, rng: new Rng(at + 1) }),
      ]),
    );
    const all = [...this.states.values()];
    const known = all.flatMap((state) => state.snapshot(state.self.instance) ?? []);
    for (const state of all) state.restore(known);
  }

  /** All members send first, then all answer: news travels one step in a round. */
  round() {
    this.rounds++;
    let parcels = [];
    for (const [self, state] of this.states) {
      state.beat();
      const live = [...this.states.keys()].filter((instance) => instance !== self);
      const peers = choosePeers(this.rng, { live, down: [], seeds: [] }, limits.gossipFanout);
      for (const peer of peers) parcels.push({ from: state, to: this.states.get(peer), message: state.syn() });
    }
    while (parcels.length > 0) parcels = parcels.flatMap((parcel) => this.deliver(parcel));
  }

  deliver({ from, to, message }) {
    const writer = new Writer(nodeText);
    encodeGossip(writer, message);
    this.bytes += writer.length;
    const { reply } = to.receive(decodeGossip(new Reader(nodeText, writer.take())));
    return reply === undefined ? [] : [{ from: to, to: from, message: reply }];
  }
}

async function members(counts) {
  return counts.map((count) => {
    const world = new GossipWorld(count);
    const [first] = world.states.values();
    first.set("bench/news", new Uint8Array(20));
    const heard = () =>
      [...world.states.values()].every((state) => state.get(first.self.instance, "bench/news") !== undefined);
    while (!heard()) world.round();
    const rounds = world.rounds;
    for (let more = 0; more < 5; more++) world.round();
    return {
      members: count,
      "rounds until all know a fact": rounds,
      "bytes a member sends a round": Math.round(world.bytes / world.rounds / count),
    };
  });
}

/** One of three nodes has missed 100 changes (src/repair.ts). */
async function repair(counts) {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-growth-"));
  const file = join(folder, "figures.json");
  const flags = ["--keys", counts.join(), "--missed", "100", "--value-size", "100", "--no-wipe", "--out", file];
  await run(process.execPath, [fileURLToPath(new URL("dist/repair.js", import.meta.url)), ...flags]);
  const figures = JSON.parse(readFileSync(file, "utf8"));
  await rm(folder, { recursive: true });
  return figures.rows.map((row) => ({
    keys: row.keys,
    "bytes to repair 100 keys": row.bytesSent,
    "repair, ms": Math.round(row.ms),
    "bytes if all are equal": row.secondRunBytes,
  }));
}

const kinds = { keys, siblings, members, repair };
const [kind, list = ""] = process.argv.slice(2);
if (!Object.hasOwn(kinds, kind ?? "") || !/^\d+(,\d+)*$/.test(list)) {
  process.stderr.write("usage: node bench/growth.mjs keys|siblings|members|repair COUNT,COUNT,…\n");
  process.exit(2);
}
const rows = await kinds[kind](list.split(",").map(Number));
const names = Object.keys(rows[0]);
const line = (cells) => `| ${cells.join(" | ")} |\n`;
process.stdout.write(
  line(names) +
    line(names.map(() => "---:")) +
    rows.map((row) => line(names.map((name) => row[name].toLocaleString("en")))).join(""),
);
writeFileSync(new URL(`../docs/growth/${kind}.svg`, import.meta.url), linePlot(rows, names));
