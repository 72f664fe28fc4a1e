/** A client whose node in memory lies behind a link that the test controls. */
import { onTestFinished } from "vitest";
import { Kvorum } from "../src/handles/kvorum.js";
import { systemClock } from "../src/base/system-clock.js";
import { startMemoryNode } from "../src/testing/memory-node.js";

/** Runs before an answer is delivered, which waits for its result. `first` is the request's first argument: for most, the bucket. */
export type Link = (request: string, first: unknown) => unknown;

const { setTimeout, clearTimeout } = globalThis;

/** The node keeps real timers if a test fakes those of the client. */
function after(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms).unref();
  return () => clearTimeout(timer);
}

export async function linked(link: Link, timeout = 120_000): Promise<Kvorum> {
  const node = await startMemoryNode({ ...systemClock, after });
  for (const request of ["get", "put", "delete", "transact", "listKeys"] as const) {
    const send = node[request].bind(node) as (...given: unknown[]) => Promise<never>;
    node[request] = (...given: unknown[]) => send(...given).finally(() => link(request, given[0]));
  }
  onTestFinished(() => node.close());
  return Kvorum.over(node, { timeout });
}
