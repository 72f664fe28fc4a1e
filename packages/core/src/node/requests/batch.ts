/**
 * Many puts of new keys in one message (`putMany`, imports). Each is an ordinary write with its own dot, operation id
 * and quorum (I141); they share the client's message, the answer, and the messages to the other owners.
 */
import { Writer } from "../../base/bytes.js";
import { ok } from "../../base/failure.js";
import type { Primitives } from "../../base/primitives.js";
import type { ClientPuts, ClientPutsSaid, PutEntry, PutReceipt, PutResult } from "../../wire/client-messages.js";
import type { PutCommand, PutDone } from "../../wire/messages.js";
import { operationTagOf } from "../../wire/operation-tag.js";
import type { Reply } from "../api/api.js";
import { Request } from "../api/request.js";
import type { BatchParts } from "./collaborators.js";
import { commandProblem } from "../plans/command-check.js";

/** The entrance of single writes. */
export type Put = (request: Request, command: PutCommand, reply: Reply<PutDone>) => void;

const NO_CONTEXT = new Uint8Array();
const ignore = (): void => {};

/**
 * So many writes of an import's batch run at once. Each keeps its objects until its flush, and with thousands of them
 * the garbage collector would copy all. A client that wants receipts has a caller waiting for each, so its writes all begin at once.
 */
const IMPORTED_AT_ONCE = 128;

/**
 * Answers when each write has ended, within half of `leftMs`: the client needs the other half to repeat, in puts of
 * their own, those that are not `stored`.
 */
export function putBatch(
  node: BatchParts,
  put: Put,
  batch: ClientPuts,
  leftMs: number,
  reply: Reply<ClientPutsSaid>,
): void {
  const { primitives, clock, placements, replica } = node;
  const { entries, withReceipts } = batch;
  const results = entries.map((): PutResult => "alone");
  const receipts: (PutReceipt | undefined)[] = [];
  const idAt = idsOf(primitives, batch);
  const deadlineAtMs = clock.monotonicMs() + leftMs / 2;
  const atOnce = withReceipts ? Infinity : IMPORTED_AT_ONCE;
  let next = 0;
  let open = 0;
  /** A write may end before the call that begins it returns. */
  let isBeginning = false;

  const begin = (at: number, nowMs: number): void => {
    const command = commandOf(primitives, batch, entries[at] as PutEntry, idAt(at));
    if (commandProblem(primitives, command) !== undefined) return;
    const key = placements.keyOf(command.id);
    // An entry has no context. If the key exists, only its client knows what the value shall replace.
    if (!placements.isOwner(key.partition) || replica.glance(key) !== "absent") return;
    const request = new Request(
      key,
      placements.of(key.partition),
      "client",
      nowMs,
      deadlineAtMs,
      Infinity,
      false,
      ignore,
    );
    request.operation = "put";
    request.wantsContext = withReceipts;
    open++;
    put(request, command, (outcome) => {
      results[at] = outcome.ok ? "stored" : outcome.failure.effect === "unknown" ? "unknown" : "alone";
      if (outcome.ok && withReceipts) receipts[at] = { context: outcome.value.context, needed: outcome.value.needed };
      if (--open === 0 && !isBeginning) goOn();
    });
  };

  const goOn = (): void => {
    const nowMs = clock.monotonicMs();
    isBeginning = true;
    while (next < entries.length && open < atOnce && nowMs < deadlineAtMs) begin(next++, nowMs);
    isBeginning = false;
    if (open > 0) return;
    reply(ok({ kind: "client-puts-said", results, receipts: receipts.filter((receipt) => receipt !== undefined) }));
  };
  goOn();
}

/** The put that the client would send for this value alone. */
function commandOf(
  primitives: Primitives,
  { contentType, writer }: ClientPuts,
  { value, operationId }: PutEntry,
  id: Uint8Array,
): PutCommand {
  const content = { id, value, contentType, ttlSeconds: undefined, expiresAtMs: undefined, context: NO_CONTEXT };
  return {
    kind: "put",
    id,
    value,
    contentType,
    ttlSeconds: undefined,
    expiresAtMs: undefined,
    context: NO_CONTEXT,
    replacesOwn: false,
    w: undefined,
    // The answer cannot say that a fallback counted. The client's own put may use one.
    sloppy: false,
    ifAbsent: false,
    operation: operationTagOf(primitives, operationId, content, 1),
    writer: writer === "" ? undefined : writer,
    hops: 0,
    explain: undefined,
  };
}

/** The ids of all keys, `bucket/key`, in one array of bytes. */
function idsOf({ text }: Primitives, { bucket, entries }: ClientPuts): (at: number) => Uint8Array {
  const writer = new Writer(text, 32 * entries.length);
  const prefix = new Uint8Array(bucket.length * 3 + 1);
  const prefixEnd = text.encodeInto(`${bucket}/`, prefix, 0);
  const ends: number[] = [];
  for (const { key } of entries) {
    writer.part(prefix, 0, prefixEnd);
    writer.raw(key);
    ends.push(writer.length);
  }
  const bytes = writer.view();
  return (at) => bytes.subarray(at === 0 ? 0 : ends[at - 1], ends[at]);
}
