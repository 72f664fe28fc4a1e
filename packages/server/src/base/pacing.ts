/** Lets long work on the main thread pause, so that health checks, gossip and other requests go on (decision 80). */
import { setImmediate } from "node:timers";
import { compute, type Computation, type Primitives, type Steps } from "@kvorum/core";
import { asked } from "./node-failure.js";
import { requestQueue } from "./request-queue.js";

/** For all paced work together, in one turn of the event loop. */
const SLICE_MS = 10;

const waiting: (() => void)[] = [];
/** Undefined until the turn's first step. */
let spentMs: number | undefined;

function runWaiting(): void {
  while ((spentMs ?? 0) < SLICE_MS && waiting.length > 0) {
    if (spentMs === undefined) setImmediate(nextTurn);
    const beforeMs = spentMs ?? 0;
    const fromMs = performance.now();
    // A step that asks for another one must not run it itself.
    spentMs = Infinity;
    waiting.shift()?.();
    spentMs = beforeMs + performance.now() - fromMs;
  }
}

function nextTurn(): void {
  // After a long step, sockets are read once more before the next one.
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

/** Runs `step` at once if this turn has time left, and else in a later one. Steps run in the order of the calls. */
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

/** In a worker process if the input is large, and else {@link paced}. workers/computations.ts must list it. @throws NodeFailure */
export function computed<Input, Result>(
  primitives: Primitives,
  computation: Computation<Input, Result>,
  input: Input,
): Promise<Result> {
  const run = (): Promise<Result> => asked((reply) => void compute(primitives, computation, input, reply));
  // A node without workers runs in virtual time, which the real clock must not influence.
  return primitives.offload === undefined ? run() : paced(run);
}
