/** Finds the defaults that a schema draws anew at each read, such as an id or a time. An edit must store them (SPEC, I1191). */
import { Recent } from "../../transports/recent.js";
import type { Default, Show } from "./defaults.js";
import type { Steps } from "./steps.js";
import { isObject, same, valueAt } from "./trees.js";

/** A default that picks one of two values gives the same one so many times once in 65,536 processes. */
const FIRST_RUNS = 16;
const NAMES_MAX = 1000;
/** The year 2001 in seconds. A constant that is so large is stored too, which does no harm. */
const TIME_MIN = 1e9;

/** For each schema, whether a default with this name has ever varied. */
const known = new WeakMap<object, Recent<boolean>>();

/** `defaults`: what one run of `schema` has added to `stored`. Further runs tell which of them vary. */
export function* varyingAmong(
  defaults: readonly Default[],
  stored: unknown,
  { schema, show }: { readonly schema: object; readonly show: Show },
): Steps<Default[]> {
  const names = known.get(schema) ?? new Recent<boolean>(NAMES_MAX);
  known.set(schema, names);
  const nameOf = ({ at }: Default): string => String(at.at(-1));
  const varying = new Set<string>();
  for (const each of defaults) if (names.get(nameOf(each)) === true || hasTime(each.value)) varying.add(nameOf(each));
  for (let runs = 0; runs < FIRST_RUNS; runs++) {
    const open = defaults.filter((each) => !varying.has(nameOf(each)));
    if (!open.some((each) => runs === 0 || names.get(nameOf(each)) === undefined)) break;
    const again = yield* show(stored);
    for (const each of open)
      if (again !== undefined && !same(valueAt(again, each.shownAt), each.value)) varying.add(nameOf(each));
  }
  for (const each of defaults) names.set(nameOf(each), varying.has(nameOf(each)));
  return defaults.filter((each) => varying.has(nameOf(each)));
}

/** A clock gives the same value to runs that follow each other at once, so a time is recognized by its form. */
function hasTime(value: unknown): boolean {
  if (typeof value === "number") return value >= TIME_MIN && value < Number.MAX_SAFE_INTEGER;
  if (typeof value === "string") return /\d{4}-\d\d-\d\d|\d\d?[./]\d\d?[./]\d{4}|\d:\d\d:\d\d|^\d{10,13}$/.test(value);
  return value instanceof Date || (isObject(value) && Object.values(value).some(hasTime));
}
