/**
 * Two saves with the context of the same read look concurrent. This file tells whether they are rather one form that
 * was saved twice, in which case the later save should replace the earlier (I629).
 *
 *     read             earlier save     later save
 *     { n: 10 }        { n: 9 }         { n: 8 }         replaces it, if /n is a counter: 8, and not 7
 *     { a: "off" }     { a: "on" }      { a: "off" }     replaces it: the user has undone the change
 *     { a: 1, b: 1 }   { a: 2, b: 1 }   { a: 1, b: 2 }   separate edits, which are merged
 *     { a: 1 }         { a: 2 }         { a: 3 }         separate edits, which conflict
 */
import { isJsonNumber, sameJson, type Json } from "../values/json.js";
import { RulesAt, takesNewest, type MergeRules, type PathRule } from "../values/rules.js";
import { isTupleChange } from "../sequences/tuples.js";
import { contentsOf, sequenceKind, type Content } from "../sequences/sequence.js";
import { inSameOrder, isKeyed, stepTo, takeApart } from "../values/shapes.js";

/** The value that was read, and the values of two successive saves that both have the context of that read. */
export type SavedValues = readonly [read: Json | undefined, earlier: Json | undefined, later: Json | undefined];

/**
 * How the two saves differ from the read at one path:
 * - `added`: only the later save has changed it.
 * - `undone`: only the earlier save has changed it.
 * - `continued`: both have changed a counter, or the later save has continued the earlier one's edit of a list or a
 *   text.
 * - `repeated`: both have written the same value.
 * - `advanced`: the later value naturally follows the earlier, as a timestamp does, or wins by the path's rule.
 * - `rivals`: they have written unrelated values.
 */
type Finding = "added" | "undone" | "continued" | "repeated" | "advanced" | "rivals";

/**
 * For one list element or line: how many more copies of it the earlier save (`first`) and the later save (`second`)
 * have than the value that was read. A negative number means that it was removed.
 */
interface Change {
  readonly key: string;
  readonly first: number;
  readonly second: number;
}

/**
 * At most this many changed lines of each save are considered, because each is compared with each of the other save.
 */
const LINES_MAX = 100;

/**
 * Whether the later save should replace the earlier. If not, they are merged like any concurrent writes. That is also
 * the answer in case of doubt: the saves may come from two users, and replacing one would lose a change.
 */
export function continuesSave(values: SavedValues, rules: MergeRules): boolean {
  const found = new Set<Finding>();
  compare(values, RulesAt.root(rules), found, new Map());
  if (found.has("undone")) return !found.has("added") && !found.has("rivals");
  // The later save replaces the earlier if it continues its edit, or if it repeats its changes and contradicts none.
  // Two saves with the same change would also merge correctly. But they would remain siblings, and a third save could
  // then replace only one of them.
  return found.has("continued") || (found.has("repeated") && !found.has("rivals"));
}

function compare(values: SavedValues, rules: RulesAt, found: Set<Finding>, unequal: Map<Json, Json>): void {
  const [read, earlier, later] = values;
  const isEarlierSame = sameJson(read, earlier, unequal);
  const isLaterSame = sameJson(read, later, unequal);
  if (isEarlierSame && isLaterSame) return;
  if (isEarlierSame || isLaterSame) return void found.add(isEarlierSame ? "added" : "undone");
  const { rule } = rules;
  const apart = takeApart(
    read === undefined ? [earlier, later] : [earlier, later, read],
    rule === "union" ? "set" : rule,
  );
  if (apart === undefined) return void found.add(findingIfBothChanged(values, rule));
  const { shape, parts } = apart;
  for (const [key, part] of new Map(parts.flatMap((each) => [...each]))) {
    const [first, second, old] = parts.map((each) => each.get(key));
    compare([old, first, second], rules.below(stepTo(shape, key, part)), found, unequal);
  }
  const [first = [], second = [], old = []] = isKeyed(shape) ? parts.map((each) => [...each.keys()]) : [];
  if (!inSameOrder(first, second))
    found.add(inSameOrder(old, first) ? "added" : inSameOrder(old, second) ? "undone" : "rivals");
}

function findingIfBothChanged([read, earlier, later]: SavedValues, rule: PathRule | undefined): Finding {
  if (rule === "sum" && isJsonNumber(earlier) && isJsonNumber(later)) return "continued";
  if (sameJson(earlier, later)) return "repeated";
  const kind = sequenceKind(later, rule);
  if (kind !== undefined && kind === sequenceKind(earlier, rule)) {
    const old = contentsOf(read);
    const first = contentsOf(earlier);
    const second = contentsOf(later);
    return !isTupleChange(first, second) && continuesSequence(old, first, second, kind === "text")
      ? "continued"
      : "rivals";
  }
  const isGreater =
    typeof later !== "object" && typeof earlier === typeof later && (earlier as number) < (later as number);
  return takesNewest(rule) || (isGreater && (rule === "max" || isTime(later))) ? "advanced" : "rivals";
}

/**
 * Two saves of a list or a text were made with the context of the same `read`. This tells whether the later is a
 * further edit by the same user, and should replace the earlier. It is if they share a change, and only one of them has
 * further changes.
 *
 * For a text it is also enough that both have the same new line, or that a new line of one is a new line of the other
 * with more characters. A merge would otherwise keep both states of a line that is being typed.
 */
function continuesSequence(read: Content[], earlier: Content[], later: Content[], isText: boolean): boolean {
  const counts = new Map<string, [number, number, number]>();
  for (const [at, contents] of [read, earlier, later].entries()) {
    for (const { key } of contents) {
      if (!counts.has(key)) counts.set(key, [0, 0, 0]);
      (counts.get(key) as number[])[at]!++;
    }
  }
  const changes = [...counts].map(([key, [old, first, second]]) => ({ key, first: first - old, second: second - old }));
  const shared = changes.filter(({ first, second }) => first * second > 0);
  const undone = changes.filter(({ first, second }) => first * (first - second) > 0);
  const added = changes.filter(({ first, second }) => second * (second - first) > 0);
  const isNew = ({ first, second }: Change): boolean => first + second > 0;
  // A change that both saves have made suggests that they come from one user. But if they have only removed the same
  // item, and either has also inserted something, that is no evidence: one user may have replaced the item that another
  // has removed.
  const isShared = shared.some(isNew) || (shared.length > 0 && ![...undone, ...added].some(isNew));
  if (isShared && (undone.length === 0) !== (added.length === 0)) return true;
  if (!isText) return false;
  const written = (all: Change[]): string[] =>
    all.flatMap((each) => (isNew(each) && /\p{L}/u.test(each.key) ? each.key : [])).slice(0, LINES_MAX);
  const lines = written(added);
  return written(shared).length > 0 || written(undone).some((one) => lines.some((other) => isTypedOn(one, other)));
}

/** Whether the longer line is the shorter with an insertion at one place. */
function isTypedOn(one: string, other: string): boolean {
  const [short, long] = one.length < other.length ? [one, other] : [other, one];
  let same = 0;
  while (same < short.length && short[same] === long[same]) same++;
  return same > 0 && long.endsWith(short.slice(same));
}

/** Whether the value looks like a timestamp. A field such as `updatedAt` differs between any two saves. */
function isTime(value: Json | undefined): boolean {
  return typeof value === "number" ? value > 1e9 : /^\d{4}-\d\d-\d\d[T ]\d/.test(value as string);
}
