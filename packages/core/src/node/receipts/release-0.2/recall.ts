/** Members of 0.2 keep receipts of dots in memory. They ask for one at a time, and pass them on beside states and indexes. */
import { Writer } from "../../../base/bytes.js";
import { noText } from "../../../base/no-text.js";
import { writeEntry } from "../../../receipts/entries.js";
import { decodePast, encodePast, isPast } from "../../../versions/past-operation.js";
import type { Message, MessageOf } from "../../../wire/messages.js";
import type { Excerpt, FindReceipts } from "../../../wire/receipt-messages.js";
import type { NoReply } from "../../rpc/calls.js";
import type { Peers } from "../../rpc/peers.js";
import type { ReceiptService } from "../receipt-service.js";

export function askByRecall(
  peers: Peers,
  name: string,
  { id, ids }: FindReceipts,
  waitMs: number,
  done: (reply: Message | NoReply) => void,
): void {
  const receipts: Uint8Array[] = [];
  let open = ids.length;
  for (const operationId of ids) {
    peers.askWithin(name, { kind: "recall", id, operationId }, waitMs, (reply) => {
      if (reply.kind === "recalled") receipts.push(reply.operations);
      if (--open === 0) done(receipts.length > 0 ? { kind: "receipts-reply", receipts, horizon: undefined } : reply);
    });
  }
}

export function answerRecall(
  service: ReceiptService,
  { id, operationId }: MessageOf<"recall">,
  answer: (reply: Message) => void,
): void {
  service.find({ kind: "find-receipts", id, of: "dot", ids: [operationId] }, ({ receipts }) =>
    answer({ kind: "recalled", operations: encodePast(receipts.flatMap((receipt) => decodePast(receipt))) }),
  );
}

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
