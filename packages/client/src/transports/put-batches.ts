/**
 * Writes many small values in few messages, for `kvorum import`. That costs the client and the member a fraction of
 * what single puts would (decision 36). A batch only creates new keys. If a member has not stored a value from it, or
 * the batch gets no response, the value is sent again as a single put. That has the same operation ID, so that the
 * cluster recognizes it as a retry if the batch did store the value.
 */
import type { Address, ClientPutsSaid, KeyId, PutEntry, PutResult } from "@kvorum/core/client";
import { OverloadedError } from "../base/errors.js";
import { nameOf, type Key } from "../base/key.js";
import type { RawClient } from "../connection/raw-client.js";
import { operationIds } from "./operation-ids.js";
import type { RetryingTransport } from "./retrying.js";
import type { RequestTrace } from "../port/trace.js";
import { pause } from "../base/waits/aborts.js";
import { askPuts, BATCH_BYTES_MAX, VALUE_BYTES_MAX } from "../connection/ask-puts.js";

/** One batch has at most this many values. */
const VALUES_MAX = 256;
/**
 * The timeout of one batch of puts. It is generous, because a member allows the batch's writes only half of the time
 * that is left, and the values that miss that must be sent again as single puts.
 */
const TIMEOUT_MS = 10_000;
/**
 * The most times that a batch is sent if the members respond that they are overloaded. The pause between tries grows in
 * steps of `PAUSE_MS`.
 */
const TRIES_MAX = 8;
const PAUSE_MS = 50;
const BATCHES_IN_FLIGHT_MAX = 24;
/**
 * The most batches that are in flight to one member. Further ones wait in the client, so that they do not use up the
 * member's memory.
 */
const BATCHES_AT_MEMBER_MAX = 4;
/** If values of a batch must be sent again as single puts, how many of those puts run in parallel. */
const AGAIN_AT_ONCE = 32;
/**
 * After this many batches in a row have failed as a whole, no further values are accepted for batches, and the caller
 * sends them as single puts.
 */
const FAILURES_MAX = 3;

export interface PutBatchesOptions<T> {
  readonly raw: RawClient;
  /** The transport for the values that must be sent as single puts. */
  readonly transport: RetryingTransport;
  readonly bucket: string;
  readonly trace: Pick<RequestTrace, "target" | "retries" | "hedged">;
  /**
   * Called once for each value, with the `item` that was passed to {@link PutBatches.add}. `error` is undefined if the
   * value was stored, and otherwise the error with which its write has failed.
   */
  readonly onEnd: (item: T, error: unknown) => void;
}

interface Value<T> extends PutEntry {
  readonly name: Key;
  readonly item: T;
}

/**
 * The values that are sent in one message. Their keys all have the same member as their first owner, because a member
 * writes only those values of a batch whose keys it owns.
 */
class Batch<T> {
  readonly values: Value<T>[] = [];
  bytes = 0;
  ended: Promise<void> = Promise.resolve();

  constructor(
    readonly owner: Address,
    readonly contentType: string,
    readonly partition: number,
  ) {}
}

export class PutBatches<T> {
  readonly #options: PutBatchesOptions<T>;
  readonly #nextId = operationIds();
  /** The batches that still accept values, by the address of their keys' first owner. */
  readonly #open = new Map<Address, Batch<T>>();
  readonly #sent = new Set<Batch<T>>();
  #failures = 0;

  constructor(options: PutBatchesOptions<T>) {
    this.#options = options;
  }

  /**
   * Whether a value of this size may be added to a batch. That is not so for a large value, or after several batches in
   * a row have failed. The caller must then write the value with a single put.
   */
  takes(bytes: number): boolean {
    return bytes <= VALUE_BYTES_MAX && this.#failures < FAILURES_MAX;
  }

