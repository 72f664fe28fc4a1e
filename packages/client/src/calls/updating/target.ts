/**
 * The interfaces between the per-key queue of updates (update-line.ts) and the three kinds of keys that use it: plain
 * eventually consistent keys, strongly consistent keys, and documents.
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
  /**
   * The value's version if the key is strongly consistent. For a document or another eventually consistent key, it is
   * the causal context.
   */
  readonly version: string;
  readonly expires?: number | undefined;
}

/** Returns the value that an update starts from if the key has none (the option `initial`). */
export type Initial = () => Held | Promise<Held>;

/**
 * The new value of a key. If the key had no value, `initial` is the encoded option `initial`, from which the update has
 * started instead. If another client creates the same document concurrently, the merge uses it as the ancestor of this
 * value, to tell what the update has changed.
 */
export type Changed = Held & { readonly initial?: Uint8Array | undefined };

/** The options that set a write's expiry. If neither is given, the value gets the bucket's TTL. */
export type Expiry = Pick<PutOptions, "ttl" | "expires">;

/** The bucket through which an update was called, with the functions that decode and encode its values. */
export interface Target<T> {
  readonly name: string;
  readonly transport: Transport;
  readonly codec: Codec<T>;
  readonly options: Pick<Expiry, "ttl">;
  /**
   * Set if the update's result is built from the value that its function returned, and not from the cluster's response.
   * If a read could give a different value, for example because a schema adds defaults, the encoded value is then
   * decoded again, to return what a read would.
   */
  readonly needsOutput?: boolean;
  /**
   * Set if the update's function is written by this library and not by the program, as when a patch or `touch` is
   * implemented as an update. Its result is then not checked for mistakes such as returning a number in place of the
   * modified object (result-check.ts).
   */
  readonly isOfClient?: boolean;
  decoded(held: Held, deadline: Deadline): T | Promise<T>;
  encoded(value: T, version: string | undefined, deadline: Deadline, source?: Source): Uint8Array | Promise<Uint8Array>;
}

/** The oldest of several queued updates of a key that share one read. It sends that read for all of them. */
export interface Leader {
  readonly key: Key;
  /**
   * How often this update's conditional write has failed because another client changed the key first. After several
   * such losses, the read of a strongly consistent key reserves it, so that other writers must wait.
   */
  readonly losses: number;
}

/**
 * Sends the read and the write for an update of a key. Updates of one key that are queued in the client share a read
 * and a write. Each has one of these objects, and the shared requests are sent through that of the oldest.
 */
export interface Requests {
  /**
   * The settings that affect this update's read and write, such as the transport and the quorums. Queued updates of a
   * key share a read and a write only if their `sharing` lists have identical elements.
   */
  readonly sharing: readonly unknown[];
  /**
   * Set if the update's write is unconditional, as in `kv.bucket`. The update's function may then have side effects,
   * and is never run a second time. If the function throws, its update fails at once. A failed read fails only the
   * update that sent it, and the next queued update reads again.
   */
  readonly runsOnce?: boolean;
  /**
   * Whether the key's value may be a merge of siblings that exceeds the size limit, as a document's can. An update may
   * then write a value of about that size, although it is over the limit.
   */
  readonly merges?: boolean;
  /**
   * Returns the value from which the update starts if the key has none (the option `initial`). Each update uses its
   * own, even if it shares the read and the write of an older update.
   */
  readonly initial?: Initial | undefined;
  read(leader: Leader, lostForMs: number, deadline: Deadline): Promise<Base>;
  /**
   * Called after the update's read or write was rejected as invalid. Returns true if the next attempt will send it in a
   * different way, so that the updates should be retried instead of failing. For example, a strongly consistent update
   * that has used a transaction to hold off other writers falls back to an ordinary read and put.
   */
  yields?(): boolean;
  /**
   * Called when the updates' read and writes have ended. It releases what they may still hold at the key's owner, such
   * as a reservation, which makes other clients' updates of the key wait.
   */
  release?(): void;
}

/**
 * The state from which queued updates start: the key's value, and the function that writes their result. The value
 * comes from a read or a write that happened after those updates were called, so that they see the writes that had
 * finished before their call.
 */
export interface Base {
  readonly held: Held | undefined;
  /**
   * The options with which a write keeps the expiry of the value `held`. They are needed if `held.expires` is not
   * known, because the previous write has set a TTL and the cluster has not reported the resulting time.
   */
  readonly expiry?: Expiry;
  /**
   * Whether `update` may start from this state, and be part of the write that follows. For example, it may not if its
   * own resolver or codec could have made another value of the siblings that were read. If it may not, it and the
   * updates queued behind it wait for the next read. `isFirst` means that it would be the first update in the write.
   */
  readonly admits?: ((update: Caller, isFirst: boolean) => boolean) | undefined;
  /**
   * Writes the result of the updates.
   * @throws ConditionFailedError if the write is conditional, as for a strongly consistent key and normally for a
   * document, and the key has changed since it was read. Then nothing was written.
   */
  write(held: Changed, options: Writing, deadline: Deadline): Promise<Committed>;
}

/**
 * The options of the write for a batch of updates. `isImmediate` means that the write directly follows the read: there
 * was no write in between, and no update's function has waited for I/O or a timer. The program then cannot have learned
 * of a newer write, so a document's owner may skip reading the other replicas again before it writes.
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
   * The key's state after this write. If a batch of updates was written early, because the next update's function is
   * waiting for I/O, that update can continue from this state without a new read. If this field is missing, or its
   * value differs from the written one because of a concurrent write, that update runs again after the next read.
   */
  readonly next?: Base;
  /**
   * Builds the result for one of the updates that were combined into this write. `value` is that update's new value,
   * and `own` is the same in stored form. For the last update that has not failed, `own` is `written`. `of` is the
   * update itself.
   */
  resultOf(value: unknown, own: Held, trace: WriteResult["trace"], of: Caller): unknown;
}
