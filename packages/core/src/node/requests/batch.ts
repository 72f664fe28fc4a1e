/**
 * Many puts of new keys in one message (`putMany`, imports). Each is an ordinary write with its own dot, operation id
 * and quorum (I141); they share the client's message, the answer, and the messages to the other owners.
 */
import { Writer } from "../../base/bytes.js";
import { ok, type Outcome } from "../../base/failure.js";
import type { Primitives } from "../../base/primitives.js";
import type { ClientPuts, ClientPutsSaid, PutEntry, PutReceipt, PutResult } from "../../wire/client-messages.js";
import type { PutCommand, PutDone } from "../../wire/messages.js";
import { operationTagOf } from "../../wire/operation-tag.js";
import type { Reply } from "../api/api.js";
import { Request } from "../api/request.js";
import type { BatchParts } from "./collaborators.js";
import { commandProblem } from "./command-check.js";

/** The entrance of single writes. */
export type Put = (request: Request, command: PutCommand, reply: Reply<PutDone>) => void;

const NO_CONTEXT = new Uint8Array();
const ignore = (): void => {};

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
  let open = 1;
  const end = (): void => {
    if (--open > 0) return;
    reply(ok({ kind: "client-puts-said", results, receipts: receipts.filter((receipt) => receipt !== undefined) }));
  };
  const take = (at: number, outcome: Outcome<PutDone>): void => {
    results[at] = outcome.ok ? "stored" : outcome.failure.effect === "unknown" ? "unknown" : "alone";
    if (outcome.ok && withReceipts) receipts[at] = { context: outcome.value.context, needed: outcome.value.needed };
    end();
  };
  const nowMs = clock.monotonicMs();
  for (const [at, id] of idsOf(primitives, batch).entries()) {
    const command = commandOf(primitives, batch, entries[at] as PutEntry, id);
    if (commandProblem(primitives, command) !== undefined) continue;
    const key = placements.keyOf(id);
    // An entry has no context. If the key exists, only its client knows what the value shall replace.
    if (!placements.isOwner(key.partition) || replica.glance(key) !== "absent") continue;
    const placement = placements.of(key.partition);
    const request = new Request(key, placement, "client", nowMs, nowMs + leftMs / 2, Infinity, false, ignore);
    request.operation = "put";
    open++;
    put(request, command, (outcome) => take(at, outcome));
  }
  end();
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
function idsOf({ text }: Primitives, { bucket, entries }: ClientPuts): Uint8Array[] {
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
  return ends.map((end, at) => bytes.subarray(at === 0 ? 0 : ends[at - 1], end));
}
