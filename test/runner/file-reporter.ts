/** Tells the runner (steps.mjs) how long each test file took, and which have failed. */
import { writeFileSync } from "node:fs";
import type { Reporter, SerializedError, TestModule, TestRunEndReason } from "vitest/node";

export class FileReporter implements Reporter {
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly SerializedError[], reason: TestRunEndReason): void {
    const secondsOf = (module: TestModule): number => {
      const { collectDuration, duration } = module.diagnostic();
      return Math.round((collectDuration + duration) / 100) / 10;
    };
    const failed = modules.filter((module) => !module.ok()).map((module) => module.relativeModuleId);
    // After an interruption, or an error that belongs to no test, only the whole step can show that all is well.
    const isComplete = reason !== "interrupted" && errors.length === 0;
    const report = {
      files: Object.fromEntries(modules.map((module) => [module.relativeModuleId, secondsOf(module)])),
      failedFiles: isComplete && failed.length > 0 ? failed : undefined,
    };
    writeFileSync(this.#file, JSON.stringify(report));
  }
}
