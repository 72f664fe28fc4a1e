/**
 * Requests arrive on a fixed schedule, twice as fast as the cluster can serve them. Most of its capacity must go to
 * requests that are still fresh, and it must be prompt again soon after the flood (I2500).
 */
import { KvorumError } from "@kvorum/client";
import { Kvorum } from "@kvorum/client/internal";
import { limits } from "@kvorum/core";
import type { RunSummary } from "../run/result.js";
import type { SimulatedWorld } from "../world/simulated-world.js";
import { callerAt, clientOver, transportAt } from "./callers.js";
import { contendedTransaction, fillBuckets, keyNumbered, KEYS, requestKinds, type RequestKind } from "./requests.js";
import { Stage, type SlowOptions } from "./stage.js";

/** Who sends the flood. The requests take turns among the clients of an entry. */
const senders: Record<string, (world: SimulatedWorld) => Promise<Kvorum[]>> = {
  tcp: async (world) => [(await clientOver(world, "tcp")).kv],
  urls: async (world) => [(await clientOver(world, "urls")).kv],
  embedded: async (world) => [callerAt(world, "n1").kv],
  // Callers without a queue and without retries, as over plain HTTP. Only the nodes can shed their requests.
  http: async (world) => world.names.map((member) => bareCallerAt(world, member)),
  several: async (world) => Promise.all(world.names.map(async (at) => (await clientOver(world, "tcp", `c${at}`)).kv)),
};
/**
 * All kinds together, each alone, and transactions that all meet at one key. The number of senders has no common factor
 * with that of the mixes.
 */
const mixes: readonly (readonly RequestKind[])[] = [
  requestKinds,
  ...[...requestKinds, contendedTransaction].map((kind) => [kind]),
];

/** What each member needs for a message, a timer or an answer of its disk. */
const TASK_MS = 1;
/** A list of keys asks each partition, which makes a run with many of them slow. */
const PARTITIONS = 64;
/** The capacity is what this many callers reach, each of which sends its next request when the last has ended. */
const CALLERS = 96;
const WARM_MS = 1_000;
const MEASURE_MS = 1_500;
/**
 * A flood looks like a burst at first. Its requests are judged after this time, plus the time in which a full window of
 * requests builds up and drains again.
 */
const ONSET_MS = 5_000;
const ONSET_MAX_MS = 30_000;
const JUDGED_MS = 3_000;
const FRESH_MS = 1_000;
const SERVED_SHARE_MIN = 0.7;
/** After the flood, requests arrive at this share of the capacity. */
const CALM_SHARE = 1 / 5;
const RECOVERY_MS = 2_000;
const PROMPT_MS = 300;
/** So many that requests seldom meet at a key. Documents and collections must exist, so they have fewer. */
const WIDE_KEYS = 10_000;

interface Ended {
  readonly startMs: number;
  readonly tookMs: number;
  readonly error: unknown;
}

