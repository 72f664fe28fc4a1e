/** Guesses what kind of data a value holds, from its content type and a few of its bytes. */
import type { Sibling } from "./sibling.js";

/** Generic content types that clients send for any kind of data, and that therefore say nothing about the value. */
export const UNSPECIFIC = /^(|application\/octet-stream|application\/x-www-form-urlencoded|binary\/octet-stream)$/;
export const JSON_TYPES = /^(application|text)\/json$|\+json$/;
export const TEXTUAL = /^text\/|^application\/(xml|yaml|toml|javascript|sql|graphql)$|\+(xml|yaml)$/;

export function mediaTypeOf(contentType: string): string {
  return contentType.replace(/;.*$/s, "").trim().toLowerCase();
}

/**
 * Whether a value may be JSON, judged by its content type and its first and last characters. The value is not parsed.
 */
export function mayBeJson({ contentType, value }: Pick<Sibling, "contentType" | "value">): boolean {
  const type = mediaTypeOf(contentType);
  return JSON_TYPES.test(type) || ((TEXTUAL.test(type) || UNSPECIFIC.test(type)) && looksLikeJson(value));
}

/** Whether a value looks like a JSON object or array, judged only by its first and last non-blank characters. */
export function looksLikeJson(value: Uint8Array): boolean {
  const isSpace = (byte: number): boolean => byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);
  let first = 0;
  let last = value.length - 1;
  while (first < last && isSpace(value[first] as number)) first++;
  while (last > first && isSpace(value[last] as number)) last--;
  return (value[first] === 0x7b && value[last] === 0x7d) || (value[first] === 0x5b && value[last] === 0x5d);
}
