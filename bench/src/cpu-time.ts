/** CPU time and memory of processes, read from Linux' /proc (proc(5)). Other systems give none. */
import { readdirSync, readFileSync } from "node:fs";

/** The unit of /proc: 100 ticks a second on every Linux on which Node.js runs. */
const MICROS_PER_TICK = 10_000;
/** Indexes of the fields in /proc/PID/stat, counted after the command's name, which may contain anything. */
const USER_TICKS = 11;
const SYSTEM_TICKS = 12;
/** The same for the children of a process that have ended. */
const ENDED_USER_TICKS = 13;
const ENDED_SYSTEM_TICKS = 14;

/** The user and system time of all these processes and their children, in microseconds; undefined if /proc is missing. */
export function cpuMicros(pids: readonly number[]): number | undefined {
  if (pids.some((pid) => statOf(pid) === undefined)) return undefined;
  return tickedMicros(withChildren(pids), [USER_TICKS, SYSTEM_TICKS, ENDED_USER_TICKS, ENDED_SYSTEM_TICKS]);
}

/** The same from the scheduler, which counts nanoseconds: an idle process uses only a few ticks a minute. Threads that have ended are missing. */
export function exactCpuMicros(pids: readonly number[]): number {
  const all = withChildren(pids);
  const threads = all.flatMap((pid) => threadsOf(pid).map((id) => `${pid}/task/${id}`));
  const running = threads.reduce((sum, thread) => sum + parseInt(read(`${thread}/schedstat`) ?? "0", 10) / 1_000, 0);
  return running + tickedMicros(all, [ENDED_USER_TICKS, ENDED_SYSTEM_TICKS]);
}

/** Resident memory in bytes: now (`VmRSS`), or its peak (`VmHWM`). */
export function memoryOf(pid: number, field: "VmRSS" | "VmHWM"): number {
  return 1_024 * Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
}

function tickedMicros(pids: readonly number[], fields: readonly number[]): number {
  const ticks = pids.map(statOf).flatMap((stat) => fields.map((field) => Number(stat?.[field] ?? 0)));
  return MICROS_PER_TICK * ticks.reduce((sum, each) => sum + each, 0);
}

/** PostgreSQL has a process for each connection and each background job. */
function withChildren(pids: readonly number[]): number[] {
  return pids.flatMap((pid) => [pid, ...(read(`${pid}/task/${pid}/children`)?.match(/\d+/g) ?? []).map(Number)]);
}

function statOf(pid: number): readonly string[] | undefined {
  const stat = read(`${pid}/stat`);
  return stat?.slice(stat.lastIndexOf(")") + 2).split(" ");
}

function threadsOf(pid: number): readonly string[] {
  try {
    return readdirSync(`/proc/${pid}/task`);
  } catch {
    return [];
  }
}

/** Undefined if the process has ended. */
function read(path: string): string | undefined {
  try {
    return readFileSync(`/proc/${path}`, "utf8");
  } catch {
    return undefined;
  }
}
