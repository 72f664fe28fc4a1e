/** Counts the messages of an idle cluster with idle clients: after some work, and again after a slow member has recovered. */
import type { RunSummary } from "../run/result.js";
import { Tally } from "../tally.js";
import { Load } from "./load.js";
import { Stage, type SlowOptions } from "./stage.js";

const RATE = 10;
const WORK_MS = 4_000;
/** Until the cluster and its clients must have fallen silent. */
const CALM_MS = 30_000;
const COUNTED_MS = 60_000;
/** Only gossip and the comparison of Merkle trees go on. */
const BACKGROUND = ["gossip", "compare", "compared"];
/** By the number of members: the most messages that release 0.5.0 has sent in ten such minutes. */
const PINNED: Readonly<Record<number, number>> = { 3: 790, 5: 1_986, 9: 3_680 };
/** Members choose their partners at random, so the minutes differ by about this much. */
const JITTER = 1.02;

export function runIdle(seed: number, options: SlowOptions): Promise<RunSummary> {
  const stage = new Stage(seed, options);
  const { world } = stage;
  const count = async (when: string): Promise<void> => {
    await stage.sleep(CALM_MS);
    const kinds = new Tally<string>();
    const unlisten = stage.wire.on(({ message }) => kinds.mark(message.kind));
    await stage.sleep(COUNTED_MS);
    unlisten();
    const counts = [...kinds.counts];
    const total = counts.reduce((all, [, times]) => all + times, 0);
    const told = `${total} messages in an idle minute ${when}: ${counts.map((each) => each.join(" ")).join(", ")}`;
    stage.tell(told);
    const allowed = (PINNED[world.shape.nodes] ?? Infinity) * JITTER;
    if (total > allowed || counts.some(([kind]) => !BACKGROUND.includes(kind)))
      stage.violations.report("an-idle-cluster-stays-quiet", told);
  };
  return stage.play(async () => {
    const load = await Load.started(stage, options.rate ?? RATE);
    await stage.sleep(WORK_MS);
    await load.stop();
    await count("after work");
    load.resume();
    const recover = world.slow(stage.rng.pick(world.names), stage.drawSlowness());
    await stage.sleep(WORK_MS);
    const stopped = load.stop();
    recover();
    await stopped;
    await count("after a recovery");
  });
}
