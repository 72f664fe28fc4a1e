/**
 * The second pass of a mutation run, for mutants that must be on from the start of a process. A file runs
 * with all living mutants at once. When a test fails, the mutants that it reached are halved until it fails with one alone.
 * A mutant that turns code off hides the mutants in that code, so survivors may be too many; kills are certain.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestSpecification } from "vitest/node";

/** For one test: seconds of processor time, which an endless loop uses up, and on the clock, which an endless wait uses up. */
export interface Times {
  cpuS: number;
  wallS: number;
}

/** A test that takes longer is only suspected. It is then timed without mutants, on the machine as busy as it is. */
const SUSPECT: Times = { cpuS: 12, wallS: 40 };
const endlessAfter = ({ cpuS, wallS }: Times): Times => ({ cpuS: 3 + 10 * cpuS, wallS: 20 + 10 * wallS });
export const TIMEOUT = "TIMEOUT, or out of memory";

export interface Kill {
  name: string;
  /** The test, and the first line of its error. */
  reason: string;
}

interface Failure {
  /** The tests to run to see it again. All tests, if undefined. */
  testIds: string[] | undefined;
  reached: string[];
  reason: string;
}

async function run(file: TestSpecification, names: string[], testIds: string[] | undefined, limits: Times) {
  const { project } = file;
  const logFile = join(project.config.root, "mutation.log");
  writeFileSync(logFile, "");
  project.provide("mutation", { names, limits, logFile });
  const { unhandledErrors } = await project.vitest.runTestSpecifications([
    project.createSpecification(file.moduleId, { testIds }),
  ]);
  const events = readFileSync(logFile, "utf8")
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line));
  const all = <T = string>(field: string): T[] => events.flatMap((event) => event[field] ?? []);
  const passed = all("passed");
  const module = file.testModule;
  const failed = events.find(({ began }) => began !== undefined && !passed.includes(began));
  const outsideTests = module?.errors()[0]?.message ?? (unhandledErrors[0] as Error | undefined)?.message;
  const error = all("error")[0] ?? (failed === undefined ? outsideTests : TIMEOUT) ?? "a hook failed";
  const failure: Failure | undefined =
    failed === undefined && outsideTests === undefined && module?.state() !== "failed"
      ? undefined
      : {
          testIds: failed === undefined ? testIds : [failed.began],
          reached: all("reached"),
          reason: `${failed?.title ?? "outside the tests"}: ${error.split("\n")[0]!.slice(0, 150)}`,
        };
  const collected = [...(module?.children.allTests() ?? [])].map(({ id }) => id);
  const times = { cpuS: Math.max(0, ...all<number>("cpuS")), wallS: Math.max(0, ...all<number>("wallS")) };
  return { failure, passed, collected, times };
}

/** A kill is a failing run that reached no other mutant. */
async function* blame(
  file: TestSpecification,
  { testIds, reached, reason }: Failure,
  limits: Times,
): AsyncGenerator<Kill> {
  if (reached.length === 1 && !reason.endsWith(TIMEOUT)) return yield { name: reached[0]!, reason };
  const middle = reached.length >> 1;
  for (const half of [reached.slice(0, middle), reached.slice(middle)].filter(({ length }) => length > 0)) {
    const { failure } = await run(file, half, testIds, limits);
    if (failure?.reached.length === 1) yield { name: failure.reached[0]!, reason: failure.reason };
    else if (failure !== undefined) yield* blame(file, failure, limits);
  }
}

export async function* killsOf(file: TestSpecification, names: string[]): AsyncGenerator<Kill> {
  const living = new Set(names);
  /** The runs without mutants of the tests that have failed. */
  const controls = new Map<string, Awaited<ReturnType<typeof run>>>();
  let left: string[] | undefined;
  while (living.size > 0 && left?.length !== 0) {
    const { failure, passed, collected } = await run(file, [...living], left, SUSPECT);
    if (failure === undefined) return;
    const livingBefore = living.size;
    const control =
      controls.get(String(failure.testIds)) ?? (await run(file, [], failure.testIds, { cpuS: 3600, wallS: 3600 }));
    controls.set(String(failure.testIds), control);
    if (control.failure !== undefined)
      console.warn(`no judge, since it fails without mutants: ${control.failure.reason}`);
    else {
      for await (const kill of blame(file, failure, endlessAfter(control.times))) {
        living.delete(kill.name);
        yield kill;
      }
    }
    // After a kill the test runs again: it may now get to mutants that it had not reached.
    const done = living.size < livingBefore ? passed : [...passed, ...(failure.testIds ?? control.collected)];
    left = (left ?? (collected.length > 0 ? collected : control.collected)).filter((id) => !done.includes(id));
  }
}
