/**
 * Decides whether an update may run again although an earlier attempt of its write may still take effect (I1720). That
 * is safe only if others have since changed every value that the update changes:
 *
 *     read      { "seats": 10, "name": "a" }
 *     written   { "seats": 9,  "name": "a" }
 *     present   { "seats": 9,  "name": "b" }
 *
 * Should the earlier attempt turn up, all of it is then in conflict, so nothing can be applied twice unseen. Merging the
 * retry would give that conflict for certain, whereas a new run of the update gives 8.
 */
import { isJsonList, isJsonObject, sameJson, type Json } from "../values/json.js";
import { asksAbout, type RulesAt } from "../values/rules.js";
import { inSameOrder, stepTo, takeApart, type Parts } from "../values/shapes.js";

type Value = Json | undefined;

export function isOvertaken(read: Value, written: Value, present: Value, rules: RulesAt): boolean {
  return !sameJson(read, written) && !mayMerge(read, written, present, rules);
}

/** Whether some change from `read` to `written` could be merged into `present` without a conflict. */
function mayMerge(read: Value, written: Value, present: Value, rules: RulesAt): boolean {
  if (sameJson(read, written)) return false;
  const apart = takeApart([read, written, present], rules.rule);
  if (apart === undefined) {
    return isJsonList(written) || isJsonObject(written) || !asksAbout(rules.rule) || sameJson(read, present);
  }
  const [before, after, now] = apart.parts as [Parts, Parts, Parts];
  if (apart.shape !== "{}" && !inSameOrder([...before.keys()], [...after.keys()])) return true;
  return [...new Map([...before, ...after])].some(([key, part]) =>
    mayMerge(before.get(key), after.get(key), now.get(key), rules.below(stepTo(apart.shape, key, part))),
  );
}
