/** Members of 0.2 keep receipts of dots in memory. They ask for one at a time, and pass them on beside states and indexes. */
import { Writer } from "../../../base/bytes.js";
import { noText } from "../../../base/no-text.js";
import { writeEntry } from "../../../receipts/entries.js";
import { decodePast, encodePast, isPast } from "../../../versions/past-operation.js";
import type { MessageOf } from "../../../wire/messages.js";
import type { Excerpt } from "../../../wire/receipt-messages.js";

const PAGE_BYTES = 4_096;

export function excerptOfRemembered(remembered: MessageOf<"indexed">["remembered"], atMs: number): Excerpt {
  const writer = new Writer(noText);
  const parts: Uint8Array[] = [];
  for (const [at, { hash, past }] of remembered.entries()) {
    for (const each of isPast(past) ? decodePast(past) : [])
      writeEntry(writer, { keyHash: hash, receipt: encodePast([each]) });
    if (writer.length < PAGE_BYTES && at < remembered.length - 1) continue;
    parts.push(writer.take());
    writer.reset();
  }
  return {
    pages: parts.map((entries) => ({ of: "dot", atMs, ageMs: 0, entries })),
    horizons: [],
    last: 0,
    more: false,
  };
}
