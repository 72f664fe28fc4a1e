/**
 * One client has far more calls than it may send at once, but they end. None of them may be shed (I2501). Then it floods
 * a few keys: the calls that take effect must do so in their order, and those that were shed must have none (I2502).
 */
import { json, KvorumError } from "@kvorum/client";
import type { RunSummary } from "../run/result.js";
import { callerAt, clientOver, entrances } from "./callers.js";
import { Stage, type SlowOptions } from "./stage.js";

const TASK_MS = 1;
/** Three windows of calls. The burst takes over three seconds. */
const CALLS = 1_500;
const FLOOD_MS = 4_000;
/** The rate of the flood, as a multiple of the rate that the burst has reached. */
const FLOOD_FACTOR = 3;
/** How many calls in a row write the same key during the flood. */
const CALLS_OF_A_KEY = 4;

export function runBurst(seed: number, options: SlowOptions): Promise<RunSummary> {
  const stage = new Stage(seed, { ...options, nodes: options.nodes ?? 3 }, { partitions: 64 });
  const { world, counts, violations } = stage;
  const entrance = entrances[seed % entrances.length] ?? "tcp";
  return stage.play(async () => {
    const { kv } = entrance === "http" ? callerAt(world, "n1") : await clientOver(world, entrance);
    const numbers = kv.bucket("numbers", { codec: json<number>() });
    await numbers.put("first", 0);
    const recoveries = world.names.map((member) => world.slow(member, { kind: "crawl", taskMs: TASK_MS }));

    // Each caller goes on with a second call, so the queue stays long for a while, although it does not grow.
    const startMs = world.nowMs;
    const burst = await Promise.allSettled(
      Array.from({ length: CALLS }, async (_, at) => {
        await numbers.put(`burst-${at}`, 1);
        await numbers.put(`burst-${at}`, 2);
      }),
    );
    const pauseMs = (world.nowMs - startMs) / (2 * CALLS) / FLOOD_FACTOR;
    counts["milliseconds of the burst"] = Math.round(world.nowMs - startMs);
    const failed = burst.filter((each) => each.status === "rejected");
    if (failed.length > 0)
      violations.report("a-burst-completes", `${failed.length} of ${CALLS} calls failed: ${failed[0]?.reason}`);

    const calls: Promise<"applied" | "none" | "unknown">[] = [];
    while (calls.length < FLOOD_MS / pauseMs) {
      const putting = numbers.put(`flood-${Math.floor(calls.length / CALLS_OF_A_KEY)}`, calls.length);
      calls.push(putting.then(() => "applied", effectOf));
      await stage.sleep(pauseMs);
    }
    const effects = await Promise.all(calls);
    counts["calls shed"] = effects.filter((effect) => effect === "none").length;
    for (const recover of recoveries) recover();
    for (let first = 0; first < effects.length; first += CALLS_OF_A_KEY) {
      const key = `flood-${first / CALLS_OF_A_KEY}`;
      const own = effects.slice(first, first + CALLS_OF_A_KEY);
      const last = own.lastIndexOf("applied");
      const found = ((await numbers.getSiblings(key))?.siblings ?? []).map(({ value }) => (value as number) - first);
      const isRight = found.every((at) => at >= last && own[at] !== "none") && (last < 0 || found.length > 0);
      if (!isRight) violations.report("calls-keep-their-order", `${key} has call [${found.join()}] of [${own.join()}]`);
    }
  });
}

function effectOf(error: unknown): "none" | "unknown" {
  if (error instanceof KvorumError) return error.effect;
  throw error;
}
