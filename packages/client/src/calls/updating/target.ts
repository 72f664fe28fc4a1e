/**
 * The interfaces between the per-key queue of updates (update-line.ts) and the three kinds of keys that use it: plain
 * eventually consistent keys, registers and documents. A *round* is one read of a key, followed by the queued updates'
 * functions and their shared write.
 */
import type { PutOptions } from "../../options/buckets.js";
import type { Codec } from "../../values/codecs/codec.js";
import type { Source } from "../../values/codecs/edits/source.js";
import type { Key } from "../../base/key.js";
import type { WriteResult } from "../../port/request-options.js";
import type { Transport } from "../../port/transport.js";
import type { Deadline } from "../../base/waits/deadline.js";

/** A key's value in its stored form, with its metadata. */
export interface Held {
  readonly bytes: Uint8Array;
  readonly contentType: string;
  /** The version of a register. For a document or another eventually consistent key, it is the causal context. */
  readonly version: string;
  readonly expires?: number | undefined;
}

/** Returns the value that an update starts from if the key has none (the option `initial`). */
export type Initial = () => Held | Promise<Held>;

/** The new value of a key. If the key had no value, `initial` is the initial value from which the new one was made. */
export type Changed = Held & { readonly initial?: Uint8Array | undefined };

/** The options that set a write's expiry. If neither is given, the value gets the bucket's TTL. */
export type Expiry = Pick<PutOptions, "ttl" | "expires">;

/** The bucket of an update. */
export interface Target<T> {
  readonly name: string;
  readonly transport: Transport;
  readonly codec: Codec<T>;
  readonly options: Pick<Expiry, "ttl">;
  /**
   * Set if the update's result is built from the value that its function returned, and not from the cluster's response.
   * With a schema, that value may be in the input form, so it is decoded again to get the output form.
   */
  readonly needsOutput?: boolean;
  /**
   * Set if the update's function is part of the client, which implements a patch or a touch with it. Its result is then
   * not checked for the mistakes that programs make (result-check.ts).
   */
  readonly isOfClient?: boolean;
  decoded(held: Held, deadline: Deadline): T | Promise<T>;
  encoded(value: T, version: string | undefined, deadline: Deadline, source?: Source): Uint8Array | Promise<Uint8Array>;
}

/** The update that sends the read for all updates that share it. It is the oldest of them. */
export interface Leader {
  readonly key: Key;
  /** How often this update's conditional write has failed because another client changed the key first. */
  readonly losses: number;
}

/**
 * Sends the read and the write for an update, and for the queued updates that share them (a *round*). Each update has
 * one of these objects, and a round uses that of its oldest update.
 */
export interface Requests {
  /**
   * Whatever affects the requests, such as the transport and the quorums. Updates share a read and a write only if
   * these lists have identical elements.
   */
  readonly sharing: readonly unknown[];
  /**
   * Set if the write is unconditional, as in `kv.bucket`. The update's function may then have side effects, and is
   * never run a second time. If it throws, its update fails at once. A failed read fails only the update that sent it,
   * and the next update reads again.
   */
  readonly runsOnce?: boolean;
  /**
   * Whether the value may be a merge that exceeds the size limit, as a document can be. An update may then write a
   * value of about that size.
   */
  readonly merges?: boolean;
  /**
   * The initial value for the update that this object belongs to. It applies even if another update's object sends the
   * requests.
   */
  readonly initial?: Initial | undefined;
  read(leader: Leader, lostForMs: number, deadline: Deadline): Promise<Base>;
  /**
   * Called after a request was rejected as invalid. Returns true if the next attempt will send it in a different way,
   * so that the updates should be retried instead of failing.
   */
  yields?(): boolean;
  /**
   * Called when the read and its writes have ended, to release what they may still hold at the owner, such as a
   * reservation.
   */
  release?(): void;
}

/**
 * The state from which queued updates start: the key's value from a read or a write that happened after they were
 * called, and the function that writes their result.
 */
export interface Base {
  readonly held: Held | undefined;
  /**
   * The options with which a write keeps the expiry of `held`. It is needed if `held.expires` is not known, because the
   * previous write has set a TTL and the cluster has not reported the resulting time.
   */
  readonly expiry?: Expiry;
  /**
   * Whether `update` may be part of the write on this base. If it may not, it and the updates behind it wait for the
   * next read. `isFirst` means that it would be the first update in the write.
   */
  readonly admits?: ((update: Caller, isFirst: boolean) => boolean) | undefined;
  /**
   * Writes the result of the updates.
   * @throws ConditionFailedError if the key has changed since it was read; then nothing was written.
   */
  write(held: Changed, options: Writing, deadline: Deadline): Promise<Committed>;
}

/**
 * The options of the write for a batch of updates. `isImmediate` means that the write directly follows the read: there
 * was no write in between, and no update's function has waited for I/O or a timer.
 */
export type Writing = Expiry & { readonly explain: boolean; readonly isImmediate: boolean };

/**
 * One of the updates that share a write. Each has its own `target`, because they may come from bucket objects with
 * different codecs.
 */
export interface Caller {
  readonly target: Target<unknown>;
  readonly requests: Requests;
  readonly deadline: Deadline;
}

export interface Committed extends Pick<WriteResult, "trace"> {
  readonly written: Held;
  /**
   * The state after this write, from which further updates can continue without a new read. If it is missing, they wait
   * for the next read.
   */
  readonly next?: Base;
  /**
   * Builds the result for one of the updates in this write. `value` and `own` are that update's new value, decoded and
   * in stored form. For the last update, `own` is `written`.
   */
  resultOf(value: unknown, own: Held, trace: WriteResult["trace"], of: Caller): unknown;
}
