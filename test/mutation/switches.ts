/** Runs before each test file of a mutation run: switches mutants on, and logs which of them and which tests were reached. */
import { appendFileSync } from "node:fs";
import { Worker } from "node:worker_threads";
import fc from "fast-check";
import { beforeEach, inject } from "vitest";
import type { Times } from "./judge.js";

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

// Only another thread can end an endless loop.
const watchdog = new Worker(
  `let cpu, beganMs = Date.now();
  require("node:worker_threads").parentPort.on("message", () => ([cpu, beganMs] = [process.cpuUsage(), Date.now()]));
  setInterval(() => {
    if (process.cpuUsage(cpu).user > ${limits.cpuS * 1e6} || Date.now() - beganMs > ${limits.wallS * 1e3}) process.kill(process.pid, "SIGKILL");
  }, 500);`,
  { eval: true, execArgv: [] },
);
watchdog.unref();

beforeEach(({ task, onTestFinished }) => {
  watchdog.postMessage("a test begins");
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
