/** Times requests of all kinds while one member is slow, or several in turn, and afterwards. */
import type { LatencyCount, RunSummary } from "../run/result.js";
import { describeSlowness, type Slowness } from "../world/slowness.js";
import { Load } from "./load.js";
import { describeOutcome, describeRequest } from "./messages.js";
import type { Timed } from "./requests.js";
import { Stage, type SlowOptions } from "./stage.js";

/** No request may take longer, once a member has been slow for {@link NOTICE_MS}. */
const LATENCY_MAX_MS = 300;
const NOTICE_MS = 2_000;
/** Of each of the three callers, a second. */
const RATES = [30, 30, 30, 2];
const HEALTHY_MS = 1_500;
/** A member stays slow for so many requests of each caller, but within these times. */
const TURN = { requests: 60, minMs: 6_000, maxMs: 24_000 };
const RECOVERY_MS = 6_000;
const TAKING_TURNS_SHARE = 1 / 3;

interface Turn {
  readonly victim: string;
  readonly startMs: number;
  /** When the last late message has arrived. */
  endMs: number;
}

export async function runLatency(seed: number, options: SlowOptions): Promise<RunSummary> {
  const run = new LatencyRun(new Stage(seed, options));
  const summary = await run.stage.play(() => run.play());
  return { ...summary, latencies: run.latencies };
}

class LatencyRun {
  readonly latencies: LatencyCount[] = [];
  readonly #slowness: Slowness;
  readonly #rate: number;
  readonly #turns: Turn[] = [];
  /** The member to which the client with URLs has sent its last request. */
  #behindUrl = "n1";

  constructor(readonly stage: Stage) {
    this.#slowness = stage.drawSlowness();
    this.#rate = stage.options.rate ?? stage.rng.fork("rate").pick(RATES);
    stage.wire.on(({ from, to, message }) => {
      if (from === "urls" && ["get", "put"].includes(message.kind)) this.#behindUrl = to;
    });
  }

