/** `npm run bench -- compare`: compares builds, interfaces and other stores in short turns, at full load or at a fixed low rate. */
import { setTimeout as sleep } from "node:timers/promises";
import { positive, someOf, subcommandFlags, whole, wholes } from "../arguments.js";
import { memoryOf } from "../cpu-time.js";
import { median } from "../median.js";
import { machine, machineText, markdown, save, type Cells } from "../output.js";
import { VIAS } from "../paced/kvorum.js";
import { failuresText, percentile, type Load, type Sample } from "../paced/load.js";
import { Data, KINDS, kinds, type Kind } from "../paced/requests.js";
import type { Store } from "../paced/store.js";
import { choiceOf, membersOf, recordsOf, startStores, SYSTEMS } from "../paced/stores.js";
import { costOf, rateOf, takeTurns, type Contender, type Turn } from "../paced/turns.js";
import { meanOf, ratioOf, ratioText } from "../ratio.js";

/** At a fixed rate, requests that would move more than this are sent less often, so that their load stays an ordinary one. */
const BYTES_A_SECOND_MAX = 4_000_000;
const LARGE_BYTES = 10_000;
/** A node's first requests, and those after a lull, are reported on their own. */
const FIRST_REQUESTS = 20_000;

const flags = subcommandFlags(
  `usage: npm run bench -- compare [flags]
  --kinds patch         any of ${KINDS.join()}
  --via client          any of ${VIAS.join()}
  --systems ${SYSTEMS.join()}
  --before CHECKOUT     another built checkout takes turns with this one
  --members 3 --value-size 1000
                        each may be a list
  --records N           in each bucket (default: 3,000, or 100 above ${LARGE_BYTES.toLocaleString("en")} bytes)
  --concurrency 64      requests in flight
  --rate N              instead, so many requests a second, but at most ${BYTES_A_SECOND_MAX / 1e6} MB of documents
  --warmup 100000       requests of each caller at full load, before its turns
  --warmup-seconds 40   but for no longer than this
  --turns 40 --seconds 0.4
  --lull SECONDS        afterwards, leave all stores idle for so long, and measure once more
  --out FILE.json       (default: bench/results/compare-<date>.json)`,
  {
    kinds: "patch",
    via: "client",
    systems: SYSTEMS.join(),
    before: "",
    members: "3",
    "value-size": "1000",
    records: "",
    concurrency: "64",
    rate: "",
    warmup: "100000",
    "warmup-seconds": "40",
    turns: "40",
    seconds: "0.4",
    lull: "",
    out: "",
  },
  [],
);
const options = {
  kinds: someOf("--kinds", flags.kinds, KINDS),
  members: flags.members.split(",").map(membersOf),
  sizes: wholes("--value-size", flags["value-size"]),
  records: flags.records === "" ? undefined : recordsOf(flags.records),
  inFlight: whole("--concurrency", flags.concurrency),
  rate: flags.rate === "" ? undefined : positive("--rate", flags.rate),
  warmup: whole("--warmup", flags.warmup),
  warmupSeconds: positive("--warmup-seconds", flags["warmup-seconds"]),
  turns: whole("--turns", flags.turns),
  seconds: positive("--seconds", flags.seconds),
  lull: flags.lull === "" ? undefined : positive("--lull", flags.lull),
  countsFrames: flags.rate !== "",
  ...choiceOf(flags),
};

const lines: Cells[] = [];
const idle: Cells[] = [];
const about = new Set<string>();
for (const members of options.members)
  for (const bytes of options.sizes) {
    const data = new Data(options.records ?? (bytes > LARGE_BYTES ? 100 : 3_000), bytes);
    const stores = await startStores(options, members, data);
    for (const kind of options.kinds) {
      const measured = await measure(kind, stores, bytes);
      lines.push(...measured.map((cells) => ({ nodes: members, bytes, request: kind, ...cells })));
      console.error(`${members} nodes, ${bytes} bytes: ${kind} is done`);
    }
    if (options.rate !== undefined && bytes === options.sizes[0]) idle.push(...(await measureIdle(stores, members)));
    for (const store of stores) about.add(store.about);
    await Promise.all(stores.map((store) => store.close()));
  }

const date = new Date().toISOString();
const method = `${options.turns} turns of ${options.seconds} s. Ratios are to the first caller, with their 95 % interval. ${machineText(date)}.`;
const tables = [lines, idle].filter((table) => table.length > 0).map(markdown);
console.log([method, ...tables, [...about].map((text) => `- ${text}`).join("\n")].join("\n\n"));
const json = JSON.stringify({ date, machine, options, about: [...about], lines, idle }, undefined, 2);
await save(flags.out || undefined, `compare-${date.slice(0, 19)}.json`, `${json}\n`);

