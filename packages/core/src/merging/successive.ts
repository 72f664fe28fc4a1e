/** Tells a form that was saved twice from two separate edits of one read (I629). */
import { isJsonNumber, sameJson, type Json } from "./json.js";
import { RulesAt, takesNewest, type MergeRules, type PathRule } from "./rules.js";
import { inSameOrder, isKeyed, stepTo, takeApart } from "./shapes.js";

/** What was read, the earlier save and the later one. */
export type SavedValues = readonly [read: Json | undefined, earlier: Json | undefined, later: Json | undefined];

/**
 * How the saves differ from the read at one path. Only the later one does if it is `added`, and only the earlier one if it
 * is `undone`. Where both do, they have `counted` a sum, `repeated` a value, `advanced` to a newer one, or are `rivals`.
 */
type Finding = "added" | "undone" | "counted" | "repeated" | "advanced" | "rivals";

/**
 * Whether the later save should replace the earlier. Saves that change different paths are separate edits, and rivals
 * make a question. A doubtful pair is left to the merge: it may be from two users, and to replace one would lose a change.
 */
export function continuesSave(values: SavedValues, rules: MergeRules): boolean {
  const found = new Set<Finding>();
  compare(values, RulesAt.root(rules), found, new Map());
  if (found.has("undone")) return !found.has("added") && !found.has("rivals");
  // With a repeated value they would merge well, but a third save could then replace only one of them.
  return found.has("counted") || (found.has("repeated") && !found.has("rivals"));
}

function compare(values: SavedValues, rules: RulesAt, found: Set<Finding>, unequal: Map<Json, Json>): void {
  const [read, earlier, later] = values;
  const [isEarlierSame, isLaterSame] = [sameJson(read, earlier, unequal), sameJson(read, later, unequal)];
  if (isEarlierSame && isLaterSame) return;
  if (isEarlierSame || isLaterSame) return void found.add(isEarlierSame ? "added" : "undone");
  const { rule } = rules;
  const apart = takeApart(
    read === undefined ? [earlier, later] : [earlier, later, read],
    rule === "union" ? "set" : rule,
  );
  if (apart === undefined) return void found.add(ofBoth(earlier, later, rule));
  const { shape, parts } = apart;
  for (const [key, part] of new Map(parts.flatMap((each) => [...each]))) {
    const [first, second, old] = parts.map((each) => each.get(key));
    compare([old, first, second], rules.below(stepTo(shape, key, part)), found, unequal);
  }
  const [first = [], second = [], old = []] = isKeyed(shape) ? parts.map((each) => [...each.keys()]) : [];
  if (!inSameOrder(first, second))
    found.add(inSameOrder(old, first) ? "added" : inSameOrder(old, second) ? "undone" : "rivals");
}

function ofBoth(earlier: Json | undefined, later: Json | undefined, rule: PathRule | undefined): Finding {
  if (rule === "sum" && isJsonNumber(earlier) && isJsonNumber(later)) return "counted";
  if (sameJson(earlier, later)) return "repeated";
  const isGreater =
    typeof later !== "object" && typeof earlier === typeof later && (earlier as number) < (later as number);
  return takesNewest(rule) || (isGreater && (rule === "max" || isTime(later))) ? "advanced" : "rivals";
}

/** Such as `updatedAt`, which differs between any two saves. */
function isTime(value: Json | undefined): boolean {
  return typeof value === "number" ? value > 1e9 : /^\d{4}-\d\d-\d\d[T ]\d/.test(value as string);
}
