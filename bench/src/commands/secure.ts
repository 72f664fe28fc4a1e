/**
 * `npm run bench -- secure [WORKLOAD [SECONDS [ROUNDS]]]`: what tokens and TLS cost. Two clusters of three, one with both and one without, get the same
 * load in many short rounds. The speed of a virtual machine changes from second to second, so the two take turns.
 */
import { clientTarget } from "../../../packages/server/dist/cli/bench/client-target.js";
import { BENCH_BUCKET } from "../../../packages/server/dist/cli/bench/cluster-setup.js";
import { loadRecords } from "../../../packages/server/dist/cli/bench/load-records.js";
import { ValueSource, Workload, workloadNames } from "../../../packages/server/dist/cli/bench/workloads.js";
import { oneOf, positive, whole } from "../arguments.js";
import { Cluster } from "../cluster.js";
import { IN_FLIGHT, measureLoad, shareOf, throughputOf, type Measured } from "../measure.js";
import { median } from "../median.js";
import { markdown } from "../output.js";
import { ratioText } from "../ratio.js";

const RECORDS = 20_000;
const VALUE_BYTES = 1_024;
const WARMUP_MS = 4_000;
const name = oneOf("WORKLOAD", process.argv[2]?.toLowerCase() ?? "a", workloadNames);
const roundMs = 1_000 * positive("SECONDS", process.argv[3] ?? "0.5");
const rounds = whole("ROUNDS", process.argv[4] ?? "21");

async function start(isSecure: boolean) {
  const cluster = await Cluster.start(3, { isSecure });
  const target = clientTarget(await cluster.connect(), BENCH_BUCKET, VALUE_BYTES);
  const values = new ValueSource(VALUE_BYTES, 0);
  await loadRecords(target, RECORDS, values, IN_FLIGHT);
  const load = { target, values, workload: new Workload(name, RECORDS, 1), concurrency: IN_FLIGHT, warmupMs: 0 };
  const run = (durationMs: number): Promise<Measured> => measureLoad(cluster.pids, { ...load, durationMs });
  await run(WARMUP_MS);
  return { isSecure, run, done: [] as Measured[] };
}

const plain = await start(false);
const secure = await start(true);
for (let round = 0; round < rounds; round++) {
  for (const { run, done } of round % 2 === 0 ? [plain, secure] : [secure, plain]) done.push(await run(roundMs));
}
const lines = [plain, secure].map(({ isSecure, done }) => ({
  cluster: isSecure ? "with tokens and TLS" : "without",
  "ops/s": throughputOf(done),
  "server CPU, µs": median(done.map(({ serverMicrosPerOp }) => serverMicrosPerOp ?? NaN)),
  "relative throughput": ratioText(shareOf(done, plain.done)),
}));
console.log(markdown(lines));
