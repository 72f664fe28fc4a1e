/** Lets a request that is about several items pause between them, so that other requests go on (I524). */
import { setImmediate as nextTurn } from "node:timers/promises";
import { JSON_PIECE_BYTES, type Primitives } from "@kvorum/core";
import { paced } from "../../base/pacing.js";

interface Stepping {
  readonly primitives: Primitives;
}

/**
 * A request with many items processes them in steps, between which other requests run. A step takes on further items
 * until it has run for this long. All requests' steps share one queue, so with one item for each step, every small item
 * would have to wait again behind the slow steps of other requests.
 */
const SHARED_MS = 2;

export async function inStep<T>({ primitives }: Stepping, step: () => T | Promise<T>): Promise<T> {
  // A node without worker processes (`offload`) belongs to the simulator or a test, and does not pause. `paced`
  // measures real time, which must not influence a simulation.
  return primitives.offload === undefined ? step() : paced(step);
}

/** Like `parts.some(test)`, but with pauses for other requests. */
export async function someInSteps<T>(
  context: Stepping,
  parts: readonly T[],
  test: (part: T, at: number) => boolean,
): Promise<boolean> {
  let at = 0;
  const step = (): boolean => {
    const untilMs = context.primitives.offload === undefined ? Infinity : performance.now() + SHARED_MS;
    do if (test(parts[at] as T, at++)) return true;
    while (at < parts.length && performance.now() < untilMs);
    return false;
  };
  for (;;) {
    if (at === parts.length) return false;
    if (await inStep(context, step)) return true;
  }
}

/** Like `parts.map(make)`, but with pauses for other requests. */
export async function mapInSteps<T, Made>(
  context: Stepping,
  parts: readonly T[],
  make: (part: T, at: number) => Made,
): Promise<Made[]> {
  const made: Made[] = [];
  await someInSteps(context, parts, (part, at) => made.push(make(part, at)) === parts.length);
  return made;
}

export const isLarge = ({ body }: { readonly body: Uint8Array }): boolean => body.length > JSON_PIECE_BYTES;

/**
 * Lets other requests run for one turn of the event loop. The write of one item calls this between its stages, such as
 * validation and encoding, if its body is large, so that it does not block others for the sum of those stages. A node
 * without worker processes, as in the simulator, does not pause.
 */
export async function pause({ primitives }: Stepping): Promise<void> {
  if (primitives.offload !== undefined) await nextTurn();
}
