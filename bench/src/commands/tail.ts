/** `npm run bench -- tail`: the tail latency of a fixed rate of requests, while nodes restart, crash, hang, limp, have a slow disk, join and leave. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { positive, refuse, someOf, subcommandFlags, whole } from "../arguments.js";
import { isOnPath } from "../child.js";
import { machine, machineText, save } from "../output.js";
import { hasLibrary, isInstalled } from "../systems/peer.js";
import { etcd, mongodb } from "../systems/peers.js";
import { startEtcd } from "../tail/etcd.js";
import { EVENTS, turnsOf, type Turn } from "../tail/events.js";
import { startKvorum, VIAS } from "../tail/kvorum.js";
import { startLoad } from "../tail/load.js";
import { startMongodb } from "../tail/mongodb.js";
import { tailPlot } from "../tail/plot.js";
import { eventTable, isWithin, kindTable, linesOf, observe, type Observed } from "../tail/report.js";
import type { Store } from "../tail/store.js";
import { ISSUES_OF_OWNER } from "./indexes-issues.js";

const MEMBERS = { min: 3, max: 25 };
/** A replica set of MongoDB has at most seven voting members, and one joins. */
const PEER_MEMBERS_MAX = 6;
const PEERS = [
  { ...etcd, title: "etcd", library: "etcd3", install: "etcd3", start: startEtcd },
  { ...mongodb, title: "MongoDB", install: "mongodb@6", start: startMongodb },
];

const flags = subcommandFlags(
  `usage: npm run bench -- tail [flags]
  --events ${EVENTS.join()}
  --via ${VIAS.join()}   Kvorum's callers, which run side by side
  --members 5
  --rate 240            requests a second, which the callers share
  --seconds 10          how long each fault lasts
  --turns N             how many of Kvorum's nodes each fault hits, one after the other (default: all)
  --fsync-delay 500     the milliseconds that slow-disk adds to each fsync
  --warmup 15 --records 5000
  --before CHECKOUT     another built checkout meets the same events
  --peers               so do etcd and MongoDB, if they are on the PATH
  --kinds               also print a table by the kind of request
  --out FILE.json --plot FILE.svg   (default: bench/results/tail-<date>.json and .svg)`,
  {
    events: EVENTS.join(),
    via: VIAS.join(),
    members: "5",
    rate: "240",
    seconds: "10",
    turns: "",
    "fsync-delay": "500",
    warmup: "15",
    records: "5000",
    before: "",
    out: "",
    plot: "",
  },
  ["kinds", "peers"],
);
const members = whole("--members", flags.members);
const options = {
  events: someOf("--events", flags.events, EVENTS),
  vias: someOf("--via", flags.via, VIAS),
  members,
  rate: positive("--rate", flags.rate),
  faultMs: 1_000 * positive("--seconds", flags.seconds),
  turns: flags.turns === "" ? members : whole("--turns", flags.turns),
  fsyncDelayMs: whole("--fsync-delay", flags["fsync-delay"]),
  warmupMs: 1_000 * positive("--warmup", flags.warmup),
  records: whole("--records", flags.records),
};
checkOptions();
const peers = flags.peers ? installedPeers() : [];

const starts: Record<string, (title: string) => Promise<Store>> = {
  Kvorum: (title) => startKvorum(title, fileURLToPath(new URL("../../..", import.meta.url)), options),
  ...(flags.before !== "" && { "the other checkout": (title) => startKvorum(title, flags.before, options) }),
  ...Object.fromEntries(peers.map(({ title, start }) => [title, () => start(title, options)])),
};
const observed: Observed[] = [];
for (const [title, start] of Object.entries(starts)) observed.push(...(await measure(title, await start(title))));
if (observed.length === 0) process.exit(1);

const date = new Date().toISOString();
const lines = linesOf(observed);
const method = `${members} nodes, ${options.rate} requests a second, faults of ${flags.seconds} s. Latencies are in ms`;
console.log(`${method}. ${machineText(date)}.\n\n${eventTable(lines)}`);
if (flags.kinds) console.log(`\n${kindTable(lines)}`);
const name = `tail-${date.slice(0, 19)}`;
await save(
  flags.out || undefined,
  `${name}.json`,
  `${JSON.stringify({ date, machine, options, lines }, undefined, 2)}\n`,
);
await save(flags.plot || undefined, `${name}.svg`, tailPlot(observed));

async function measure(title: string, store: Store): Promise<Observed[]> {
  const load = startLoad(store.callers, options.rate);
  await sleep(options.warmupMs);
  const turns: Turn[] = [];
  try {
    for (const event of options.events)
      for await (const turn of turnsOf(event, store, options)) {
        turns.push(turn);
        const victim = [turn.victim?.node, turn.victim?.role].filter(Boolean).join(", ");
        console.error(
          `${title}: ${event}${victim && ` (${victim})`}, ${((turn.endMs - turn.startMs) / 1_000).toFixed(1)} s`,
        );
        // The requests that this turn has delayed must not burden the next.
        await load.drained();
      }
  } catch (error) {
    // A run takes minutes, so the turns that are complete are still reported.
    console.error(`${title}: the remaining turns are left out. ${(error as Error).message}`);
    process.exitCode = 1;
  }
  const samples = await load.end();
  await store.close();
  const uncounted = samples.filter((sample) => sample.failure && !turns.some((turn) => isWithin(turn, sample)));
  if (uncounted.length > 0) {
    const first = `${uncounted[0]?.caller}, ${uncounted[0]?.kind}: ${uncounted[0]?.failure?.message}`;
    console.error(`${title}: ${uncounted.length} requests failed in the warm-up or between turns. The first: ${first}`);
  }
  return observe([...store.callers.keys()], turns, samples);
}

function checkOptions(): void {
  const { events, turns, records } = options;
  if (members < MEMBERS.min || members > MEMBERS.max)
    refuse(`--members: from ${MEMBERS.min} to ${MEMBERS.max}, not ${members}`);
  if (turns > members) refuse(`--turns: at most one for each of the ${members} members, not ${turns}`);
  if (records % ISSUES_OF_OWNER !== 0) refuse(`--records: a multiple of ${ISSUES_OF_OWNER}, not ${records}`);
  if (members === MEMBERS.min && events.includes("leave") && !events.includes("join"))
    refuse(`--events: with ${members} members, leave needs join, because each key has three replicas`);
  if (events.includes("slow-disk") && !isOnPath("strace"))
    refuse("--events: slow-disk needs strace on the PATH. Install it, or list the other events");
  if (flags.before !== "" && !existsSync(resolve(flags.before, "packages/client/dist/index.js")))
    refuse(`--before: ${flags.before} is not a built checkout`);
}

function installedPeers(): typeof PEERS {
  if (members > PEER_MEMBERS_MAX) refuse(`--peers: at most ${PEER_MEMBERS_MAX} members, not ${members}`);
  const installed = PEERS.filter(isInstalled);
  if (installed.length === 0) refuse("--peers: neither etcd nor mongod is on the PATH");
  if (!installed.every(hasLibrary))
    refuse(`--peers: first run npm install --no-save ${installed.map(({ install }) => install).join(" ")}`);
  for (const { title, program } of PEERS.filter((peer) => !installed.includes(peer)))
    console.error(`${title} is left out: there is no ${program} on the PATH`);
  return installed;
}
