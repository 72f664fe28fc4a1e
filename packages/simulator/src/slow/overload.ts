/** All members are equally slow, or have more work than they can do. Then no other member would do better, so roles must stay where they are. */
import type { RunSummary } from "../run/result.js";
import { describeSlowness, type Slowness } from "../world/slowness.js";
import { Load } from "./load.js";
import { Stage, type SlowOptions } from "./stage.js";
import type { Sent } from "./wire.js";

/** Their number has no common factor with that of the sizes. */
const SHARED: readonly Slowness[] = [
  { kind: "crawl", taskMs: 5 },
  { kind: "late-disk", flushMs: 100, readMs: 0 },
  { kind: "slow-lines", inMs: 0, outMs: 100 },
  { kind: "limp", stillMs: 100, everyMs: 200 },
  { kind: "limp", stillMs: 200, everyMs: 250 },
  { kind: "crawl", taskMs: 2 },
  { kind: "late-disk", flushMs: 400, readMs: 0 },
];
const RATE = 30;
const HEALTHY_MS = 1_000;
const SLOW_MS = 15_000;
/** Of about a hundred roles in use. A proposer that has answered nothing for 700 ms is replaced, and takes its term back later, so a few do move. */
const RETURNS_MAX = 10;

export function runOverload(seed: number, options: SlowOptions): Promise<RunSummary> {
  const stage = new Stage(seed, options);
  const { world, counts } = stage;
  const slowness = options.fault === undefined ? (SHARED[seed % SHARED.length] as Slowness) : stage.drawSlowness();
  const roles = new Roles();
  stage.wire.on((sent) => roles.note(sent));
  return stage.play(async () => {
    const load = await Load.started(stage, options.rate ?? RATE);
    await stage.sleep(HEALTHY_MS);
    const recoveries: (() => void)[] = [];
    for (const name of world.names) {
      recoveries.push(world.slow(name, slowness));
      // So that limping members do not all stand still at the same moments.
      await stage.sleep(stage.rng.float() * 50);
    }
    const startMs = world.nowMs;
    roles.forgetMoves();
    await stage.sleep(SLOW_MS);
    const sent = load.requests.filter((each) => each.startMs >= startMs);
    const fault = describeSlowness(slowness);
    const returned = roles.moved.filter(([, holders]) => new Set(holders).size < holders.length);
    counts[`${fault} sent`] = sent.length;
    counts[`${fault} served`] = sent.filter(({ tookMs, error }) => tookMs < Infinity && error === undefined).length;
    counts[`${fault} roles moved`] = roles.moved.length;
    counts[`${fault} roles moved back`] = returned.length;
    const ways = returned.map(([role, holders]) => `${role} went ${holders.join(" > ")}`);
    for (const way of ways) stage.tell(way);
    if (returned.length > RETURNS_MAX) {
      const what = `under ${fault} of all members, ${ways.length} roles moved back: ${ways.slice(0, 3).join("; ")}`;
      stage.violations.report("roles-stay-put", what);
    }
    for (const recover of recoveries) recover();
    await load.stop();
  });
}

/** Follows who has asked for the term of each partition, and who was given its permits. */
class Roles {
  readonly #holders = new Map<string, string[]>();

  get moved(): [role: string, holders: string[]][] {
    return [...this.#holders].filter(([, holders]) => holders.length > 1);
  }

  note({ from, to, message, request }: Sent): void {
    if (message.kind === "prepare") this.#give(`the term of partition ${message.partition}`, from);
    if (message.kind === "permit" && request?.message.kind === "ask-permit")
      this.#give(`the permits of partition ${request.message.partition}`, to);
  }

  forgetMoves(): void {
    for (const holders of this.#holders.values()) holders.splice(0, holders.length - 1);
  }

  #give(role: string, member: string): void {
    const holders = this.#holders.get(role) ?? [];
    if (holders.at(-1) !== member) this.#holders.set(role, [...holders, member]);
  }
}