  async play(): Promise<void> {
    const { stage } = this;
    const load = await Load.started(stage, this.#rate, (member) => !this.#isSlow(member, stage.world.nowMs));
    await stage.sleep(HEALTHY_MS);
    await this.#takeTurns();
    await stage.sleep(RECOVERY_MS);
    await load.stop();
    this.#judge(load.requests);
  }

  async #takeTurns(): Promise<void> {
    const { stage } = this;
    const { world } = stage;
    const rng = stage.rng.fork("turns");
    const count = rng.chance(TAKING_TURNS_SHARE) ? 3 : 1;
    const forMs = Math.max(TURN.minMs, Math.min(TURN.maxMs, (1_000 * TURN.requests) / this.#rate) / count);
    const slowness = this.#slowness;
    while (this.#turns.length < count) {
      await stage.sleep(rng.pick([0, 0, 3_000]) * rng.float());
      const others = world.names.filter((name) => name !== this.#turns.at(-1)?.victim);
      // By chance, the member behind the URL in use would seldom be the victim.
      const victim = others.includes(this.#behindUrl) && rng.chance(0.7) ? this.#behindUrl : rng.pick(others);
      const turn = { victim, startMs: world.nowMs, endMs: Infinity };
      this.#turns.push(turn);
      const recover = world.slow(victim, slowness);
      await stage.sleep(forMs);
      recover();
      await stage.sleep(lingerMs(slowness));
      turn.endMs = world.nowMs;
    }
  }

  #isSlow(member: string | undefined, fromMs: number, toMs = fromMs): boolean {
    return this.#turns.some(({ victim, startMs, endMs }) => victim === member && startMs <= toMs && fromMs < endMs);
  }

  /** The invariant that the request has violated, `kept` if none, and undefined if nothing is promised for it. */
  #verdictOn(timed: Timed, requests: readonly Timed[]): string | undefined {
    const { caller, startMs, tookMs, error } = timed;
    const dueMs = startMs + LATENCY_MAX_MS;
    if (this.#isSlow(caller.member, startMs, dueMs)) return undefined;
    const mayNeverFail = caller.entrance !== "http" && ["hang", "limp"].includes(this.#slowness.kind);
    if (error !== undefined && mayNeverFail) return "no-call-fails";
    const turn = this.#turns.findLast((each) => each.startMs <= dueMs);
    if (turn !== undefined && startMs < turn.startMs + NOTICE_MS) return undefined;
    if (error === undefined && tookMs <= LATENCY_MAX_MS) return "kept";
    if (turn === undefined) return "a-healthy-cluster-is-prompt";
    const isInTime = (earlier: Timed): boolean => startMs + tookMs <= earlier.startMs + earlier.tookMs + LATENCY_MAX_MS;
    const unnoticed = requests.filter((each) => each.startMs < turn.startMs + NOTICE_MS);
    if (error === undefined && unnoticed.some((each) => waitsBehind(timed, each) && isInTime(each))) return undefined;
    return startMs < turn.endMs ? "a-slow-node-slows-nobody" : "a-recovery-slows-nobody";
  }

  /** Reports the worst request of each invariant, kind and entrance. */
  #judge(requests: readonly Timed[]): void {
    const { stage } = this;
    const { nodes } = stage.world.shape;
    const fault = describeSlowness(this.#slowness);
    const groups = new Map<string, Timed[]>();
    for (const timed of requests) {
      const verdict = this.#verdictOn(timed, requests);
      if (verdict === undefined) continue;
      if (verdict !== "kept" && stage.options.request === undefined) stage.tell(`${verdict}: ${this.#describe(timed)}`);
      const name = `${verdict} ${timed.kind.name} ${timed.caller.entrance}`;
      if (groups.get(name)?.push(timed) === undefined) groups.set(name, [timed]);
    }
    for (const [name, group] of groups) {
      const [verdict = "", kind = "", entrance = ""] = name.split(" ");
      const worst = group.reduce((a, b) => (b.tookMs > a.tookMs ? b : a));
      const count = group.length;
      const what = this.#describe(worst);
      const invariant = verdict === "kept" ? undefined : verdict;
      const { number, tookMs } = worst;
      this.latencies.push({
        invariant,
        kind,
        entrance,
        fault,
        nodes,
        rate: this.#rate,
        count,
        worst: { number, tookMs, what },
      });
      if (invariant !== undefined) stage.violations.list.push({ invariant, what: `the worst of ${count}: ${what}` });
    }
  }

  #describe(timed: Timed): string {
    const { startMs, tookMs } = timed;
    const told = `${describeRequest(this.stage, timed)} ${describeOutcome(timed)}`;
    const turn =
      this.#turns.findLast((each) => each.startMs <= startMs) ??
      this.#turns.find((each) => each.startMs <= startMs + tookMs);
    if (turn === undefined) return told;
    const [since, ms] = startMs < turn.endMs ? ["began", startMs - turn.startMs] : ["ended", startMs - turn.endMs];
    const fault = `${describeSlowness(this.#slowness)} of ${turn.victim} (turn ${this.#turns.indexOf(turn) + 1})`;
    return `${told}; ${fault} ${since} ${(Math.abs(ms) / 1_000).toFixed(1)} s ${ms < 0 ? "later" : "earlier"}`;
  }
}

/** For so long after its end, messages are still on a slow line, or a slow disk is still at work. */
function lingerMs(slowness: Slowness): number {
  if (slowness.kind === "slow-lines") return Math.max(slowness.inMs, slowness.outMs);
  return slowness.kind === "late-disk" ? Math.max(slowness.flushMs, slowness.readMs) : 0;
}

/**
 * Whether `timed` must wait for the `earlier` request. A client keeps its writes of a plain key in order, and the nodes
 * run all writes of a document in turn. So one that a slow member has received holds up the next (SPEC.md, "Slow nodes").
 */
function waitsBehind(timed: Timed, earlier: Timed): boolean {
  const areWritesOf = (bucket: string): boolean =>
    [timed, earlier].every(({ kind }) => kind.isWrite && kind.bucket === bucket);
  const isOfOneClient = timed.caller === earlier.caller && timed.caller.entrance !== "http";
  const areInOrder = areWritesOf("notes") || (areWritesOf("values") && isOfOneClient);
  return areInOrder && timed.keys.some((key) => earlier.keys.includes(key));
}
