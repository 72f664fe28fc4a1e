/** A key's versions as a document: one JSON value, which has the newest candidate at each question (decision 84). */
import type { Json } from "./json.js";
import { mergeVersions } from "./merge.js";
import type { MergeRules } from "./rules.js";
import type { Held, MergeOptions, MergeVersion, OpenPath } from "./types.js";
import { contentOf } from "./values.js";

export interface ShownDocument {
  readonly value: Json;
  /** Laid out like the newest version. */
  readonly bytes: Uint8Array;
  readonly contentType: string;
  readonly questions: readonly OpenPath[];
}

/** Undefined if no version has a JSON value. Other values take no part, and stay beside the document as siblings. */
export function showDocument(
  versions: readonly MergeVersion[],
  rules: MergeRules,
  { text, keyedHash, mergeText }: Omit<MergeOptions, "decide">,
): ShownDocument | undefined {
  if (versions.every(({ deleted }) => deleted === true)) return undefined;
  const questions: OpenPath[] = [];
  const decide = (open: OpenPath): Held | undefined => (questions.push(open), open.candidates.at(-1));
  const options = { text, keyedHash, mergeText, decide };
  const { kind, value, bytes, contentType } = mergeVersions(versions, rules, options);
  if (kind === "json") return { value: value as Json, bytes: bytes as Uint8Array, contentType, questions };
  // As tombstones they keep their places, by which candidates name their versions.
  const onlyJson = versions.map((each) => (contentOf(each, text).kind === "json" ? each : { ...each, deleted: true }));
  return showDocument(onlyJson, rules, options);
}
