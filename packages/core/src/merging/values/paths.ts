/** Paths into JSON values, and their form as JSON Pointers (RFC 6901). */
import { canonicalJson, type Json } from "./json.js";

/**
 * One step down: to the member with this name, or to the element of a list whose field `by` has the value `id`. Without
 * `by` the list is a set, and `id` is the element.
 */
export type PathStep = string | { readonly by?: string; readonly id: Json };

/** Formats a path as text, such as `/lines/sku=pen/qty`. The empty path, for the whole value, is "". */
export function pointerOf(steps: readonly PathStep[]): string {
  return steps.map((step) => `/${nameOfStep(step).replaceAll("~", "~0").replaceAll("/", "~1")}`).join("");
}

export function nameOfStep(step: PathStep): string {
  if (typeof step === "string") return step;
  // A string ID that looks like another JSON value keeps its quotes. Otherwise the IDs "1" and 1 would get the same
  // name.
  const isPlain = typeof step.id === "string" && !/^(?:["[{]|(?:-?\d[\d.e+-]*|true|false|null)$)/.test(step.id);
  const id = isPlain ? (step.id as string) : canonicalJson(step.id);
  return step.by === undefined ? id : `${step.by}=${id}`;
}

/** The names in a JSON Pointer; undefined if the text is not a valid pointer. */
export function namesOfPointer(pointer: string): string[] | undefined {
  if ((pointer !== "" && !pointer.startsWith("/")) || /~(?![01])/.test(pointer)) return undefined;
  const names = pointer.split("/").slice(1);
  return names.map((name) => name.replaceAll("~1", "/").replaceAll("~0", "~"));
}
