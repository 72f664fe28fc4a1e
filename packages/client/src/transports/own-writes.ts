/**
 * Remembers the contexts of this client's own writes, so that a put without a context replaces those writes, and
 * nothing that others wrote (I110). A program that writes a key repeatedly thus leaves one version, and not a sibling
 * for each write. A put of a strongly consistent key or of a document is never sent with a remembered context.
 */
import { sharedLimits } from "@kvorum/core/client";
import { warn } from "#platform";
import { nameOf, shownKey, type Key } from "../base/key.js";
import type { DeleteOptions, GetOptions, PutOptions, WriteResult } from "../port/request-options.js";
import type { ReadResult } from "../base/results/read-result.js";
import { TransportAround } from "../port/around.js";
import { LastReads } from "./last-reads.js";
import { Recent } from "../base/recent.js";
import type { Transport } from "../port/transport.js";

interface OwnWrite {
  readonly context: Uint8Array;
  /**
   * The write's sequence number, which rises in the order in which this client began its writes. It tells which of two
   * overlapping writes of a key is the later one, whose context is kept.
   */
  readonly place: number;
}

/**
 * A put without a context replaces this client's own earlier writes of the key. For that, it sends the context of the
 * latest one in the option `own`, or this empty one if the client remembers none. With the empty one, the coordinator
 * replaces only those earlier writes that are in its own copy of the key. It recognizes them by their operation IDs,
 * the idempotency keys that this client has generated. A remembered context also covers those that the coordinator has
 * missed, for example while it was down.
 */
const NO_CONTEXT = new Uint8Array(0);

export class OwnWritesTransport extends TransportAround {
  /**
   * The client's latest write of each recently written key, by `nameOf(bucket, key)`. The key's next put without a
   * context is sent with that write's context, so that it replaces that write.
   */
  readonly #writes: Recent<OwnWrite>;
  /**
   * The keys that the program has recently read, and not written since. A put of such a key without a context causes a
   * warning, because it may overwrite what another part of the program has written since that read. The client warns
   * only once, and this field is undefined afterwards.
   */
  #read: LastReads | undefined = new LastReads();
  #begun = 0;

  constructor(
    inner: Transport,
    readonly keysMax: number = sharedLimits.clientOwnWritesMax,
  ) {
    super(inner);
    this.#writes = new Recent(keysMax);
  }

  override get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    const reading = this.inner.get(bucket, key, options);
    return this.#read === undefined || options.consistent === true || options.isOfDocument === true
      ? reading
      : reading.then((read) => this.#noteRead(bucket, key, read));
  }

  override put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    if (options.consistent === true) return this.inner.put(bucket, key, value, options);
    if (options.document !== undefined) {
      this.#read?.delete(bucket, key);
      return this.inner.put(bucket, key, value, options);
    }
    const name = nameOf(bucket, key);
    if (options.patch !== undefined) return this.#patch(bucket, key, value, options);
    const isAlone = options.context === undefined && options.ifAbsent !== true;
    if (this.#read?.delete(bucket, key) === true && isAlone) this.#warn(shownKey(bucket, key));
    const each = isAlone ? { ...options, own: this.#writes.get(name)?.context ?? NO_CONTEXT } : options;
    return this.#noteWrite(name, this.inner.put(bucket, key, value, each));
  }

  override delete(bucket: string, key: Key, options: DeleteOptions): Promise<WriteResult> {
    if (options.consistent === true) return this.inner.delete(bucket, key, options);
    const refusal = this.state.yjsBuckets.refusalOfDelete(bucket, key);
    if (refusal !== undefined) return Promise.reject(refusal);
    const name = nameOf(bucket, key);
    this.#read?.delete(bucket, key);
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
    this.#read?.delete(bucket, key);
    const writing = this.inner.put(bucket, key, patch, { ...options, trace });
    return this.#noteWrite(nameOf(bucket, key), writing, () => idempotencyKey === undefined && trace.retries === 0);
  }

  #noteWrite(name: string, writing: Promise<WriteResult>, isOwn?: () => boolean): Promise<WriteResult> {
    const place = ++this.#begun;
    return writing.then((result) => {
      if (isOwn?.() === false) return result;
      const known = this.#writes.get(name);
      // Overlapping writes of a key may complete in any order, so keep the context of the one that began last. That
      // write has normally replaced the earlier one. Either its context covered that one, or it was a put without a
      // context, for which the coordinator finds this client's earlier writes by their operation IDs and replaces them.
      if (known === undefined || known.place < place) this.#writes.set(name, { context: result.context, place });
      return result;
    });
  }

  #noteRead(bucket: string, key: Key, read: ReadResult): ReadResult {
    // Remember the read, in order to warn of a put that follows it without its context. Do so even if the key has no
    // value, because the program may base its next put on the key being missing.
    this.#read?.add(bucket, key);
    return read;
  }

  #warn(name: string): void {
    this.#read = undefined;
    warn(
      "KVORUM_READ_THEN_PUT",
      `${name} was read, and then put without the context of that read. If the new value is based on the old ` +
        "one, this can overwrite what another part of your application wrote in between: use update(), or pass " +
        "the context. (This warning is shown once.)",
    );
  }
}
