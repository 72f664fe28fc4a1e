/**
 * Many puts of new keys in one message (`putMany`, imports). Each is an ordinary write with its own dot, operation id
 * and quorum (I141). They only share the client's message, the response, and the messages to the other owners.
 */
import { Writer } from "../../base/bytes.js";
import { ok } from "../../base/failure.js";
import type { Primitives } from "../../base/primitives.js";
import type { ClientPuts, ClientPutsSaid, PutEntry, PutReceipt, PutResult } from "../../wire/client-messages.js";
import type { PutCommand, PutDone } from "../../wire/messages.js";
import { operationTagOf } from "../api/operation-tag.js";
import type { Reply } from "../api/api.js";
import { Request } from "../api/request.js";
import type { BatchParts } from "./collaborators.js";
import { commandProblem } from "../plans/command-check.js";

/** The coordinator's method for a single write, which each entry of a batch goes through. */
export type Put = (request: Request, command: PutCommand, reply: Reply<PutDone>) => void;

const NO_CONTEXT = new Uint8Array();
const ignore = (): void => {};

/**
 * How many writes of a batch run at once, if the batch comes from an import. Each write keeps its objects alive until
 * its fsync, and with thousands of writes the garbage collector would spend its time copying those objects. The limit
 * does not apply to a batch whose client asks for each write's context (`withReceipts`). That is no import, and a
 * caller is waiting for each of its writes.
 */
const IMPORTED_AT_ONCE = 128;

/**
 * Runs a batch of puts, and responds when all of them have ended. They get half of the client's remaining time,
 * `leftMs`. The client needs the other half to repeat those that did not succeed, each as a single put.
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
   * True while the function `goOn` is starting the batch's next writes. A write that ends calls `goOn` to start more.
   * If it ends synchronously, this flag keeps it from doing so recursively.
   */
  let isBeginning = false;

  const begin = (at: number, nowMs: number): void => {
    const command = commandOf(primitives, batch, entries[at] as PutEntry, idAt(at));
    if (commandProblem(primitives, command) !== undefined) return;
    const key = placements.keyOf(command.id);
    // A put in a batch has no causal context, so it may only create a key. If the key may exist, or this node does not
    // own it, nothing is written, and the entry keeps the result `alone`. That tells the client to send it as a single
    // put, with the context that it knows.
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
 * Builds the put command for one entry of a batch. It equals the command that the client would send for this key and
 * value alone, so that a retry as a single put is recognized as the same write.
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
    // A batch's writes use strict quorums, because its response cannot tell the client that a fallback has counted
    // toward W. If too few owners confirm a write, the client repeats it as a single put, which may be sloppy.
    sloppy: false,
    ifAbsent: false,
    operation: operationTagOf(primitives, operationId, content, 1),
    writer: writer === "" ? undefined : writer,
    hops: 0,
    explain: undefined,
  };
}

/**
 * Encodes the ids (`bucket/key`) of all keys in a batch of puts into one array of bytes. Returns a function that gives
 * the id of the batch's entry at an index.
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
