/** Converts a node's response to a watch into the `ChangePage` that transports return. */
import type { ClientWatched, TextCodec } from "@kvorum/core/client";
import { ReadResult } from "../results/read-result.js";
import type { ChangePage } from "./transport.js";

export function changePageOf(text: TextCodec, { isReset, changes, cursor }: ClientWatched): ChangePage {
  return {
    isReset,
    cursor,
    changes: changes.map(({ key, sort, got }) => ({ key, sort, read: new ReadResult(text, got) })),
  };
}
