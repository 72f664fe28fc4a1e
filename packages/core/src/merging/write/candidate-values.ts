/** Builds whole documents from a merged value, by choosing one conflicting value at each of its conflicts. */
import { joinWholes } from "../read/joining.js";
import { keysOf } from "../read/orders.js";
import { Cursor } from "../record/cursor.js";
import { unionOf } from "../record/marks.js";
import { leafOf, type ChangeNode, type MarkedCandidate, type CarriedConflict } from "../record/record.js";
import { ORDER, type Trail } from "../record/trail.js";
import { sequenceOfElements } from "../sequences/keyed-lists.js";
import { provenanceOf, type Item, type Sequence } from "../sequences/sequence.js";
import { isJsonList, type Json } from "../values/json.js";
import { interleaved, partsIn, putTogether, stepTo, takeApart, type Shape } from "../values/shapes.js";

export type Choice = (question: CarriedConflict) => MarkedCandidate | undefined;

/**
 * Returns the merged value `draft` with different conflicting values in it: at each conflict, the one that `pick`
 * chooses. `node` is the draft's record, which locates the conflicts, so one pass handles them all.
 */
export function withCandidates(
  trail: Trail,
  draft: Json | undefined,
  node: ChangeNode | undefined,
  pick: Choice,
): Json | undefined {
  if (node?.question !== undefined) return (pick(node.question) ?? { value: draft }).value;
  if (node?.open === undefined || node.shape === undefined) return draft;
  const { shape, children } = node;
  const parts = [...(partsIn(draft, shape) ?? [])].flatMap(([key, part]) => {
    const below = trail.below(stepTo(shape, key, part));
    const value = withCandidates(below, part, children?.get(below.token), pick);
    return value === undefined ? [] : [[key, value] as const];
  });
  const order = children?.get(ORDER)?.question;
  const picked = order && pick(order);
  if (picked === undefined) return putTogether(shape, parts);
  // The list's order is in conflict, and `picked` is the sequence of ids to use. An element of the merged list `draft`
  // whose id is not in that sequence stays after the element that precedes it in `draft`.
  const byKey = new Map(parts);
  const keys = interleaved([keysOf(picked.value), [...byKey.keys()]]).filter((key) => byKey.has(key));
  return keys.map((key) => byKey.get(key) as Json);
}

/**
 * Keeps the conflicts inside a list open when a write makes the list's ids ambiguous. For example, the path
 * `/lines/sku=pen/qty` no longer exists once the write adds a second pen. A conflict there must not silently disappear,
 * so it becomes a conflict about `/lines`. Modifies the record of `draft`, and returns it.
 */
export function withConflictsOfLists(trail: Trail, draft: Cursor, written: Json | undefined): ChangeNode | undefined {
  const { value, node, forParts } = draft;
  if (node?.open !== "below" || node.shape === undefined) return node;
  const { shape, children } = node;
  if (isJsonList(value) && isJsonList(written) && takeApart([value, written], trail.rules.rule)?.shape !== shape) {
    const question = questionOfList(trail, draft);
    return question === undefined ? node : { ...leafOf(joinWholes([draft], false)), open: "here", question };
  }
  const next = partsIn(written, shape);
  for (const [key, part] of partsIn(value, shape) ?? []) {
    const below = typeof part === "object" ? trail.below(stepTo(shape, key, part)) : undefined;
    const child =
      below && withConflictsOfLists(below, new Cursor(part, children?.get(below.token), forParts), next?.get(key));
    if (child !== undefined) children?.set((below as Trail).token, child);
  }
  return node;
}

/**
 * For a list whose ids stop being unique: combines the conflicts inside its elements into one conflict about the whole
 * list. The newest conflicting list has the newest value of each inner conflict, the second newest has the second
 * newest of each, and so on. All have their elements in the order that readers are shown, because a list without ids
 * cannot have a conflict about its order. Undefined if no element has a conflict.
 */
function questionOfList(trail: Trail, draft: Cursor): CarriedConflict | undefined {
  const { shape, children } = draft.node as ChangeNode & { readonly shape: Shape };
  const sequence = sequenceOfElements(trail, draft) as Sequence;
  const elements = Array.from(partsIn(draft.value, shape) ?? [], ([key, value], at) => {
    const below = trail.below(stepTo(shape, key, value));
    const node = children?.get(below.token);
    return { below, node, item: sequence.items[at] as Item, questions: questionsIn(node) };
  });
  const questions = elements.flatMap((element) => element.questions);
  const length = questions.reduce((most, { candidates }) => Math.max(most, candidates.length), 0);
  if (length === 0) return undefined;
  const candidates = Array.from({ length }, (_, age): MarkedCandidate => {
    const pick = (each: CarriedConflict): MarkedCandidate =>
      (each.candidates.at(-1 - age) ?? each.candidates.at(-1)) as MarkedCandidate;
    const items = elements.flatMap(({ below, node, item, questions: own }) => {
      const value = withCandidates(below, item.value, node, pick);
      const disputed = unionOf(own.map((each) => pick(each).marks));
      return value === undefined ? [] : { ...item, value, disputed };
    });
    const parts = questions.flatMap((each) => each.candidates.at(-1 - age) ?? []);
    return {
      ...parts.reduce((a, b) => (b.stamp > a.stamp ? b : a)),
      value: items.map(({ value }) => value),
      marks: unionOf(parts.map(({ marks }) => marks)),
      origin: unionOf(parts.map(({ origin }) => origin)),
      provenance: provenanceOf({ ...sequence, items: [...items, ...sequence.items.slice(-1)] }),
      group: sequence,
      parts: undefined,
    };
  });
  const place = { path: trail.pointer, steps: trail.steps };
  return { ...place, kind: "conflict", ancestor: undefined, candidates: candidates.reverse(), totals: [] };
}

function questionsIn(node: ChangeNode | undefined): CarriedConflict[] {
  if (node?.question !== undefined) return [node.question];
  return node?.open === undefined ? [] : [...(node.children?.values() ?? [])].flatMap(questionsIn);
}
