/**
 * Gathers the puts that one `putMany` begins in the same turn of the event loop into batches. A batch is one message
 * with puts whose keys have the same first owner. This is the last step before the connection, so each value still has
 * its own idempotency key (`operationId`), retries, trace and result (I141).
 */
import type { Address, KeyId, PutEntry, PutReceipt } from "@kvorum/core/client";
import { nextTurn } from "#platform";
import type { ClientSession } from "./client-session.js";
import { KvorumError, TimeoutError, UnreachableError } from "../base/errors.js";
import type { PutGroup, PutOptions, WriteResult } from "../port/request-options.js";
import { askPuts, BATCH_BYTES_MAX, VALUE_BYTES_MAX } from "./ask-puts.js";

/**
 * After a batch of puts has failed with an unknown outcome, as when it got no response, the client sends only single
 * puts for this long. A batch that fails delays all of its puts, and the next batch would probably fail too.
 */
const PAUSE_MS = 60_000;

interface WaitingPut extends PutEntry {
  readonly trace: PutOptions["trace"];
  readonly resolve: (result: WriteResult | undefined) => void;
  readonly reject: (error: unknown) => void;
}

interface Batch {
  readonly group: PutGroup;
  readonly entries: WaitingPut[];
  bytes: number;
}

export class GatheredPuts {
  /** The batches that still accept values, by their `putMany` call (the group) and the first owner of their keys. */
  readonly #open = new Map<PutGroup, Map<Address | undefined, Batch>>();
  #pausedUntilMs = 0;

  constructor(readonly session: ClientSession) {}

  /**
   * Adds a put to a batch, or returns undefined if the caller must send it as a single put. The returned promise
   * resolves with the result if the batch has stored the value. It resolves with undefined if the value was certainly
   * not written, and the caller must then send a single put too. It rejects if the value may have been written. A retry
   * with the same idempotency key (`operationId`) then completes the write.
   */
  add(
    bucket: string,
    { id, partition }: KeyId,
    value: Uint8Array,
    options: PutOptions,
  ): Promise<WriteResult | undefined> | undefined {
    const { group, operationId, trace } = options;
    if (group?.isWorthwhile !== true || operationId === undefined || !isPlain(options)) return undefined;
    if (value.length > VALUE_BYTES_MAX || this.session.nowMs() < this.#pausedUntilMs) return undefined;
    const batch = this.#batchFor(group, bucket, partition, options);
    batch.bytes += id.length + value.length;
    const key = id.slice(bucket.length + 1);
    return new Promise((resolve, reject) => batch.entries.push({ key, value, operationId, trace, resolve, reject }));
  }

  #batchFor(group: PutGroup, bucket: string, partition: number, options: PutOptions): Batch {
    const owner = this.session.ring?.owners(partition)[0];
    const ofGroup = this.#open.get(group) ?? new Map<Address | undefined, Batch>();
    const open = ofGroup.get(owner);
    if (open !== undefined && open.bytes < BATCH_BYTES_MAX) return open;
    const batch = { group, entries: [], bytes: 0 };
    this.#open.set(group, ofGroup.set(owner, batch));
    nextTurn(() => {
      this.#open.delete(group);
      void this.#send(batch, bucket, partition, options);
    });
    return batch;
  }

  /**
   * Sends a batch, and settles the promise of each put in it. `options` are those of its first put. All puts of a
   * `putMany` have the same content type and signal, and nearly the same time left.
   */
  async #send({ group, entries }: Batch, bucket: string, partition: number, options: PutOptions): Promise<void> {
    const { session } = this;
    const { contentType = "", timeoutMs = 0 } = options;
    try {
      const { results, receipts } = await askPuts(
        session,
        partition,
        { bucket, contentType, withReceipts: true, entries },
        options,
      );
      // A batch stores only new keys, so the value of an existing key is sent twice: here, and again as a single put.
      // If that happens to most values, this `putMany` stops batching.
      if (receipts.length * 2 < entries.length) group.isWorthwhile = false;
      let stored = 0;
      for (const [at, { trace, resolve, reject }] of entries.entries()) {
        if (trace !== undefined) trace.target = options.trace?.target;
        const receipt = results[at] === "stored" ? receipts[stored++] : undefined;
        if (receipt !== undefined) resolve(resultOf(receipt));
        else if (results[at] === "alone") resolve(undefined);
        else reject(new UnreachableError("too few replicas confirmed the write", { effect: "unknown" }));
      }
    } catch (error) {
      // If the batch may have been stored, each of its puts fails with the effect `unknown`, and batching pauses.
      // Otherwise, as when it was rejected or aborted, its values fall back to single puts, which report any error to
      // the caller.
      const isLost = error instanceof KvorumError && error.effect === "unknown";
      if (isLost) this.#pausedUntilMs = session.nowMs() + PAUSE_MS;
      for (const { resolve, reject } of entries) {
        if (!isLost) resolve(undefined);
        else if (error instanceof TimeoutError) reject(new TimeoutError("write", timeoutMs, { effect: "unknown" }));
        else reject(new UnreachableError(error.message, { effect: "unknown" }));
      }
    }
  }
}

/**
 * Whether a put can go into a batch, whose message has no fields for most options. The put must be a first attempt
 * without a context, `ifAbsent` or `explain`, and use the bucket's W and TTL.
 */
function isPlain({ attempt, own, context, w, ttl, expires, ifAbsent, explain }: PutOptions): boolean {
  return attempt === 1 && !(own ?? context)?.length && (w ?? ttl ?? expires) === undefined && !ifAbsent && !explain;
}

function resultOf({ context, needed }: PutReceipt): WriteResult {
  return { context: context.slice(), siblings: 1, quorum: { needed, received: needed, fallbacks: 0 } };
}
