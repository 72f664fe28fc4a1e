/** Helpers that preserve a value's content type and expiry time when the value is read and then written back. */
import { isDeepStrictEqual } from "#platform";
import type { Codec } from "../values/codecs/codec.js";
import { DEFAULT_CONTENT_TYPE } from "../port/commands.js";
import type { PutOptions as RawPutOptions } from "../port/request-options.js";
import type { RawSibling, Sibling } from "../base/results/read-result.js";

export interface Stored {
  readonly value: Uint8Array;
  readonly contentType: string;
}

/**
 * Returns the indexes of the siblings from which a resolver has produced its merged `value`. When that value is written
 * back, its content type and expiry are derived from those siblings. If the resolver has returned the value of a
 * sibling, that is the source, and otherwise all siblings are. Several siblings may have the same number or string as
 * their value, and then all of those count.
 */
export function sourcesOf<T>(value: T, siblings: readonly Sibling<T>[]): readonly number[] {
  const all = [...siblings.keys()];
  const chosen = all.filter((place) => Object.is(siblings[place]?.value, value));
  return chosen.length > 0 ? chosen : all;
}

/**
 * Whether a resolver's result `value` equals what a sibling's stored bytes decode to, so that those bytes can be
 * written back as they are. It is not enough that the resolver has returned that sibling's own object, because it may
 * have merged the other siblings into that object.
 */
export async function isStoredForm<T>(
  codec: Codec<T>,
  { value, context }: { readonly value: T; readonly context: string },
  { value: bytes, contentType }: Stored,
): Promise<boolean> {
  return isDeepStrictEqual(await codec.decode(bytes.slice(), { contentType, context }), value);
}

/**
 * Returns the write options that preserve the expiry time `expires`. For a value that never expires they are `ttl: 0`,
 * since the write would otherwise get the bucket's default TTL.
 */
export function keeping(expires: number | undefined): Pick<RawPutOptions, "ttl" | "expires"> {
  return expires === undefined ? { ttl: 0 } : { expires };
}

/**
 * The content type that a codec gives a new value. A codec in plain JavaScript may have only `encode` and `decode`, and
 * its values then get `application/octet-stream`.
 */
export function ownTypeOf({ contentType }: { readonly contentType?: string | undefined }): string {
  return contentType ?? DEFAULT_CONTENT_TYPE;
}

/**
 * The content type for a value that replaces `siblings`. It is their content type, if they all have the same one and
 * the codec can write it. Otherwise it is the codec's own.
 */
export function contentTypeOf<T>(codec: Codec<T>, siblings: readonly Pick<RawSibling, "contentType">[]): string {
  const [first] = siblings;
  if (first === undefined || codec.writes === undefined) return ownTypeOf(codec);
  const { contentType } = first;
  const isShared = siblings.every((sibling) => sibling.contentType === contentType);
  return isShared && codec.writes(contentType) ? contentType : ownTypeOf(codec);
}
