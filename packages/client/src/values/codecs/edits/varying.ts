/**
 * Finds the defaults that a schema generates anew on each read, such as an ID or the current time. An edit must store
 * them, or they would keep changing (I1191).
 */
import { Recent } from "../../../base/recent.js";
import type { Default, Show } from "./defaults.js";
import type { Steps } from "./steps.js";
import { isObject, printOf, same, valueAt } from "./trees.js";

/**
 * The most times that a schema is run to find out whether a field's default differs between runs, when that default is
 * first seen. A default that picks one of two values at random is then mistaken for a constant with a probability of
 * only 1 in 65,536.
 */
const FIRST_RUNS = 16;
const NAMES_MAX = 1000;
/**
 * A schema's default that is a number from this size up to the largest safe integer is assumed to be the current time,
 * as from `Date.now()`. In seconds since the epoch, this size is the year 2001. A write stores such a default, because
 * it would otherwise be different on each read. A constant default that is so large is stored too, which does no harm.
 */
const TIME_MIN = 1e9;

/**
 * Caches which defaults of each schema change from read to read, by field name. It is true if the field's default has
 * differed between runs of the schema, or if its value looks like a date or a timestamp. Such a field is not tested
 * again. One that is cached as false is tested with a single run of the schema, instead of up to `FIRST_RUNS`.
 */
const known = new WeakMap<object, Recent<boolean>>();

/**
 * Returns those of `defaults` that differ between runs of the schema, which it runs again to find out. `defaults` are
 * what one run has added to `stored`. Defaults that look like a time count too, and so do all defaults with the same
 * field name as one that varies. A write must store all these, or they would change on each read.
 */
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

/**
 * Whether a default value looks like a date or a time, or contains one. Running the schema again would not reveal that
 * such a default changes, because runs in quick succession may get the same time.
 */
function hasTime(value: unknown): boolean {
  if (typeof value === "number") return value >= TIME_MIN && value < Number.MAX_SAFE_INTEGER;
  if (typeof value === "string") return /\d{4}-\d\d-\d\d|\d\d?[./]\d\d?[./]\d{4}|\d:\d\d:\d\d|^\d{10,13}$/.test(value);
  return value instanceof Date || (isObject(value) && Object.values(value).some(hasTime));
}

const DAY_MS = 86_400_000;

/**
 * Whether a default is probably computed from the current time, such as a creation time or an expiry. This is stricter
 * than `hasTime`, because a write may be refused for it.
 */
export function isNearNow(value: unknown): boolean {
  const text = typeof value === "number" ? "" : printOf(value).replaceAll('"', "");
  const times = typeof value === "number" ? [value, value * 1000] : [Date.parse(text)];
  return times.some((ms) => ms > Date.now() - 2 * DAY_MS && ms < Date.now() + 400 * DAY_MS);
}
