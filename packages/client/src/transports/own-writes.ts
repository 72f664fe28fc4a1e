/**
 * Remembers the contexts of this client's own writes, so that a put without a context replaces them, and nothing that
 * others wrote (SPEC, I110). So a program that writes a key repeatedly leaves one version. Registers and documents need none of this.
 */
import { sharedLimits } from "@kvorum/core/client";
import { warn } from "#platform";
import { nameOf, shownKey, type Key } from "../base/key.js";
import type { DeleteOptions, GetOptions, PutOptions, WriteResult } from "../connection/request-options.js";
import type { ReadResult } from "../results/read-result.js";
import { TransportAround } from "./around.js";
import { LastReads } from "./last-reads.js";
import { Recent } from "./recent.js";
import type { Transport } from "./transport.js";
import { warnIfYjsKey } from "./yjs-buckets.js";

interface OwnWrite {
  readonly context: Uint8Array;
  /** Counts the writes of this client in the order in which they began. */
  readonly place: number;
}

/**
 * The coordinator also recognises this client's earlier writes by their operation ids, but only those that it has
 * itself. The contexts cover the rest, such as a write through another member while this one was down.
 */
const NO_CONTEXT = new Uint8Array(0);

export class OwnWritesTransport extends TransportAround {
  /** By the key's name. */
  readonly #writes: Recent<OwnWrite>;
  /** Keys that the program has read, and not written since. Undefined after the warning was given. */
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
    const name = nameOf(bucket, key);
    this.#read?.delete(bucket, key);
    warnIfYjsKey(this.closed, bucket, key);
    return this.#noteWrite(name, this.inner.delete(bucket, key, options));
  }

  /** A patch that was sent before is answered with the key as it is now. That context may cover later writes of others, so it is not noted. */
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
      // Two writes at the same time may end in the other order; the later one has the earlier one's context or is recognised with it.
      if (known === undefined || known.place < place) this.#writes.set(name, { context: result.context, place });
      return result;
    });
  }

  #noteRead(bucket: string, key: Key, read: ReadResult): ReadResult {
    // Also a key without a value: "there is none yet" is what the next put may be made from.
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
