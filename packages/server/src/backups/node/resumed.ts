/** Resumes a download after a broken connection, by requesting the remaining bytes. */
import { setTimeout as sleep } from "node:timers/promises";

/**
 * The server's response to a request for the rest of a download. `body` has the bytes from `offset` on, which may be
 * earlier than requested if the server ignores HTTP ranges.
 */
export interface Rest {
  readonly body: AsyncIterable<Uint8Array>;
  readonly offset: number;
}

/**
 * Yields the bytes of `first`, and after each failure those that `rest` fetches. It waits for the next of `pausesMs`
 * before each retry, and gives up when they are used up without progress, or when `rest` rejects. A body must throw if
 * its connection breaks, as HTTP bodies do.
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
