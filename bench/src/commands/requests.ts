/**
 * `npm run bench -- requests [PATTERN [MEMBERS]]`: the largest requests, at a tenth of their limit and at the limit, on
 * nodes with a heap of 512 MB. Exits with 1 if an answer has another status than its case expects.
 */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { refuse, whole } from "../arguments.js";
import { Cluster } from "../cluster.js";
import { exactCpuMicros, memoryOf } from "../cpu-time.js";
import { markdown, type Cells } from "../output.js";
import { requestCases } from "../requests/all.js";
import { send, type Answer, type RequestCase } from "../requests/case.js";

const CHECK_PAUSE_MS = 10;

interface Measured extends Answer {
  readonly cpuMs: number;
  /** The longest health check, and the most processor time of the main thread during one. A busy machine changes only the first. */
  readonly waitMs: number;
  readonly busyMs: number;
}

const [pattern = "", members = "1"] = process.argv.slice(2);
const cases = requestCases.filter(({ title }) => new RegExp(pattern, "i").test(title));
if (cases.length === 0) refuse(`no case has ${pattern} in its title`);

process.env["NODE_OPTIONS"] = "--max-old-space-size=512";
const flags = ["--request-timeout", "60s"];
const cluster = await Cluster.start(whole("MEMBERS", members), { hasDynamodb: true, flags });
const [pid = 0] = cluster.pids;
const node = {
  url: cluster.url(),
  dynamodbUrl: `http://127.0.0.1:${cluster.dynamodbPorts[0]}`,
  kv: await cluster.connect(),
};
const ofMainThread = (file: string): string => readFileSync(`/proc/${pid}/task/${pid}/${file}`, "utf8");
const mainThreadMs = (): number => parseInt(ofMainThread("schedstat"), 10) / 1e6;

/** By process: the node, and those that it has started. One that has ended keeps its last reading. */
const micros = new Map<number, number>();
function cpuMs(): number {
  for (const each of [pid, ...(ofMainThread("children").match(/\d+/g) ?? []).map(Number)]) {
    try {
      micros.set(each, Math.max(micros.get(each) ?? 0, exactCpuMicros([each])));
    } catch {
      // It has just ended.
    }
  }
  return [...micros.values()].reduce((sum, each) => sum + each, 0) / 1000;
}

let runs = 0;
async function measure(each: RequestCase, share: number): Promise<Measured> {
  const request = await each.prepare({ ...node, name: `case-${++runs}` }, share);
  const beforeMs = cpuMs();
  const answered = request();
  let [waitMs, busyMs] = [0, 0];
  for (;;) {
    const fromMs = mainThreadMs();
    const answer = await Promise.race([answered, sleep(CHECK_PAUSE_MS)]);
    const askedMs = performance.now();
    await send(`${node.url}/health/live`);
    waitMs = Math.max(waitMs, performance.now() - askedMs);
    busyMs = Math.max(busyMs, mainThreadMs() - fromMs);
    const usedMs = cpuMs() - beforeMs;
    if (answer !== undefined) return { ...answer, cpuMs: usedMs, waitMs, busyMs };
  }
}

const lines: Cells[] = [];
for (const each of cases) {
  const [tenth, full] = [await measure(each, 0.1), await measure(each, 1)];
  if (full.status !== each.status) process.exitCode = 1;
  const line = {
    request: each.title,
    status: full.status === each.status ? full.status : `${full.status}, NOT ${each.status}`,
    "answer, bytes": full.bytes,
    "processor at a tenth, ms": tenth.cpuMs,
    "at the limit, ms": full.cpuMs,
    "longest step, ms": Math.max(tenth.busyMs, full.busyMs),
    "longest health check, ms": Math.max(tenth.waitMs, full.waitMs),
  };
  console.error(markdown([line]).split("\n").at(-1));
  lines.push(line);
}
console.log(`${markdown(lines)}\n\nThe node's memory was ${Math.round(memoryOf(pid, "VmHWM") / 1e6)} MB at most.`);
await node.kv.close();
await cluster.stop();
