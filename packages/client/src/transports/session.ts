/**
 * A transport with the guarantees of a session: read your writes and monotonic reads, whichever members coordinate
 * (Terry et al. 1994). The core's {@link SessionMemory}, which the simulator uses too, remembers the versions that the
 * session has seen, for a limited number of recently used keys. If the response to a `get` lacks one of those versions,
 * this file repeats the read, within the call's timeout. Lists, range queries and finds are passed on without that
 * test.
 */
import { sharedLimits, peekContext, SessionMemory, type Knowledge } from "@kvorum/core/client";
import { KvorumError } from "../base/errors.js";
import { nameOf, shownKey, type Key } from "../base/key.js";
import { nodeText } from "../base/primitives.js";
import type { DeleteOptions, GetOptions, PutOptions, WriteResult } from "../port/request-options.js";
import type { ReadResult } from "../base/results/read-result.js";
import { pause } from "../base/waits/aborts.js";
import { now } from "../base/waits/time.js";
import { TransportAround } from "../port/around.js";
import type { Transport } from "../port/transport.js";

const PAUSE_FIRST_MS = 10;
const PAUSE_MAX_MS = 250;

export class SessionTransport extends TransportAround {
  readonly #memory: SessionMemory;

  constructor(inner: Transport, keysMax: number = sharedLimits.clientSessionKeysMax) {
    super(inner);
    this.#memory = new SessionMemory(keysMax);
  }

  override async get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    // Reads of a strongly consistent key are linearizable, which implies the session's guarantees, so they need no
    // check.
    if (options.consistent === true) return this.inner.get(bucket, key, options);
    const name = nameOf(bucket, key);
    // A session's read must not return anything older than what the session has already read or written. Look up those
    // versions now, before the read begins. A write that completes during the read is concurrent with it, so the read
    // need not return that write.
    const known = this.#memory.known(name);
    const endMs = now() + (options.timeoutMs ?? this.defaultTimeoutMs);
    const read = await this.inner.get(bucket, key, options);
    const isEnough = this.#memory.judge(known, knowledgeOf(read), false) === "shows-enough";
    const enough = isEnough ? read : await this.#askAll(bucket, key, known, options, endMs);
    this.#memory.learn(name, knowledgeOf(enough));
    return enough;
  }

  override async put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    return this.#wrote(nameOf(bucket, key), await this.inner.put(bucket, key, value, options));
  }

  override async delete(bucket: string, key: Key, options: DeleteOptions): Promise<WriteResult> {
    return this.#wrote(nameOf(bucket, key), await this.inner.delete(bucket, key, options));
  }

  /** Closing a session does nothing: the underlying transport belongs to the client. */
  override close(): Promise<void> {
    return Promise.resolve();
  }

  /** The number of keys for which the session remembers the versions that it has seen. */
  get size(): number {
    return this.#memory.size;
  }

  /**
   * Repeats a read whose response was older than what the session has seen (`known`). It reads from all primary
   * replicas, until the response is recent enough or shows that the key was deleted and garbage collected. It throws
   * `session-not-met` if neither happens by `endMs`, or the error of a read that fails.
   */
  async #askAll(bucket: string, key: Key, known: Knowledge, options: GetOptions, endMs: number): Promise<ReadResult> {
    for (let attempt = 0; ; attempt++) {
      const leftMs = endMs - now();
      const pauseMs = attempt === 0 ? 0 : Math.min(PAUSE_MAX_MS, PAUSE_FIRST_MS * 2 ** attempt);
      if (leftMs - pauseMs < 1) throw notMet(bucket, key);
      if (pauseMs > 0) await pause(pauseMs, { signal: options.signal, closed: this.closed });
      const read = await this.inner.get(bucket, key, {
        ...options,
        r: "all",
        sloppy: false,
        isNextStep: true,
        timeoutMs: leftMs - pauseMs,
      });
      const verdict = this.#memory.judge(known, knowledgeOf(read), true);
      if (verdict === "was-reaped") this.#memory.forget(nameOf(bucket, key));
      if (verdict !== "knows-less") return read;
    }
  }

  #wrote(name: string, result: WriteResult): WriteResult {
    if (result.version !== undefined) return result;
    const vector = peekContext(nodeText, result.context)?.vector;
    if (vector !== undefined) this.#memory.learn(name, { vector, byFallbacks: result.quorum.fallbacks > 0 });
    return result;
  }
}

function knowledgeOf({ vector, quorum }: ReadResult): Knowledge {
  return { vector, byFallbacks: quorum.fallbacks > 0 };
}

function notMet(bucket: string, key: Key): KvorumError {
  const detail =
    `before this call timed out, no replica of ${shownKey(bucket, key)} had all the versions that this session ` +
    "has seen";
  return new KvorumError("session-not-met", detail);
}
