/**
 * A counter that nobody has changed has no entry, and goes by the one above it. A full record widens that entry, as if
 * later writes might have changed the counter, and a merge could then add nothing up. So it gets its own entry first.
 */
import { stepTo, takeApart } from "../shapes.js";
import { Cursor, isCountable } from "./cursor.js";
import { entryFrom } from "./joining.js";
import { OWN } from "./marks.js";
import { leafOf, type ChangeNode } from "./record.js";
import type { Trail } from "./trail.js";

/** Entries for thousands of idle counters would outgrow their value. */
const COUNTERS_MAX = 64;

/** The record of `root`, in which the first counters have entries. */
export function withIdleCounters(trail: Trail, root: Cursor): ChangeNode | undefined {
  let left = COUNTERS_MAX;
  const visit = (here: Trail, at: Cursor): ChangeNode | undefined => {
    const { node, value } = at;
    const { rules } = here;
    if (left === 0 || !rules.has("sum")) return node;
    if (rules.rule === "sum" && isCountable(value)) {
      left--;
      // The write that is being recorded has no dot yet, which a tally would need.
      if (node?.entry?.tally !== undefined || at.entry.marks === OWN) return node;
      return leafOf({ ...(node?.entry ?? entryFrom(at.above)), tally: at.tally });
    }
    const { shape, parts: [parts = []] = [] } = takeApart([value], rules.rule) ?? {};
    if (shape === undefined || shape === "[]" || at.shaped(shape) !== at) return node;
    const children = new Map(node?.children);
    const above = at.forParts;
    for (const [key, part] of parts) {
      const below = here.below(stepTo(shape, key, part));
      const child = below.rules.has("sum") && visit(below, new Cursor(part, children.get(below.token), above));
      if (child) children.set(below.token, child);
    }
    return children.size === 0 ? node : { entry: node?.entry, shape, children };
  };
  return visit(trail, root);
}
