/**
 * Rules that resolve many conflicts at once. A conflict that a rule cannot resolve without losing data remains, and the
 * reason is reported.
 */
import { isDeepStrictEqual } from "node:util";
import { parseExact, stringifyLike, withPlainLineEnds, type Choice, type ShownVersion } from "@kvorum/core/checks";
import type { Rule } from "./history.js";

/** `versions`: two or more values, the oldest first. */
export function decide(rule: Rule, versions: readonly ShownVersion[]): Choice | { readonly why: string } {
  const last = versions.length - 1;
  if (rule === "newest") return { kind: "take", from: last };
  const texts = versions.map(({ value, encoding }) => (encoding === "utf8" ? withPlainLineEnds(value) : undefined));
  const parsed: unknown[] = [];
  for (const text of texts) {
    const found = text === undefined ? { ok: false as const, reason: "is not text" } : parseExact(text);
    if (!found.ok) return { why: `a version ${found.reason}` };
    parsed.push(found.value);
  }
  try {
    const result = parsed.reduce((a, b) => combine(rule, a, b, ""));
    // If one version has all the higher numbers, the rule has chosen it.
    const from = rule === "higher" ? parsed.findLastIndex((value) => isDeepStrictEqual(value, result)) : -1;
    if (from !== -1) return { kind: "take", from };
    return { kind: "merge", from: last, text: stringifyLike(result, texts[last] ?? "") };
  } catch (error) {
    if (error instanceof Differ) return { why: error.message };
    throw error;
  }
}

class Differ extends Error {
  constructor(path: string) {
    super(path === "" ? "the values differ" : `the versions differ in ${path}`);
  }
}

/**
 * Keeps equal parts, and fields that only one version has: the other version may have removed the field or never had
 * it, which cannot be distinguished.
 */
function combine(rule: Rule, a: unknown, b: unknown, path: string): unknown {
  if (isDeepStrictEqual(a, b)) return a;
  if (rule === "union" && Array.isArray(a) && Array.isArray(b)) return joined(a, b);
  if (rule === "higher" && typeof a === "number" && typeof b === "number") return Math.max(a, b);
  if (!isObject(a) || !isObject(b)) throw new Differ(path);
  const fields = new Map(Object.entries(a));
  for (const [name, theirs] of Object.entries(b)) {
    const at = path === "" ? name : `${path}.${name}`;
    fields.set(name, fields.has(name) ? combine(rule, fields.get(name), theirs, at) : theirs);
  }
  // `fromEntries` defines properties instead of assigning them, so that a field may be called __proto__.
  return Object.fromEntries(fields);
}

/** The older list, followed by the elements that only the newer one has. */
function joined(a: readonly unknown[], b: readonly unknown[]): unknown[] {
  const known = new Set(a.map(sorted));
  return [...a, ...b.filter((element) => !known.has(sorted(element)))];
}

/** A text that is equal for equal values, even if their fields have another order. */
function sorted(value: unknown): string {
  return JSON.stringify(value, (_name, part: unknown) =>
    isObject(part) ? Object.fromEntries(Object.entries(part).toSorted(([x], [y]) => (x < y ? -1 : 1))) : part,
  );
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
