/**
 * Shows a key's versions as a document: always one JSON value, with the newest candidate at each conflict (decision
 * 84).
 *
 *     versions    { "price": 3, "name": "nib" } and, written later, { "price": 4, "name": "pen" }
 *     ancestor    { "price": 2, "name": "pen" }
 *     value       { "price": 4, "name": "nib" }
 *     questions   /price, between 3 and 4
 */
import { racedAmong } from "../../versions/reading/conflict.js";
import type { Json } from "../values/json.js";
import { mergeVersions } from "./merge.js";
import type { MergeRules } from "../values/rules.js";
import { siteField } from "./settings.js";
import type { Candidate, Held, MergeOptions, MergeVersion, OpenPath } from "../types.js";
import { contentOf } from "../record/contents.js";

export interface ShownDocument {
  readonly value: Json;
  /** The bytes of `value`, with the indentation and line endings of the newest version. */
  readonly bytes: Uint8Array;
  readonly contentType: string;
  readonly questions: readonly OpenPath[];
}

type Options = Omit<MergeOptions, "decide">;

/**
 * Merges a key's versions into one JSON document, with the newest conflicting value at each conflict. Undefined if no
 * version has a JSON value. Versions of other types are ignored, and remain siblings of the document. A delete that was
 * concurrent with a change becomes the first candidate of a conflict at the path "" (I920).
 */
export function showDocument(
  versions: readonly MergeVersion[],
  rules: MergeRules,
  options: Options,
): ShownDocument | undefined {
  const shown = showValues(versions, rules, options);
  const deletes = racedAmong(versions);
  if (shown === undefined || deletes.length === 0) return shown;
  // A conflict between a delete and the document is reported at the root path "". A conflict is identified by its path,
  // so there can be only one there. If the document is a list whose order is also in conflict, that conflict is hidden
  // until the one with the delete is resolved.
  const whole = shown.questions.find(({ path, order }) => path === "" && order === undefined);
  const places = versions.flatMap(({ deleted }, at) => (deleted === true ? [] : at));
  const values = places.map((at) => versions[at] as MergeVersion);
  const candidates = [
    candidateOf(undefined, [], deletes),
    ...(whole?.candidates ?? [candidateOf(shown.value, places, values)]),
  ];
  const question = { path: "", steps: [], kind: "conflict", ancestor: whole?.ancestor, candidates } as const;
  return { ...shown, questions: [question, ...shown.questions.filter(({ path }) => path !== "")] };
}

/**
 * Like {@link showDocument}, but it ignores tombstones, and so reports no conflict between a delete and a concurrent
 * change.
 */
export function showValues(
  versions: readonly MergeVersion[],
  rules: MergeRules,
  { text, keyedHash, mergeText }: Options,
): ShownDocument | undefined {
  if (versions.every(({ deleted }) => deleted === true)) return undefined;
  const questions: OpenPath[] = [];
  const decide = (open: OpenPath): Held | undefined => (questions.push(open), open.candidates.at(-1));
  const options = { text, keyedHash, mergeText, decide };
  const { kind, value, bytes, contentType } = mergeVersions(versions, rules, options);
  if (kind === "json") return { value: value as Json, bytes: bytes as Uint8Array, contentType, questions };
  // Merge again without the versions that are not JSON. They are marked as deleted and not removed, because candidates
  // refer to versions by index.
  const onlyJson = versions.map((each) => (contentOf(each, text).kind === "json" ? each : { ...each, deleted: true }));
  return showValues(onlyJson, rules, options);
}

/**
 * Creates one value of a conflict about the whole document, such as a delete that was concurrent with an edit. It takes
 * its timestamp, its site and its writer's name from the newest of `writes`.
 */
function candidateOf(value: Json | undefined, versions: number[], writes: readonly MergeVersion[]): Candidate {
  const { stamp, origin, sites, dot } = writes.reduce((newest, each) => (each.stamp > newest.stamp ? each : newest));
  return { value, versions, stamp, ...siteField(sites?.[dot.actor.instance]), ...writerField(origin?.writer) };
}

/** An object to spread into a conflicting value, which adds `writer` only if the writer's name is known. */
export function writerField(writer: string | undefined): { readonly writer: string } | undefined {
  return writer === undefined ? undefined : { writer };
}
