// tier: more
/** Three programs count with `n + 1`, without a rule, through rolling restarts, a join and a leave. The count is exact (I914). */
import { fork } from "node:child_process";
import { once } from "node:events";
import { connect } from "@kvorum/client";
import { expect, it, onTestFailed, onTestFinished } from "vitest";
import { count, isLong } from "../../packages/core/test/counts.js";
import { Cluster } from "../support/cluster.js";
import { kvorum } from "../support/program.js";
import { seedsOf } from "../support/seeds.js";

const PROGRAMS = 3;
const KEYS = 12;
const ROLLING_RESTARTS = count(1, 10);
/** Only the long run has the machine to itself, and takes the default. */
const TIMEOUT_MS = count(30_000, 5_000);

interface Tally {
  readonly acknowledged: readonly number[];
  readonly errors: readonly string[];
}

it.each(isLong ? [3, 4] : [4])(
  "%i members lose no update through rolling restarts, a join and a leave",
  { timeout: count(300_000, 1_800_000) },
  async (members) => {
    const cluster = await Cluster.start({ count: members, flags: isLong ? ["--gossip-interval", "1s"] : [] });
    onTestFinished(() => cluster.destroy());
    onTestFailed(() => cluster.show());
    const seeds = seedsOf(cluster);
    const programs = Array.from({ length: PROGRAMS }, () =>
      fork(new URL("counter.mjs", import.meta.url), [String(KEYS), String(TIMEOUT_MS), ...seeds], { execArgv: [] }),
    );
    onTestFinished(() => programs.forEach((each) => each.kill()));
    await Promise.all(programs.map((each) => once(each, "message")));

    // Each member stops as soon as the one before it is ready, which is earlier than all others know that.
    for (let round = 0; round < ROLLING_RESTARTS; round++) {
      for (const node of cluster.nodes) {
        expect(await node.stop()).toBe(0);
        await node.start();
      }
    }
    await (await cluster.plan("joiner")).start();
    await cluster.settled();
    const leaver = cluster.node(1);
    const ended = leaver.ended();
    const url = `http://127.0.0.1:${cluster.node(0).options.httpPort}`;
    expect((await kvorum(["leave", leaver.name, "--url", url])).code).toBe(0);
    await ended;

    const tallies = await Promise.all(
      programs.map(async (each) => {
        each.send("stop");
        return ((await once(each, "message")) as [Tally])[0];
      }),
    );
    const kv = await connect(seeds, { timeout: TIMEOUT_MS });
    onTestFinished(() => kv.close());
    const keys = Array.from({ length: KEYS }, (_, key) => key);
    const acknowledged = keys.map((key) => tallies.reduce((sum, each) => sum + (each.acknowledged[key] ?? 0), 0));
    const counted = await Promise.all(
      keys.map(async (key) => (await kv.documents<{ n: number }>("counts").get(`k${key}`, { r: "all" }))?.value.n ?? 0),
    );
    const errors = tallies.flatMap((each) => each.errors);
    const [done, found] = [acknowledged, counted].map((list) => list.reduce((a, b) => a + b));
    console.log(`${members} members: ${done} updates acknowledged, ${found} counted, ${errors.length} failed`);
    expect({ counted, errors }).toEqual({ counted: acknowledged, errors: [] });
    expect(Math.min(...counted)).toBeGreaterThan(0);
  },
);
