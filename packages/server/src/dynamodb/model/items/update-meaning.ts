/**
 * Tells an update's assignments from its relative edits, such as increments. An assignment resolves a conflict at its
 * path, whereas an edit is applied to every conflicting value whose type it fits (I928).
 */
import type { PathStep } from "@kvorum/core";
import { type Action, isSamePath, type Path, type Term, type Update } from "../expressions/tree.js";

/**
 * Says which paths of an item an update assigns, and which it edits relative to their old values, as an increment does.
 * The merge of concurrent versions treats these differently. `steps` lead through the item's JSON, and so include the
 * type tags, as in `["a", "M", "b", "N"]`.
 */
export interface UpdateMeaning {
  /**
   * Whether the update replaces or removes the value at this path, or a map that contains it. Replacing or removing an
   * element of a list does not count: that is an edit of the list.
   */
  readonly isAssigned: (steps: readonly PathStep[]) => boolean;
  /**
   * Whether the update adds to the number, or edits the list, at exactly this path, which ends in the type tag "N" or
   * "L".
   */
  readonly isIncremented: (steps: readonly PathStep[]) => boolean;
  readonly hasIncrements: boolean;
}

/**
 * Sorts an update's actions into assignments, which resolve a conflict at their path, and relative edits such as
 * increments, which are applied to each conflicting value whose type they fit. `has` tells whether the item had a path
 * before the update.
 */
export function meaningOf(update: Update, has: (path: Path) => boolean): UpdateMeaning {
  const assigned = new Set<string>();
  const incremented = new Set<string>();
  for (const action of update) {
    const { path } = action;
    // An action on a list's element, or on something inside one, counts as an edit of that list, and never as an
    // assignment. So only the steps before the first list index are kept.
    const index = path.findIndex((step) => typeof step === "number");
    const steps = (index < 0 ? path : path.slice(0, index)).flatMap((name, at) => (at === 0 ? name : ["M", name]));
    const edit = index < 0 ? editOf(action) : IN_LIST;
    // An edit that creates its value from a non-empty default, as in `if_not_exists(n, :ten) + :one`, counts as an
    // assignment. As an increment, a merge would add that default once for each concurrent writer.
    if (edit === undefined || !(edit.startsEmpty || has(path))) assigned.add(JSON.stringify(steps));
    else if (edit.type !== undefined) incremented.add(JSON.stringify([...steps, edit.type]));
  }
  return {
    isAssigned: (steps) => steps.some((_, at) => assigned.has(JSON.stringify(steps.slice(0, at + 1)))),
    isIncremented: (steps) => incremented.has(JSON.stringify(steps)),
    hasIncrements: incremented.size > 0,
  };
}

export const hasIncrement = (update: Update): boolean => update.some((action) => editOf(action)?.type === "N");

interface Edit {
  /**
   * The type of the value that the action changes relative to its old value: a number ("N") or a list ("L"). A merge
   * can combine such changes with concurrent ones only if the write records them as relative. Undefined for a set,
   * whose members are merged however they were written, and for an action that leaves an existing value as it is.
   */
  readonly type?: "N" | "L";
  /**
   * False if the action may create a missing attribute from a default other than zero or the empty list, as in
   * `SET n = if_not_exists(n, :ten) + :one`, and for one that only keeps an existing value, as
   * `SET n = if_not_exists(n, :x)` and `SET n = n` do. On a missing attribute, such an action counts as an assignment,
   * so that a merge does not add the default once for each concurrent writer.
   */
  readonly startsEmpty: boolean;
}

const IN_LIST: Edit = { type: "L", startsEmpty: true };

/**
 * Describes an action that builds on the value at its own path, as `ADD n :x` and `SET l = list_append(l, :x)` do, so
 * that a merge can combine it with concurrent changes of that value. Undefined for any other action, which is an
 * assignment or a removal.
 */
function editOf(action: Action): Edit | undefined {
  if (action.op === "REMOVE") return undefined;
  if (action.op !== "SET") {
    const { N, L } = action.value;
    return L !== undefined ? IN_LIST : N !== undefined ? { type: "N", startsEmpty: true } : { startsEmpty: true };
  }
  const isOwn = (term: Term): boolean =>
    "op" in term ? ownPart(term) !== undefined : "path" in term && isSamePath(term.path, action.path);
  const ownPart = ({ op, left, right }: Extract<Term, { op: string }>): Term | undefined => {
    if (op === "if_not_exists") return isOwn(left) ? left : undefined;
    const isLeft = isOwn(left);
    const isRight = isOwn(right);
    return isLeft === isRight ? undefined : isLeft ? left : op === "-" ? undefined : right;
  };
  const startsEmpty = (term: Term): boolean => {
    if (!("op" in term)) return true;
    if (term.op !== "if_not_exists") return startsEmpty(ownPart(term) as Term);
    return "value" in term.right && (term.right.value.N === "0" || term.right.value.L?.length === 0);
  };
  const { term } = action;
  if (!isOwn(term)) return undefined;
  if (!("op" in term) || term.op === "if_not_exists") return { startsEmpty: false };
  return { type: term.op === "list_append" ? "L" : "N", startsEmpty: startsEmpty(term) };
}
