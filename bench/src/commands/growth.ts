/**
 * `npm run bench -- growth [items|keys|siblings|members|repair COUNT,COUNT,…]`: starts and pages by the size of a table (growth-items.ts); cost, memory and start by the
 * number of keys; the cost of a read by the number of siblings; gossip by the number of members; repair by the number of keys.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { text } from "@kvorum/client";
import { Reader, Rng, Writer } from "@kvorum/core";
import { nodeText } from "../../../packages/client/dist/base/primitives.js";
import { decodeGossip, encodeGossip } from "../../../packages/core/dist/gossip/codec.js";
import { choosePeers } from "../../../packages/core/dist/gossip/peers.js";
import { GossipState } from "../../../packages/core/dist/gossip/state.js";
import { oneOf, refuse, whole, wholes } from "../arguments.js";
import { scratchFolder } from "../child.js";
import { Cluster, KVORUM, runNode } from "../cluster.js";
import { cpuMicros, memoryOf } from "../cpu-time.js";
import { repeat, timed, writeLines } from "../measure.js";
import { markdown } from "../output.js";
import { items, ITEMS_MULTIPLE, type Figures } from "./growth-items.js";

const VALUE = "v".repeat(100);
/** Operations for each measured point. */
const OPERATIONS = 20_000;

/** The nodes' processor time for one operation, in µs. */
async function cost(
  { pids }: Cluster,
  operation: (at: number) => Promise<unknown>,
  count = OPERATIONS,
): Promise<number> {
  await repeat(count / 4, operation);
  const before = cpuMicros(pids) ?? NaN;
  await repeat(count, operation);
  return ((cpuMicros(pids) ?? NaN) - before) / count;
}

const keyOf = (at: number): string => `user${String(at).padStart(10, "0")}`;

async function keys(count: number): Promise<Figures> {
  const cluster = await Cluster.start(1);
  const file = join(cluster.folder, "lines");
  await writeLines(file, count, (at) => JSON.stringify({ key: keyOf(at), value: VALUE }));
  const [importSeconds] = await timed(() => runNode(KVORUM, "import", "b", file, "--url", cluster.url()));
  await cluster.stop();
  const [startSeconds, { pid }] = await timed(() => cluster.startNode("n1"));
  const client = await cluster.connect();
  await pause(3_000);
  const rng = new Rng(7);
  const bucket = client.bucket("b", { codec: text() });
  const figures = {
    ...{ keys: count, "import, keys/s": count / importSeconds, "startup, ms": 1_000 * startSeconds },
    "memory, MB": memoryOf(pid, "VmRSS") / 2 ** 20,
    "CPU per read, µs": await cost(cluster, () => bucket.getSiblings(keyOf(rng.below(count)))),
    "CPU per write, µs": await cost(cluster, (at) => bucket.put(keyOf(rng.below(count)), `${at}${VALUE}`)),
  };
  await client.close();
  await cluster.stop();
  return figures;
}

/** One node serves all counts of siblings, so that its code is warm. */
let oneNode: Cluster | undefined;

async function siblings(count: number): Promise<Figures> {
  const cluster = (oneNode ??= await Cluster.start(1));
  const bucket = (await cluster.connect()).bucket("b", { codec: text() });
  for (let at = 0; at < count; at++) await bucket.put(`k${count}`, `${at}${VALUE}`, { context: null });
  const read = await cost(cluster, () => bucket.getSiblings(`k${count}`), Math.max(200, OPERATIONS / count));
  return { siblings: count, "read, µs": read, "for each sibling, µs": read / count };
}

interface Parcel {
  readonly from: GossipState;
  readonly to: GossipState;
  readonly message: Parameters<typeof encodeGossip>[1];
}

/** Gossip alone, without networks and clocks: all members gossip once in each round. */
class GossipWorld {
  readonly rng = new Rng(1);
  readonly states: ReadonlyMap<number, GossipState>;
  bytes = 0;
  rounds = 0;

