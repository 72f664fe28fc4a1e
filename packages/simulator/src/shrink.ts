/**
 * Makes the script of a failing run smaller as long as it violates the same invariant: fewer faults, clients and steps (delta debugging; Zeller and
 * Hildebrandt, 2002). This works because each part of a run has its own random stream, so that leaving one part out does not change the others.
 */
import { run, type RunOptions } from "./run/runner.js";
import type { Script } from "./run/script.js";
import type { ClientPlan, WorkloadStep } from "./workload/workload.js";

export interface ShrinkOptions extends RunOptions {
  /** The most runs to spend. */
  readonly runsMax: number;
}

export interface Shrunk {
  readonly script: Script;
  readonly invariant: string;
  readonly runs: number;
}

/** Returns undefined if the script violates nothing. */
export async function shrink(script: Script, options: ShrinkOptions): Promise<Shrunk | undefined> {
  const [first] = (await run(script, options)).violations;
  if (first === undefined) return undefined;
  const { invariant } = first;
  let runs = 1;
  const fails = async (smaller: Script): Promise<boolean> => {
    if (runs >= options.runsMax) return false;
    runs++;
    return (await run(smaller, options)).violations.some((violation) => violation.invariant === invariant);
  };
  let least = await calmer(script, fails);
  // With fewer steps, more faults become unnecessary, and vice versa. So repeat both.
  for (let size = Infinity; sizeOf(least) < size;) {
    size = sizeOf(least);
    least = await withFewerFaults(least, fails);
    least = await withFewerSteps(least, fails);
  }
  return { script: least, invariant, runs };
}

type Fails = (script: Script) => Promise<boolean>;

async function calmer(script: Script, fails: Fails): Promise<Script> {
  if (!script.config.lateJoin) return script;
  const calm = { ...script, config: { ...script.config, lateJoin: false } };
  return (await fails(calm)) ? calm : script;
}

async function withFewerFaults(script: Script, fails: Fails): Promise<Script> {
  const withFaults = (faults: Script["plan"]["faults"]): Script => ({ ...script, plan: { ...script.plan, faults } });
  return withFaults(await minimise(script.plan.faults, (faults) => fails(withFaults(faults))));
}

async function withFewerSteps(script: Script, fails: Fails): Promise<Script> {
  const withClients = (clients: readonly ClientPlan[]): Script => ({
    ...script,
    workload: { ...script.workload, clients },
  });
  const { clients } = script.workload;
  const all = clients.flatMap(({ steps }) => steps);
  const keeping = (steps: readonly WorkloadStep[]): readonly ClientPlan[] => {
    const kept = new Set(steps);
    return clients
      .map(({ name, steps: own }) => ({ name, steps: keepTime(own, kept) }))
      .filter(({ steps: own }) => own.length > 0);
  };
  return withClients(keeping(await minimise(all, (steps) => fails(withClients(keeping(steps))))));
}

/** Keeps the time of each remaining step: adds the pauses of the removed steps before it to its own. */
function keepTime(steps: readonly WorkloadStep[], kept: ReadonlySet<WorkloadStep>): readonly WorkloadStep[] {
  const result: WorkloadStep[] = [];
  let thinkMs = 0;
  for (const step of steps) {
    thinkMs += step.thinkMs;
    if (!kept.has(step)) continue;
    result.push({ ...step, thinkMs });
    thinkMs = 0;
  }
  return result;
}

function sizeOf({ plan, workload }: Script): number {
  return plan.faults.length + workload.clients.reduce((sum, { steps }) => sum + steps.length, 0);
}

/** Returns a smaller list that still fails, from which no tried chunk can be removed. */
export async function minimise<T>(
  items: readonly T[],
  fails: (items: readonly T[]) => Promise<boolean>,
): Promise<readonly T[]> {
  let least = items;
  for (let chunk = Math.ceil(items.length / 2); chunk >= 1; chunk = chunk === 1 ? 0 : Math.ceil(chunk / 2)) {
    for (let at = 0; at < least.length;) {
      const without = [...least.slice(0, at), ...least.slice(at + chunk)];
      if (await fails(without)) least = without;
      else at += chunk;
    }
  }
  return least;
}
