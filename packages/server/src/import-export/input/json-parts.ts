/** Takes well-formed JSON apart as text, so that numbers keep their digits. */
import { stringEnd } from "@kvorum/core/checks";

/**
 * Splits a JSON array into the texts of its items, or an object into the texts of its names and values, alternating.
 */
export function partsOf(json: string): string[] {
  const parts: string[] = [];
  let depth = 0;
  let from = 0;
  for (let at = 0; at < json.length; at++) {
    const character = json[at];
    if (character === '"') at = stringEnd(json, at) - 1;
    else if (character === "{" || character === "[") {
      if (++depth === 1) from = at + 1;
    } else if (
      character === "}" || character === "]" ? --depth === 0 : depth === 1 && (character === "," || character === ":")
    ) {
      const part = json.slice(from, at).trim();
      if (part !== "") parts.push(part);
      from = at + 1;
    }
  }
  return parts;
}

/**
 * The JSON text of one field's value. As in `JSON.parse`, the last field of that name counts. Undefined if there is
 * none, or if `json` is not an object.
 */
export function fieldText(json: string, name: string): string | undefined {
  if (!json.startsWith("{")) return undefined;
  const parts = partsOf(json);
  for (let at = parts.length - 2; at >= 0; at -= 2) if (JSON.parse(parts[at] as string) === name) return parts[at + 1];
  return undefined;
}

/**
 * Removes white space and needless escapes from JSON text, so that an import stores a value without the input's
 * formatting. White space within strings is kept, and so is the spelling of numbers.
 */
export function compact(json: string): string {
  let result = "";
  for (let at = 0; at < json.length;) {
    const quote = json.indexOf('"', at);
    result += json.slice(at, quote < 0 ? undefined : quote).replace(/\s+/g, "");
    if (quote < 0) break;
    at = stringEnd(json, quote);
    const text = json.slice(quote, at);
    result += text.includes("\\") ? JSON.stringify(JSON.parse(text)) : text;
  }
  return result;
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