  constructor(size: number) {
    const instanceOf = (at: number): number => ((at + 1) * 0x9e37_79b9_7f4b) % 0xffff_ffff_ffff;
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
  round(): void {
    this.rounds++;
    let parcels: Parcel[] = [];
    for (const [self, state] of this.states) {
      state.beat();
      const live = [...this.states.keys()].filter((instance) => instance !== self);
      const peers = choosePeers(this.rng, { live, down: [], seeds: [] });
      for (const peer of peers)
        parcels.push({ from: state, to: this.states.get(peer as number) as GossipState, message: state.syn() });
    }
    while (parcels.length > 0) parcels = parcels.flatMap((parcel) => this.deliver(parcel));
  }

  deliver({ from, to, message }: Parcel): Parcel[] {
    const writer = new Writer(nodeText);
    encodeGossip(writer, message);
    this.bytes += writer.length;
    const { reply } = to.receive(decodeGossip(new Reader(nodeText, writer.take())));
    return reply === undefined ? [] : [{ from: to, to: from, message: reply }];
  }
}

function members(count: number): Figures {
  const world = new GossipWorld(count);
  const states = [...world.states.values()];
  const first = states[0] as GossipState;
  first.set("bench/news", new Uint8Array(20));
  while (states.some((state) => state.get(first.self.instance, "bench/news") === undefined)) world.round();
  const { rounds } = world;
  for (let more = 0; more < 5; more++) world.round();
  return {
    members: count,
    "rounds until all know a fact": rounds,
    "bytes a member sends a round": world.bytes / world.rounds / count,
  };
}

/** One of three nodes has missed 100 changes (repair.ts). */
async function repair(count: number): Promise<Figures> {
  if (count < 100) refuse(`repair needs at least 100 keys, not ${count}`);
  const file = join(scratchFolder(), "figures.json");
  const flags = ["--keys", String(count), "--missed", "100", "--value-size", "100", "--no-wipe", "--out", file];
  await runNode(fileURLToPath(new URL("../main.js", import.meta.url)), "repair", ...flags);
  const { rows } = JSON.parse(readFileSync(file, "utf8")) as {
    rows: [Record<"bytesSent" | "ms" | "secondRunBytes", number>];
  };
  const [{ bytesSent, ms, secondRunBytes }] = rows;
  return {
    keys: count,
    "bytes to repair 100 keys": bytesSent,
    "repair, ms": ms,
    "bytes if all are equal": secondRunBytes,
  };
}

const { values: flags, positionals } = parseArgs({
  options: { members: { type: "string", default: "1" }, memory: { type: "string", default: "512mb" } },
  allowPositionals: true,
});
const ofTable = (count: number): Promise<Figures> =>
  count % ITEMS_MULTIPLE === 0
    ? items(count, whole("--members", flags.members), flags.memory)
    : refuse(`the number of items must be a multiple of ${ITEMS_MULTIPLE}, not ${count}`);
const kinds = { items: ofTable, keys, siblings, members, repair };
const kind = oneOf("growth", positionals[0] ?? "items", Object.keys(kinds) as (keyof typeof kinds)[]);
const counts =
  positionals[1] ??
  (kind === "items" ? "50000,500000" : refuse(`usage: npm run bench -- growth ${kind} COUNT,COUNT,…`));
const table: Figures[] = [];
for (const count of wholes("COUNT", counts)) table.push(await kinds[kind](count));
if (kind === "items") {
  const rowOf = (name: string) =>
    table.map((figures) => [`${figures["items"]?.toLocaleString("en")} items`, figures[name] ?? NaN] as const);
  console.log(
    markdown(
      Object.keys(table[0] ?? {})
        .slice(1)
        .map((name) => ({ "": name, ...Object.fromEntries(rowOf(name)) })),
    ),
  );
} else {
  console.log(markdown(table));
}
