/**
 * `npm run bench -- size [MEMBERS,… [PARTITIONS,… [SECONDS]]]`: what an empty, idle cluster of real processes costs each member, and how long it takes to
 * let one more in. The goal: among 50 members, at most twice the processor time that it costs among 3.
 */
import { setTimeout as pause } from "node:timers/promises";
import { positive, refuse, wholes } from "../arguments.js";
import { Cluster } from "../cluster.js";
import { exactCpuMicros, memoryOf } from "../cpu-time.js";
import { timed } from "../measure.js";
import { median } from "../median.js";
import { markdown, type Cells } from "../output.js";

const sizes = wholes("MEMBERS", process.argv[2] ?? "3,50");
const partitionCounts = wholes("PARTITIONS", process.argv[3] ?? "256");
/** By default as long as the interval of anti-entropy, the slowest of a member's routines. */
const seconds = positive("SECONDS", process.argv[4] ?? "60");
if (sizes.includes(1)) refuse("MEMBERS: at least 2, so that one can join");

/** The last member joins when the others have settled. Returns how many seconds it took from its `ready` until all have settled again. */
async function form(cluster: Cluster): Promise<number> {
  const [first = "", ...others] = cluster.names;
  const last = others.pop() ?? "";
  await cluster.startNode(first);
  await Promise.all(others.map((name) => cluster.startNode(name)));
  await cluster.settled();
  await cluster.startNode(last);
  const [joinSeconds] = await timed(() => cluster.settled());
  return joinSeconds;
}

const lines: Cells[] = [];
for (const partitions of partitionCounts) {
  let firstMicros: number | undefined;
  for (const members of sizes) {
    const cluster = await Cluster.plan(members, { flags: ["--partitions", String(partitions)] });
    const joinSeconds = await form(cluster);
    const { pids } = cluster;
    // The work after a change of the ring, and the garbage of the start, must not count.
    await pause((seconds * 1_000) / 3);
    const before = exactCpuMicros(pids);
    const [idleSeconds] = await timed(() => pause(seconds * 1_000));
    const micros = (exactCpuMicros(pids) - before) / idleSeconds / members;
    firstMicros ??= micros;
    const view = await cluster.json<{ members: { ownership: number }[] }>("n1", "/v1/cluster");
    const line = {
      members,
      partitions,
      "idle, µs a second": micros,
      "of the first": (micros / firstMicros).toFixed(2),
      "memory, MB": median(pids.map((pid) => memoryOf(pid, "VmRSS"))) / 2 ** 20,
      "a join, ms": 1_000 * joinSeconds,
      "largest share, of the mean": (members * Math.max(...view.members.map(({ ownership }) => ownership))).toFixed(2),
    };
    lines.push(line);
    console.error(JSON.stringify(line));
    await cluster.stop();
  }
}
console.log(markdown(lines));
