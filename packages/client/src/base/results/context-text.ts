/**
 * Converts causal contexts to and from opaque text, as in the HTTP header `Kvorum-Context`. A program may put that text
 * into an HTML form, and use it for a write when the form comes back.
 */
import { base64url, fromBase64url } from "#platform";
import { ValidationError } from "../errors.js";
import { withoutReadName } from "./read-names.js";

const BASE64URL = /^[A-Za-z0-9_-]*$/;

export const contextText: (context: Uint8Array) => string = base64url;

/**
 * Converts a causal context from text to the bytes that are sent to the cluster. It drops the random prefix by which a
 * document's context identifies its read. It checks only that the text is base64url, and the cluster checks whether the
 * context belongs to the key.
 * @throws ValidationError if `context` is malformed.
 */
export function contextBytes(context: string): Uint8Array {
  if (typeof context === "string" && BASE64URL.test(context)) return fromBase64url(withoutReadName(context));
  throw new ValidationError(
    "bad-context",
    "a context must be the unmodified string that a read or write of this key returned",
  );
}
