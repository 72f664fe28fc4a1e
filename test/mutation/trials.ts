/**
 * Runs before each test file in the first pass of a mutation run. Each test runs without mutants, and then again in the
 * same process with those that it has reached. That is much quicker than a process for each mutant.
 */
import { appendFileSync } from "node:fs";
import * as fc from "fast-check";
import { beforeEach, inject } from "vitest";
import { getFn, setFn } from "vitest/suite";
import { startWatchdog } from "./watchdog.js";

const order: { names: string[]; tried: string[]; logFile: string } = inject("mutation");
/** Written at once: a mutant may end the process. */
const log = (event: object): void => appendFileSync(order.logFile, `${JSON.stringify(event)}\n`);
const living = new Set(order.names);
/** Mutants with which a test has passed. They will probably pass the next test too, so they are tried together. */
const tried = new Set(order.tried);
const limit = startWatchdog();

let on = new Set<string>();
/** The mutants that the current run of a test has reached. Undefined between tests. */
let reached: Set<string> | undefined;
const reachedOutsideTests = new Set<string>();

function mutantSwitch(nameOfId: string[]): (id: string) => boolean {
  return (id) => {
    const name = nameOfId[+id]!;
    if (!living.has(name)) return false;
    if (reached !== undefined) reached.add(name);
    else if (!reachedOutsideTests.has(name)) {
      reachedOutsideTests.add(name);
      log({ deferred: name });
    }
    return on.has(name);
  };
}
Object.assign(globalThis, { mutantSwitch });

// The first counterexample is enough.
fc.configureGlobal({ ...fc.readConfigureGlobal(), endOnFailure: true });

async function runWith(test: () => unknown, names: string[]): Promise<{ error?: string; reached: string[] }> {
  const seen = new Set<string>();
  on = new Set(names);
  reached = seen;
  try {
    await test();
    return { reached: [...seen] };
  } catch (error) {
    return { error: String(error).split("\n")[0]!.slice(0, 150), reached: [...seen] };
  } finally {
    on = new Set();
    reached = undefined;
  }
}

/** Tries the mutants together, and halves them if the test fails. */
async function tryMutants(run: (names: string[]) => ReturnType<typeof runWith>, names: string[]): Promise<void> {
  if (names.length === 0) return;
  log({ trying: names });
  const outcome = await run(names);
  const active = names.filter((name) => outcome.reached.includes(name));
  if (outcome.error === undefined) {
    for (const name of active) tried.add(name);
    log({ survived: active });
  } else if (active.length === 1) {
    living.delete(active[0]!);
    log({ killed: active[0], error: outcome.error });
  } else {
    await tryMutants(run, active.slice(0, active.length >> 1));
    await tryMutants(run, active.slice(active.length >> 1));
  }
  // A mutant that turns code off has hidden the mutants in that code.
  const hidden = names.filter((name) => !active.includes(name));
  if (active.length > 0) await tryMutants(run, hidden);
}

async function judge(test: () => unknown, id: string, title: string): Promise<void> {
  log({ began: id, title });
  limit({ cpuS: 3600, wallS: 3600 });
  const cpu = process.cpuUsage();
  const beganMs = Date.now();
  const control = await runWith(test, []);
  if (control.error !== undefined) throw new Error(control.error);
  const times = { cpuS: 3 + (10 * process.cpuUsage(cpu).user) / 1e6, wallS: 60 + (10 * (Date.now() - beganMs)) / 1e3 };
  const run = (names: string[]): ReturnType<typeof runWith> => {
    limit(times);
    return runWith(test, names);
  };
  log({ reached: control.reached });
  const together = control.reached.filter((name) => tried.has(name));
  const alone = control.reached.filter((name) => !tried.has(name)).map((name) => [name]);
  const killed = (): number => control.reached.filter((name) => !living.has(name)).length;
  /** A test that keeps state from one run to the next may have failed for that reason, and not because of a mutant. */
  const passAgain = async (): Promise<void> => {
    log({ trying: [] });
    if ((await run([])).error !== undefined) throw new Error("the test cannot be repeated");
  };
  let confirmed = 0;
  for (const names of [...alone, together]) {
    await tryMutants(run, names);
    if (confirmed > 0 || killed() === 0) continue;
    await passAgain();
    confirmed = killed();
  }
  if (killed() > confirmed) await passAgain();
  log({ trying: [] });
  limit({ cpuS: 3600, wallS: 3600 });
  log({ passed: id });
}

beforeEach(({ task }) => {
  const test = getFn(task);
  setFn(task, () => judge(test, task.id, task.name));
});
