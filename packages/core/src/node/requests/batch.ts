/**
 * Many puts of new keys in one message (`putMany`, imports). Each is an ordinary write with its own dot, operation id
 * and quorum (I141). They only share the client's message, the response, and the messages to the other owners.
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

/** The coordinator's method for a single write, which each entry of a batch goes through. */
export type Put = (request: Request, command: PutCommand, reply: Reply<PutDone>) => void;

const NO_CONTEXT = new Uint8Array();
const ignore = (): void => {};

/**
 * How many writes of an import's batch run at once. Each keeps its objects alive until its fsync, and with thousands of
 * them the garbage collector would spend its time copying these. The limit does not apply if the client asks for each
 * write's context (`withReceipts`), because a caller then waits for each write.
 */
const IMPORTED_AT_ONCE = 128;

/**
 * Runs a batch, and responds when all its writes have ended. They get half of `leftMs`: the client needs the other half
 * to send those that were not `stored` again, as single puts.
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
  /**
   * True while `goOn` starts writes. A write may end synchronously, and must then not call `goOn` again from inside it.
   */
  let isBeginning = false;

  const begin = (at: number, nowMs: number): void => {
    const command = commandOf(primitives, batch, entries[at] as PutEntry, idAt(at));
    if (commandProblem(primitives, command) !== undefined) return;
    const key = placements.keyOf(command.id);
    // An entry has no context, so it may only create a key. If the key may exist, or this node does not own it, the
    // result stays `alone`: the client then sends a single put, with the context that it knows.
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

/**
 * Builds the command that the client would send if it put this entry on its own. A retry as a single put is therefore
 * recognized as the same write.
 */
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
    // A batch's response has no field to report that a fallback has counted. If the owners do not suffice, the client
    // repeats the write as a single put, which may be sloppy.
    sloppy: false,
    ifAbsent: false,
    operation: operationTagOf(primitives, operationId, content, 1),
    writer: writer === "" ? undefined : writer,
    hops: 0,
    explain: undefined,
  };
}

/**
 * Encodes the ids of all keys, `bucket/key`, into one array of bytes. Returns a function that gives the id of the entry
 * at an index.
 */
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
