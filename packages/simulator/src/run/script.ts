/** Everything that determines a run, as plain data: drawn from a seed, made smaller by shrinking, saved for a replay. */
import { Rng } from "@kvorum/core";
import type { FaultFamily } from "../faults/all.js";
import { REMOVALS_REPLICAS } from "../faults/removals.js";
import { withErringMember } from "./erring.js";
import { drawWorkload, type Workload } from "../workload/workload.js";
import { drawConfig, type RunConfig } from "./config.js";
import { withLargeWorld } from "./large.js";
import { withLongOutages } from "./long-outages.js";
import { withOrdering } from "./ordering.js";
import { drawPlan, type Plan } from "./plan.js";
import { drawRetried, takesOneCopy, withRetrying } from "./retrying.js";

export interface Script {
  readonly seed: number;
  readonly config: RunConfig;
  readonly workload: Workload;
  readonly plan: Plan;
}

/** Draws the script of a seed. `given` overrides parts of the configuration. */
export function drawScript(seed: number, given: Partial<RunConfig> = {}): Script {
  const rng = new Rng(seed).fork("script");
  const any = drawConfig(rng.fork("config"));
  const usual = { ...(given.ordering === true ? withOrdering(rng.fork("ordering"), any) : any), ...given };
  const nodes = given.ordering === true ? usual.nodes : given.nodes;
  const erring = withErringMember(rng.fork("erring"), usual);
  // What an erring member may spoil is defined for a ring that does not change.
  const sized = erring.errs === true ? erring : { ...withLargeWorld(rng.fork("large"), usual, nodes), ...given };
  // These clients change much of the configuration, so they are drawn only if none of it is given.
  const retried = Object.keys(given).length === 0 ? drawRetried(rng.fork("retried"), sized) : given.retrying;
  const shaped = retried === undefined ? sized : { ...withRetrying(rng.fork("retrying"), usual, retried), ...given };
  const config = withLongOutages(rng.fork("long-outages"), shaped);
  const drawn = drawWorkload(rng.fork("workload"), config);
  const losing: readonly FaultFamily[] = ["loss", "copy", "ring"];
  const losesTwo = config.families.includes("removals") && config.replicas >= REMOVALS_REPLICAS;
  const workload =
    losesTwo || losing.some((family) => config.families.includes(family)) ? withFullWrites(drawn) : drawn;
  return { seed, config, workload, plan: drawPlan(rng.fork("plan"), config) };
}

/** If a disk may be lost, no write may ask for a single copy: losing that copy would not be a bug. */
function withFullWrites(workload: Workload): Workload {
  const clients = workload.clients.map((client) => ({
    ...client,
    steps: client.steps.map((step) =>
      step.kind !== "get" && step.quorum === "one" ? { ...step, quorum: "quorum" as const } : step,
    ),
  }));
  return { ...workload, clients };
}

/** The smallest number of disks on which an acknowledged write of this script may be. */
export function leastCopies({ config, workload }: Script): number {
  if (takesOneCopy(config.retrying)) return 1;
  const replicas = Math.min(config.replicas, config.nodes);
  const majority = Math.floor(replicas / 2) + 1;
  const writes = workload.clients.flatMap(({ steps }) => steps.filter(({ kind }) => kind !== "get"));
  return writes.reduce((least, { quorum }) => {
    const copies = quorum === "one" ? 1 : quorum === "all" ? replicas : typeof quorum === "number" ? quorum : majority;
    return Math.min(least, copies);
  }, replicas);
}

/** Whether an acknowledged write of this script may be on fallbacks. */
export function isSloppy({ workload }: Script): boolean {
  return workload.clients.some(({ steps }) => steps.some(({ kind, sloppy }) => kind !== "get" && sloppy === true));
}
