/** What all runs about slow members share: a cluster with the product's defaults, the real client in virtual time, and the checks that always apply. */
import { limits, Rng } from "@kvorum/core";
import { inVirtualTime, sleep } from "../applications/virtual-time.js";
import { watchForBugs } from "../check/bugs.js";
import type { RunSummary } from "../run/result.js";
import type { RunOptions } from "../run/runner.js";
import { Violations } from "../run/violations.js";
import { calmShape, type WorldShape } from "../world/shape.js";
import { SimulatedWorld } from "../world/simulated-world.js";
import { describeSlowness, slownesses, type Slowness } from "../world/slowness.js";
import { watchForHedgedWrites } from "./hedged-writes.js";
import { Wire } from "./wire.js";

/** What the command line fixes. Each seed draws the rest. */
export interface SlowChoices {
  readonly nodes?: number | undefined;
  /** See {@link slownessesNamed}. */
  readonly fault?: string | undefined;
  /** The requests that each caller sends a second. */
  readonly rate?: number | undefined;
  /** The number of the request whose messages are told. */
  readonly request?: number | undefined;
}

export type SlowOptions = RunOptions & SlowChoices;

const SIZES = [3, 5, 9];
/** The share of runs with the real log. */
const LOG_SHARE = 0.25;
/** No segment fills during a run. The log has no cache, so that a slow disk delays its reads. */
const LOG_SIZES = { segmentBytes: 8 * 1024 * 1024, segmentBytesMin: 1024 * 1024, orderBytes: 1024 * 1024 };
const LIMIT_MS = 600_000;

/** Those with this name, such as `lines:400`, or all strengths of one, such as `lines`. */
export function slownessesNamed(name: string): Slowness[] {
  return slownesses.flat().filter((each) => `${describeSlowness(each)}:`.startsWith(`${name}:`));
}

export class Stage {
  readonly world: SimulatedWorld;
  readonly wire: Wire;
  readonly rng: Rng;
  readonly violations = new Violations();
  /** Figures of the run, which the totals add up. */
  readonly counts: Record<string, number> = {};
  readonly writes = { acknowledged: 0, unknown: 0 };
  /** A member that stops names the requests that it has not read, and those rightly go to another at once. */
  stopsMembers = false;

  constructor(
    readonly seed: number,
    readonly options: SlowOptions,
    changes: Partial<WorldShape> = {},
  ) {
    const { primitives, story, nodes = SIZES[seed % SIZES.length] as number } = options;
    this.rng = new Rng(seed).fork("slow");
    const shape: WorldShape = {
      ...calmShape,
      nodes,
      isAsShipped: true,
      partitions: 256,
      queueBytesMax: limits.peerQueueBytesMax,
      ...(this.rng.fork("engine").chance(LOG_SHARE) && { engine: "log", logSizes: LOG_SIZES }),
      ...changes,
    };
    this.world = new SimulatedWorld({ seed, primitives, shape });
    this.wire = new Wire(this.world.network);
    watchForBugs(this.world, ({ invariant, what }) => this.violations.report(invariant, what));
    watchForHedgedWrites(this.wire, (invariant, what) => {
      if (!this.stopsMembers) this.violations.report(invariant, what);
    });
    this.world.on((event) => {
      if (event.kind === "fault") this.tell(`*** ${event.fault} ${event.node} ${event.about}`.trimEnd());
      if (event.kind === "log" && story?.options.isDetailed === true)
        this.tell(`${event.node} says: ${event.text} ${JSON.stringify(event.about)}`);
    });
  }

  /** The sizes and the rows take turns, and their numbers have no common factor. So any 30 seeds in a row have each pair. */
  drawSlowness(): Slowness {
    const { fault } = this.options;
    const row = fault === undefined ? slownesses[this.seed % slownesses.length] : slownessesNamed(fault);
    return this.rng.fork("slowness").pick(row ?? []);
  }

  sleep(forMs: number): Promise<void> {
    return sleep(this.world.timeline, forMs);
  }

  tell(text: string): void {
    this.options.story?.tellAttempt(this.world.nowMs, text);
  }

  /** Founds the cluster, and then calls `work`. A thread must make its runs one after the other. */
  async play(work: () => Promise<void>): Promise<RunSummary> {
    const { seed, world, violations } = this;
    const { timeline, shape } = world;
    this.tell(`${shape.nodes} members, on ${shape.engine === "log" ? "the real log" : "the model of a disk"}`);
    const hasEnded = world.found() && (await inVirtualTime({ timeline, seed, limitMs: LIMIT_MS }, work));
    if (!hasEnded) violations.report("settles", "the founding or a call has not ended");
    return {
      seed,
      steps: timeline.steps,
      virtualMs: Math.round(timeline.nowMs),
      digest: timeline.digest.value,
      ...this.writes,
      faults: Object.fromEntries(world.faults),
      sometimes: this.counts,
      excused: {},
      violations: violations.list,
    };
  }
}
