/** The first pass of a mutation run: starts the processes in which trials.ts repeats each test, and reads their logs. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestSpecification } from "vitest/node";
import { type Kill, TIMEOUT } from "./judge.js";

interface Event {
  began?: string;
  title?: string;
  passed?: string;
  reached?: string[];
  trying?: string[];
  survived?: string[];
  killed?: string;
  error?: string;
  deferred?: string;
}

export class FirstPass {
  /** Mutants with which a test has passed. */
  readonly tried = new Set<string>();
  /**
   * By file, the mutants that are left to the second pass (judge.ts): they are reached outside its tests, or by a test
   * that cannot be repeated in one process.
   */
  readonly deferred = new Map<TestSpecification, Set<string>>();

  async *killsOf(file: TestSpecification, names: string[]): AsyncGenerator<Kill> {
    const living = new Set(names);
    const deferred = new Set<string>();
    this.deferred.set(file, deferred);
    let left: string[] | undefined;
    while (living.size > 0 && left?.length !== 0) {
      const events = await this.#run(file, [...living], left);
      const tests = [...(file.testModule?.children.allTests() ?? [])];
      left ??= tests.map(({ id }) => id);
      for (const event of events) {
        if (event.deferred !== undefined) deferred.add(event.deferred);
        for (const name of event.survived ?? []) this.tried.add(name);
      }
      const starts = events.flatMap(({ began }, at) => (began === undefined ? [] : [at]));
      if (starts.length === 0) return;
      for (const [i, start] of starts.entries()) {
        const own = events.slice(start, starts[i + 1]);
        const { began, title } = own[0]!;
        const kills = own.flatMap(({ killed, error }) => (killed === undefined ? [] : [{ name: killed, error }]));
        const hasPassed = own.some(({ passed }) => passed === began);
        /** The mutants that were on when the process ended. */
        const suspects = own.findLast(({ trying }) => trying !== undefined)?.trying ?? [];
        if (suspects.length === 1) kills.push({ name: suspects[0]!, error: TIMEOUT });
        for (const name of suspects) this.tried.delete(name);
        if (hasPassed || suspects.length > 0) {
          for (const { name, error } of kills) if (living.delete(name)) yield { name, reason: `${title}: ${error}` };
        } else if (i > 0 && own.every(({ reached }) => reached === undefined)) {
          // It has failed without mutants, perhaps on what the mutants of an earlier test left. It gets a new process.
          continue;
        } else {
          console.warn(`  cannot be repeated: ${title}`);
          for (const name of own.flatMap(({ reached }) => reached ?? [])) deferred.add(name);
        }
        if (suspects.length === 0) left = left.filter((id) => id !== began);
      }
    }
  }

  async #run(file: TestSpecification, names: string[], testIds: string[] | undefined): Promise<Event[]> {
    const { project } = file;
    const logFile = join(project.config.root, "mutation.log");
    writeFileSync(logFile, "");
    project.provide("mutation", { names, tried: [...this.tried], logFile });
    await project.vitest.runTestSpecifications([project.createSpecification(file.moduleId, { testIds })]);
    const lines = readFileSync(logFile, "utf8").split("\n");
    return lines.slice(0, -1).map((line) => JSON.parse(line));
  }
}
