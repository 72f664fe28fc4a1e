/** Spreads faults over a load by its progress, not by time, so that each one strikes while clients work, however slow the machine is. */
import type { Cluster } from "./cluster.js";
import { inTurns } from "./in-turns.js";
import type { Net } from "./netns.js";

export type Fault = () => unknown;

/** Runs `work` for the numbers below `total`, `clients` at once. */
export async function underFaults(
  faults: readonly Fault[],
  { total, clients }: { readonly total: number; readonly clients: number },
  work: (at: number) => Promise<void>,
): Promise<void> {
  const every = Math.floor(total / (faults.length + 1));
  let fault: Promise<unknown> = Promise.resolve();
  await inTurns([...Array(total).keys()], clients, async (at) => {
    const next = at % every === 0 ? faults[at / every - 1] : undefined;
    if (next !== undefined) fault = fault.then(next);
    // Half a stretch later the clients wait for the fault, so that a slow start of a node cannot skip the next one.
    if (at % every >= every / 2) await fault;
    await work(at);
  });
}

/** Cuts n1 off from n2 and n3, and kills and starts each of the three: two of them during the split. */
export function splitAndKills(net: Net, cluster: Cluster): Fault[] {
  const restart = (index: number) => async (): Promise<void> => {
    await cluster.node(index).kill();
    await cluster.node(index).start();
  };
  return [() => net.cut(["n1"], ["n2", "n3"], "both"), restart(0), restart(1), () => net.heal(), restart(2)];
}
