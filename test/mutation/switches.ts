/** Runs before each test file in the second pass: switches mutants on, and logs which of them and which tests were reached. */
import { appendFileSync } from "node:fs";
import * as fc from "fast-check";
import { beforeEach, inject } from "vitest";
import type { Times } from "./judge.js";
import { startWatchdog } from "./watchdog.js";

const { names, limits, logFile }: { names: string[]; limits: Times; logFile: string } = inject("mutation");
/** Written at once: a mutant may end the process. */
const log = (event: object): void => appendFileSync(logFile, `${JSON.stringify(event)}\n`);

function mutantSwitch(nameOfId: string[]): (id: string) => boolean {
  const states = nameOfId.map((name) => (names.includes(name) ? "on" : "off"));
  return (id) => {
    if (states[+id] === "on") {
      states[+id] = "reached";
      log({ reached: nameOfId[+id] });
    }
    return states[+id] !== "off";
  };
}
Object.assign(globalThis, { mutantSwitch });

// The first counterexample is enough.
fc.configureGlobal({ ...fc.readConfigureGlobal(), endOnFailure: true });

const limit = startWatchdog();
limit(limits);

beforeEach(({ task, onTestFinished }) => {
  limit(limits);
  const cpu = process.cpuUsage();
  const beganMs = Date.now();
  log({ began: task.id, title: task.name });
  onTestFinished(() =>
    log(
      task.result?.state === "fail"
        ? { error: task.result.errors?.[0]?.message }
        : { passed: task.id, cpuS: process.cpuUsage(cpu).user / 1e6, wallS: (Date.now() - beganMs) / 1e3 },
    ),
  );
});
