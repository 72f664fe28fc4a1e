/**
 * The interface of a codec, which converts values to bytes and back. The cluster stores those bytes together with a
 * content type.
 */

/** What a codec's `decode` is told about the stored bytes that it decodes. */
export interface StoredForm {
  /** The content type that the value was written with. Another program may have used another codec. */
  readonly contentType: string;
  /**
   * The causal context of the read that returned the bytes. `json()` remembers under this context which decimal numbers
   * it had to round, so that a later write with the same context can restore their digits, or fail instead of storing
   * the rounded ones. A codec that wraps `json()` should therefore pass this whole object on to its `decode`.
   */
  readonly context?: string | undefined;
}

/**
 * The type that writes accept besides a schema's output type `Out`. That is its input type `In`, in which fields with
 * defaults are optional. It is `never` if `In` adds nothing to `Out`. It is also `never` if the schema declares no
 * input type, because writes would otherwise accept any value.
 */
export type InputOf<In, Out> = unknown extends In ? never : [In] extends [Out] ? never : In;

/**
 * Converts a bucket's values to bytes and back. If `encode` or `decode` throws or rejects, the caller gets a
 * {@link ValidationError} that names the key. Both may return a promise, for schemas that validate asynchronously.
 */
export interface Codec<T, In = never> {
  /**
   * Carries the type `In`, which writes accept besides `T`, such as a schema's input type with optional fields. It
   * exists only for the compiler, and is never set.
   */
  readonly "~input"?: ((value: In) => void) | undefined;
  /** The content type that is stored with a written value, unless {@link writes} lets it keep that of the old value. */
  readonly contentType: string;
  /**
   * Converts a value to bytes. The client copies the bytes as soon as it has them, so the next call may reuse the same
   * memory. But calls that return a promise can overlap, and must not share memory.
   */
  encode(value: T): Uint8Array | Promise<Uint8Array>;
  decode(bytes: Uint8Array, form: StoredForm): T | Promise<T>;
  /**
   * Set it to `true` if `decode` does not modify the bytes that it gets, and keeps neither them nor a view of them. The
   * client then skips a copy.
   */
  readonly readsInPlace?: boolean | undefined;
  /**
   * Whether the output of `encode` is also valid for the given content type, such as `application/vnd.cart+json` for a
   * JSON codec. If so, a call that reads a value and writes a new one, such as `update`, keeps the stored value's
   * content type. Without this function, or if the value was merged from siblings with different types, that call
   * writes the codec's own `contentType`.
   */
  readonly writes?: ((contentType: string) => boolean) | undefined;
}
