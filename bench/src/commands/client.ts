/**
 * `npm run bench -- client [--check]`: what the typed client costs compared with the bare protocol. Three clients do the same reads and writes in
 * turn, with 64 requests in flight: first against a real cluster of three, for which the goal is set, then against a stub that answers at once, which
 * shows the client's own cost. With `--check` it exits with 1 when the goal is missed.
 */
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { json } from "@kvorum/client";
import { RawClient } from "@kvorum/client/internal";
import { Child } from "../child.js";
import { Cluster } from "../cluster.js";
import { freePorts } from "../ports.js";
import { BUCKET, contenders, keys, type Op } from "./client-contenders.js";
import { lineOf, show, showGoal, type Line, type Round } from "./client-report.js";
import { cpuMicros } from "../cpu-time.js";

const { values: flags } = parseArgs({
  options: {
    "in-flight": { type: "string", default: "64" },
    seconds: { type: "string", default: "1" },
    rounds: { type: "string", default: "11" },
    "value-bytes": { type: "string", default: "100" },
    check: { type: "boolean", default: false },
  },
});
const inFlight = Number(flags["in-flight"]);
const roundMs = Number(flags.seconds) * 1000;
const rounds = Number(flags.rounds);
const stub = fileURLToPath(new URL("./stub-process.js", import.meta.url));

/** The bytes of `{"text":""}` around the text. */
const JSON_BYTES = 11;
const value = { text: "x".repeat(Math.max(0, Number(flags["value-bytes"]) - JSON_BYTES)) };

interface Servers {
  readonly name: string;
  readonly seeds: readonly string[];
  readonly pids: readonly number[];
}

const cluster = await Cluster.start(3);
const stubAddress = `127.0.0.1:${await freePorts(1)}`;
const child = await Child.start("stub", stub, [stubAddress, await prepare()]);
const real = { name: "a cluster of three", seeds: cluster.seeds, pids: cluster.pids };
const free = { name: "a stub", seeds: [stubAddress], pids: [child.pid] };
for (const op of ["get", "put"] as const) {
  if (!showGoal(op, await measure(real, op)) && flags.check) process.exitCode = 1;
  await measure(free, op);
}

/** Writes the keys and returns the stored state of one of them, for the stub. */
async function prepare(): Promise<string> {
  const kv = await cluster.connect();
  const bucket = kv.bucket(BUCKET, { codec: json<typeof value>() });
  const outcomes = await bucket.putMany(keys.map((key) => ({ key, value })));
  if (outcomes.some(({ ok }) => !ok)) throw new Error("the keys could not be written");
  await kv.close();
  const raw = await RawClient.connect(cluster.seeds);
  const { body } = await raw.get(BUCKET, keys[0] as string);
  const state = Buffer.from(body).toString("base64");
  await raw.close();
  return state;
}

/** The clients take turns, so that other load on the machine affects all of them. */
async function measure({ name: where, seeds, pids }: Servers, op: Op): Promise<readonly Line[]> {
  const running = await Promise.all(
    Object.entries(contenders).map(async ([name, make]) => ({
      name,
      done: [] as Round[],
      ...(await make({ seeds, op, inFlight, value })),
    })),
  );
  for (const { run } of running) await run(roundMs / 2);
  for (let round = 0; round < rounds; round++) {
    for (const { run, done } of running) done.push(await oneRound(run, pids));
  }
  await Promise.all(running.map(({ close }) => close()));
  const [base] = running.map(({ done }) => done);
  const lines = running.map(({ name, done }) => lineOf(name, done, base ?? []));
  const what = `${inFlight} ${op}s in flight, values of ${flags["value-bytes"]} bytes`;
  show(`${where}, ${what}, ${rounds} rounds of ${flags.seconds} s`, lines);
  return lines;
}

async function oneRound(run: (ms: number) => Promise<number>, pids: readonly number[]): Promise<Round> {
  const serversBefore = cpuMicros(pids);
  const before = process.cpuUsage();
  const startedMs = performance.now();
  const answered = await run(roundMs);
  const seconds = (performance.now() - startedMs) / 1000;
  const { user, system } = process.cpuUsage(before);
  const serversMicros = (cpuMicros(pids) ?? Number.NaN) - (serversBefore ?? Number.NaN);
  return {
    rate: answered / seconds,
    cpuMicros: (user + system) / answered,
    serversMicros: serversMicros / answered,
  };
}
