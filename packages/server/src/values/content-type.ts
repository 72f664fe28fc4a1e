/** The type of a value whose writer gave none, for HTTP and the command line. */
import { isUtf8 } from "node:buffer";
import { asBuffer } from "./value-document.js";

export const DEFAULT_CONTENT_TYPE = "application/octet-stream";

/** JSON objects and lists are stored as JSON, so that their fields can be compared and merged. A NUL marks bytes, such as a small integer. */
export function guessedType(value: Uint8Array): string {
  if (!isUtf8(value) || value.includes(0)) return DEFAULT_CONTENT_TYPE;
  const text = asBuffer(value).toString("utf8");
  try {
    if (/^\s*[{[]/.test(text) && typeof JSON.parse(text) === "object") return "application/json";
  } catch {
    // It only begins like JSON.
  }
  return "text/plain; charset=utf-8";
}
