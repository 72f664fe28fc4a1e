/**
 * Examines one item for a query: merges its versions as a read would, tests the filter, and extracts what the query
 * needs. The time grows with the document, so it is a computation that can run in a worker process.
 */
import type { TextCodec } from "../base/bytes.js";
import { weightOfVersions } from "../base/computation.js";
import { fail, ok } from "../base/failure.js";
import { setMember } from "../base/members.js";
import type { Computation, Primitives } from "../base/primitives.js";
import { showValues } from "../merging/read/document.js";
import { contentOf } from "../merging/record/contents.js";
import type { MergeVersion } from "../merging/types.js";
import { isAddable } from "../merging/values/decimal.js";
import { isJsonNumber, isJsonObject, memberOf, printJson, type Json, type JsonObject } from "../merging/values/json.js";
import { pointerOf } from "../merging/values/paths.js";
import type { MergeRules } from "../merging/values/rules.js";
import { partsBytes } from "../ordering/index-positions.js";
import { contains, type Span } from "../ordering/span.js";
import type { Filter } from "./filter.js";
import { listedParts, type IndexShape } from "./index-keys.js";
import { matches } from "./match.js";
import { lacksUnsure, withDefaults } from "./model.js";
import { valueAtNames, type Names } from "./paths.js";
import type { Selection } from "./selection.js";
import { compareTexts, identityOf, meaningOf, partOf } from "./values.js";

/** What a query wants to know of each match. */
export interface Wanted {
  readonly sortBy?: readonly Names[] | undefined;
  readonly fields?: readonly Names[] | undefined;
  readonly groupBy?: readonly Names[] | undefined;
  readonly sum?: readonly Names[] | undefined;
}

/** Where a plan has found an item. It may find it in several places, of which only the first counts. */
export interface Finding {
  /** The branches of an `$or` up to the one whose index is being read. */
  readonly alternatives: readonly Filter[] | undefined;
  /** The element or word under which the item was found (`part`), and all that the plan reads (`spans`). */
  readonly entry: { readonly shape: IndexShape; readonly spans: readonly Span[]; readonly part: string } | undefined;
}

export interface Examination extends Finding {
  readonly versions: readonly MergeVersion[];
  readonly rules: MergeRules;
  readonly selection: Selection;
  readonly wanted: Wanted;
}

export interface Examined {
  readonly isMatch: boolean;
  /** The document as JSON, if the client must check it against its model. */
  readonly doubtful?: string | undefined;
  /** Whether the document lacks a value that the model may compute, so that even `isMatch` and `sortKey` are in doubt. */
  readonly isUnsure?: boolean | undefined;
  readonly sortKey?: readonly string[] | undefined;
  readonly fields?: string | undefined;
  /** The values of the group as a JSON list, which is the same for equal values. */
  readonly group?: string | undefined;
  /** The digits of each number to add. */
  readonly summands?: readonly string[] | undefined;
}

const MISS = ok({ isMatch: false });

export const EXAMINE: Computation<Examination, Examined> = {
  name: "query",
  weightOf: ({ versions, selection }) => weightOfVersions(versions) * selection.passes,
  run(examination, primitives) {
    const { versions, rules, selection, wanted } = examination;
    const { filter, model } = selection;
    const stored = documentOf(versions, rules, primitives);
    if (stored === undefined) return MISS;
    const json = withDefaults(stored, model);
    const isMatch = matches(filter, json) && isFirstFinding(examination, json, stored, primitives.text);
    const isUnsure = lacksUnsure(json, model) && matches(filter, json, model.unsure);
    const doubtful = isUnsure || (isMatch && model.migrates) ? printJson(stored) : undefined;
    if (!isMatch) return ok({ isMatch, doubtful, isUnsure });
    const valuesOf = (paths: readonly Names[] | undefined) => paths?.map((names) => valueAtNames(json, names));
    const numbers = valuesOf(wanted.sum)?.map((value) => (isJsonNumber(value) ? meaningOf(value) : 0));
    const tooLong = wanted.sum?.find((_, at) => !isAddable(numbers?.[at] ?? 0));
    if (tooLong !== undefined)
      return fail("bad-value", `a number at ${pointerOf(tooLong)} has too many digits to be added`);
    return ok({
      isMatch,
      doubtful,
      isUnsure,
      sortKey: valuesOf(wanted.sortBy)?.map(partOf),
      fields: wanted.fields && printJson(projectionOf(stored, wanted.fields)),
      group: wanted.groupBy && `[${valuesOf(wanted.groupBy)?.map(identityOf).join()}]`,
      summands: numbers?.map(String),
    });
  },
};

/** The value that a read shows for these versions. Undefined if none of them is JSON. */
export function documentOf(
  versions: readonly MergeVersion[],
  rules: MergeRules,
  primitives: Primitives,
): Json | undefined {
  const [only, other] = versions;
  if (only === undefined || other !== undefined) return showValues(versions, rules, primitives)?.value;
  const content = only.deleted === true ? undefined : contentOf(only, primitives.text);
  return content?.kind === "json" ? content.value : undefined;
}

/** No cursor has to remember the results so far, because the document itself tells where a plan meets it first. */
function isFirstFinding({ alternatives, entry }: Finding, json: Json, stored: Json, text: TextCodec): boolean {
  if (alternatives !== undefined && alternatives.findIndex((each) => matches(each, json)) !== alternatives.length - 1)
    return false;
  if (entry === undefined) return true;
  const isRead = (part: string): boolean => {
    const bytes = partsBytes(text, [part]);
    return entry.spans.some((span) => contains(span, bytes));
  };
  return !listedParts(stored, entry.shape).some((part) => compareTexts(part, entry.part) < 0 && isRead(part));
}

/** The parts of a document at these paths. A path that leads into an array takes the whole array. */
function projectionOf(json: Json, paths: readonly Names[]): Json {
  const projection: JsonObject = {};
  if (!isJsonObject(json)) return projection;
  for (const name of new Set(paths.map(([first]) => first as string))) {
    const member = memberOf(json, name);
    const below = paths.filter(([first]) => first === name).map((names) => names.slice(1));
    const isWhole = below.some(({ length }) => length === 0) || !isJsonObject(member);
    if (member !== undefined) setMember(projection, name, isWhole ? member : projectionOf(member, below));
  }
  return projection;
}
