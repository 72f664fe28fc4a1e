/** A causal context as opaque text, as in the HTTP header `Kvorum-Context`. A program may send it through a form and get it back. */
import { ValidationError } from "./errors.js";

const BASE64URL = /^[A-Za-z0-9_-]*$/;

/** V8 keeps small arrays in its heap. To ask one for its `buffer` moves it out, which costs more than a copy to here. */
const room = Buffer.alloc(256);

export function contextText(context: Uint8Array): string {
  if (context.length > room.length) return Buffer.from(context).toString("base64url");
  room.set(context);
  return room.toString("base64url", 0, context.length);
}

/** Checks only the form; the cluster checks whether the context belongs to the key. @throws ValidationError if `context` is malformed. */
export function contextBytes(context: string): Uint8Array {
  if (typeof context === "string" && BASE64URL.test(context)) return new Uint8Array(Buffer.from(context, "base64url"));
  throw new ValidationError("bad-context", "a context is the text that a read or write of this key gave, unchanged");
}
