/** Health checks on new connections, as an orchestrator sends them. They run in a process of their own, so that they do not wait for the load generator. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { BareCaller } from "./systems/bare-caller.js";

export interface HealthChecks {
  readonly ports: readonly number[];
  readonly isSecure: boolean;
  readonly request: string;
  /** A check that fails, or has no response by then, counts with this time. */
  readonly patienceMs: number;
}

const PAUSE_MS = 100;
const SCRIPT = fileURLToPath(import.meta.url);

/** Returns a function that ends the checks, and gives the milliseconds of the longest. */
export async function startHealthChecks(checks: HealthChecks): Promise<() => Promise<number>> {
  const child = fork(SCRIPT, [JSON.stringify(checks)]);
  await once(child, "message");
  return async () => {
    child.send("end");
    const [longestMs] = (await once(child, "message")) as [number];
    child.disconnect();
    return longestMs;
  };
}

async function checkUntilTold({ ports, isSecure, request, patienceMs }: HealthChecks): Promise<void> {
  const check = async (port: number): Promise<number> => {
    const caller = new BareCaller(port, isSecure);
    const sentMs = performance.now();
    const status = await Promise.race([caller.send(request), sleep(patienceMs)]);
    caller.close();
    return status === 200 ? performance.now() - sentMs : patienceMs;
  };
  let isOver = false;
  process.once("message", () => (isOver = true)).once("disconnect", () => process.exit());
  process.send?.("ready");
  const times: Promise<number>[] = [];
  for (; !isOver; await sleep(PAUSE_MS)) times.push(check(ports[times.length % ports.length] as number));
  process.send?.(Math.max(...(await Promise.all(times))));
}

if (process.argv[1] === SCRIPT) await checkUntilTold(JSON.parse(process.argv[2] as string) as HealthChecks);
