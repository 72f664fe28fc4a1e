/**
 * A *selection* says which documents a query means: its filter, its search, and the model through which they are read.
 * A bulk change sends it to each item's owner as JSON, to be checked again at the write.
 */
import { sharedLimits } from "../base/limits.js";
import { parseJson, printJson, type Json, type JsonObject } from "../merging/values/json.js";
import { conditionsOf, conjunctsOf, filterOf, type Filter } from "./filter.js";
import { matches } from "./match.js";
import { modelOf, withDefaults, type Model } from "./model.js";
import type { Names } from "./paths.js";
import { QueryProblem } from "./problem.js";
import { termsOf } from "./words.js";

export interface Selection {
  readonly filter: Filter;
  readonly model: Model;
  /** How many times over the filter may read a document. */
  readonly passes: number;
}

export interface SelectionJson {
  readonly where: Json | undefined;
  readonly search: string | undefined;
  /** The paths that `search` looks in. */
  readonly words: readonly Names[] | undefined;
  readonly model: Json | undefined;
}

const NOTHING: Filter = { op: "or", of: [] };
/** Splitting a text into words takes about as long as parsing it this many times. */
const WORD_PASSES = 8;

/** @throws QueryProblem */
export function selectionOf({ where, search, words = [], model: given }: SelectionJson): Selection {
  const conditions = filterOf(where);
  const model = modelOf(given);
  const scans = conditionsOf(conditions).filter((each) => each.op === "in" || each.pointer.includes("/*")).length;
  const passes = 1 + (scans + model.defaults.length + model.unsure.size) / 8;
  if (search === undefined) return { filter: conditions, model, passes };
  const terms = termsOf(search);
  if (terms.length + conditionsOf(conditions).length > sharedLimits.filterConditionsMax)
    throw new QueryProblem(`the search and the filter have more than ${sharedLimits.filterConditionsMax} conditions`);
  // A search of only punctuation has no word that it could find.
  const found: Filter = terms.length === 0 ? NOTHING : { op: "words", paths: words, terms };
  return { filter: { op: "and", of: [conditions, found] }, model, passes: passes + WORD_PASSES + terms.length / 8 };
}

/** Whether the selection has no condition. It then also means the values that are not JSON. */
export function selectsAll({ filter }: Selection): boolean {
  return conjunctsOf(filter).length === 0;
}

export function isSelected({ filter, model }: Selection, json: Json): boolean {
  return matches(filter, withDefaults(json, model));
}

export function selectionText(selection: SelectionJson): string {
  return printJson(Object.fromEntries(Object.entries(selection).filter(([, value]) => value !== undefined)));
}

let last: { readonly text: string; readonly selection: Selection } | undefined;

/** Parses a {@link selectionText}. All writes of a bulk change have the same one, so the last result is kept. */
export function selectionIn(text: string): Selection {
  if (last?.text !== text) {
    const { value } = parseJson(text) as { value: JsonObject };
    last = { text, selection: selectionOf(value as unknown as SelectionJson) };
  }
  return last.selection;
}
