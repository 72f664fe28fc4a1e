/** Tells a user how a query runs (`explain`), and which index would serve it better. */
import { fail, type Outcome } from "../base/failure.js";
import { sharedLimits } from "../base/limits.js";
import { isJsonObject, type Json, type JsonObject } from "../merging/values/json.js";
import { namesOfPointer, pointerOf } from "../merging/values/paths.js";
import { arePoints, WORDS } from "./constraints.js";
import { conjunctsOf, filterOf, type Filter } from "./filter.js";
import { shapeOf, type IndexSetting } from "./index-keys.js";
import { EACH, type Names } from "./paths.js";
import { columnsOf, compareMerits, isFixed, type Access, type Plan, type Planner } from "./plan.js";
import type { Order } from "./query.js";

/** The most ranges that `explain` lists. */
const SHOWN_MAX = 100;

/** The indexes to declare for a query: one, or one for each branch of an `$or`. Empty if no index could serve it. */
export function suggestionsFor(planner: Planner, isLocal: boolean): IndexSetting[] {
  const { selection, order } = planner;
  const narrowing = suggestionFor(planner, selection.filter, undefined);
  const [split] = narrowing === undefined ? planner.splits() : [];
  const branches = split?.filters.map((filter) => suggestionFor(planner, filter, undefined)) ?? [];
  const all =
    branches.length > 0 && !branches.includes(undefined) ? branches : [suggestionFor(planner, selection.filter, order)];
  const distinct = new Map(all.flatMap((each) => (each === undefined ? [] : [[JSON.stringify(each), each] as const])));
  return [...distinct.values()].map((index) => (isLocal ? { ...index, local: true } : index));
}

function suggestionFor(planner: Planner, filter: Filter, order: Order | undefined): IndexSetting | undefined {
  const constraints = planner.constraintsOf(filter);
  const starsIn = (pointer: string): number =>
    (namesOfPointer(pointer) as Names).filter((name) => name === EACH).length;
  const pointers = [...constraints.keys()].filter((pointer) => pointer !== WORDS);
  const search = conjunctsOf(filter).find((each) => each.op === "words");
  const element = search === undefined ? pointers.find((pointer) => starsIn(pointer) === 1) : undefined;
  const usable = pointers.filter((pointer) => starsIn(pointer) === 0 || pointer === element);
  const equal = usable.filter((pointer) => arePoints(constraints.get(pointer)));
  const most = sharedLimits.indexPathsMax;
  if (search !== undefined) {
    const words = search.paths.map(pointerOf);
    return equal.length === 0 ? { words } : { paths: equal.slice(0, most), words };
  }
  const isOneWay = order?.fields.every(({ isDescending }) => isDescending === order.isDescending) === true;
  const sorting = (isOneWay ? order.fields : [])
    .map(({ names }) => pointerOf(names))
    .filter((pointer) => !isFixed(constraints.get(pointer)));
  const last =
    sorting.length > 0 && sorting.length <= most ? sorting : usable.filter((each) => !equal.includes(each)).slice(0, 1);
  const paths = [...equal.filter((pointer) => !last.includes(pointer)).slice(0, most - last.length), ...last];
  return paths.length === 0 ? undefined : { paths };
}

/** The failure of a query that no index serves. `why` says what is wrong with running it without one. */
export function needsIndex(why: string, suggestions: readonly IndexSetting[], other: string): Outcome<never> {
  if (suggestions.length === 0)
    return fail("needs-index", `${why}, and none could: add an equality or a range to the filter, or ${other}`);
  const declared = JSON.stringify(Object.fromEntries(suggestions.map((index) => [nameFor(index), index])));
  return fail("needs-index", `${why}: declare the indexes ${declared}, or ${other}`);
}

/** A name such as `byStatusCreated`. */
function nameFor({ paths = [], words }: IndexSetting): string {
  const names = [...paths.join("/").split(/[^A-Za-z0-9]+/), words === undefined ? "" : "word"];
  return `by${names.map((name) => name.charAt(0).toUpperCase() + name.slice(1)).join("")}`.slice(0, 64);
}

/** The result of `explain`. `plan` is undefined if the query reads every item. */
export function explanationOf(
  planner: Planner,
  plan: Plan | undefined,
  { where, isLocal, sortsInMemory }: { where: Json | undefined; isLocal: boolean; sortsInMemory: boolean },
): JsonObject {
  const accesses = plan?.accesses ?? [];
  const [suggested] = suggestionsFor(planner, isLocal).filter((index) => isBetter(planner, index, plan));
  return {
    index: accesses[0]?.index.name ?? null,
    ranges: accesses.flatMap(rangesShown).slice(0, SHOWN_MAX),
    filter: restOf(where, plan),
    sortsInMemory,
    suggestedIndex: (suggested as Json | undefined) ?? null,
  };
}

function isBetter(planner: Planner, index: IndexSetting, plan: Plan | undefined): boolean {
  if (plan === undefined || plan.alternatives !== undefined) return plan === undefined;
  const other = planner.best(planner.selection.filter, [{ name: "", shape: shapeOf(index) }], planner.order);
  return other !== undefined && compareMerits(other, plan.accesses[0] as Access) < 0;
}

function rangesShown({ index, equal, next }: Access): Json[] {
  const columns = columnsOf(index.shape);
  const combinations = [...equal, ...(next === undefined ? [] : [next])].reduce<JsonObject[]>(
    (all, spans, at) => all.flatMap((each) => spans.map(({ shown }) => ({ ...each, [columns[at] as string]: shown }))),
    [{}],
  );
  return combinations.map((where) => ({ index: index.name, where }));
}

/** The conditions that the index's ranges do not express, and that each document is therefore read for. */
function restOf(where: Json | undefined, plan: Plan | undefined): Json {
  const [access, other] = plan?.accesses ?? [];
  const used = access === undefined || other !== undefined ? [] : columnsOf(access.index.shape);
  const count = access === undefined ? 0 : access.equal.length + (access.next === undefined ? 0 : 1);
  const isRanged = (filter: Filter): boolean => {
    const [only, second] = filter.op === "element" ? conjunctsOf(filter.of) : [filter];
    const isRange = only !== undefined && /^(?:in|begins|\$.*)$/.test(only.op);
    return isRange && second === undefined && used.slice(0, count).includes((only as { pointer: string }).pointer);
  };
  const isUsed = (part: JsonObject): boolean => {
    const conjuncts = conjunctsOf(filterOf(part));
    return conjuncts.every(isRanged) && conjuncts.filter(({ op }) => op === "element").length < 2;
  };
  const rest = Object.entries(isJsonObject(where) ? where : {}).filter(
    ([name, operand]) => !isUsed({ [name]: operand }),
  );
  return rest.length === 0 ? null : Object.fromEntries(rest);
}
