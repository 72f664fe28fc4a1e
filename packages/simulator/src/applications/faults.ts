/** The faults that every acknowledged write must survive: long cuts, orderly stops, kills, a join and a leave. */
import type { Rng } from "@kvorum/core";
import { sleep, until, type Routine } from "../workload/routines.js";
import type { LinkedWorld } from "../sites/linked-world.js";
import type { Site } from "../sites/site.js";
import type { Cut } from "./oracle/evidence.js";

/** What a batch of runs must have met. */
export const applicationFaults = ["split", "link-cut", "stop", "kill", "join", "leave"] as const;

export class Faults {
  readonly cuts: Cut[] = [];
  /** The members on each side, while one cluster is split. */
  #sides: readonly (readonly string[])[] | undefined;

  constructor(
    readonly world: LinkedWorld,
    readonly rng: Rng,
    /** A side of fewer members could not write. */
    readonly sideMin: number,
  ) {}

  /** The members of its site that a user on this side reaches. */
  reach(site: Site, side: number): readonly string[] {
    return site.standing.filter((member) => this.#sides?.[side]?.includes(member) ?? true);
  }

  /** Each ends within `forMs`, or a restart later. */
  routines(forMs: number): Routine[] {
    const { rng } = this;
    const site = rng.pick(this.world.sites);
    // Of three sites, two are cut off at their own times. So a change may pass through a third site, or all three work alone.
    const sides = this.world.sites.length < 3 ? [0] : rng.shuffle([0, 1, 2]).slice(0, 2);
    return [
      ...sides.map((side) => this.#cutting(side, forMs)),
      ...this.world.sites.flatMap((each) => (rng.chance(0.7) ? [this.#restarting(each, forMs)] : [])),
      ...(rng.chance(0.4) ? [this.#changingRing(site, rng.float() * forMs)] : []),
    ];
  }

  /** One cut or two. In half of the runs the last one lasts until the users stop, so that no later write tidies up. */
  *#cutting(side: number, forMs: number): Routine {
    const { rng, world } = this;
    const count = rng.pick([1, 2, 2]);
    const spareMs = rng.pick([0, 3_000]);
    for (let left = count; left > 0; left--) {
      const pauseMs = 500 + rng.below(2_000);
      yield* sleep(pauseMs);
      const fromMs = world.timeline.nowMs;
      const mend = world.lines.length > 0 ? this.#cutOff(side) : this.#split();
      yield* sleep((forMs - spareMs) / count - pauseMs);
      mend();
      this.cuts.push({ side, fromMs, toMs: world.timeline.nowMs });
    }
  }

  /** Cuts all links of a site. */
  #cutOff(side: number): () => void {
    const site = this.world.sites[side] as Site;
    const lines = this.world.linesOf(site);
    site.chronicle.bit("link-cut");
    for (const { name } of lines) site.chronicle.fault("link-cut", name);
    const mends = lines.map((line) => line.cut());
    return () => {
      for (const { name } of lines) site.chronicle.fault("heal", name);
      for (const mend of mends) mend();
    };
  }

  #split(): () => void {
    const site = this.world.sites[0] as Site;
    site.chronicle.bit("split");
    const members = this.rng.shuffle(site.standing);
    const size = this.sideMin + this.rng.below(Math.max(1, members.length - 2 * this.sideMin + 1));
    // A member that joins during the split must not connect its sides.
    const one = members.slice(0, size);
    const other = [...members.slice(size), `n${site.names.length + 1}`];
    this.#sides = [one, other];
    const heal = site.partition(one, other, "both");
    return () => {
      this.#sides = undefined;
      heal();
    };
  }

  *#restarting(site: Site, forMs: number): Routine {
    const rng = site.rng("restarts");
    const endMs = site.nowMs + forMs;
    const pauseMs = rng.pick([2_000, 8_000]);
    for (let waitMs = rng.below(pauseMs); site.nowMs + waitMs < endMs; waitMs = 500 + rng.below(pauseMs)) {
      yield* sleep(waitMs);
      const member = rng.pick(site.standing);
      if (!site.isUp(member)) continue;
      if (rng.chance(0.5)) site.stop(member);
      else site.crash(member, "kill");
      yield* until(() => !site.member(member).isRunning);
      yield* sleep(rng.below(1_500));
      site.start(member);
    }
  }

  *#changingRing(site: Site, afterMs: number): Routine {
    yield* sleep(afterMs);
    const [member, by] = this.rng.shuffle(site.nodes.map(({ self }) => self));
    const { length } = site.standing;
    if (length === 5 || (length === 4 && this.rng.chance(0.5))) {
      if (member !== undefined && by !== undefined) site.leave(member, by);
      return;
    }
    site.start(`n${site.names.length + 1}`);
    site.chronicle.bit("join");
  }
}
