/** What a value keeps if it is read and written back: its content type and its expiry time. */
import { isDeepStrictEqual } from "node:util";
import type { Codec } from "../codecs/codec.js";
import type { PutOptions as RawPutOptions } from "../request-options.js";
import type { RawSibling, Sibling } from "../read-result.js";
import { lastWriteWins } from "../resolvers/lww.js";
import { newest, type Resolver } from "../resolvers/resolver.js";
import { decoded } from "./values.js";

/**
 * The siblings that a resolver's result stems from, and whose type and expiry it keeps: the one whose value it returned,
 * or else all. Equal numbers or strings don't tell which sibling was meant; then all that have the value count.
 */
export function sourcesOf<T>(value: T, siblings: readonly Sibling<T>[], resolve: Resolver<T>): readonly Sibling<T>[] {
  if (resolve === lastWriteWins) return [newest(siblings)];
  const chosen = siblings.filter((sibling) => Object.is(sibling.value, value));
  return chosen.length > 0 ? chosen : siblings;
}

/** The version that `value` is, if a resolver chose it. Its bytes may hold what the codec drops, such as unknown fields. */
export async function chosenOf<T>(
  codec: Codec<T>,
  { value, context }: { readonly value: T; readonly context: string },
  [only, other]: readonly RawSibling[],
): Promise<RawSibling | undefined> {
  if (only === undefined || other !== undefined) return undefined;
  // A resolver that merges into its first argument returns that sibling's value too.
  return isDeepStrictEqual(await decoded(codec, only, context), value) ? only : undefined;
}

/** The write options that keep `expires`. A value that never expires must not get the `ttl` of its bucket. */
export function keeping(expires: number | undefined): Pick<RawPutOptions, "ttl" | "expires"> {
  return expires === undefined ? { ttl: 0 } : { expires };
}

/** The content type for a value that replaces `siblings`: theirs, if all share one that the codec can write. */
export function contentTypeOf<T>(codec: Codec<T>, siblings: readonly Pick<RawSibling, "contentType">[]): string {
  const [first] = siblings;
  if (first === undefined || codec.writes === undefined) return codec.contentType;
  const { contentType } = first;
  const isShared = siblings.every((sibling) => sibling.contentType === contentType);
  return isShared && codec.writes(contentType) ? contentType : codec.contentType;
}
