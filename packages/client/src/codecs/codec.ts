/** Converts values to bytes and back. The cluster stores the bytes with a content type and never interprets them. */

/** What a codec may know about stored bytes. */
export interface StoredForm {
  /** The content type of the write. Another program may have used another codec. */
  readonly contentType: string;
  /** The context of the read. A codec that wraps `json()` passes the whole form on, so that numbers which this read rounds are recognised. */
  readonly context?: string | undefined;
}

/**
 * What writes take besides a schema's output `Out`: its input type `In`, in which fields with defaults are optional. It is `never` if that adds
 * nothing, and if the schema does not state it, because writes would then take any value.
 */
export type InputOf<In, Out> = unknown extends In ? never : [In] extends [Out] ? never : In;

/**
 * Both functions may throw or reject; the caller then gets a {@link ValidationError} that names the key. They may return a promise, for
 * schemas that validate asynchronously.
 */
export interface Codec<T, In = never> {
  /** Only a type, and never set: what writes take besides `T`. */
  readonly "~input"?: ((value: In) => void) | undefined;
  /** Stored with each value. */
  readonly contentType: string;
  /**
   * The client copies the bytes as soon as it has them, so the next call may use the same memory. Calls that return a promise can overlap, and
   * those must not share memory.
   */
  encode(value: T): Uint8Array | Promise<Uint8Array>;
  decode(bytes: Uint8Array, form: StoredForm): T | Promise<T>;
  /** `true` if `decode` neither keeps nor modifies the bytes that it gets, nor a view of them. The client then skips a copy. */
  readonly readsInPlace?: boolean | undefined;
  /**
   * Whether the bytes of `encode` are also right for this content type, such as `application/vnd.cart+json` for a codec of JSON. `update` and `writeBack` then
   * keep the stored type. Without this function they write `contentType`.
   */
  readonly writes?: ((contentType: string) => boolean) | undefined;
}
