/** JSON that a program wrote on one line is shown indented, and an edit of it is stored on one line again (I302). */
import { laidOut, layOutLike, withPlainLineEnds } from "@kvorum/core/checks";

/** A stored text as a person reads and edits it. */
export function readable(stored: string): string {
  const plain = withPlainLineEnds(stored);
  return isOneLine(plain) ? laidOut(plain, "  ") : plain;
}

/** What to store for a text that began as `readable(stored)`. */
export function asStored(edited: string, stored: string): string {
  const plain = withPlainLineEnds(stored);
  if (!isOneLine(plain) || !isJson(edited)) return edited;
  return edited === readable(stored) ? plain : layOutLike(edited, plain);
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(withPlainLineEnds(text));
    return true;
  } catch {
    return false;
  }
}

/** Not the types of JSON Lines and of JSON sequences, whose values hold many documents. */
export function isJsonType(contentType: string): boolean {
  return /[/+]json\s*(;|$)/i.test(contentType);
}

function isOneLine(text: string): boolean {
  return /^[{[]/.test(text) && !text.trimEnd().includes("\n") && isJson(text);
}
