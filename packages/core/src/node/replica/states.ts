/**
 * A key's state as bytes and as an object: encodes, decodes, merges and summarises states, and computes their digests.
 */
import { assert } from "../../base/assert.js";
import { CopyPool, MalformedError, Reader, Writer } from "../../base/bytes.js";
import { stampMs, type Stamp } from "../../base/hlc.js";
import { namesOf, type KeyId } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";
import {
  decodeRegister,
  isUnfinished,
  hasLastingValue,
  isRegisterBody,
  laterOf,
  reapableAtMs,
  receiveRegister,
} from "../../consensus/register.js";
import { asKeyState } from "../../consensus/shown.js";
import type { Clock } from "../../ports/clock.js";
import { digestOf } from "../../replication/record.js";
import type { PastOperation } from "../../versions/past-operation.js";
import { isHiddenByDelete, racedDeletes } from "../../versions/reading/conflict.js";
import { contextOf, EMPTY_CONTEXT, type CausalContext } from "../../versions/context.js";
import { isCurrentContext, openContext, sealContext, sealEncoded } from "../../versions/context-token.js";
import {
  divergentDots,
  EMPTY_STATE,
  live,
  newestExpired,
  valued,
  withoutExpired,
  type ConflictMode,
  type KeyState,
} from "../../versions/key-state.js";
import { merge, normalize } from "../../versions/merge.js";
import { PlainState } from "../../versions/plain/plain-state.js";
import { reapableFromMs } from "../../versions/reapable.js";
import { operationsLeaving } from "../../versions/retries.js";
import { withSharedExpiry } from "../../versions/shared-expiry.js";
import type { Sibling } from "../../versions/sibling.js";
import { decodeState, encodeState, liveAt, peekLive, peekSiblings, stateLayout } from "../../versions/state-codec.js";
import { decodeVector } from "../../versions/vector-codec.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { isVoid } from "../../versions/void-purge.js";
import { NO_VERSIONS, type StateSummary } from "./partition-stats.js";
import { SealedContexts } from "./sealed-contexts.js";

/** A state as bytes and as an object, so that it is decoded only once. */
export interface Parsed {
  readonly body: Uint8Array;
  readonly state: KeyState;
}

/** An encoded state with its digest, as one replica holds it. */
export interface Copy {
  readonly body: Uint8Array;
  readonly digest: bigint;
}

/**
 * An encoded state that is known to be valid. It is decoded only when `state` is first read, which the fast paths never
 * do.
 */
class EncodedState implements Parsed {
  #state: KeyState | undefined;

  constructor(
    readonly states: States,
    readonly body: Uint8Array,
  ) {}

  get state(): KeyState {
    return (this.#state ??= this.states.decode(this.body));
  }
}

/** The summary of the most common kind of state: a single value that never expires. */
export const ONE_VALUE: StateSummary = { valued: 1, expiries: [], mayConflict: false, versions: NO_VERSIONS };

/** The size limit for a state in the cache of recently decoded states. */
const REMEMBERED_BYTES_MAX = 64 * 1024;

export class States {
  readonly #plain = new PlainState();
  readonly #copies = new CopyPool();
  /**
   * The state that was decoded last. It is cached because several steps of a write each decode the key's old and new
   * state.
   */
  #last: Parsed | undefined;
  /** The state that was decoded before `#last`, so that both the old and the new state of a write stay cached. */
  #beforeLast: Parsed | undefined;
  readonly #sealed = new SealedContexts();
  /** Merges that found two different values with the same dot (I5): a sign of damage, or of an encoder with a bug. */
  divergent = 0;
  readonly #writer: Writer;

