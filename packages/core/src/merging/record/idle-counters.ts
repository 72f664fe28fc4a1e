/**
 * An unchanged counter has no entry, so it inherits the entry above it. When a record is too large and is trimmed,
 * later writes are folded into that entry. A merge would then suspect them of having changed the counter, and could not
 * compute its sum. So before trimming, the writer gives the counter its own entry. Here the write A1 has created a
 * value with the counter `/stock`, and B1 has changed `/note`:
 *
 *     before trimming           ""  marks A1        /note  marks B1
 *     trimmed, without this     ""  marks A1, B1                          B1 may have changed /stock
 *     trimmed, with this        ""  marks A1, B1    /stock  marks A1
 */
import { stepTo, takeApart } from "../values/shapes.js";
import { Cursor, isCountable, entryFrom } from "./cursor.js";
import { OWN } from "./marks.js";
import { leafOf, type ChangeNode } from "./record.js";
import type { Trail } from "./trail.js";

/**
 * Trimming a change record folds entries into their parents, so a counter that only inherits its parent's entry would
 * seem changed by other paths' writes. Counters therefore get entries of their own first. This is the most counters in
 * one value that get one, because entries for thousands of counters would be larger than the value.
 */
const COUNTERS_MAX = 64;

/**
 * Gives up to `COUNTERS_MAX` counters in the record of `root` their own entry with a tally, unless they have one, or
 * the write that is being recorded has set them. Returns whether an entry was added.
 *
 * This is done before the record is trimmed, which folds the entries of other paths into their parents. A counter that
 * inherited such a parent's entry would seem changed by those writes, and a merge could no longer compute its sum.
 */
export function addIdleCounters(trail: Trail, root: Cursor): boolean {
  let left = COUNTERS_MAX;
  const visit = (here: Trail, at: Cursor): ChangeNode | undefined => {
    const { node, value } = at;
    const { rules } = here;
    if (rules.rule === "sum" && isCountable(value)) {
      left--;
      // This counter needs no new entry if it has a tally already. It cannot get one if the write that is being
      // recorded has set it: the tally would have to name that write's dot, which is not assigned yet.
      if (node?.entry?.tally !== undefined || at.entry.marks === OWN) return node;
      return leafOf({ ...(node?.entry ?? entryFrom(at.above)), tally: at.tally });
    }
    const { shape, parts: [parts = []] = [] } = takeApart([value], rules.rule) ?? {};
    if (shape === undefined || shape === "[]" || at.shaped(shape) !== at) return node;
    let children: Map<string, ChangeNode> | undefined;
    const above = at.forParts;
    for (const [key, part] of parts) {
      if (left === 0) break;
      const below = here.below(stepTo(shape, key, part));
      if (!below.rules.has("sum")) continue;
      const old = node?.children?.get(below.token);
      const child = visit(below, new Cursor(part, old, above));
      if (child !== old) (children ??= new Map(node?.children)).set(below.token, child as ChangeNode);
    }
    return children === undefined ? node : { entry: node?.entry, shape, children };
  };
  const added = visit(trail, root);
  Object.assign(root.node as ChangeNode, added);
  return added !== root.node;
}
