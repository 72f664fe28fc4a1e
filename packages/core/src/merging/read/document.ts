/** A key's versions as a document: one JSON value, which has the newest candidate at each question (decision 84). */
import { racedAmong } from "../../versions/reading/conflict.js";
import type { Json } from "../values/json.js";
import { mergeVersions } from "./merge.js";
import type { MergeRules } from "../values/rules.js";
import { siteField } from "./settings.js";
import type { Candidate, Held, MergeOptions, MergeVersion, OpenPath } from "../types.js";
import { contentOf } from "../record/contents.js";

export interface ShownDocument {
  readonly value: Json;
  /** Laid out like the newest version. */
  readonly bytes: Uint8Array;
  readonly contentType: string;
  readonly questions: readonly OpenPath[];
}

type Options = Omit<MergeOptions, "decide">;

/**
 * Undefined if no version has a JSON value. Other values take no part, and stay beside the document as siblings. A tombstone that
 * has raced a change is the first candidate of a question at "" (I920).
 */
export function showDocument(
  versions: readonly MergeVersion[],
  rules: MergeRules,
  options: Options,
): ShownDocument | undefined {
  const shown = showValues(versions, rules, options);
  const deletes = racedAmong(versions);
  if (shown === undefined || deletes.length === 0) return shown;
  // Paths name questions. So one about the order of the whole list waits until the delete is decided.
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

/** As {@link showDocument}, without the question of a delete. */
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
  // As tombstones they keep their places, by which candidates name their versions.
  const onlyJson = versions.map((each) => (contentOf(each, text).kind === "json" ? each : { ...each, deleted: true }));
  return showValues(onlyJson, rules, options);
}

/** It has the time and the writer of the newest of `writes`. */
function candidateOf(value: Json | undefined, versions: number[], writes: readonly MergeVersion[]): Candidate {
  const { stamp, origin, sites, dot } = writes.reduce((newest, each) => (each.stamp > newest.stamp ? each : newest));
  return { value, versions, stamp, ...siteField(sites?.[dot.actor.instance]), ...writerField(origin?.writer) };
}

/** To be spread: a candidate without a known writer has no such field. */
export function writerField(writer: string | undefined): { readonly writer: string } | undefined {
  return writer === undefined ? undefined : { writer };
}
