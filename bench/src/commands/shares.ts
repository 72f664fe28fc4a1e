/**
 * `npm run bench -- shares`: how long one user's write takes while another user floods the cluster with writes. Both have grants without
 * `limits`. The flood comes from a process of its own, and rounds with and without it take turns.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { bytes, connect, signGrant, type ConnectOptions } from "@kvorum/client";
import { BENCH_BUCKET } from "../../../packages/server/dist/cli/bench/cluster-setup.js";
import { oneOf, positive, subcommandFlags, whole } from "../arguments.js";
import { Cluster } from "../cluster.js";
import { median } from "../median.js";
import { markdown } from "../output.js";
import { ratioOf, ratioText } from "../ratio.js";

interface Flood {
  readonly seeds: readonly string[];
  readonly options: Pick<ConnectOptions, "tls"> & { readonly token: string };
}

const usage = `usage: npm run bench -- shares [flags]
  --in-flight 200 --value-size 1024     the writes of the flooding user
  --write put                           or document
  --via url                             url: both users at one node; apart: at two nodes; tcp: at all
  --rounds 7 --seconds 1
  --program FILE                        another build's packages/server/bin/kvorum.js
  --check                               exit 1 if a write takes more than five times as long as alone`;
const texts = {
  "in-flight": "200",
  "value-size": "1024",
  write: "put",
  via: "url",
  rounds: "7",
  seconds: "1",
  program: "",
};
const flags = subcommandFlags(usage, texts, ["check"]);
const inFlight = whole("--in-flight", flags["in-flight"]);
const valueBytes = whole("--value-size", flags["value-size"]);
const rounds = whole("--rounds", flags.rounds);
const roundMs = 1_000 * positive("--seconds", flags.seconds);
const via = oneOf("--via", flags.via, ["url", "apart", "tcp"]);
const isDocument = oneOf("--write", flags.write, ["put", "document"]) === "document";
const RATIO_MAX = 5;
const WARMUP_ROUNDS = 3;
const PAUSE_MS = 10;
const DOCUMENTS = "bench-shares";

async function writerOf(
  { seeds, options }: Flood,
  user: string,
  size: number,
): Promise<(key: number) => Promise<unknown>> {
  const kv = await connect(seeds, { ...options, timeout: 60_000 });
  const text = "x".repeat(size);
  const plain = kv.bucket(BENCH_BUCKET, { codec: bytes() });
  const documents = kv.documents<{ text: string; at: number }>(DOCUMENTS);
  const value = Buffer.from(text);
  return isDocument
    ? (key) => documents.put(`${user}/${key}`, { text, at: Math.random() })
    : (key) => plain.put(`${user}/${key}`, value);
}

/** Floods from one message of the parent to the next, and then reports its writes per second. */
async function flood(): Promise<void> {
  const [order] = (await once(process, "message")) as [Flood];
  const write = await writerOf(order, "flooder", valueBytes);
  process.once("disconnect", () => process.exit()).send?.(0);
  for (;;) {
    await once(process, "message");
    const round = { isOver: false, writes: 0, beganMs: performance.now() };
    process.once("message", () => (round.isOver = true));
    const loop = async (_: unknown, key: number): Promise<void> => {
      for (; !round.isOver; round.writes++) await write(key);
    };
    await Promise.all(Array.from({ length: inFlight }, loop));
    process.send?.((1_000 * round.writes) / (performance.now() - round.beganMs));
  }
}

async function measure(): Promise<void> {
  const cluster = await Cluster.start(3, { isSecure: true, ...(flags.program !== "" && { program: flags.program }) });
  const token = { name: "app", rights: ["read", "write"], grants: true };
  const { grantKey } = await cluster.json<{ grantKey: string }>("n1", "/v1/tokens", token);
  const orderOf = async (user: string, node: string): Promise<Flood> => {
    const allow = [BENCH_BUCKET, DOCUMENTS].map((bucket) => ({
      bucket,
      prefix: `${user}/`,
      rights: ["read", "write"] as const,
    }));
    const options = { ...cluster.credentials(), token: await signGrant(grantKey, { user, ttl: "1h", allow }) };
    return { seeds: via === "tcp" ? cluster.seeds : [cluster.url(node)], options };
  };
  const flooder = fork(fileURLToPath(import.meta.url), process.argv.slice(2));
  const ask = async (message: object): Promise<number> => {
    flooder.send(message);
    return ((await once(flooder, "message")) as [number])[0];
  };
  flooder.once("exit", () => process.exit(1));
  await ask(await orderOf("flooder", "n1"));
  const write = await writerOf(await orderOf("ada", via === "apart" ? "n2" : "n1"), "ada", 100);
  const latencyMs = async (): Promise<number> => {
    const times: number[] = [];
    for (const endMs = performance.now() + roundMs; performance.now() < endMs; await sleep(PAUSE_MS)) {
      const beganMs = performance.now();
      await write(times.length);
      times.push(performance.now() - beganMs);
    }
    return median(times);
  };
  const all: { alone: number; beside: number; flood: number }[] = [];
  for (let round = -WARMUP_ROUNDS; round < rounds; round++) {
    const alone = await latencyMs();
    flooder.send({});
    const beside = await latencyMs();
    all.push({ alone, beside, flood: await ask({}) });
  }
  const counted = all.slice(WARMUP_ROUNDS);
  const ratio = ratioOf(
    counted.map(({ beside }) => beside),
    counted.map(({ alone }) => alone),
  );
  const line = {
    "write alone, ms": median(counted.map(({ alone }) => alone)).toFixed(1),
    [`beside ${inFlight} writes in flight, ms`]: median(counted.map(({ beside }) => beside)).toFixed(1),
    relative: ratioText(ratio),
    "the flood, ops/s": Math.round(median(counted.map((each) => each.flood))),
  };
  console.log(markdown([line]));
  if (flags.check === true && ratio.mean > RATIO_MAX) process.exitCode = 1;
}

await (process.argv[1] === fileURLToPath(import.meta.url) ? flood() : measure());
