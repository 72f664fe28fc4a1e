/** Drives a workload of this folder. These use promises, as the DynamoDB API does, so each event is followed by all that waited for it. */
import { nextTick } from "node:process";
import type { Retried } from "../run/config.js";
import { documents } from "./documents/workload.js";
import { keys } from "./keys/workload.js";
import { type RetryingWorkload, sleep, type Stage, Unanswered } from "./stage.js";
import type { TableApis } from "./tables/apis.js";
import { Sdk } from "./tables/sdk.js";
import { availableTable, consistentTable, tableChanges } from "./tables/workloads.js";

const CLIENTS = 5;
const STEPS = 20;
const END_MS = 400_000;

/** Node.js runs a tick that a continuation has asked for only when no further continuation is left. */
export const continuations = (): Promise<void> => Promise.resolve().then(() => new Promise(nextTick));

const workloads: Record<Retried, (stage: Stage, apis: TableApis) => RetryingWorkload> = {
  keys: (stage) => keys(stage, false),
  "lax-keys": (stage) => keys(stage, true),
  documents: (stage) => documents(stage, false),
  "lax-documents": (stage) => documents(stage, true),
  "consistent-table": (stage, apis) => consistentTable(new Sdk(stage, apis)),
  "available-table": (stage, apis) => availableTable(new Sdk(stage, apis)),
  "table-changes": (stage, apis) => tableChanges(new Sdk(stage, apis)),
};

export class Retriers {
  readonly workload: RetryingWorkload;
  #working: Promise<unknown> | undefined;

  constructor(
    readonly stage: Stage,
    readonly apis: TableApis,
    retried: Retried,
  ) {
    this.workload = workloads[retried](stage, apis);
  }

  /** Lets time pass until the workload is prepared. Clients that faults hold up go on after the healing. */
  async start(activeMs: number): Promise<void> {
    const { workload } = this;
    const { world } = this.stage;
    if (!(await this.#finish(workload.prepare()))) return;
    const clients = Array.from({ length: CLIENTS }, async (_, client) => {
      const rng = world.rng(`retrier/${client}`);
      const startMs = world.nowMs;
      for (let step = 0; step < STEPS; step++) {
        await sleep(world, startMs + ((step + rng.float()) * activeMs) / STEPS - world.nowMs);
        await workload.step(rng, client);
      }
    });
    const rng = world.rng("retrier/beside");
    const beside = sleep(world, rng.below(activeMs / 2)).then(() => workload.beside?.(rng));
    this.#working = Promise.all([beside, ...clients]);
    // `judge` throws it.
    this.#working.catch(() => {});
  }

  /** Call it when all faults are healed. Lets time pass. */
  async judge(): Promise<void> {
    const rng = this.stage.world.rng("retrier/judge");
    if (this.#working !== undefined) await this.#finish(this.#working.then(() => this.workload.judge(rng)));
    this.apis.close();
  }

  /** As `World.until`. */
  async until(condition: () => boolean, limitMs: number, everyMs = 1): Promise<boolean> {
    const { timeline } = this.stage.world;
    const endMs = timeline.nowMs + limitMs;
    let lookAtMs = timeline.nowMs;
    do {
      await continuations();
      if (timeline.nowMs < lookAtMs) continue;
      if (condition()) return true;
      lookAtMs = timeline.nowMs + everyMs;
    } while (timeline.step(endMs));
    return condition();
  }

  async #finish(work: Promise<void>): Promise<boolean> {
    let isSettled = false;
    const settle = (): boolean => (isSettled = true);
    void work.then(settle, settle);
    try {
      if (!(await this.until(() => isSettled, END_MS))) throw new Unanswered("a client still waits");
      await work;
      return true;
    } catch (error) {
      if (!(error instanceof Unanswered)) throw error;
      this.stage.report("retries-end", error.message);
      return false;
    }
  }
}
