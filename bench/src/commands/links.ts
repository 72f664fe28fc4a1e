/** `npm run bench -- links`: how soon a change reaches another site, how many a link carries, and what it costs local writes. */
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { text } from "@kvorum/client";
import { positive, whole } from "../arguments.js";
import { Cluster, KVORUM, runNode } from "../cluster.js";
import { median } from "../median.js";
import { machine, markdown } from "../output.js";
import { SlowLine } from "../slow-line.js";

const IN_FLIGHT = 64;
const VALUE = "x".repeat(1024);

const { values: flags } = parseArgs({
  options: {
    delay: { type: "string", default: "100" },
    members: { type: "string", default: "3" },
    seconds: { type: "string", default: "4" },
    rounds: { type: "string", default: "3" },
  },
});
const [delayMs, members] = [whole("--delay", flags.delay), whole("--members", flags.members)];
const [seconds, rounds] = [positive("--seconds", flags.seconds), whole("--rounds", flags.rounds)];

const [here, there] = [await Cluster.start(members), await Cluster.start(members)];
const [writer, reader] = [await here.connect(), await there.connect()];
const line = Object.assign(await SlowLine.to(here.basePort), { roundTripMs: 2 * delayMs });
const figures = new Map<string, number[]>();
let keys = 0;

// Round 0 is the warm-up. Each round has a new link, so that it has a first copy.
for (let round = 0; round <= rounds; round++) {
  const note = (what: string, figure: number): unknown =>
    round > 0 && figures.set(what, [...(figures.get(what) ?? []), figure]);
  const name = `linked-${round}`;
  const alone = await write("other", round === 0 ? 3 * seconds : seconds);
  note("puts a second, without links", alone);
  const { token } = JSON.parse(await link(here, "invite", name, "--bucket", name, "--json")) as { token: string };
  note("share of that in another bucket", (await write("other", seconds)) / alone);
  const before = keys;
  note("share in a linked bucket, while the link is down", (await write(name, seconds)) / alone);

  await link(there, "add", name, "--to", line.url, "--link-token", token);
  note("share that a first copy carries", (keys - before) / ((await arrivalMs(name)) / 1_000) / alone);
  note("share in a linked bucket, while the link is up", (await write(name, seconds)) / alone);
  await link(there, "wait", name);
  await write(name, seconds, alone / 2);
  note("ms until a change arrives, after writing at half that rate", await arrivalMs(name));
  await link(there, "wait", name);
  for (let change = 0; change < 2 * seconds; change++) note("ms until a change arrives", await arrivalMs(name));
  await pause(seconds * 1_000);
  line.bytes = 0;
  await pause(seconds * 1_000);
  note("bytes a second of an idle link", line.bytes / seconds);
  for (const site of [there, here]) await link(site, "remove", name);
}
console.log(
  markdown(
    [...figures].map(([what, all]) => ({ what, median: median(all).toFixed(what.startsWith("share") ? 2 : 0) })),
  ),
);
console.log(
  `\nTwo sites of ${members}, ${delayMs} ms each way; new keys of 1 KiB; ${machine.cpus} × ${machine.model}, Node.js ${machine.node}`,
);

async function link(site: Cluster, ...args: string[]): Promise<string> {
  return (await runNode(KVORUM, "link", ...args, "--url", site.url())).stdout;
}

/** Returns the puts a second. */
async function write(name: string, forSeconds: number, rateMax = Infinity): Promise<number> {
  const [bucket, first, startMs] = [writer.bucket(name, { codec: text() }), keys, performance.now()];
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
  const [key, startMs] = [`key${keys++}`, performance.now()];
  await writer.bucket(name, { codec: text() }).put(key, VALUE);
  while ((await reader.bucket(name, { codec: text() }).get(key)) === undefined) await pause(10);
  return performance.now() - startMs;
}
