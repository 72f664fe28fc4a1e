/** Ends a test process that a mutant has sent into an endless loop or wait. Only another thread can do that. */
import { Worker } from "node:worker_threads";
import type { Times } from "./judge.js";

/** Returns a function that sets how much time the process may use from now on. */
export function startWatchdog(): (limits: Times) => void {
  const watchdog = new Worker(
    `let limits, cpu, beganMs;
    require("node:worker_threads").parentPort.on("message", (message) => {
      limits = message;
      cpu = process.cpuUsage();
      beganMs = Date.now();
    });
    setInterval(() => {
      if (limits === undefined) return;
      if (process.cpuUsage(cpu).user > limits.cpuS * 1e6 || Date.now() - beganMs > limits.wallS * 1e3) process.kill(process.pid, "SIGKILL");
    }, 500);`,
    { eval: true, execArgv: [] },
  );
  watchdog.unref();
  return (limits) => watchdog.postMessage(limits);
}
