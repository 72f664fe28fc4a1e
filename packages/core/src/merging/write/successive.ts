/**
 * A user may open a form, and submit it twice without reloading. Both puts (*saves*) then have the context of the same
 * read, so they look concurrent, like the edits of two users. This file guesses from the values which of the two has
 * happened. If it is one form, the later save should replace the earlier (I629).
 *
 * ```
 * read             earlier save     later save
 * { n: 10 }        { n: 9 }         { n: 8 }         replaces it, if /n is a counter: 8, and not 7
 * { a: "off" }     { a: "on" }      { a: "off" }     replaces it: the user has undone the change
 * { a: 1, b: 1 }   { a: 2, b: 1 }   { a: 1, b: 2 }   separate edits, which are merged
 * { a: 1 }         { a: 2 }         { a: 3 }         separate edits, which conflict
 * ```
 *
 * In the second row, the later save would be pointless unless it was meant to undo the earlier. In the last row,
 * nothing suggests a single user, so both values are kept.
 */
import { isJsonNumber, sameJson, type Json } from "../values/json.js";
import { RulesAt, takesNewest, type MergeRules, type PathRule } from "../values/rules.js";
import { isTupleChange } from "../sequences/tuples.js";
import { contentsOf, sequenceKind, type Content } from "../sequences/sequence.js";
import { inSameOrder, isKeyed, stepTo, takeApart } from "../values/shapes.js";

/**
 * The value that a read returned, and the values of two successive puts (saves) that both have the context of that
 * read. They may come from one user who has submitted a form twice, or from two users.
 */
export type SavedValues = readonly [read: Json | undefined, earlier: Json | undefined, later: Json | undefined];

/**
 * Two puts (saves) have the context of the same read, and may be one user submitting a form twice. This says how their
 * values differ at one path from the value that was read:
 * - `added`: only the later put has changed it.
 * - `undone`: only the earlier put has changed it.
 * - `continued`: both have changed a counter, or the later put's list or text looks like a further edit of the earlier
 *   put's, for example with the same new line and one more.
 * - `repeated`: both have written the same value.
 * - `advanced`: the later value naturally follows the earlier, as a timestamp does, or wins by the path's rule.
 * - `rivals`: they have written unrelated values.
 */
type Finding = "added" | "undone" | "continued" | "repeated" | "advanced" | "rivals";

/**
 * What two puts, which were both based on the same read, did to one list element or line. `first` is how many copies of
 * it the earlier put has added to the value that was read, and `second` how many the later put has added. A negative
 * number means that copies were removed.
 */
interface Change {
  readonly key: string;
  readonly first: number;
  readonly second: number;
}

/**
 * To tell whether two puts of a text come from one user who is still typing, each new line of one is compared with each
 * new line of the other. At most this many lines of each put are considered.
 */
const LINES_MAX = 100;

/**
 * Two puts have the context of the same read, so they count as concurrent. This tells whether they are rather one user
 * submitting a form twice, so that the later put should replace the earlier. The evidence is that the later put repeats
 * or extends the earlier one's changes, or only undoes them.
 *
 * If the result is false, the puts are merged like any concurrent writes. That is also the result in case of doubt:
 * they may come from two users, and replacing one would lose a change.
 */
export function continuesSave(values: SavedValues, rules: MergeRules): boolean {
  const found = new Set<Finding>();
  compare(values, RulesAt.root(rules), found, new Map());
  if (found.has("undone")) return !found.has("added") && !found.has("rivals");
  // Two puts have the context of the same read, and may come from one user who has submitted a web form twice. Assume
  // so, and let the later put replace the earlier, if it has edited the same counter, list or text further. Also assume
  // so if it repeats a change of the earlier put and contradicts none. Two puts with the same change would merge
  // correctly anyway. But they would remain siblings, and a third submission could replace only one of them.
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
 * Two puts of a list or a text have the context of the same `read`. This tells whether the later is a further edit by
 * the same user, and should replace the earlier. That is assumed if they share a change, and the changes of one put,
 * the earlier or the later, include all those of the other. If each has changes of its own, they may come from two
 * users.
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
  // The later of two puts with the same context may replace the earlier only if both come from one user. A change that
  // both have made suggests that, because a form that is submitted again still has its earlier changes. But if they
  // have only removed the same item, and either has also inserted something, that is no evidence: one user may have
  // replaced the item that another has removed.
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

/**
 * Whether the value looks like a timestamp. A field such as `updatedAt` differs even if one user submits a form twice,
 * so such a difference must not count as a sign that two puts come from different users.
 */
function isTime(value: Json | undefined): boolean {
  return typeof value === "number" ? value > 1e9 : /^\d{4}-\d\d-\d\d[T ]\d/.test(value as string);
}
