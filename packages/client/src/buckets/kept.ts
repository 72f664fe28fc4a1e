/** What a value keeps if it is read and written back: its content type and its expiry time. */
import { isDeepStrictEqual } from "#platform";
import type { Codec } from "../codecs/codec.js";
import { DEFAULT_CONTENT_TYPE } from "../connection/commands.js";
import type { PutOptions as RawPutOptions } from "../connection/request-options.js";
import type { RawSibling, Sibling } from "../results/read-result.js";

export interface Stored {
  readonly value: Uint8Array;
  readonly contentType: string;
}

/**
 * The places of the siblings that a resolver's result stems from, and whose type and expiry it keeps: the one whose value it returned,
 * or else all. Equal numbers or strings don't tell which sibling was meant; then all that have the value count.
 */
export function sourcesOf<T>(value: T, siblings: readonly Sibling<T>[]): readonly number[] {
  const all = [...siblings.keys()];
  const chosen = all.filter((place) => Object.is(siblings[place]?.value, value));
  return chosen.length > 0 ? chosen : all;
}

/** Whether `value` is still what these bytes decode to. A resolver that merges into its first argument returns that sibling's value too. */
export async function isStoredForm<T>(
  codec: Codec<T>,
  { value, context }: { readonly value: T; readonly context: string },
  { value: bytes, contentType }: Stored,
): Promise<boolean> {
  return isDeepStrictEqual(await codec.decode(bytes.slice(), { contentType, context }), value);
}

/** The write options that keep `expires`. A value that never expires must not get the `ttl` of its bucket. */
export function keeping(expires: number | undefined): Pick<RawPutOptions, "ttl" | "expires"> {
  return expires === undefined ? { ttl: 0 } : { expires };
}

/** The content type that a codec gives a new value. One of plain JavaScript, such as a library's `{ encode, decode }`, may name none. */
export function ownTypeOf({ contentType }: { readonly contentType?: string | undefined }): string {
  return contentType ?? DEFAULT_CONTENT_TYPE;
}

/** The content type for a value that replaces `siblings`: theirs, if all share one that the codec can write. */
export function contentTypeOf<T>(codec: Codec<T>, siblings: readonly Pick<RawSibling, "contentType">[]): string {
  const [first] = siblings;
  if (first === undefined || codec.writes === undefined) return ownTypeOf(codec);
  const { contentType } = first;
  const isShared = siblings.every((sibling) => sibling.contentType === contentType);
  return isShared && codec.writes(contentType) ? contentType : ownTypeOf(codec);
}
