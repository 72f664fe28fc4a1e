/** `npm run bench -- links`: how soon a change reaches another site, how many a link carries, and what it costs local writes. */
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { text } from "@kvorum/client";
import { positive, whole } from "../arguments.js";
import { Cluster, KVORUM, runNode } from "../cluster.js";
import { median } from "../median.js";
import { machine, markdown, type Cells } from "../output.js";
import { ratioOf, ratioText } from "../ratio.js";
import { SlowLine } from "../slow-line.js";

const IN_FLIGHT = 64;
const ALONE = "`put` without any link";
const VALUE = "x".repeat(1024);

const { values: flags } = parseArgs({
  options: {
    delay: { type: "string", default: "100" },
    members: { type: "string", default: "3" },
    seconds: { type: "string", default: "4" },
    rounds: { type: "string", default: "3" },
  },
});
const delayMs = whole("--delay", flags.delay);
const members = whole("--members", flags.members);
const seconds = positive("--seconds", flags.seconds);
const rounds = whole("--rounds", flags.rounds);

const here = await Cluster.start(members);
const there = await Cluster.start(members);
const writer = await here.connect();
const reader = await there.connect();
const line = Object.assign(await SlowLine.to(here.basePort), { roundTripMs: 2 * delayMs });
const rates = new Map<string, number[]>();
const others = new Map<string, number[]>();
let keys = 0;

// Round 0 is the warm-up. Each round has a new link, so that it has a first copy.
for (let round = 0; round <= rounds; round++) {
  const note = (into: Map<string, number[]>, what: string, figure: number): unknown =>
    round > 0 && into.getOrInsert(what, []).push(figure);
  const name = `linked-${round}`;
  const alone = await write("other", round === 0 ? 3 * seconds : seconds);
  note(rates, ALONE, alone);
  const { token } = JSON.parse(await link(here, "invite", name, "--bucket", name, "--json")) as { token: string };
  note(rates, "`put` into a bucket that is not linked", await write("other", seconds));
  const before = keys;
  note(rates, "`put` into a linked bucket, link down", await write(name, seconds));

  await link(there, "add", name, "--to", line.url, "--link-token", token);
  note(rates, "initial copy to the other site", (keys - before) / ((await arrivalMs(name)) / 1_000));
  note(rates, "`put` into a linked bucket, link up", await write(name, seconds));
  await link(there, "wait", name);
  await write(name, seconds, alone / 2);
  note(others, "replication lag at half the maximum write rate, ms", await arrivalMs(name));
  await link(there, "wait", name);
  for (let change = 0; change < 2 * seconds; change++)
    note(others, "replication lag of a single write, ms", await arrivalMs(name));
  await pause(seconds * 1_000);
  line.bytes = 0;
  await pause(seconds * 1_000);
  note(others, "traffic of an idle link, bytes/s", line.bytes / seconds);
  for (const site of [there, here]) await link(site, "remove", name);
}
const lineOf = ([operation, all]: [string, number[]]): Cells => ({
  operation,
  "keys/s": median(all),
  "relative to no link": ratioText(ratioOf(all, rates.get(ALONE) ?? [])),
});
console.log(`${markdown([...rates].map(lineOf))}\n`);
console.log(markdown([...others].map(([measurement, all]) => ({ measurement, median: median(all) }))));
console.log(
  `\nTwo sites of ${members}, ${delayMs} ms each way; new keys of 1 KiB; ${machine.cpus} × ${machine.model}, Node.js ${machine.node}`,
);

async function link(site: Cluster, ...args: string[]): Promise<string> {
  return (await runNode(KVORUM, "link", ...args, "--url", site.url())).stdout;
}

/** Returns the puts a second. */
async function write(name: string, forSeconds: number, rateMax = Infinity): Promise<number> {
  const bucket = writer.bucket(name, { codec: text() });
  const first = keys;
  const startMs = performance.now();
  const elapsed = (): number => (performance.now() - startMs) / 1_000;
  const loop = async (): Promise<void> => {
    while (elapsed() < forSeconds)
      await (keys - first > rateMax * elapsed() ? pause(10) : bucket.put(`key${keys++}`, VALUE));
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, loop));
  return (keys - first) / elapsed();
}

/** A feed keeps the order of changes, so this one arrives about when all before it have. */
async function arrivalMs(name: string): Promise<number> {
  const key = `key${keys++}`;
  const startMs = performance.now();
  await writer.bucket(name, { codec: text() }).put(key, VALUE);
  while ((await reader.bucket(name, { codec: text() }).get(key)) === undefined) await pause(10);
  return performance.now() - startMs;
}
