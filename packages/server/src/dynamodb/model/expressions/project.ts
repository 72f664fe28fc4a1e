/** Cuts an item down to some of its paths. */
import { type AttributeValue, type Item, setAttribute } from "../values/value.js";
import { byStep, childOf, type Path, type Projection } from "./tree.js";

/**
 * Returns only these paths of the item. Nested paths keep their nesting, and the chosen elements of a list are
 * renumbered without gaps. If none of the paths exists, the result is `{}`.
 */
export function project(paths: Projection, item: Item): Item {
  return pick({ M: item }, paths, 0)?.M ?? {};
}

function pick(parent: AttributeValue, paths: readonly Path[], depth: number): AttributeValue | undefined {
  const picked: [string | number, AttributeValue][] = [];
  for (const [step, below] of byStep(paths, (path) => path, depth)) {
    const child = childOf(parent, step);
    if (child === undefined) continue;
    const part = below.some((path) => path.length === depth + 1) ? child : pick(child, below, depth + 1);
    if (part !== undefined) picked.push([step, part]);
  }
  if (picked.length === 0) return undefined;
  if (parent.L !== undefined) return { L: picked.sort(([a], [b]) => Number(a) - Number(b)).map(([, part]) => part) };
  const map: Record<string, AttributeValue> = {};
  for (const [name, part] of picked) setAttribute(map, String(name), part);
  return { M: map };
}
