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

/** A state that was seen to be one, and is decoded when that is asked for: the fast paths do not ask. */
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

/** What is counted of a state with one value that stays. */
export const ONE_VALUE: StateSummary = { valued: 1, expiries: [], mayConflict: false, versions: NO_VERSIONS };

/** A larger state is not kept beyond its use. */
const REMEMBERED_BYTES_MAX = 64 * 1024;

export class States {
  readonly #plain = new PlainState();
  readonly #copies = new CopyPool();
  /** The two states that were decoded last. The steps of a write each ask for the old one and the new one. */
  #last: Parsed | undefined;
  #beforeLast: Parsed | undefined;
  readonly #sealed = new SealedContexts();
  /** Merges that found two different values with the same dot (I5): a sign of damage, or of an encoder with a bug. */
  divergent = 0;
  readonly #writer: Writer;

  constructor(
    readonly primitives: Primitives,
    readonly secret: Uint8Array,
    /** From the journal. Every join asks, so that a read shows no duplicate that a repair would remove. */
    readonly receiptsOf: (key: KeyId, id: Uint8Array) => readonly PastOperation[] = () => [],
    /** See {@link withSharedExpiry}. */
    readonly sharedFromMs: () => number = () => 0,
  ) {
    this.#writer = new Writer(primitives.text, 4096);
  }

  encode(state: KeyState): Uint8Array {
    this.#writer.reset();
    encodeState(this.#writer, state);
    return this.#copies.copy(this.#writer.view());
  }

  /** A register is decoded to one sibling, which may be shown and counted, but not stored. @throws MalformedError */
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

  /** @throws MalformedError */
  parse(body: Uint8Array): Parsed {
    return { body, state: this.decode(body) };
  }

  /** Checks bytes that another member sent; undefined when they are no state. */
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

  /** The join of two states of a key: `a` itself when `b` adds nothing to it, and `b` when `a` adds nothing. */
  join(key: KeyId, a: Parsed, b: Parsed, mode: ConflictMode): Parsed {
    if (isRegisterBody(a.body) && isRegisterBody(b.body)) return laterOf(a.body, b.body) === a.body ? a : b;
    const merged = merge(a.state, b.state, mode);
    // A retried write may have two dots, one in each state. If the other state has replaced one of them, this merge is
    // the first to see both, and the last:
    // replicas with equal states do not merge again.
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

  /** Of a state that is no register. @throws MalformedError */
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

  /** The least number of values that are shown at `nowMs` (milliseconds since the epoch); 0 only if none is. */
  liveCount(body: Uint8Array, nowMs: number): number {
    return liveAt(peekLive(new Reader(this.primitives.text, body)), nowMs);
  }

  /** From when the record may be reaped, in milliseconds since the epoch. An expired register must be deleted first. */
  reapableFromMs(body: Uint8Array): number {
    if (isRegisterBody(body)) return reapableAtMs(decodeRegister(this.primitives.text, body));
    return reapableFromMs(this.decode(body));
  }

  /** A summary without versions. It is the same object for all states with one value that stays. */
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

  /** As {@link outline}, for a state that is known to have one version. */
  outlineOfOne(body: Uint8Array): StateSummary {
    const isLasting = body[1] === 1 && (body[0] === stateLayout.FORMAT.STAYING || body[2] === 0);
    return isLasting ? ONE_VALUE : this.outline(body);
  }

  /** `decoded`: the state, if the caller has it. Most keys have one version, and need none. */
  summary(id: Uint8Array, body: Uint8Array, decoded?: KeyState): StateSummary {
    const outline = this.outline(body);
    if (!outline.mayConflict) return outline;
    const state = decoded ?? this.decode(body);
    // Only deletes depend on the bucket.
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
   * The part of a state that a reader is shown at `nowMs`, by its bucket's mode. The same body when that is all of it.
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

  /** The state without change records and the marks of touches. */
  withoutExtensions(body: Uint8Array): Uint8Array {
    if (body[0] !== stateLayout.FORMAT.EXTENDED) return body;
    const { siblings, vector } = this.decode(body);
    return this.encode({
      siblings: siblings.map((each) => ({ ...each, changes: undefined, touch: undefined })),
      vector,
    });
  }

  /** The context of a read that saw this state, as its client carries it. */
  sealContextOf(key: KeyId, state: KeyState, expired = 0): Uint8Array {
    return this.sealContext(key, contextOf(state, expired));
  }

  sealContext(key: KeyId, context: CausalContext): Uint8Array {
    return sealContext(this.primitives, this.secret, key.id, context);
  }

  /** The context of a read that saw a plain state, which is shown as it is; undefined for any other state, and if its value has expired. */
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

  /** The context that covers a stamp and an encoded vector of a plain state, as its client carries it. */
  sealEncoded(key: KeyId, stamp: Stamp, vector: Uint8Array): Uint8Array {
    return sealEncoded(this.primitives, this.secret, key.id, stamp, vector);
  }

  /**
   * An empty token is the context of a blind write, and "current" covers nothing before the read; undefined for one
   * that is malformed, changed or of another key.
   */
  openContext(key: KeyId, token: Uint8Array): CausalContext | undefined {
    if (token.length === 0 || isCurrentContext(token)) return EMPTY_CONTEXT;
    return openContext(this.primitives, this.secret, key.id, token);
  }
}
