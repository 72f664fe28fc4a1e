/** `npm run bench -- subscriptions`: how soon a change reaches a worker, how fast one catches up, and what puts pay. */
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { text } from "@kvorum/client";
import { whole } from "../arguments.js";
import { Cluster } from "../cluster.js";
import { repeat, timed } from "../measure.js";
import { median } from "../median.js";
import { machineText, markdown } from "../output.js";
import { ratioOf, ratioText } from "../ratio.js";

const VALUE = "x".repeat(1024);
const TIMEOUT_MS = 60_000;
/** The pause before each single write, in which the worker becomes idle. */
const IDLE_MS = 100;

const { values: flags } = parseArgs({
  options: {
    members: { type: "string", default: "3" },
    records: { type: "string", default: "20000" },
    singles: { type: "string", default: "20" },
    rounds: { type: "string", default: "5" },
  },
});
const members = whole("--members", flags.members);
const records = whole("--records", flags.records);
const singles = whole("--singles", flags.singles);
const rounds = whole("--rounds", flags.rounds);

const cluster = await Cluster.start(members);
const client = await cluster.connect();
const bucketOf = (name: string) => client.bucket(name, { codec: text(), timeout: TIMEOUT_MS });

interface Round {
  readonly alone: number;
  readonly subscribed: number;
  readonly caughtUp: number;
  readonly beside: number;
  readonly latencyMs: number;
}

await measure(0);
const all: Round[] = [];
for (let round = 1; round <= rounds; round++) all.push(await measure(round));

const lineOf = (operation: string, figure: keyof Round) => ({
  operation,
  "keys/s": median(all.map((each) => each[figure])),
  relative: ratioText(
    ratioOf(
      all.map((each) => each[figure]),
      all.map((each) => each.alone),
    ),
  ),
});
const lines = [
  lineOf("`put` without a subscription", "alone"),
  lineOf("`put` with a subscription, no worker", "subscribed"),
  lineOf("`put` with a subscription and its worker", "beside"),
  lineOf("a worker catches up", "caughtUp"),
];
const latencyMs = median(all.map((each) => each.latencyMs));
console.log(markdown(lines));
console.log(`\nFrom the call of a put to the handler of an idle worker: ${latencyMs.toFixed(1)} ms.`);
console.log(`${members} members, new keys of 1 KiB. ${machineText(new Date().toISOString())}.`);

/** Round 0 is the warm-up. Each round has new buckets. */
async function measure(round: number): Promise<Round> {
  const name = `subscribed-${round}`;
  const bucket = bucketOf(name);
  const creation = new AbortController();
  await bucket.subscribe("bench", () => {}, { signal: creation.signal, onReady: () => creation.abort() });
  const early = round % 2 === 0 ? await write(`other-${round}`, "a") : undefined;
  const subscribed = await write(name, "a");
  const alone = early ?? (await write(`other-${round}`, "a"));

  const worker = startWorker(name);
  const [catchUpSeconds] = await timed(() => worker.has(records));
  const beside = await write(name, "b");
  await worker.has(2 * records);
  const latencies: number[] = [];
  for (let single = 1; single <= singles; single++) {
    await pause(IDLE_MS);
    const written = bucket.put(`c${single}`, VALUE);
    const [seconds] = await timed(() => worker.has(2 * records + single));
    latencies.push(1_000 * seconds);
    await written;
  }
  await worker.stop();
  await bucket.unsubscribe("bench");
  return { alone, subscribed, caughtUp: records / catchUpSeconds, beside, latencyMs: median(latencies) };
}

/** Returns the puts a second. */
async function write(name: string, prefix: string): Promise<number> {
  const bucket = bucketOf(name);
  const [seconds] = await timed(() => repeat(records, (at) => bucket.put(`${prefix}${at}`, VALUE)));
  return records / seconds;
}

/** `has` resolves when the handler has got so many different keys. */
function startWorker(name: string): { has: (count: number) => Promise<void>; stop: () => Promise<void> } {
  const keys = new Set<string>();
  const abort = new AbortController();
  let check = (): void => {};
  const handle = ({ key }: { readonly key: string }): void => {
    keys.add(key);
    check();
  };
  const running = bucketOf(name).subscribe("bench", handle, { signal: abort.signal });
  return {
    has: (count) =>
      new Promise((resolve) => {
        check = () => void (keys.size >= count && resolve());
        check();
      }),
    stop: () => {
      abort.abort();
      return running;
    },
  };
}
