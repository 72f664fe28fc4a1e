/** JSON that is read and written back without changing what the writer did not change: numbers keep their digits, text its indentation. */
import { isExact, mayRound, nestingProblem, numbersOf } from "./json-text.js";
import { withPlainLineEnds } from "./line-ends.js";

export type Parsed = { readonly ok: true; readonly value: unknown } | { readonly ok: false; readonly reason: string };

/** Refuses what JavaScript would round, and what is nested too deeply. `reason` continues a sentence that begins with the value's name. */
export function parseExact(json: string): Parsed {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch {
    return {
      ok: false,
      reason: json.startsWith("\ufeff") ? "begins with a byte order mark, which JSON does not allow" : "is not JSON",
    };
  }
  const tooDeep = nestingProblem(json);
  if (tooDeep !== undefined) return { ok: false, reason: tooDeep };
  const inexact = mayRound(json) ? numbersOf(json).find((token) => !isExact(token)) : undefined;
  if (inexact !== undefined) return { ok: false, reason: `has the number ${inexact}, which a merge would round` };
  return { ok: true, value };
}

/** The values of versions that can be compared field by field, or the place of the first one that can't, with the reason. */
export function parseVersions(
  texts: readonly string[],
):
  | { readonly ok: true; readonly values: readonly unknown[] }
  | { readonly ok: false; readonly at: number; readonly reason: string } {
  const values = [];
  for (const [at, text] of texts.entries()) {
    const parsed = parseExact(withPlainLineEnds(text));
    if (!parsed.ok) return { ...parsed, at };
    values.push(parsed.value);
  }
  return { ok: true, values };
}

/** As `JSON.stringify`, with the indentation and the last line break of `like`. */
export function stringifyLike(value: unknown, like: string): string {
  const indent = /^\s*[{[]\r?\n([ \t]+)/.exec(like)?.[1];
  return `${JSON.stringify(value, null, indent)}${like.endsWith("\n") ? "\n" : ""}`;
}