  constructor(
    readonly primitives: Primitives,
    readonly secret: Uint8Array,
    /**
     * Returns the journal's deduplication records for the idempotency key `id`.
     *
     * A retry that missed its first attempt creates a second version of the same write. If a later write has replaced
     * the first version, only that version's record still shows that the second is a duplicate. So every merge looks up
     * the records of its versions, and drops such duplicates. The merge of the replicas' responses to a read does so
     * too, or a client would be shown a sibling that the replicas are about to drop.
     */
    readonly receiptsOf: (key: KeyId, id: Uint8Array) => readonly PastOperation[] = () => [],
    /**
     * Concurrent edits of a document all expire at the latest of their expiry times. Returns the time from which that
     * rule applies in this cluster. Before it, each edit expired at its own time. See {@link withSharedExpiry}.
     */
    readonly sharedFromMs: () => number = () => 0,
  ) {
    this.#writer = new Writer(primitives.text, 4096);
  }

  encode(state: KeyState): Uint8Array {
    this.#writer.reset();
    encodeState(this.#writer, state);
    return this.#copies.copy(this.#writer.view());
  }

  /**
   * Decodes a state. A register is decoded as a state with one sibling, which is good for showing and counting, but
   * must not be stored.
   * @throws MalformedError if `body` is not a valid encoding of a state.
   */
  decode(body: Uint8Array): KeyState {
    if (isRegisterBody(body)) return asKeyState(decodeRegister(this.primitives.text, body));
    if (body === this.#last?.body) return this.#last.state;
    if (body === this.#beforeLast?.body) return this.#beforeLast.state;
    const reader = new Reader(this.primitives.text, body);
    const state = decodeState(reader);
    reader.finish();
    if (body.length <= REMEMBERED_BYTES_MAX) {
      this.#beforeLast = this.#last;
      this.#last = { body, state };
    }
    return state;
  }

  /**
   * Decodes a key's state, and returns it together with its bytes.
   * @throws MalformedError if `body` is not a valid encoding of a state.
   */
  parse(body: Uint8Array): Parsed {
    return { body, state: this.decode(body) };
  }

  /** Validates a state that another member has sent. Returns undefined if the bytes are malformed. */
  receive(body: Uint8Array): Parsed | undefined {
    if (this.#plain.read(body)) return new EncodedState(this, body);
    try {
      if (!isRegisterBody(body)) return this.parse(body);
      receiveRegister(this.primitives.text, body);
      return new EncodedState(this, body);
    } catch (error) {
      if (error instanceof MalformedError) return undefined;
      throw error;
    }
  }

  /** Merges two states of a key. Returns `a` itself if `b` adds nothing to it, and `b` itself if `a` adds nothing. */
  join(key: KeyId, a: Parsed, b: Parsed, mode: ConflictMode): Parsed {
    if (isRegisterBody(a.body) && isRegisterBody(b.body)) return laterOf(a.body, b.body) === a.body ? a : b;
    const merged = merge(a.state, b.state, mode);
    // A retried write may have got two dots: one in the state `a`, and one in `b`. If a later write has replaced one of
    // these two versions, the other is a duplicate of a replaced write, and must be dropped too. `normalize` recognizes
    // it by the deduplication records of the versions that this merge drops (`gone`).
    //
    // That must happen now. Once all replicas have the merged state, they see no difference and do not merge again, so
    // the duplicate would stay.
    const gone = merged.siblings.length < 2 ? [] : operationsLeaving([a.state, b.state], merged);
    const state = normalize(merged, mode, ({ id }) => {
      const journaled = this.receiptsOf(key, id);
      return journaled.length === 0 ? gone : gone.concat(journaled);
    });
    const { vector } = state;
    assert(vector.dominates(a.state.vector) && vector.dominates(b.state.vector), "a merge forgets no version");
    if (state === a.state) return a;
    if (state === b.state) return b;
    if (divergentDots(state).length > 0) this.divergent++;
    return { body: this.encode(state), state };
  }

  copyOf(key: KeyId, body: Uint8Array): Copy {
    return { body, digest: digestOf(this.primitives, key.hash, body) };
  }

  joinCopies(key: KeyId, a: Copy, b: Copy, mode: ConflictMode): Copy {
    const { body } = this.join(key, this.parse(a.body), this.parse(b.body), mode);
    if (body === a.body) return a;
    return body === b.body ? b : this.copyOf(key, body);
  }

  /** Returns the empty state for undefined, which stands for a key that was never written. */
  stateOf(held: { readonly body: Uint8Array } | undefined): KeyState {
    return held === undefined ? EMPTY_STATE : this.decode(held.body);
  }

  /**
   * Decodes only the version vector of a state. The state must not be that of a register.
   * @throws MalformedError if the state's header or version vector cannot be decoded.
   */
  vectorOf(body: Uint8Array): VersionVector {
    const reader = new Reader(this.primitives.text, body);
    peekLive(reader);
    return decodeVector(reader);
  }

  /** The versions of a stored state whose value has not expired at `nowMs`. */
  live(state: KeyState, nowMs: number): readonly Sibling[] {
    return live(state, nowMs, this.sharedFromMs());
  }

  /** A stored state as readers see it at `nowMs`. Never store the result. */
  withoutExpired(state: KeyState, nowMs: number): KeyState {
    return withoutExpired(state, nowMs, this.sharedFromMs());
  }

  /**
   * A lower bound on the number of unexpired values at `nowMs` (milliseconds since the epoch), read from the state's
   * header. It is 0 only if the state has no unexpired value.
   */
  liveCount(body: Uint8Array, nowMs: number): number {
    return liveAt(peekLive(new Reader(this.primitives.text, body)), nowMs);
  }

  /**
   * The time from which a record with this state may be garbage-collected, in milliseconds since the epoch. Expiry
   * alone is not enough for a register: it must first be deleted through consensus.
   */
  reapableFromMs(body: Uint8Array): number {
    if (isRegisterBody(body)) return reapableAtMs(decodeRegister(this.primitives.text, body));
    return reapableFromMs(this.decode(body));
  }

  /**
   * Summarises a state from its header alone, so `versions` is empty. Returns the shared object `ONE_VALUE` for every
   * state with a single value that never expires.
   */
  outline(body: Uint8Array): StateSummary {
    if (isRegisterBody(body) && hasLastingValue(body) && !isUnfinished(body)) return ONE_VALUE;
    const reader = new Reader(this.primitives.text, body);
    const { valued: values, expiries } = peekLive(reader);
    if (isRegisterBody(body)) {
      return { valued: values, expiries, mayConflict: false, versions: NO_VERSIONS, needsUpkeep: isUnfinished(body) };
    }
    const mayConflict = values > 1 || (values === 1 && peekSiblings(reader) > 1);
    if (values === 1 && expiries.length === 0 && !mayConflict) return ONE_VALUE;
    return { valued: values, expiries, mayConflict, versions: NO_VERSIONS };
  }

  /** Whether the key has only been purged, and has never had a value. */
  isVoid(body: Uint8Array): boolean {
    return this.outline(body).valued === 0 && isVoid(this.decode(body));
  }

  /**
   * Summarises an encoded state that is known to have a single version: whether it has a value, and when that expires.
   * The result is that of {@link outline}, but the common case of a value that never expires is recognized from the
   * first three bytes.
   */
  outlineOfOne(body: Uint8Array): StateSummary {
    const isLasting = body[1] === 1 && (body[0] === stateLayout.FORMAT.STAYING || body[2] === 0);
    return isLasting ? ONE_VALUE : this.outline(body);
  }

  /**
   * Summarises a state for the key counts and the indexes. Unlike {@link outline}, which reads only the state's header,
   * it also lists the conflicting versions, and decodes the state if it may have any. A caller that has the decoded
   * state passes it as `decoded`.
   */
  summary(id: Uint8Array, body: Uint8Array, decoded?: KeyState): StateSummary {
    const outline = this.outline(body);
    if (!outline.mayConflict) return outline;
    const state = decoded ?? this.decode(body);
    // In a DynamoDB table, unlike other buckets, a delete that is the newest version hides concurrent values. A table
    // is recognized by its bucket's name. The name is needed for nothing else, so it is not decoded for a state without
    // deletes.
    const bucket = outline.valued === state.siblings.length ? "" : namesOf(this.primitives, id).bucket;
    const values = withSharedExpiry(valued(state), this.sharedFromMs());
    const shown = [...values, ...racedDeletes(bucket, state)];
    if (shown.length < 2) return outline;
    const versions = shown
      .sort((a, b) => a.stamp - b.stamp)
      .map(({ stamp, deleted, expiresAtMs = Infinity }) => ({ writtenAtMs: stampMs(stamp), expiresAtMs, deleted }));
    const isHidden = isHiddenByDelete(bucket, state);
    const expiries = values.flatMap(({ expiresAtMs }) => expiresAtMs ?? []).sort((a, b) => a - b);
    return { valued: outline.valued, expiries, mayConflict: true, versions, isHidden };
  }

  /**
   * Returns the part of a state that a reader sees at `nowMs`: without expired values, and without the siblings that
   * lose under the bucket's conflict mode. If nothing is left out, the result has the original `body`.
   */
  shown(
    body: Uint8Array,
    mode: ConflictMode,
    nowMs: number,
  ): Parsed & { readonly expiredStamp: Stamp | undefined; readonly expired: number } {
    const state = this.decode(body);
    const normal = normalize(state, mode);
    const shown = this.withoutExpired(normal, nowMs);
    const expiredStamp = newestExpired(normal, nowMs, this.sharedFromMs());
    return {
      body: shown === state && !isRegisterBody(body) ? body : this.encode(shown),
      state: shown,
      expiredStamp,
      expired: normal.siblings.length - shown.siblings.length,
    };
  }

  /**
   * Returns the signed causal context that a client gets for a read of this state. `expired` is the number of expired
   * versions that the read has left out.
   */
  sealContextOf(key: KeyId, state: KeyState, expired = 0): Uint8Array {
    return this.sealContext(key, contextOf(state, expired));
  }

  sealContext(key: KeyId, context: CausalContext): Uint8Array {
    return sealContext(this.primitives, this.secret, key.id, context);
  }

  /**
   * Returns the signed causal context that a client gets for a read of this state, without decoding the state, and from
   * a cache if possible. That works only for a state with a single version, in the simple encoding that the fast path
   * can read. Returns undefined for any other state, and if the value has expired.
   */
  sealPlain(key: KeyId, { body, digest }: Copy, clock: Pick<Clock, "wallMs">): Uint8Array | undefined {
    const isExpiring = body[0] !== stateLayout.FORMAT.STAYING && body[2] !== 0;
    if (isExpiring && this.liveCount(body, clock.wallMs()) === 0) return undefined;
    const known = this.#sealed.get(key.hash, digest);
    if (known !== undefined) return known;
    const plain = this.#plain;
    if (!plain.read(body)) return undefined;
    const context = this.sealEncoded(key, plain.stamp, plain.vector);
    this.#sealed.set(key.hash, digest, context);
    return context;
  }

  /**
   * Signs a causal context that consists of a timestamp and an already encoded version vector, and returns the token
   * for the client.
   */
  sealEncoded(key: KeyId, stamp: Stamp, vector: Uint8Array): Uint8Array {
    return sealEncoded(this.primitives, this.secret, key.id, stamp, vector);
  }

  /**
   * Verifies and decodes the causal context that a client has sent. Returns undefined if the token is malformed, was
   * altered, or belongs to another key.
   *
   * Two tokens give the empty context. One is the empty token of a write without a context. The other is
   * `CURRENT_CONTEXT`, which a client sends to say "replace whatever the key has now": the coordinator has yet to read
   * those versions.
   */
  openContext(key: KeyId, token: Uint8Array): CausalContext | undefined {
    if (token.length === 0 || isCurrentContext(token)) return EMPTY_CONTEXT;
    return openContext(this.primitives, this.secret, key.id, token);
  }
}
