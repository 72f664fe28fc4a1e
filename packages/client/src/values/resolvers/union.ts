/** The union of two sets that are stored as lists. */
import { canonical, compareText } from "./canonical.js";

/**
 * Returns every element of both lists once, in an order that does not depend on which list comes first. Two elements
 * are the same if `by` returns equal JSON for them; by default, the elements themselves are compared. If two such
 * elements differ, the result has the one whose JSON sorts last. An element that was removed from only one list is in
 * the result, because a union cannot distinguish this from an element that was added to the other.
 */
export function union<E>(a: readonly E[], b: readonly E[], by: (element: E) => unknown = (element) => element): E[] {
  const found = new Map<string, { readonly text: string; readonly element: E }>();
  for (const element of [...a, ...b]) {
    const name = canonical(by(element));
    const text = canonical(element);
    const known = found.get(name);
    if (known === undefined || compareText(known.text, text) < 0) found.set(name, { text, element });
  }
  return [...found].toSorted(([x], [y]) => compareText(x, y)).map(([, { element }]) => element);
}
