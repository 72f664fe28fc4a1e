/**
 * One run in which programs compete for unique values, and count in bulk, with the client that ships, while members
 * crash and the network is split (I2911, I2915).
 */
import { Rng } from "@kvorum/core";
import { connectOver } from "../administration/socket.js";
import { inVirtualTime, sleep } from "../applications/virtual-time.js";
import type { RunSummary } from "../run/result.js";
import type { RunOptions } from "../run/runner.js";
import { LinkedWorld } from "../sites/linked-world.js";
import type { Site } from "../sites/site.js";
import { calmShape } from "../world/shape.js";
import { Accounts, SWAPS, TAKEN } from "./accounts.js";
import { REPEATS, Tallies } from "./tallies.js";

/** What a batch of runs must have met. */
export const queryEvents: readonly string[] = ["kill", "pause", TAKEN, SWAPS, REPEATS];

const WRITERS = 4;
const ACTIVE_MS = 8_000;
const FAULT_MAX_MS = 4_000;
/** Long enough for the background work to find an abandoned lock. */
const QUIET_MS = 35_000;
const LIMIT_MS = 400_000;

/** A thread must make its runs one after the other. */
export async function runQueries(seed: number, options: RunOptions): Promise<RunSummary> {
  const world = new LinkedWorld(seed, options);
  const { timeline, ledger } = world;
  const rng = new Rng(seed).fork("queries");
  const site = world.addSite("a", { ...calmShape, gossipIntervalMs: 1_000, nodes: rng.pick([3, 3, 4, 5]) });
  const counts: Record<string, number> = {};
  const count = (event: string): void => void (counts[event] = (counts[event] ?? 0) + 1);
  const stage = {
    site,
    count,
    report: (check: string, what: string) => ledger.report(check, what),
    tell: (text: string) => world.tell(text),
  };
  const accounts = new Accounts(stage);
  const tallies = new Tallies(stage);

  const play = async (): Promise<void> => {
    while (!site.settled) await sleep(timeline, 200);
    const connect = async (name: string) => (await connectOver(site, name)).kv;
    const judge = await connect("judge");
    const counter = await connect("counter");
    const writers = await Promise.all(Array.from({ length: WRITERS }, (_, at) => connect(`writer${at + 1}`)));
    await accounts.prepare(judge, site.rng("accounts").chance(2 / 3));
    await tallies.prepare(judge);
    const untilMs = timeline.nowMs + ACTIVE_MS;
    await Promise.all([
      disturb(site, "faults", untilMs),
      rng.chance(0.5) && disturb(site, "more faults", untilMs),
      accounts.watch(judge, untilMs),
      tallies.work(counter, untilMs),
      ...writers.map((kv, at) => accounts.work(kv, `writer${at + 1}`, untilMs)),
    ]);
    await sleep(timeline, QUIET_MS);
    await accounts.judge(judge);
    await tallies.judge(judge);
    await Promise.all([judge, counter, ...writers].map((kv) => kv.close()));
  };

  if (!(await inVirtualTime({ timeline, seed, limitMs: LIMIT_MS }, play)))
    ledger.report("settles", "a call still fails");
  const { acknowledged = 0, unknown = 0, ...sometimes } = counts;
  return {
    seed,
    steps: timeline.steps,
    virtualMs: Math.round(timeline.nowMs),
    digest: timeline.digest.value,
    acknowledged,
    unknown,
    faults: Object.fromEntries(site.faults),
    sometimes,
    excused: {},
    violations: ledger.list,
  };
}

/** One fault after the other. Two of these at once can take a key's majority. */
async function disturb(site: Site, meaning: string, untilMs: number): Promise<void> {
  const rng = site.rng(meaning);
  for (
    await sleep(site.timeline, rng.below(1_000));
    site.nowMs < untilMs;
    await sleep(site.timeline, rng.below(1_000))
  ) {
    const [one = "", ...others] = rng.shuffle(site.standing);
    const forMs = 50 + Math.floor(rng.float() ** 2 * FAULT_MAX_MS);
    const fault = rng.pick(["kill", "power", "pause", "both", "one-way", "storm"] as const);
    if (!site.isUp(one)) continue;
    let end = (): void => {};
    if (fault === "pause") site.pause(one, forMs);
    else if (fault === "storm")
      end = site.storm(site.standing, site.standing, { loss: 0.05, duplicate: 0.05, reorder: 0.1, delayFactor: 5 });
    else if (fault === "both" || fault === "one-way") end = site.partition([one], others.slice(rng.below(2)), fault);
    else {
      site.crash(one, fault);
      end = () => site.start(one);
    }
    await sleep(site.timeline, forMs);
    end();
  }
}
