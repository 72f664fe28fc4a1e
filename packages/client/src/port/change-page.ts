/**
 * Converts a node's response with changed keys, for a watch or a subscription, into the page that transports return.
 */
import type { ClientWatched, SubscriptionSaid, TextCodec } from "@kvorum/core/client";
import { ReadResult } from "../base/results/read-result.js";
import type { ChangePage, WorkPage } from "./transport.js";

export function changePageOf(text: TextCodec, { isReset, changes, cursor, cursors }: ClientWatched): ChangePage {
  return {
    isReset,
    cursor,
    cursors,
    changes: changes.map(({ key, sort, got }) => ({ key, sort, read: new ReadResult(text, got) })),
  };
}

export function workPageOf(text: TextCodec, { changes, restart }: SubscriptionSaid): WorkPage {
  return {
    restart,
    changes: changes.map(({ ticket, key, sort, got }) => ({ ticket, key, sort, read: new ReadResult(text, got) })),
  };
}
