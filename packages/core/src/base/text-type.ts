/** The content type of a text whose writer gave none. HTTP, the command line and the console all ask here. */

/** JSON objects and lists are stored as JSON, so that their fields can be compared and merged. A NUL marks bytes, such as a small integer. */
export function guessedTextType(text: string): string {
  if (text.includes("\0")) return "application/octet-stream";
  try {
    if (/^\s*[{[]/.test(text) && typeof JSON.parse(text) === "object") return "application/json";
  } catch {
    // It only begins like JSON.
  }
  return "text/plain; charset=utf-8";
}
