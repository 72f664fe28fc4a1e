/** `npm run bench -- flood`: how many requests are still served in time when more arrive than a store can serve, and how soon it recovers. */
import { positive, someOf, subcommandFlags, whole } from "../arguments.js";
import { machine, machineText, markdown, save, type Cells } from "../output.js";
import { VIAS } from "../paced/kvorum.js";
import { failuresText, percentile, type Load, type Sample } from "../paced/load.js";
import { Data, KINDS } from "../paced/requests.js";
import { choiceOf, membersOf, recordsOf, startStores, SYSTEMS } from "../paced/stores.js";
import { rateOf } from "../paced/turns.js";

/** A request is served in time if it succeeds this soon after it was due. */
const IN_TIME_MS = 1_000;
/** The load before and after a flood, as a share of the capacity. */
const CALM_SHARE = 0.2;

const flags = subcommandFlags(
  `usage: npm run bench -- flood [flags]
  --kinds patch         any of ${KINDS.join()}
  --via client          any of ${VIAS.join()}
  --systems kvorum      any of ${SYSTEMS.join()}
  --before CHECKOUT     another built checkout gets the same floods
  --times 2,4           the rate of each flood, as a multiple of the capacity
  --seconds 10          how long each flood lasts
  --recovery 2          latency is measured for as many seconds before a flood, and again as many after its end
  --warmup 10           seconds in a closed loop; half as many follow, which measure the capacity
  --concurrency 256     the requests in flight in that loop
  --members 3 --records 10000 --value-size 1000
  --out FILE.json       (default: bench/results/flood-<date>.json)`,
  {
    kinds: "patch",
    via: "client",
    systems: "kvorum",
    before: "",
    times: "2,4",
    seconds: "10",
    recovery: "2",
    warmup: "10",
    concurrency: "256",
    members: "3",
    records: "10000",
    "value-size": "1000",
    out: "",
  },
  [],
);
const options = {
  kinds: someOf("--kinds", flags.kinds, KINDS),
  times: flags.times.split(",").map((text) => positive("--times", text)),
  seconds: positive("--seconds", flags.seconds),
  recovery: positive("--recovery", flags.recovery),
  warmup: positive("--warmup", flags.warmup),
  inFlight: whole("--concurrency", flags.concurrency),
  members: membersOf(flags.members),
  records: recordsOf(flags.records),
  bytes: whole("--value-size", flags["value-size"]),
  ...choiceOf(flags),
};

type Send = (load: Load) => Promise<Sample[]>;

const lines: Cells[] = [];
const stores = await startStores(options, options.members, new Data(options.records, options.bytes));
for (const kind of options.kinds)
  for (const store of stores) {
    const stop = await store.prepare(kind);
    for (const caller of store.callers) {
      const send = caller.senderOf(kind);
      if (send === undefined) continue;
      const capacity = await capacityOf(send);
      console.error(`${kind}, ${caller.title}: the capacity is ${Math.round(capacity)} requests/s`);
      for (const times of options.times)
        lines.push({ request: kind, caller: caller.title, ...(await flood(caller.title, send, capacity, times)) });
    }
    await stop?.();
  }
await Promise.all(stores.map((store) => store.close()));

const date = new Date().toISOString();
const about = stores.map((store) => store.about);
const method = `${options.members} nodes, documents of ${options.bytes.toLocaleString("en")} bytes, floods of ${options.seconds} s. ${machineText(date)}.`;
console.log([method, markdown(lines), about.map((text) => `- ${text}`).join("\n")].join("\n\n"));
const json = JSON.stringify({ date, machine, options, about, lines }, undefined, 2);
await save(flags.out || undefined, `flood-${date.slice(0, 19)}.json`, `${json}\n`);

/** In requests a second. */
async function capacityOf(send: Send): Promise<number> {
  const { inFlight, warmup } = options;
  await send({ inFlight, seconds: warmup });
  return rateOf(await send({ inFlight, seconds: warmup / 2 }));
}

async function flood(title: string, send: Send, capacity: number, times: number): Promise<Cells> {
  const { seconds, recovery } = options;
  const calm = { rate: CALM_SHARE * capacity, seconds: recovery };
  const samples = await send({ phases: [calm, { rate: times * capacity, seconds }, calm, calm] });
  const dueWithin = (from: number, length: number): Sample[] =>
    samples.filter(({ dueMs }) => dueMs >= 1_000 * from && dueMs < 1_000 * (from + length));
  const during = dueWithin(recovery, seconds);
  const after = dueWithin(2 * recovery + seconds, recovery);
  const sendDelays = during.map(({ dueMs, sentMs }) => sentMs - dueMs);
  return {
    "capacity, requests/s": capacity,
    flood: `${times} ×`,
    "served within 1 s, share of the capacity": (during.filter(isInTime).length / seconds / capacity).toFixed(2),
    "before: median / p99, ms": latencyText(dueWithin(0, recovery)),
    [`${recovery} s after: median / p99, ms`]: latencyText(after),
    "then late or failed, %": ((100 * after.filter((sample) => !isInTime(sample)).length) / after.length).toFixed(1),
    "sent late by: p99, ms": percentile(sendDelays, 0.99),
    failed: failuresText(title, samples),
  };
}

function isInTime({ dueMs, endMs, failure }: Sample): boolean {
  return failure === null && endMs - dueMs <= IN_TIME_MS;
}

function latencyText(samples: readonly Sample[]): string {
  const latencies = samples.map(({ dueMs, sentMs, endMs }) => endMs - Math.min(dueMs, sentMs));
  return [0.5, 0.99].map((share) => percentile(latencies, share).toFixed(1)).join(" / ");
}
