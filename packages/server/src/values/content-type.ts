/** Chooses the content type of a value whose writer gave none, for HTTP and the command line. */
import { isUtf8 } from "node:buffer";
import { guessedTextType } from "@kvorum/core/checks";
import { asBuffer } from "./value-document.js";

export const DEFAULT_CONTENT_TYPE = "application/octet-stream";

export function guessedType(value: Uint8Array): string {
  return isUtf8(value) ? guessedTextType(asBuffer(value).toString("utf8")) : DEFAULT_CONTENT_TYPE;
}
