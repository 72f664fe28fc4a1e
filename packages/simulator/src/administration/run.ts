/** One run in which administrators use the client that ships, while members pause and connections stall (I1140 to I1145). */
import { Rng } from "@kvorum/core";
import { inVirtualTime, sleep } from "../applications/virtual-time.js";
import type { RunSummary } from "../run/result.js";
import type { RunOptions } from "../run/runner.js";
import { LinkedWorld } from "../sites/linked-world.js";
import type { Site } from "../sites/site.js";
import { calmShape } from "../world/shape.js";
import { Administrator } from "./administrator.js";

const STALLS = "connections that stalled";
/** What a batch of runs must have met. */
export const administrationEvents: readonly string[] = ["pause", STALLS];

const ADMINISTRATORS = 4;
const ACTIVE_MS = 20_000;
/** The longest pause or stall. */
const FAULT_MAX_MS = 7_000;
const LIMIT_MS = 300_000;

/** A thread must make its runs one after the other. */
export async function runAdministration(seed: number, options: RunOptions): Promise<RunSummary> {
  const world = new LinkedWorld(seed, options);
  const { timeline, ledger } = world;
  const rng = new Rng(seed).fork("administration");
  const site = world.addSite("a", { ...calmShape, gossipIntervalMs: 1_000, nodes: rng.pick([3, 3, 4, 5]) });
  const administrators = Array.from(
    { length: ADMINISTRATORS },
    (_, at) => new Administrator(`admin${at + 1}`, site, (text) => world.tell(text)),
  );
  let stalls = 0;

  const stall = async (untilMs: number): Promise<void> => {
    for (; timeline.nowMs < untilMs; await sleep(timeline, rng.below(3_000))) {
      const open = rng.pick(administrators).sockets.filter(({ isOpen }) => isOpen);
      if (open.length === 0) continue;
      rng.pick(open).stall(rng.below(FAULT_MAX_MS));
      stalls++;
    }
  };

  const play = async (): Promise<void> => {
    while (!site.settled) await sleep(timeline, 200);
    await Promise.all(administrators.map((each) => each.connect()));
    const untilMs = timeline.nowMs + ACTIVE_MS;
    await Promise.all([pause(site, untilMs), stall(untilMs), ...administrators.map((each) => each.work(untilMs))]);
    await sleep(timeline, 2 * FAULT_MAX_MS);
    for (const found of await Promise.all(administrators.map((each) => each.differences())))
      for (const what of found) ledger.report("no-late-attempt-undoes-a-call", what);
  };

  if (!(await inVirtualTime({ timeline, seed, limitMs: LIMIT_MS }, play)))
    ledger.report("settles", "an administrator's call still fails");
  const sum = (what: "acknowledged" | "unknown"): number =>
    administrators.reduce((all, { counts }) => all + counts[what], 0);
  return {
    seed,
    steps: timeline.steps,
    virtualMs: Math.round(timeline.nowMs),
    digest: timeline.digest.value,
    acknowledged: sum("acknowledged"),
    unknown: sum("unknown"),
    faults: Object.fromEntries(site.faults),
    sometimes: { [STALLS]: stalls },
    excused: {},
    violations: ledger.list,
  };
}

/** One member at a time, so that the others have a majority and the administrators go on. */
async function pause(site: Site, untilMs: number): Promise<void> {
  const rng = site.rng("pauses");
  for (;;) {
    await sleep(site.timeline, rng.below(3_000));
    if (site.nowMs >= untilMs) return;
    const forMs = rng.below(FAULT_MAX_MS);
    site.pause(rng.pick(site.standing), forMs);
    await sleep(site.timeline, forMs);
  }
}
