/** `npm run bench -- ordinary`: what each kind of request costs at a fixed low rate, where nothing is batched and the CPU's caches are cold. */
import { setTimeout as sleep } from "node:timers/promises";
import { positive, someOf, subcommandFlags, whole, wholes } from "../arguments.js";
import { exactCpuMicros, memoryOf } from "../cpu-time.js";
import { median } from "../median.js";
import { machine, machineText, markdown, save, type Cells } from "../output.js";
import { VIAS } from "../paced/kvorum.js";
import { failuresText, percentile, type Load, type Sample } from "../paced/load.js";
import { Data, KINDS, kinds, type Kind } from "../paced/requests.js";
import type { Frames, Store } from "../paced/store.js";
import { choiceOf, membersOf, recordsOf, startStores, SYSTEMS } from "../paced/stores.js";

/** Requests that move more than this get a lower rate, so that their load stays an ordinary one. */
const BYTES_A_SECOND_MAX = 4_000_000;
const WARMUP_IN_FLIGHT = 4;
/** Before each round, so that what the previous load has left to do is not counted. */
const LEAD_IN_SHARE = 0.2;
const LARGE_BYTES = 10_000;

const flags = subcommandFlags(
  `usage: npm run bench -- ordinary [flags]
  --kinds ${KINDS.join()}
  --via ${VIAS.join()}
  --systems ${SYSTEMS.join()}
  --before CHECKOUT         another built checkout takes turns with this one
  --members 3,9
  --value-size 1000,100000
  --records N               in each bucket (default: 1,000, or 100 above ${LARGE_BYTES.toLocaleString("en")} bytes)
  --rate 200                requests a second, but at most ${BYTES_A_SECOND_MAX / 1e6} MB of documents
  --warmup 10               seconds with ${WARMUP_IN_FLIGHT} requests in flight, for each line
  --rounds 3 --seconds 2    for each line; idle nodes are measured for as long
  --out FILE.json           (default: bench/results/ordinary-<date>.json)`,
  {
    kinds: KINDS.join(),
    via: VIAS.join(),
    systems: SYSTEMS.join(),
    before: "",
    members: "3,9",
    "value-size": "1000,100000",
    records: "",
    rate: "200",
    warmup: "10",
    rounds: "3",
    seconds: "2",
    out: "",
  },
  [],
);
const options = {
  kinds: someOf("--kinds", flags.kinds, KINDS),
  members: flags.members.split(",").map(membersOf),
  sizes: wholes("--value-size", flags["value-size"]),
  records: flags.records === "" ? undefined : recordsOf(flags.records),
  rate: positive("--rate", flags.rate),
  warmup: positive("--warmup", flags.warmup),
  rounds: whole("--rounds", flags.rounds),
  seconds: positive("--seconds", flags.seconds),
  ...choiceOf(flags),
};

interface Cost {
  readonly cpuMicros: number;
  readonly frames: Frames | undefined;
}
interface Round extends Cost {
  readonly samples: readonly Sample[];
}

const lines: Cells[] = [];
const idle: Cells[] = [];
const about = new Set<string>();
for (const members of options.members)
  for (const bytes of options.sizes) {
    const data = new Data(options.records ?? (bytes > LARGE_BYTES ? 100 : 1_000), bytes);
    const stores = await startStores(options, members, data);
    for (const kind of options.kinds) lines.push(...(await measure(kind, stores, members, bytes)));
    if (bytes === options.sizes[0]) idle.push(...(await measureIdle(stores, members)));
    for (const store of stores) about.add(store.about);
    await Promise.all(stores.map((store) => store.close()));
  }

const date = new Date().toISOString();
const method = `${options.rounds} × ${options.seconds} s for each line, after ${options.warmup} s of warm-up. ${machineText(date)}.`;
console.log([method, markdown(lines), markdown(idle), [...about].map((text) => `- ${text}`).join("\n")].join("\n\n"));
const json = JSON.stringify({ date, machine, options, about: [...about], lines, idle }, undefined, 2);
await save(flags.out || undefined, `ordinary-${date.slice(0, 19)}.json`, `${json}\n`);

/** The callers of all stores take turns, so that a change in the machine's speed affects them alike. */
async function measure(kind: Kind, stores: readonly Store[], members: number, bytes: number): Promise<Cells[]> {
  const rate = Math.min(options.rate, BYTES_A_SECOND_MAX / (bytes * kinds[kind].documents));
  const paced = (seconds: number): Load => ({ phases: [{ rate, seconds }] });
  const stops = await Promise.all(stores.map((store) => store.prepare(kind)));
  const runs = stores.flatMap((store) =>
    store.callers.flatMap((caller) => {
      const send = caller.senderOf(kind);
      return send === undefined ? [] : [{ store, title: caller.title, send, rounds: [] as Round[] }];
    }),
  );
  for (const { send } of runs) await send({ inFlight: WARMUP_IN_FLIGHT, seconds: options.warmup });
  for (let round = 0; round < options.rounds; round++)
    for (const { store, send, rounds } of round % 2 === 0 ? runs : runs.toReversed()) {
      await send(paced(LEAD_IN_SHARE * options.seconds));
      const [cost, samples] = await costOf(store, () => send(paced(options.seconds)));
      rounds.push({ ...cost, samples });
    }
  for (const stop of stops) await stop?.();
  console.error(`${members} nodes, ${bytes} bytes: ${kind} is done`);

  return runs.map(({ title, rounds }) => {
    const perRequest = (total: (round: Round) => number | undefined): number =>
      median(rounds.map((round) => (total(round) ?? NaN) / round.samples.length));
    const samples = rounds.flatMap((round) => round.samples);
    const latencies = samples.map(({ sentMs, endMs }) => endMs - sentMs);
    return {
      nodes: members,
      bytes,
      request: kind,
      caller: title,
      "requests/s": rate,
      "server CPU, µs": perRequest(({ cpuMicros }) => cpuMicros),
      "own frames": framesText(perRequest(({ frames }) => frames?.own)),
      "background frames": framesText(perRequest(({ frames }) => frames?.background)),
      "median, ms": percentile(latencies, 0.5).toFixed(2),
      "p99, ms": percentile(latencies, 0.99).toFixed(1),
      failed: failuresText(`${kind}, ${title}`, samples),
    };
  });
}

/** After the requests, when the nodes have data and their code is compiled. */
async function measureIdle(stores: readonly Store[], members: number): Promise<Cells[]> {
  const seconds = options.rounds * options.seconds;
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

async function costOf<T>(store: Store, work: () => Promise<T>): Promise<[Cost, T]> {
  const framesBefore = await store.frames?.();
  const microsBefore = exactCpuMicros(store.pids);
  const result = await work();
  const cpuMicros = exactCpuMicros(store.pids) - microsBefore;
  const after = await store.frames?.();
  const frames = after &&
    framesBefore && { own: after.own - framesBefore.own, background: after.background - framesBefore.background };
  return [{ cpuMicros, frames }, result];
}

function framesText(frames: number): string {
  return Number.isNaN(frames) ? "–" : frames.toFixed(1);
}
