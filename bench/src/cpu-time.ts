/** CPU time and memory of processes, read from Linux' /proc (proc(5)). Other systems give none. */
import { readdirSync, readFileSync } from "node:fs";

/** The unit of /proc: 100 ticks a second on every Linux on which Node.js runs. */
const MICROS_PER_TICK = 10_000;
/** Indexes of the fields in /proc/PID/stat, counted after the command's name, which may contain anything. */
const USER_TICKS = 11;
const SYSTEM_TICKS = 12;

/** The user and system time of all these processes (or threads, as `PID/task/ID`) in microseconds; undefined if /proc is missing. */
export function cpuMicros(pids: readonly (number | string)[]): number | undefined {
  let ticks = 0;
  for (const pid of pids) {
    const fields = statOf(pid);
    if (fields === undefined) return undefined;
    ticks += Number(fields[USER_TICKS]) + Number(fields[SYSTEM_TICKS]);
  }
  return ticks * MICROS_PER_TICK;
}

/** The same from the scheduler, which counts nanoseconds: an idle process uses only a few ticks a minute. Threads that have ended are missing. */
export function exactCpuMicros(pids: readonly number[]): number {
  const threads = pids.flatMap((pid) => readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`));
  return threads.reduce((sum, thread) => sum + parseInt(readFileSync(`${thread}/schedstat`, "utf8"), 10) / 1_000, 0);
}

/** Resident memory in bytes: now (`VmRSS`), or its peak (`VmHWM`). */
export function memoryOf(pid: number, field: "VmRSS" | "VmHWM"): number {
  return 1_024 * Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
}

function statOf(pid: number | string): readonly string[] | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    return stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  } catch {
    return undefined;
  }
}
