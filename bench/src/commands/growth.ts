/** `npm run bench -- growth keys COUNT,COUNT,…`: the cost of a request, the memory and the start of one node, by the number of its keys. */
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { text } from "@kvorum/client";
import { Rng } from "@kvorum/core";
import { refuse, wholes } from "../arguments.js";
import { Cluster, KVORUM, runNode } from "../cluster.js";
import { cpuMicros, memoryOf } from "../cpu-time.js";
import { repeat, timed, writeLines } from "../measure.js";
import { markdown } from "../output.js";

type Figures = Readonly<Record<string, number>>;

const VALUE = "v".repeat(100);
/** Operations for each measured point. */
const OPERATIONS = 20_000;

/** The nodes' processor time for one operation, in µs. */
async function cost({ pids }: Cluster, operation: (at: number) => Promise<unknown>): Promise<number> {
  await repeat(OPERATIONS / 4, operation);
  const before = cpuMicros(pids) ?? NaN;
  await repeat(OPERATIONS, operation);
  return ((cpuMicros(pids) ?? NaN) - before) / OPERATIONS;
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
    keys: count,
    "import, keys/s": count / importSeconds,
    "startup, ms": 1_000 * startSeconds,
    "memory, MB": memoryOf(pid, "VmRSS") / 2 ** 20,
    "CPU per read, µs": await cost(cluster, () => bucket.getSiblings(keyOf(rng.below(count)))),
    "CPU per write, µs": await cost(cluster, (at) => bucket.put(keyOf(rng.below(count)), `${at}${VALUE}`)),
  };
  await client.close();
  await cluster.stop();
  return figures;
}

const [kind, counts] = process.argv.slice(2);
if (kind !== "keys" || counts === undefined) refuse("usage: npm run bench -- growth keys COUNT,COUNT,…");
const table: Figures[] = [];
for (const count of wholes("COUNT", counts)) table.push(await keys(count));
console.log(markdown(table));
