/** Clients that compete for a few keys of the consistent bucket while the faults strike. */
import type { Rng } from "@kvorum/core";
import { onlyReads, type Call } from "../../check/consistent/calls.js";
import type { CallManner, Callers } from "./callers.js";
import { drawProgram, type Contention } from "./programs.js";

const TIMEOUTS_MS = [200, 1_000, 2_000];
/** Clients begin their programs at multiples of this time, so that they meet. */
const BEAT_MS = 100;

export class Contenders {
  #active = 0;

  constructor(readonly callers: Callers) {}

  get finished(): boolean {
    return this.#active === 0;
  }

  start(contention: Contention, activeMs: number, lullEndMs: number): void {
    const { clients, programs } = contention;
    const { world } = this.callers.all;
    const secondHalfAtMs = world.nowMs + lullEndMs;
    for (let each = 1; each <= clients; each++) {
      const client = `r${each}`;
      const next = (left: number): void => {
        if (left === 0) return void this.#active--;
        const rng = world.rng(`contender/${client}/${left}`);
        const lullMs = left > programs / 2 ? 0 : Math.max(0, secondHalfAtMs - world.nowMs);
        const pauseMs = lullMs + rng.float() * 2 * (activeMs / programs);
        const toBeatMs = BEAT_MS / 2 - ((world.nowMs + pauseMs + BEAT_MS / 2) % BEAT_MS);
        world.after(Math.max(0, pauseMs + toBeatMs) + rng.float() * 4, () =>
          this.#run(drawProgram(rng, contention, lullEndMs > 0), client, rng, () => next(left - 1)),
        );
      };
      this.#active++;
      next(programs);
    }
  }

  #run({ program, reserves }: ReturnType<typeof drawProgram>, client: string, rng: Rng, done: () => void): void {
    const { callers } = this;
    const shared = reserves ? { ...this.#drawManner(client, rng), attempts: 3, isKeyed: true } : undefined;
    const goOn = (last?: Call): void => {
      const step = last === undefined ? program.next() : program.next(last);
      if (step.done === true) return done();
      const manner: CallManner = shared ? { ...shared, reservation: last ?? "make" } : this.#drawManner(client, rng);
      callers.call(step.value, manner, (call) => {
        if (onlyReads(call) || !manner.isKeyed || call.outcome !== "done" || !rng.chance(0.2)) return goOn(call);
        callers.repeat(call, { ...manner, place: manner.place + 1, attempts: 1 }, () => goOn(call));
      });
    };
    goOn();
  }

  #drawManner(client: string, rng: Rng): CallManner {
    const isKeyed = rng.chance(0.7);
    const place = rng.below(this.callers.all.world.names.length);
    return { client, place, timeoutMs: rng.pick(TIMEOUTS_MS), attempts: isKeyed ? 3 : 1, isKeyed };
  }
}
