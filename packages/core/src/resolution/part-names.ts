/** Guesses what the parts of a document mean to people: what an element is called, and which fields are timestamps. */
import { isJsonNumber, isJsonObject, type Json } from "../merging/values/json.js";
import { pointerOf, type PathStep } from "../merging/values/paths.js";
import type { OpenPath } from "../merging/types.js";

const NAMING_FIELDS = ["title", "name", "text"];
const LABEL_CHARS_MAX = 60;
/**
 * Matches a member name that looks like a generated ID: a number, a UUID, or similar. An object with such members is
 * treated as a collection of elements.
 */
const GENERATED = /^(\d+|(?=(\D*\d){3})[\w-]{16,64})$/;
const TIME_NAME = /[a-z]At$|(^|[_-])(at|ts)$|([uU]pdated|[mM]odified|[sS]een|[tT]imestamp|mtime)(_on|On)?$/;
const ISO_TIME = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d/;

function isElement(step: PathStep): boolean {
  return typeof step !== "string" || (step.length <= 64 && GENERATED.test(step));
}

/**
 * Display names for the `children` of one JSON list or object. Only an element of a list, or an object's member whose
 * name looks like a generated ID, gets one: its `title`, `name` or `text` field. Duplicate names get a number. `values`
 * has a child's merged value and then its value in each version, and the first that has such a field is used.
 */
export function labelsOf(
  children: readonly { readonly step: PathStep; readonly values: readonly (Json | undefined)[] }[],
): (string | undefined)[] {
  const used = new Map<string, number>();
  return children.map(({ step, values }) => {
    const label = isElement(step) ? values.map(titleOf).find(Boolean) : undefined;
    if (label === undefined) return undefined;
    const count = (used.get(label) ?? 0) + 1;
    used.set(label, count);
    return count === 1 ? label : `${label} (${count})`;
  });
}

export function titleOf(element: Json | undefined): string | undefined {
  if (!isJsonObject(element)) return undefined;
  const texts = NAMING_FIELDS.map((field) => element[field]).filter((text) => typeof text === "string");
  return texts.map(onOneLine).find(Boolean);
}

/**
 * Makes a short label of one line from a text. It also removes the Unicode characters that change the direction of
 * writing, because they would reverse the text next to the label too.
 */
function onOneLine(text: string): string {
  const plain = text.slice(0, 8 * LABEL_CHARS_MAX).replace(/[\s\p{Cc}\p{Bidi_Control}]+/gu, " ");
  const letters = Array.from(plain.trim());
  return letters.length > LABEL_CHARS_MAX ? `${letters.slice(0, LABEL_CHARS_MAX - 1).join("")}…` : letters.join("");
}

/**
 * If a conflict is about a timestamp field, returns the path to suggest for a merge rule. List elements and generated
 * IDs in the path become `*`, so that the rule covers the same field in all of them. There is no path if the versions
 * differ without saying which of them changed the field (the kind `unknown`), because no rule applies then.
 */
export function timestampPath({ steps, kind, candidates }: OpenPath): string | undefined {
  const name = steps.at(-1);
  if (kind !== "conflict" || typeof name !== "string" || isElement(name) || steps.includes("*")) return undefined;
  const isNamed = TIME_NAME.test(name);
  const isTime = (value: Json | undefined): boolean =>
    typeof value === "string" ? (isNamed ? /\d/ : ISO_TIME).test(value) : isNamed && isJsonNumber(value);
  if (!candidates.every(({ value }) => isTime(value))) return undefined;
  return pointerOf(steps.map((step) => (isElement(step) ? "*" : step)));
}
