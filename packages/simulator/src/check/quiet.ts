/** After everything has healed, nothing is pending: no request, no transfer, no disagreement between members. */
import { recordsToMend } from "../heal/records.js";
import type { World } from "../world/world.js";
import type { Bench, Checker } from "./checker.js";

/** Long enough for a round among healthy members, and far too short for one that waits for a timeout. */
const ROUND_MS = 200;

export function quiet(bench: Bench): Checker {
  return {
    end: () => {
      // Timers begin rounds without a request, and one of them may be running right now.
      awaitNoStatesInFlight(bench.world, ROUND_MS);
      for (const name of bench.world.standing) {
        for (const what of pendingOn(bench, name)) bench.report("nothing-stays-pending", `${name}: ${what}`);
        if ((bench.world.node(name)?.healing ?? 0) > recordsToMend(bench, name))
          bench.report("nothing-stays-pending", `${name}: a record stays damaged`, "sole-copy-damaged");
      }
    },
  };
}

export function awaitNoStatesInFlight(world: World, limitMs: number): void {
  world.until(() => world.standing.every((name) => (world.node(name)?.statesInFlight ?? 0) === 0), limitMs);
}

function pendingOn(bench: Bench, name: string): string[] {
  const node = bench.world.node(name);
  if (node === undefined) return ["is not up"];
  const pending: string[] = [];
  const { settled, transfers } = node.cluster();
  if (!settled) pending.push("is not settled");
  if (transfers.length > 0) pending.push(`${transfers.length} transfers are open`);
  const { requestsInFlight } = node.stats();
  if (requestsInFlight > 0) pending.push(`${requestsInFlight} requests are in flight`);
  if (node.statesInFlight > 0) pending.push(`${node.statesInFlight} states are in flight: no tombstone will go`);
  const hurt = recordsToMend(bench, name);
  if (hurt > 0) pending.push(`${hurt} damaged records are being mended`);
  return pending;
}