  /**
   * Adds a value to a batch. It is written without a context, so it replaces no existing version. The second argument
   * has the ID and partition of the key `name`. Do not modify `value` until `onEnd` was called for it.
   */
  add(name: Key, { id, partition }: KeyId, value: Uint8Array, contentType: string, item: T): void {
    const { raw, bucket } = this.#options;
    const owner = raw.ring.owners(partition)[0] ?? "";
    let batch = this.#open.get(owner);
    if (batch !== undefined && batch.contentType !== contentType) {
      this.#send(batch);
      batch = undefined;
    }
    if (batch === undefined) {
      batch = new Batch(owner, contentType, partition);
      this.#open.set(owner, batch);
    }
    batch.values.push({ key: id.slice(bucket.length + 1), value, operationId: this.#nextId(), name, item });
    batch.bytes += id.length + value.length;
    if (batch.values.length === VALUES_MAX || batch.bytes >= BATCH_BYTES_MAX) this.#send(batch);
  }

  /**
   * Provides backpressure: waits while too many batches are in flight. If none is in flight, it sends the partly filled
   * ones, because it may be long before the caller adds the values that would fill them.
   */
  async settled(): Promise<void> {
    while (this.#sent.size >= BATCHES_IN_FLIGHT_MAX) await Promise.race([...this.#sent].map(({ ended }) => ended));
    if (this.#sent.size === 0) this.#sendAll();
  }

  /**
   * Sends every batch that contains a value for `key`, and waits for its result, so that the caller's next write of
   * that key is ordered after that value.
   */
  async ended(key: Key): Promise<void> {
    const name = nameOf("", key);
    const isIt = (other: Key): boolean => (typeof other === "string" ? other === key : nameOf("", other) === name);
    const hasName = ({ values }: Batch<T>): boolean => values.some((value) => isIt(value.name));
    for (const batch of this.#open.values()) if (hasName(batch)) this.#send(batch);
    for (const batch of this.#sent) if (hasName(batch)) await batch.ended;
  }

  /** Sends all remaining batches, and waits until every value has been stored or has failed. */
  async end(): Promise<void> {
    this.#sendAll();
    await Promise.all([...this.#sent].map(({ ended }) => ended));
  }

  #sendAll(): void {
    for (const batch of this.#open.values()) this.#send(batch);
  }

  #send(batch: Batch<T>): void {
    const ahead = [...this.#sent].filter(({ owner }) => owner === batch.owner).at(-BATCHES_AT_MEMBER_MAX);
    this.#open.delete(batch.owner);
    this.#sent.add(batch);
    const write = (): Promise<void> => this.#write(batch);
    batch.ended = (ahead?.ended.then(write, write) ?? write()).finally(() => this.#sent.delete(batch));
  }

  async #write({ values, contentType, partition }: Batch<T>): Promise<void> {
    const { raw, bucket, trace, onEnd } = this.#options;
    const batch = { bucket, contentType, withReceipts: false, entries: values };
    const results = await this.#ask(() => askPuts(raw.session, partition, batch, { timeoutMs: TIMEOUT_MS, trace }));
    const again: number[] = [];
    for (let at = 0; at < values.length; at++) {
      if (results?.[at] === "stored") onEnd((values[at] as Value<T>).item, undefined);
      else again.push(at);
    }
    if (again.length === 0) return;
    const next = async (): Promise<void> => {
      for (let at = again.pop(); at !== undefined; at = again.pop()) {
        // The single put counts as a first attempt only if the member has said that it did not write the value
        // (`alone`). Otherwise it is marked as a retry, so that the coordinator looks for the earlier write.
        const attempt = results?.[at] === "alone" ? 1 : 2;
        await this.#alone(values[at] as Value<T>, contentType, attempt);
      }
    };
    await Promise.all(Array.from({ length: AGAIN_AT_ONCE }, next));
  }

  /**
   * Sends a batch by calling `run`, and retries while the members are overloaded. Returns the result for each value, or
   * undefined if the batch has failed.
   */
  async #ask(run: () => Promise<ClientPutsSaid>): Promise<readonly PutResult[] | undefined> {
    for (let tries = 1; ; tries++) {
      try {
        const { results } = await run();
        this.#failures = 0;
        return results;
      } catch (error) {
        this.#options.trace.retries++;
        if (error instanceof OverloadedError && error.effect === "none" && tries < TRIES_MAX) {
          await pause(PAUSE_MS * tries * (0.5 + Math.random()), { closed: this.#options.raw.closed });
          continue;
        }
        // Drop the error. The values are sent again as single puts, which report what is wrong.
        this.#failures++;
        return undefined;
      }
    }
  }

  async #alone({ name, value, operationId, item }: Value<T>, contentType: string, attempt: number): Promise<void> {
    const { transport, bucket, trace, onEnd } = this.#options;
    try {
      await transport.put(bucket, name, value, { contentType, operationId, attempt, trace });
      onEnd(item, undefined);
    } catch (error) {
      onEnd(item, error ?? new Error("the write failed"));
    }
  }
}
