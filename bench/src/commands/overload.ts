/**
 * `npm run bench -- overload [CALLERS [SECONDS [ROUNDS]]]`: what three nodes still do with ten times as many callers as keep them busy. Five clients
 * read and write the same keys of a default bucket, half and half, with values of 1 KiB.
 */
import { bytes } from "@kvorum/client";
import { runLoad } from "../../../packages/server/dist/cli/bench/load.js";
import { ValueSource, Workload } from "../../../packages/server/dist/cli/bench/workloads.js";
import { positive, whole } from "../arguments.js";
import { Cluster, type ClusterDocument } from "../cluster.js";
import { failuresOf, slowest } from "../measure.js";
import { markdown, type Cells } from "../output.js";

const KEYS = 20_000;
const CLIENTS = 5;
const callers = whole("CALLERS", process.argv[2] ?? "64");
const durationMs = 1_000 * positive("SECONDS", process.argv[3] ?? "8");
const rounds = whole("ROUNDS", process.argv[4] ?? "3");

const cluster = await Cluster.start(3);
const clients = await Promise.all(Array.from({ length: CLIENTS }, () => cluster.connect()));
const buckets = clients.map((client) => client.bucket("b", { codec: bytes() }));
let turn = 0;
const next = () => buckets[turn++ % CLIENTS] as (typeof buckets)[number];
// Keys are drawn evenly: the Workload's popular ones would measure waiting for one key.
const anyKey = (): string => `k${Math.floor(Math.random() * KEYS)}`;
const update = async (_: string, value: Uint8Array): Promise<void> => void (await next().put(anyKey(), value));
const target = { read: async () => void (await next().get(anyKey())), update, modify: update };
const load = { target, workload: new Workload("a", KEYS, 1), values: new ValueSource(1_024, 1), durationMs };

const lines: Cells[] = [];
for (let round = 0; round < rounds; round++) {
  for (const concurrency of [callers, callers * 10]) {
    const result = await runLoad({ ...load, concurrency, warmupMs: Math.min(3_000, durationMs) });
    const views = await Promise.all(cluster.names.map((name) => cluster.json<ClusterDocument>(name, "/v1/cluster")));
    lines.push({
      ...{ callers: concurrency, "answered a second": result.opsPerSecond },
      ...{ "median, ms": slowest(result, "p50Ms"), "p99, ms": slowest(result, "p99Ms"), refused: failuresOf(result) },
      "members not up": views.flatMap(({ members }) => members).filter(({ status }) => status !== "up").length,
    });
  }
}
console.log(markdown(lines));
