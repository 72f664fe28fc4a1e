/** The planned faults of a run, as plain data drawn from the seed, so that a plan can be saved, shrunk and run again. */
import type { Rng } from "@kvorum/core";
import { familyOf, type Fault, type FaultFamily } from "../faults/all.js";
import { MOMENTS, type Draw, type MomentKind } from "../faults/family.js";
import type { RunConfig } from "./config.js";
import { stretchOf } from "./long-outages.js";

export type When =
  /** This long after the clients have begun. */
  | { readonly at: "time"; readonly ms: number }
  | { readonly at: MomentKind; readonly nth: number; readonly node?: string; readonly afterMs: number };

export interface PlannedFault {
  /** Unique in its plan; for the trace and for shrinking. */
  readonly id: number;
  readonly family: FaultFamily;
  readonly when: When;
  readonly fault: Fault;
}

export interface Plan {
  readonly faults: readonly PlannedFault[];
}

/** The shortest partition. For shorter interruptions there are storms and clogs. */
const PARTITION_MIN_MS = 300;
const OUTAGE_MAX_MS = 4_000;

export function drawPlan(rng: Rng, config: RunConfig): Plan {
  const faults: PlannedFault[] = [];
  for (const family of config.families) {
    const mine = rng.fork(family);
    const count = 1 + mine.below(Math.ceil(config.activeMs / stretchOf(config) / 3_000));
    for (let i = 0; i < count; i++) {
      const draw = mine.fork(String(i));
      const fault = familyOf(family).draw(drawCommon(draw, config), config);
      faults.push({ id: faults.length + 1, family, when: drawWhen(draw, family, fault, config), fault });
    }
  }
  for (const planned of drawChurn(rng.fork("churn"), config)) faults.push({ id: faults.length + 1, ...planned });
  return { faults };
}

/** The absences of a run, the first of them from its beginning on, and the joins and leaves meanwhile. */
function drawChurn(rng: Rng, config: RunConfig): Omit<PlannedFault, "id">[] {
  const { nodes, absences = 0, activeMs, families } = config;
  const names = rng.shuffle(Array.from({ length: nodes }, (_, i) => `n${i + 1}`));
  const anyTime = (): When => ({ at: "time", ms: Math.round(rng.float() * activeMs) });
  return names.slice(0, absences).flatMap((target, at): Omit<PlannedFault, "id">[] => [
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

function drawCommon(rng: Rng, config: RunConfig): Draw {
  const name = (): string => `n${1 + rng.below(config.nodes)}`;
  const outageMs = (): number => Math.round(rng.float() ** 2 * OUTAGE_MAX_MS * stretchOf(config));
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
