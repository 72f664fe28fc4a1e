/** What the queue of updates needs from buckets, registers and documents. */
import type { PutOptions } from "../buckets/options.js";
import type { Codec } from "../codecs/codec.js";
import type { Source } from "../codecs/edits/source.js";
import type { Key } from "../base/key.js";
import type { WriteResult } from "../connection/request-options.js";
import type { Transport } from "../transports/transport.js";
import type { Deadline } from "../waits/deadline.js";

/** A value as a key holds it. */
export interface Held {
  readonly bytes: Uint8Array;
  readonly contentType: string;
  /** For a document, its context. */
  readonly version: string;
  readonly expires?: number | undefined;
}

/** Gives the value that stands in for a missing one. */
export type Initial = () => Held | Promise<Held>;

/** The new value of a key. `initial`: that from which it was made, if the key had none. */
export type Changed = Held & { readonly initial?: Uint8Array | undefined };

/** The options that give a write its expiry. With none, it gets the bucket's. */
export type Expiry = Pick<PutOptions, "ttl" | "expires">;

/** The bucket of an update. */
export interface Target<T> {
  readonly name: string;
  readonly transport: Transport;
  readonly codec: Codec<T>;
  readonly options: Pick<Expiry, "ttl">;
  /** Set if the result of an update is the value that its change returned. That may be a schema's input, and must become its output. */
  readonly needsOutput?: boolean;
  /** Set if the change is the client's own, for a patch or a touch. Its result may be of any kind. */
  readonly isOfClient?: boolean;
  decoded(held: Held, deadline: Deadline): T | Promise<T>;
  encoded(value: T, version: string | undefined, deadline: Deadline, source?: Source): Uint8Array | Promise<Uint8Array>;
}

/** The oldest update of a round. */
export interface Leader {
  readonly key: Key;
  /** How often another client has changed the key first. */
  readonly losses: number;
}

/** Sends the requests of the rounds that one update leads. */
export interface Requests {
  /** Updates share a round if these lists have the same elements. */
  readonly sharing: readonly unknown[];
  /**
   * Set if the write has no condition, so that a change may have other effects and must never run again. Its error then counts at once,
   * and the read is the leader's own: if that fails, the next update reads.
   */
  readonly runsOnce?: boolean;
  /** Whether a value may have merged to more than the limit. An update may then keep that size. */
  readonly merges?: boolean;
  /** Of the update that has these requests, even if another one leads its round. */
  readonly initial?: Initial | undefined;
  read(leader: Leader, lostForMs: number, deadline: Deadline): Promise<Base>;
  /** After a refusal: whether the next round will ask in another way. */
  yields?(): boolean;
  /** The round has ended. */
  release?(): void;
}

/** What the key is known to have held after the calls of a round began. */
export interface Base {
  readonly held: Held | undefined;
  /** How a write keeps the expiry of `held`, if the cluster has not told its time. */
  readonly expiry?: Expiry;
  /** Whether an update may join the write, as its first one or after others. If not, it waits for the next round. */
  readonly admits?: ((update: Caller, isFirst: boolean) => boolean) | undefined;
  /** @throws ConditionFailedError if the key has changed; then nothing was written. */
  write(held: Changed, options: Writing, deadline: Deadline): Promise<Committed>;
}

/** `isImmediate`: the base is from the round's read, and no change has waited for anything since. */
export type Writing = Expiry & { readonly explain: boolean; readonly isImmediate: boolean };

/** The updates that share a write may have different codecs. */
export interface Caller {
  readonly target: Target<unknown>;
  readonly requests: Requests;
  readonly deadline: Deadline;
}

export interface Committed extends Pick<WriteResult, "trace"> {
  readonly written: Held;
  /** Further updates of the round go on from it. Without it, they wait for the next round. */
  readonly next?: Base;
  /** What an update returns. `own` is `written` for the last one. */
  resultOf(value: unknown, own: Held, trace: WriteResult["trace"], of: Caller): unknown;
}
