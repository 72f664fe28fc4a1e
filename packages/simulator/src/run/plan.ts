/** The planned faults of a run, as plain data drawn from the seed, so that a plan can be saved, shrunk and run again. */
import type { Rng } from "@kvorum/core";
import { familyOf, type Fault, type FaultFamily } from "../faults/all.js";
import { MOMENTS, type Draw, type MomentKind } from "../faults/family.js";
import type { RunConfig } from "./config.js";
import { stretchOf } from "./long-outages.js";
import { lullEndMs } from "./lull.js";

export type When =
  /** This long after the clients have begun. */
  | { readonly at: "time"; readonly ms: number }
  | { readonly at: MomentKind; readonly nth: number; readonly node?: string; readonly afterMs: number };

export interface PlannedFault {
  /** Unique in its plan; for the trace and for shrinking. */
  readonly id: number;
  readonly family: FaultFamily;
  readonly when: When;
  /** How long after the clients have begun its time or its moments begin to count. Default: at once. */
  readonly fromMs?: number;
  readonly fault: Fault;
}

type Drawn = Omit<PlannedFault, "id">;

export interface Plan {
  readonly faults: readonly PlannedFault[];
}

/** The shortest partition. For shorter interruptions there are storms and clogs. */
const PARTITION_MIN_MS = 300;
const OUTAGE_MAX_MS = 4_000;
const ORDER_FAULTS_MIN = 3;
const THROUGH_LULL_SHARE = 0.25;

export function drawPlan(rng: Rng, config: RunConfig): Plan {
  const faults = config.lull === true ? drawAroundLull(rng, config) : drawFaults(rng, config);
  faults.push(...drawChurn(rng.fork("churn"), config), ...drawRestarts(rng.fork("restarts"), config));
  return { faults: faults.map((each, at) => ({ id: at + 1, ...each })) };
}

/** Each half of the run has faults of its own. Some of the first half last through the lull. */
function drawAroundLull(rng: Rng, config: RunConfig): Drawn[] {
  const fromMs = lullEndMs(config);
  const half = { ...config, activeMs: config.activeMs / 2, operations: config.operations / 2 };
  const second = drawFaults(rng.fork("after-lull"), half);
  return [...drawFaults(rng, half, fromMs - half.activeMs), ...second.map((each) => ({ ...each, fromMs }))];
}

function drawFaults(rng: Rng, config: RunConfig, lullMs = 0): Drawn[] {
  const faults: Drawn[] = [];
  for (const family of config.families) {
    const mine = rng.fork(family);
    const least = family === "order" && config.ordering === true ? ORDER_FAULTS_MIN : 1;
    const count = least + mine.below(Math.ceil(config.activeMs / stretchOf(config) / 3_000));
    for (let i = 0; i < count; i++) {
      const draw = mine.fork(String(i));
      const longerMs = draw.fork("lull").chance(THROUGH_LULL_SHARE) ? lullMs : 0;
      const fault = familyOf(family).draw(drawCommon(draw, config, longerMs), config);
      faults.push({ family, when: drawWhen(draw, family, fault, config), fault });
    }
  }
  return faults;
}

/** The absences of a run, the first of them from its beginning on, and the joins and leaves meanwhile. */
function drawChurn(rng: Rng, config: RunConfig): Drawn[] {
  const { nodes, absences = 0, activeMs, families } = config;
  const names = rng.shuffle(Array.from({ length: nodes }, (_, i) => `n${i + 1}`));
  const anyTime = (): When => ({ at: "time", ms: Math.round(rng.float() * activeMs) });
  return names.slice(0, absences).flatMap((target, at): Drawn[] => [
    {
      family: "crash",
      when: at === 0 ? { at: "time", ms: 0 } : anyTime(),
      fault: { kind: "absence", target, power: rng.chance(0.5) },
    },
    {
      family: "ring",
      when: anyTime(),
      // Only the workload of a run with ring faults is fit for leaves (script.ts).
      fault: families.includes("ring") ? { kind: "join-and-leave", target: names.at(-1 - at) ?? "" } : { kind: "join" },
    },
  ]);
}

/** Where clients retry late, all members restart in the second half. In some runs one joins, or a journal is damaged. */
function drawRestarts(rng: Rng, { retrying, activeMs, families }: RunConfig): Drawn[] {
  if (retrying === undefined) return [];
  const late = (): When => ({ at: "time", ms: Math.round((0.5 + 0.3 * rng.float()) * activeMs) });
  const fault: Fault = { kind: "restart-all", isRolling: rng.chance(0.5), pauseMs: 30 + rng.below(200) };
  const drawn: Drawn[] = [{ family: "crash", when: late(), fault }];
  if (rng.chance(0.2)) drawn.push({ family: "ring", when: late(), fault: { kind: "join" } });
  const rot: Fault = { kind: "rot-journal", target: "subject", percent: rng.pick([10, 100]) };
  if (families.includes("loss")) drawn.push({ family: "loss", when: { at: "time", ms: activeMs / 2 }, fault: rot });
  return drawn;
}

function drawCommon(rng: Rng, config: RunConfig, longerMs: number): Draw {
  const name = (): string => `n${1 + rng.below(config.nodes)}`;
  const outageMs = (): number => longerMs + Math.round(rng.float() ** 2 * OUTAGE_MAX_MS * stretchOf(config));
  const target = rng.chance(0.5) ? "subject" : name();
  const downMs = 50 + outageMs();
  const forMs = PARTITION_MIN_MS + outageMs();
  return { rng, target, name, downMs, forMs };
}

/** More than half of the faults are aimed at a moment, because crashes at random times find very few bugs. */
function drawWhen(rng: Rng, family: FaultFamily, fault: Fault, config: RunConfig): When {
  const needsMoment = "target" in fault && fault.target === "subject";
  if (!needsMoment && rng.chance(0.5)) return { at: "time", ms: Math.round(rng.float() * config.activeMs) };
  // Starts and ring changes are rare, so wait only for one of the first.
  if (rng.chance(0.08)) return { at: rng.pick(["up", "ring"]), nth: 1 + rng.below(4), afterMs: rng.float() * 50 };
  const at = rng.pick(familyOf(family).moments?.(fault) ?? MOMENTS);
  const afterMs = rng.chance(0.6) ? 0 : rng.float() * 3;
  return { at, nth: 1 + rng.below(Math.ceil(config.operations / 2)), afterMs };
}