async function measure(kind: Kind, stores: readonly Store[], bytes: number): Promise<Cells[]> {
  const { inFlight, seconds, lull } = options;
  const stops = await Promise.all(stores.map((store) => store.prepare(kind)));
  const contenders = stores.flatMap((store) =>
    store.callers.flatMap((caller) => {
      const send = caller.senderOf(kind);
      return send === undefined ? [] : [{ store, title: caller.title, send }];
    }),
  );
  const firstRates = await warmUp(contenders);
  const rate = options.rate && Math.min(options.rate, BYTES_A_SECOND_MAX / (bytes * kinds[kind].documents));
  const load: Load = rate === undefined ? { inFlight, seconds } : { phases: [{ rate, seconds }] };
  const all = await takeTurns(contenders, load, options.turns);
  await sleep(1_000 * (lull ?? 0));
  const afterLull = lull === undefined ? undefined : await warmUp(contenders, FIRST_REQUESTS);
  for (const stop of stops) await stop?.();

  return all.map((turns, at) => {
    const { title } = contenders[at] as Contender;
    const samples = turns.flatMap((turn) => turn.samples);
    const compared = (figureOf: (turn: Turn) => number): string =>
      at === 0 ? "1" : ratioText(ratioOf(turns.map(figureOf), (all[0] as Turn[]).map(figureOf)));
    const perRequest = (total: (turn: Turn) => number | undefined): number =>
      meanOf(turns.map((turn) => (total(turn) ?? NaN) / turn.samples.length));
    const atFullLoad = {
      "ops/s": meanOf(turns.map((turn) => rateOf(turn.samples))),
      "relative rate": compared((turn) => rateOf(turn.samples)),
      "first requests, ops/s": firstRates[at] as number,
      ...(afterLull && { "after the lull, ops/s": afterLull[at] as number }),
    };
    const atFixedRate = {
      "requests/s": rate ?? NaN,
      "own frames": framesText(perRequest(({ frames }) => frames?.own)),
      "background frames": framesText(perRequest(({ frames }) => frames?.background)),
      "relative median": compared((turn) => latencyOf(turn.samples, 0.5)),
    };
    return {
      caller: title,
      ...(rate === undefined ? atFullLoad : atFixedRate),
      "median, ms": latencyOf(samples, 0.5).toFixed(2),
      "p99, ms": latencyOf(samples, 0.99).toFixed(1),
      "server CPU, µs": perRequest(({ cpuMicros }) => cpuMicros),
      "relative CPU": compared((turn) => turn.cpuMicros / turn.samples.length),
      failed: failuresText(`${kind}, ${title}`, samples),
    };
  });
}

/**
 * Gives each caller so many requests at full load, and returns the rate of its first ones. The callers take turns here
 * too, or the first would have a lull while the others warm up. A store that compiles no code needs only the first requests.
 */
async function warmUp(contenders: readonly Contender[], requests = options.warmup): Promise<number[]> {
  const load = { inFlight: options.inFlight, seconds: Math.min(options.seconds, options.warmupSeconds) };
  const all = contenders.map((contender) => ({ contender, sent: 0, rates: [] as number[] }));
  for (let seconds = 0; seconds < options.warmupSeconds; seconds += load.seconds)
    for (const each of all) {
      const { store, send } = each.contender;
      if (each.sent >= (store.isCompiled === true ? Math.min(requests, FIRST_REQUESTS) : requests)) continue;
      const samples = await send(load);
      if (each.sent < FIRST_REQUESTS) each.rates.push(rateOf(samples));
      each.sent += samples.length;
    }
  return all.map(({ rates }) => meanOf(rates));
}

/** After the requests, when the nodes have data and their code is compiled. */
async function measureIdle(stores: readonly Store[], members: number): Promise<Cells[]> {
  const seconds = (options.turns * options.seconds) / 2;
  await sleep(1_000 * options.seconds);
  return Promise.all(
    stores.map(async (store) => {
      const [{ cpuMicros, frames }] = await costOf(store, () => sleep(1_000 * seconds));
      const residentBytes = median(store.pids.map((pid) => memoryOf(pid, "VmRSS")));
      return {
        "idle nodes": members,
        system: store.title,
        "CPU of all, % of a core": (cpuMicros / seconds / 10_000).toFixed(2),
        "frames/s": framesText(frames === undefined ? NaN : (frames.own + frames.background) / seconds),
        // PostgreSQL's memory is spread over many processes, which share most of it.
        "memory of each, MiB": store.title === "PostgreSQL" ? "–" : residentBytes / 2 ** 20,
      };
    }),
  );
}

function latencyOf(samples: readonly Sample[], share: number): number {
  return percentile(
    samples.map(({ sentMs, endMs }) => endMs - sentMs),
    share,
  );
}

function framesText(frames: number): string {
  return Number.isNaN(frames) ? "–" : frames.toFixed(1);
}
