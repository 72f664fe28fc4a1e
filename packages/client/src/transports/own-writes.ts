/**
 * Remembers the contexts of this client's own writes, so that a put without a context replaces those writes, and
 * nothing that others wrote (I110). A program that writes a key repeatedly thus leaves one version, and not a sibling
 * for each write. But if the put follows a read, it keeps the writes that this read has missed (open-reads.ts), as when
 * two requests of a server read the same cart. A put of a strongly consistent key or of a document is never sent with a remembered context.
 */
import { sharedLimits } from "@kvorum/core/client";
import { nameOf, type Key } from "../base/key.js";
import type { DeleteOptions, GetOptions, PutOptions, WriteResult } from "../port/request-options.js";
import type { ReadResult } from "../base/results/read-result.js";
import { TransportAround } from "../port/around.js";
import { OpenReads } from "./open-reads.js";
import { Recent } from "../base/recent.js";
import type { Transport } from "../port/transport.js";

interface OwnWrites {
  /** The context of the latest write that has succeeded. */
  context: Uint8Array;
  /**
   * The revision at which that write began. It tells which of two overlapping writes of a key is the later one, whose
   * context is kept.
   */
  place: number;
  /** The client's revision when a write of this key last began or ended. */
  revision: number;
  pending: number;
}

/**
 * A put without a context replaces this client's own earlier writes of the key. For that, it sends the context of the
 * latest one in the option `own`, or this empty one if the client remembers none. With the empty one, the coordinator
 * replaces only those earlier writes that are in its own copy of the key. It recognizes them by their operation IDs,
 * the idempotency keys that this client has generated. A remembered context also covers those that the coordinator has
 * missed, for example while it was down.
 */
const NO_CONTEXT = new Uint8Array(0);
const NO_WRITES: Readonly<OwnWrites> = { context: NO_CONTEXT, place: 0, revision: 0, pending: 0 };

export class OwnWritesTransport extends TransportAround {
  /**
   * The client's latest write of each recently written key, by `nameOf(bucket, key)`. The key's next put without a
   * context is sent with that write's context, so that it replaces that write.
   */
  readonly #writes: Recent<OwnWrites>;
  readonly #reads = new OpenReads();
  /** Rises whenever a write begins or ends. */
  #revision = 0;

  constructor(
    inner: Transport,
    readonly keysMax: number = sharedLimits.clientOwnWritesMax,
  ) {
    super(inner);
    this.#writes = new Recent(keysMax);
  }

  override get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    const reading = this.inner.get(bucket, key, options);
    if (options.consistent === true || options.isOfDocument === true) return reading;
    const name = nameOf(bucket, key);
    return this.#reads.add(name, this.#writes.get(name) ?? NO_WRITES, reading);
  }

  override put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    if (options.consistent === true || options.document !== undefined)
      return this.inner.put(bucket, key, value, options);
    if (options.patch !== undefined) return this.#patch(bucket, key, value, options);
    const name = nameOf(bucket, key);
    const read = this.#reads.use(name);
    if (options.context !== undefined || options.ifAbsent === true)
      return this.#noteWrite(name, this.inner.put(bucket, key, value, options));
    const { context, revision, pending } = this.#writes.get(name) ?? NO_WRITES;
    const hasMissed = read !== undefined && (read.revision !== revision || pending > 0);
    const each = hasMissed ? { ...options, context: read.context } : { ...options, own: context };
    return this.#noteWrite(name, this.inner.put(bucket, key, value, each));
  }

  override delete(bucket: string, key: Key, options: DeleteOptions): Promise<WriteResult> {
    if (options.consistent === true) return this.inner.delete(bucket, key, options);
    const refusal = this.state.yjsBuckets.refusalOfDelete(bucket, key);
    if (refusal !== undefined) return Promise.reject(refusal);
    const name = nameOf(bucket, key);
    this.#reads.useInFlow(name);
    return this.#noteWrite(name, this.inner.delete(bucket, key, options));
  }

  /**
   * Sends a patch. This client's next put of the key without a context replaces what the patch's context covers. So
   * that context is remembered only if the patch cannot be a repeat: it was not retried, and has no idempotency key
   * from the program. The response to a repeated patch has the key's current state, whose context may cover later
   * writes of other clients. This client's next put must not replace those.
   */
  #patch(bucket: string, key: Key, patch: Uint8Array, options: PutOptions): Promise<WriteResult> {
    const { trace = { target: undefined, retries: 0, hedged: false }, idempotencyKey } = options;
    const name = nameOf(bucket, key);
    this.#reads.useInFlow(name);
    const writing = this.inner.put(bucket, key, patch, { ...options, trace });
    return this.#noteWrite(name, writing, () => idempotencyKey === undefined && trace.retries === 0);
  }

  #noteWrite(name: string, writing: Promise<WriteResult>, isOwn?: () => boolean): Promise<WriteResult> {
    const writes = this.#writes.get(name) ?? { ...NO_WRITES };
    this.#writes.set(name, writes);
    const place = ++this.#revision;
    writes.revision = place;
    writes.pending++;
    const end = (): void => {
      writes.revision = ++this.#revision;
      writes.pending--;
    };
    return writing.then(
      (result) => {
        end();
        // Overlapping writes of a key may complete in any order, so keep the context of the one that began last. That
        // write has normally replaced the earlier one. Either its context covered that one, or it was a put without a
        // context, for which the coordinator finds this client's earlier writes by their operation IDs and replaces
        // them.
        if (isOwn?.() === false || writes.place > place) return result;
        writes.context = result.context;
        writes.place = place;
        return result;
      },
      (error: unknown) => {
        end();
        throw error;
      },
    );
  }
}
