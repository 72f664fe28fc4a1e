/**
 * The record of a value that a write creates. One entry is enough for it and all its parts, except for those that must merge with
 * a concurrent creation. For `{ "title": "Trip", "sold": 1, "tags": ["a"] }`, with the rule `sum` for `/sold`:
 *
 *     ""      created
 *     /sold   1 was added to 0
 *     /tags   "a" was appended to an empty list
 */
import { assignedTally } from "../record/assignments.js";
import { amountIn } from "../record/cursor.js";
import { OWN, OWN_STAMP, type Marks } from "../record/marks.js";
import { hashOf, withName } from "../record/provenance.js";
import { ABSENT, leafOf, type ChangeNode, type Earlier, type PathEntry, type Tally } from "../record/record.js";
import type { Trail } from "../record/trail.js";
import { provenanceOfAppended } from "../sequences/edits.js";
import { sequenceKind } from "../sequences/sequence.js";
import type { RecordOptions } from "../types.js";
import { canonicalJson, isJsonList, isJsonNumber, isJsonObject, type Json } from "../values/json.js";
import { stepTo, takeApart } from "../values/shapes.js";

export type Counting = Pick<RecordOptions, "receipt" | "isIncremented" | "isBlind" | "hasNoContext" | "changes">;

/** Each later write copies these entries. Further lists of one write get none, so their concurrent creation is a conflict. */
const LISTS_MAX = 32;
/** A longer list with ids is not searched for lists in its elements. */
const ELEMENTS_MAX = 8;

/** `node`: the entry of the creation. Its counters need a place for their receipts. */
export function withCounters(trail: Trail, node: ChangeNode, value: Json | undefined, counting: Counting): ChangeNode {
  const { receipt } = counting;
  const entry = node.entry as PathEntry;
  const tally = assignedBy(trail, counting);
  if (tally !== undefined) return leafOf({ ...entry, tally });
  if (receipt === undefined || !trail.rules.maySum) return node;
  const own = isCounted(trail, counting) ? amountIn(value, trail.rules.rule) : undefined;
  if (own !== undefined) {
    const base = (entry.earlier[0] as Earlier).since;
    return leafOf({ ...entry, earlier: entry.earlier.slice(0, 1), tally: { base, totals: [], own, receipt } });
  }
  const children = new Map<string, ChangeNode>();
  for (const [name, member] of isJsonObject(value) ? Object.entries(value) : []) {
    const below = trail.below(name);
    const child = withCounters(below, node, member, counting);
    if (child !== node) children.set(below.token, child);
  }
  return children.size === 0 ? node : { entry, shape: "{}", children };
}

/** Gives the new lists their provenance, so that those which several writers create at once are joined. `since`: the marks of their absence. */
export function withLists(
  root: Trail,
  created: ChangeNode,
  whole: Json | undefined,
  since: Marks,
  options: Counting,
): ChangeNode {
  const own = created.entry as PathEntry;
  const inherited = { ...own, tally: undefined, earlier: [{ since, kept: ABSENT, at: undefined }] };
  let left = LISTS_MAX;
  const visit = (trail: Trail, node: ChangeNode | undefined, value: Json | undefined): ChangeNode | undefined => {
    const apart = isJsonList(value) && value.length === 0 ? undefined : takeApart([value], trail.rules.rule);
    if (apart === undefined) {
      if (!isJsonList(value) || !isAppended(trail, value, options) || left-- <= 0) return node;
      const provenance = withName(provenanceOfAppended(value, since, nameOf(value, options)), options.receipt);
      return leafOf({ ...(node?.entry ?? inherited), provenance });
    }
    const {
      shape,
      parts: [parts = new Map<string, Json>()],
    } = apart;
    if (shape === "[]" || (shape !== "{}" && parts.size > ELEMENTS_MAX)) return node;
    let children = node?.children;
    for (const [key, part] of parts) {
      if (left <= 0 || !(isJsonList(part) || isJsonObject(part))) continue;
      const below = trail.below(stepTo(shape, key, part));
      const child = visit(below, children?.get(below.token), part);
      if (child !== undefined) (children ??= new Map()).set(below.token, child);
    }
    return children === undefined ? node : { entry: node?.entry, shape, children };
  };
  return visit(root, created, whole) as ChangeNode;
}

/** A table's update says whether it appends. Any other new list counts as appended, unless it may be a tuple of numbers. */
function isAppended(trail: Trail, list: readonly Json[], { isIncremented }: Counting): boolean {
  return (
    sequenceKind(list, trail.rules.rule) !== undefined && (isIncremented?.(trail.steps) ?? !list.some(isJsonNumber))
  );
}

/** Puts of one list count as attempts of one write. So two sites can store the same defaults, and then edit them. */
function nameOf(list: readonly Json[], { hasNoContext, changes }: Counting): number {
  return hasNoContext === true && changes !== "paths" ? hashOf(canonicalJson(list)) : 0;
}

/** The tally of a put that has read nothing, and so sets the counters at and below this path. */
export function assignedBy({ rules }: Trail, { isBlind }: Counting): Tally | undefined {
  return isBlind === true && rules.has("sum") ? assignedTally(OWN, OWN_STAMP) : undefined;
}

export function isCounted(trail: Trail, { isIncremented }: Counting): boolean {
  const { rule } = trail.rules;
  return rule === "sum" || (rule === "count" && isIncremented?.(trail.steps) === true);
}