export function runFlood(seed: number, options: SlowOptions): Promise<RunSummary> {
  const stage = new Stage(seed, { ...options, nodes: options.nodes ?? 3 }, { partitions: PARTITIONS });
  const { world, counts, rng, violations } = stage;
  const [sender, connect] = Object.entries(senders)[seed % Object.keys(senders).length] as [
    string,
    (typeof senders)[string],
  ];
  const kinds = mixes[seed % mixes.length] as readonly RequestKind[];
  const name = `${kinds.length > 1 ? "all kinds" : kinds[0]?.name} from ${sender}`;
  return stage.play(async () => {
    await fillBuckets(stage);
    const clients = await connect(world);
    let sent = 0;
    const send = async (): Promise<Ended> => {
      const { bucket, isWrite, keys, send: request } = rng.pick(kinds);
      const first = rng.below(bucket === "notes" || bucket === "threads" ? KEYS : WIDE_KEYS);
      // The client warns of a put without a context after a read, so values are either read or written.
      const prefix = bucket === "values" && isWrite ? "written-" : "";
      const named = Array.from({ length: keys }, (_, at) => prefix + keyNumbered(first + at));
      const startMs = world.nowMs;
      const error = await request(clients[sent++ % clients.length] as Kvorum, named as [string]).then(
        () => undefined,
        (reason: unknown) => reason,
      );
      return { startMs, tookMs: world.nowMs - startMs, error };
    };
    const arrive = async (perSecond: number, forMs: number): Promise<Promise<Ended>[]> => {
      const requests: Promise<Ended>[] = [];
      while (requests.length < (perSecond * forMs) / 1_000) {
        requests.push(send());
        await stage.sleep(1_000 / perSecond);
      }
      return requests;
    };

    for (const member of world.names) world.slow(member, { kind: "crawl", taskMs: TASK_MS });
    const capacity = await closedLoop(world, send);
    stage.tell(`${name}: the cluster serves ${Math.round(capacity)} requests a second`);
    const windowMs = (1_000 * clients.length * limits.clientCallsInFlightMax) / capacity;
    const onset = await arrive(2 * capacity, Math.min(ONSET_MAX_MS, ONSET_MS + 2 * windowMs));
    const flood = await arrive(2 * capacity, JUDGED_MS);
    const recovery = await arrive(CALM_SHARE * capacity, RECOVERY_MS);
    const calm = await Promise.all(await arrive(CALM_SHARE * capacity, 1_000));
    const all = await Promise.all([...onset, ...flood, ...recovery]);

    const served = (await Promise.all(flood)).filter((each) => endsWithin(each, FRESH_MS)).length;
    const share = served / ((capacity * JUDGED_MS) / 1_000);
    counts[`${name}: percent of the capacity served in time`] = Math.round(100 * share);
    if (share < SERVED_SHARE_MIN)
      violations.report("a-flood-leaves-goodput", `${name}: ${share.toFixed(2)} of the capacity was served in time`);
    const late = calm.filter((each) => !endsWithin(each, PROMPT_MS)).length;
    if (late > 0)
      violations.report("a-flood-ends", `${name}: ${late} of ${calm.length} requests were late after the flood`);
    const odd = all.find(({ error }) => error !== undefined && !isOfOverload(error));
    if (odd !== undefined) violations.report("a-flood-fails-clearly", `${name}: ${String(odd.error)}`);
  });
}

function bareCallerAt(world: SimulatedWorld, member: string): Kvorum {
  // An arrival is free. As a task of the crawling process it would cost as much as a whole batch of work, even if it is
  // refused. Real arrivals wait in the server's request queue, which the simulator does not have.
  const transport = transportAt(world, member, { run: (task) => task() }, "http");
  const transact = transport.transact.bind(transport);
  // The layer that retries would give a commit its idempotency key.
  transport.transact = (operations, options) =>
    options.drawnKey?.use((idempotencyKey) => transact(operations, { ...options, idempotencyKey })) ??
    transact(operations, options);
  return new Kvorum(transport);
}

/** Returns how many requests succeed in a second. */
async function closedLoop(world: SimulatedWorld, send: () => Promise<Ended>): Promise<number> {
  const startMs = world.nowMs + WARM_MS;
  const endMs = startMs + MEASURE_MS;
  let served = 0;
  const keepCalling = async (): Promise<void> => {
    while (world.nowMs < endMs) {
      const { error } = await send();
      if (error === undefined && world.nowMs > startMs && world.nowMs <= endMs) served++;
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, keepCalling));
  return (1_000 * served) / MEASURE_MS;
}

function endsWithin({ error, tookMs }: Ended, limitMs: number): boolean {
  return error === undefined && tookMs <= limitMs;
}

function isOfOverload(error: unknown): boolean {
  const codes = ["overloaded", "timeout", "quorum-not-met", "transaction-conflict", "unreachable"];
  return error instanceof KvorumError && codes.includes(error.code);
}
