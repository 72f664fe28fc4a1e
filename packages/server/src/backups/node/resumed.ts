/** Reads a download to its end although its connection breaks, by asking for the rest. */
import { setTimeout as sleep } from "node:timers/promises";

/** The bytes from `offset` on. A server may begin earlier than it was asked to. */
export interface Rest {
  readonly body: AsyncIterable<Uint8Array>;
  readonly offset: number;
}

/**
 * Gives up when `rest` rejects, or when no further byte has arrived after all of `pausesMs`. A body must throw if it is
 * cut, as those of HTTP do.
 */
export async function* resumed(
  first: AsyncIterable<Uint8Array>,
  pausesMs: readonly number[],
  rest: (offset: number) => Promise<Rest>,
): AsyncGenerator<Uint8Array> {
  let received = 0;
  let failures = 0;
  for (let part: Rest = { body: first, offset: 0 }; ; part = await rest(received)) {
    let at = part.offset;
    try {
      for await (const chunk of part.body) {
        const unseen = chunk.subarray(received - at);
        at += chunk.length;
        if (unseen.length === 0) continue;
        received = at;
        failures = 0;
        yield unseen;
      }
      return;
    } catch (error) {
      const pauseMs = pausesMs[failures++];
      if (pauseMs === undefined) throw error;
      await sleep(pauseMs);
    }
  }
}
