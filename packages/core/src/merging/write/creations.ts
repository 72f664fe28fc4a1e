/**
 * Makes the change record for a value that a write creates. One entry is enough for the value and all its parts, except
 * for counters and lists without ids. These get entries of their own, so that a merge can add them up or join them if
 * another writer creates the same value concurrently. For `{ "title": "Trip", "sold": 1, "tags": ["a"] }`, with the
 * rule `sum` for `/sold`:
 *
 * ```
 * ""      created
 * /sold   1 was added to 0
 * /tags   "a" was appended to an empty list
 * ```
 */
import { assignedTally } from "../record/assignments.js";
import { amountIn } from "../record/cursor.js";
import { OWN, OWN_STAMP, type Marks } from "../record/marks.js";
import { withName } from "../record/provenance.js";
import { ABSENT, leafOf, type ChangeNode, type Earlier, type PathEntry, type Tally } from "../record/record.js";
import type { Trail } from "../record/trail.js";
import { provenanceOfAppended } from "../sequences/edits.js";
import { sequenceKind } from "../sequences/sequence.js";
import type { RecordOptions } from "../types.js";
import { isJsonList, isJsonNumber, isJsonObject, type Json } from "../values/json.js";
import { stepTo, takeApart } from "../values/shapes.js";

export type Counting = Pick<RecordOptions, "receipt" | "writeId" | "isIncremented" | "isBlind">;

/**
 * The most lists that get a provenance when one write creates them. With a provenance, a new list can be merged with a
 * list that another writer has concurrently created at the same path. The number is limited because each later write
 * has to copy those provenances. For any further list, a concurrent creation is a conflict.
 */
const LISTS_MAX = 32;
/**
 * A write that creates a list without ids gives it a provenance, so that it can be merged with a concurrent creation.
 * Such lists may also be nested in the elements of a new list with ids. They get a provenance only if that outer list
 * has at most this many elements, so that a long list does not add one to the change record for each element. For a
 * nested list without a provenance, a concurrent creation with other elements is a conflict.
 */
const ELEMENTS_MAX = 8;

/**
 * Adds tallies for the counters in a newly created `value` to `node`, the value's node in the change record. `value`
 * may be a counter itself, or an object that contains counters.
 *
 * Normally each counter gets its own tally, which records an increment from 0. The increment has a receipt, so that it
 * counts only once if the write is retried.
 *
 * A put without a read is different. Its writer did not know the old numbers, so it overwrites the counters and does
 * not add to them. One tally on `node` then says so for all counters in `value`. That tally has no running totals, only
 * the put's dot (`assigned`).
 */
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

/**
 * Gives identities to the elements of the lists in a newly created value, as if they had been appended to empty lists.
 * If several writers create the same list concurrently, a merge then joins their elements. `since` names the writes
 * after which the value was absent.
 */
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
      const provenance = withName(provenanceOfAppended(value, since), options);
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

/**
 * Whether a newly created list is recorded as an append to an empty list, so that a merge concatenates it with a
 * concurrently created one. A DynamoDB update says explicitly whether it appends. Any other list counts as appended,
 * unless it contains numbers. It may then be a tuple, such as a point, and `[1, 2]` and `[3, 4]` must not merge to `[1,
 * 2, 3, 4]`.
 */
function isAppended(trail: Trail, list: readonly Json[], { isIncremented }: Counting): boolean {
  return (
    sequenceKind(list, trail.rules.rule) !== undefined && (isIncremented?.(trail.steps) ?? !list.some(isJsonNumber))
  );
}

/**
 * A put without a read overwrites counters, instead of adding to them. For such a write, this returns a tally which
 * says so, if the bucket's rules allow for counters at or below this path. Otherwise it returns undefined.
 */
export function assignedBy({ rules }: Trail, { isBlind }: Counting): Tally | undefined {
  return isBlind === true && rules.has("sum") ? assignedTally(OWN, OWN_STAMP) : undefined;
}

export function isCounted(trail: Trail, { isIncremented }: Counting): boolean {
  const { rule } = trail.rules;
  return rule === "sum" || (rule === "count" && isIncremented?.(trail.steps) === true);
}
