/**
 * `npm run bench -- consistent`: consistent buckets beside available ones on the same three members, and beside three members of etcd and of the null Dynamo.
 * They take turns in short rounds. Then 64 writers change one key.
 */
import { clientTarget } from "../../../packages/server/dist/cli/bench/client-target.js";
import { BENCH_BUCKET } from "../../../packages/server/dist/cli/bench/cluster-setup.js";
import type { Target } from "../../../packages/server/dist/cli/bench/load.js";
import { recordKey, ValueSource } from "../../../packages/server/dist/cli/bench/workloads.js";
import { oneOf, positive, subcommandFlags, whole } from "../arguments.js";
import { Cluster } from "../cluster.js";
import { failuresOf, IN_FLIGHT, measureLoad, shareOf, slowest, throughputOf, type Measured } from "../measure.js";
import { median } from "../median.js";
import { goalText, machine, markdown } from "../output.js";
import { ratioText } from "../ratio.js";
import { atLeast, type Goal } from "../summary.js";
import { startNull } from "../systems/null.js";
import { isInstalled, startPeer } from "../systems/peer.js";
import { etcd } from "../systems/peers.js";
import { filledOnce, type System } from "../systems/system.js";
import { contend, hotWays } from "./hot-key.js";

const USAGE = `usage: npm run bench -- consistent [--parts rates,hot-key] [--rounds 7] [--seconds 1] [--warmup 6] [--hot-seconds 10] [--records 20000] [--value-size 1024] [--check]
etcd runs if it is on the PATH (Debian: etcd-server). With --check, a missed goal gives exit code 1.`;
const WAIT_MAX_MS = 2_000;

const flags = subcommandFlags(
  USAGE,
  {
    parts: "rates,hot-key",
    rounds: "7",
    seconds: "1",
    warmup: "6",
    "hot-seconds": "10",
    records: "20000",
    "value-size": "1024",
  },
  ["check"],
);
const parts = flags.parts.split(",").map((part) => oneOf("--parts", part.trim(), ["rates", "hot-key"]));
const rounds = whole("--rounds", flags.rounds);
const roundMs = 1_000 * positive("--seconds", flags.seconds);
const warmupMs = 1_000 * positive("--warmup", flags.warmup);
const hotMs = 1_000 * positive("--hot-seconds", flags["hot-seconds"]);
const options = {
  records: whole("--records", flags.records),
  valueBytes: whole("--value-size", flags["value-size"]),
  members: 3,
};

interface Contender {
  readonly name: string;
  readonly pids: readonly number[];
  readonly target: Target;
  readonly done: Record<"update" | "read", Measured[]>;
}

const cluster = await Cluster.start(options.members);
const client = await cluster.connect();
const goals: Goal[] = [];
if (parts.includes("rates")) await compareRates();
if (parts.includes("hot-key")) await compareHotWays();
for (const goal of goals) console.error(goalText(goal));
if (flags.check && !goals.every(({ met }) => met)) process.exitCode = 1;

async function compareRates(): Promise<void> {
  const consistent = await onKvorum("consistent bucket", "bench-consistent", true);
  const available = await onKvorum("available bucket", "bench-default", false);
  const lww = await onKvorum("available bucket, last-write-wins", BENCH_BUCKET, false);
  const bare = await onOther("baseline", await startNull(true, options));
  const peer = isInstalled(etcd)
    ? await onOther("etcd", await startPeer(etcd, options))
    : console.error("etcd is not on the PATH, so it is left out");
  const contenders = [consistent, available, lww, bare, ...(peer ? [peer] : [])];

  const lines = [];
  for (const op of ["update", "read"] as const) {
    for (const contender of contenders) await run(contender, op, warmupMs);
    for (let round = 0; round < rounds; round++) {
      for (const each of round % 2 === 0 ? contenders : contenders.toReversed())
        each.done[op].push(await run(each, op, roundMs));
    }
    for (const { name, done } of contenders) {
      lines.push({
        request: op === "read" ? "get" : "put",
        system: name,
        "ops/s": throughputOf(done[op]),
        "relative to the available bucket": ratioText(shareOf(done[op], available.done[op])),
        ...(peer && { "relative to etcd": ratioText(shareOf(done[op], peer.done[op])) }),
        "server CPU, µs": median(done[op].map(({ serverMicrosPerOp }) => serverMicrosPerOp ?? NaN)),
        "p99, ms": median(done[op].map((each) => slowest(each, "p99Ms"))).toFixed(1),
        failed: done[op].reduce((sum, each) => sum + failuresOf(each), 0),
      });
    }
  }
  const method = `${options.records.toLocaleString("en")} keys of ${options.valueBytes.toLocaleString("en")} bytes, each in its turn, ${IN_FLIGHT} in flight`;
  console.log(
    `${method}, medians of ${rounds} rounds of ${roundMs / 1_000} s. ${machine.model}, ${machine.cpus} cores, Node ${machine.node}.\n`,
  );
  console.log(`${markdown(lines)}\n`);
  const share = shareOf(consistent.done.update, available.done.update).mean;
  goals.push(atLeast("consistent puts, relative to available ones", share, 0.8));
}

async function compareHotWays(): Promise<void> {
  // Each way has its own key, which is named after its title.
  for (const way of hotWays)
    await contend(cluster, { ...way, title: `${way.title}, warm-up` }, warmupMs / hotWays.length);
  const hotLines = [];
  for (const way of hotWays) {
    const { opsPerSecond, fewest, longestMs, failed, isExact } = await contend(cluster, way, hotMs);
    hotLines.push({
      [`${IN_FLIGHT} writers on one key`]: way.title,
      "ops/s": opsPerSecond,
      "fewest writes of one writer": fewest,
      "longest wait, ms": longestMs,
      failed,
      "final count": isExact ? "exact" : "WRONG",
    });
    const met = longestMs <= WAIT_MAX_MS && failed === 0 && isExact;
    goals.push({ what: `longest wait in ms, ${way.title}`, wanted: WAIT_MAX_MS, reached: longestMs, met });
  }
  console.log(markdown(hotLines));
}

async function onKvorum(name: string, bucket: string, isConsistent: boolean): Promise<Contender> {
  const target = await filledOnce(name, clientTarget(client, bucket, options.valueBytes, isConsistent), options)();
  return { name, pids: cluster.pids, target, done: { update: [], read: [] } };
}

async function onOther(name: string, system: System): Promise<Contender> {
  const target = (await system.prepare("put")) as Target;
  return { name, pids: system.servers.pids, target, done: { update: [], read: [] } };
}

/** The keys take turns, so that no two requests in flight have the same key. */
function run({ pids, target }: Contender, op: "update" | "read", durationMs: number): Promise<Measured> {
  let next = Math.floor(Math.random() * options.records);
  const workload = { nextOp: () => op, nextKey: () => recordKey(next++ % options.records) };
  const values = new ValueSource(options.valueBytes, 1);
  return measureLoad(pids, { target, workload, values, concurrency: IN_FLIGHT, warmupMs: 0, durationMs });
}
