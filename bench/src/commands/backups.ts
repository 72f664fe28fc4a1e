/**
 * `npm run bench -- backups [SECONDS [ROUNDS [RECORDS]]]`: what a backup each minute stores, and what it costs. Three members get
 * puts at full speed. Each round has one backup under that load, and SECONDS without one.
 *
 * A virtual machine's speed drifts by more than the cost. So the writes that a backup has cost are counted against the
 * rate of the seconds just before and after it.
 */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { bytes } from "@kvorum/client";
import { clientTarget } from "../../../packages/server/dist/cli/bench/client-target.js";
import { BENCH_BUCKET } from "../../../packages/server/dist/cli/bench/cluster-setup.js";
import { loadRecords } from "../../../packages/server/dist/cli/bench/load-records.js";
import { ValueSource, Workload } from "../../../packages/server/dist/cli/bench/workloads.js";
import { positive, whole } from "../arguments.js";
import { Cluster, KVORUM, runNode } from "../cluster.js";
import { IN_FLIGHT, measureLoad, repeat, timed } from "../measure.js";
import { median } from "../median.js";
import { markdown } from "../output.js";

const VALUE_BYTES = 1_024;
/** The load runs in slices of this length while a backup is taken. */
const SLICE_MS = 250;
const roundMs = 1_000 * positive("SECONDS", process.argv[2] ?? "60");
const rounds = whole("ROUNDS", process.argv[3] ?? "3");
const records = whole("RECORDS", process.argv[4] ?? "100000");

const cluster = await Cluster.start(3);
const kvorum = await cluster.connect();
const added = kvorum.bucket("new", { codec: bytes() });
const place = join(cluster.folder, "backups");
const logs = cluster.names.map((name) => join(cluster.dataOf(name), "log"));

function sizeOf(...folders: readonly string[]): number {
  const paths = folders.flatMap((folder) =>
    readdirSync(folder, { recursive: true }).map((name) => join(folder, String(name))),
  );
  const found = paths.map((path) => statSync(path, { throwIfNoEntry: false }));
  return found.reduce((sum, each) => sum + (each?.isFile() === true ? each.size : 0), 0);
}

const backUp = () => runNode(KVORUM, "backup", "--url", cluster.url(), "--to", place, "--keep", "60");

async function stored(what: string, newKeys: number) {
  const log = sizeOf(...logs);
  const before = sizeOf(place);
  await repeat(newKeys, (at) => added.put(`${what} ${at}`, new Uint8Array(VALUE_BYTES)));
  await backUp();
  return {
    "since the last backup": what,
    "log growth, bytes": sizeOf(...logs) - log,
    "backup growth, bytes": sizeOf(place) - before,
  };
}

const target = clientTarget(kvorum, BENCH_BUCKET, VALUE_BYTES);
const values = new ValueSource(VALUE_BYTES, 0);
await loadRecords(target, records, values, IN_FLIGHT);
await backUp();
console.log(markdown([await stored("1,000 new keys", 1_000), await stored("no writes", 0)]));

const load = { target, values, workload: new Workload("w", records, 1), concurrency: IN_FLIGHT, warmupMs: 0 };

/** Puts a second, while `goesOn`. All rates are of such slices, so that their seams cost each the same. */
async function rateWhile(goesOn: () => boolean): Promise<{ readonly rate: number; readonly seconds: number }> {
  let ops = 0;
  const [seconds] = await timed(async () => {
    while (goesOn()) ops += (await measureLoad([], { ...load, durationMs: SLICE_MS })).ops;
  });
  return { rate: ops / seconds, seconds };
}

async function rateFor(ms: number): Promise<number> {
  const endMs = performance.now() + ms;
  return (await rateWhile(() => performance.now() < endMs)).rate;
}

const besideMs = roundMs / 6;
const lines = [];
for (let round = 1; round <= rounds; round++) {
  await rateFor(roundMs - 2 * besideMs);
  const before = await rateFor(besideMs);
  const size = sizeOf(place);
  let isRunning = true;
  const [during] = await Promise.all([rateWhile(() => isRunning), backUp().finally(() => (isRunning = false))]);
  const beside = (before + (await rateFor(besideMs))) / 2;
  const lost = (1 - during.rate / beside) * during.seconds;
  lines.push({
    round,
    "puts a second": Math.round(beside),
    "during the backup": Math.round(during.rate),
    "its seconds": during.seconds.toFixed(1),
    "stored, MB": Math.round((sizeOf(place) - size) / 1e6),
    "cost, %": ((100 * lost) / (roundMs / 1_000 + during.seconds)).toFixed(1),
  });
}
console.log(markdown(lines));
console.log(
  `The median cost is ${median(lines.map((line) => Number(line["cost, %"])))} % of the puts. The goal for a backup each minute is at most 5 %.`,
);
