/**
 * Time-slices long work on the main thread, so that health checks, gossip and other requests run between its steps
 * (decision 80).
 */
import { setImmediate } from "node:timers";
import { compute, type Computation, type Primitives, type Steps } from "@kvorum/core";
import { asked } from "./node-failure.js";
import { requestQueue } from "./request-queue.js";

/**
 * The time budget of each turn of the event loop for the steps that were passed to `paced`. Once they have used it up,
 * further steps wait for a later turn, so that health checks, gossip and other requests are served in between.
 */
const SLICE_MS = 10;

const waiting: (() => void)[] = [];
/**
 * The time that the steps passed to `paced` have taken in this turn of the event loop. Once it reaches
 * {@link SLICE_MS}, no further step begins in this turn. Undefined until the turn's first step.
 */
let spentMs: number | undefined;

function runWaiting(): void {
  while ((spentMs ?? 0) < SLICE_MS && waiting.length > 0) {
    if (spentMs === undefined) setImmediate(nextTurn);
    const beforeMs = spentMs ?? 0;
    const fromMs = performance.now();
    // While a step runs, this turn's time budget counts as used up. So if the step calls `paced`, the new step is
    // queued instead of running inside it.
    spentMs = Infinity;
    waiting.shift()?.();
    spentMs = beforeMs + performance.now() - fromMs;
  }
}

function nextTurn(): void {
  // If the steps of the last turn took far longer than their budget, the next turn runs none, so that the event loop
  // reads its sockets twice before the next step. A new connection needs two turns: it is accepted in one, and its
  // request is read in the next.
  if ((spentMs ?? 0) > 4 * SLICE_MS) {
    spentMs = SLICE_MS;
    return void setImmediate(nextTurn);
  }
  requestQueue.afterAccepting(() => {
    spentMs = undefined;
    runWaiting();
  });
}

export const hasPacedWork = (): boolean => waiting.length > 0;

/**
 * Runs `step`, a part of some long work, without starving other requests: at once if this turn of the event loop has
 * time left for such steps (`SLICE_MS`), and otherwise in a later turn. Steps run in the order of the calls.
 */
export function paced<T>(step: () => T | Promise<T>): Promise<T> {
  return new Promise((resolve) => {
    waiting.push(() => resolve((async () => step())()));
    runWaiting();
  });
}

export async function withPauses<T>(steps: Steps<T>): Promise<T> {
  for (;;) {
    const step = await paced(() => steps.next());
    if (step.done === true) return step.value;
  }
}

/**
 * Runs a computation, such as a merge, in a worker process if its input is large and the node has workers. Otherwise it
 * runs on the main thread. On a node with workers, {@link paced} decides when it begins, so that it does not starve
 * other work. The computation must be listed in runtime/workers/computations.ts.
 * @throws NodeFailure
 */
export function computed<Input, Result>(
  primitives: Primitives,
  computation: Computation<Input, Result>,
  input: Input,
): Promise<Result> {
  const run = (): Promise<Result> => asked((reply) => void compute(primitives, computation, input, reply));
  // `offload`, the way to the worker processes, is undefined for a simulated node or a test's. Such a node does not use
  // `paced`, which measures real time, and so would let the real clock influence the node's virtual time.
  return primitives.offload === undefined ? run() : paced(run);
}
