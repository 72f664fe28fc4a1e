/** What programs read of a key with several versions, and whether it waits for a decision. */
import { mergeText } from "@kvorum/client/internal";
import { mergeVersions, showDocument, type Hashing, type MergeRules, type Sibling } from "@kvorum/core";
import { merged } from "../dynamodb/model/items/merging.js";

export interface ShownValue {
  /** Undefined if programs must choose among the versions, or if a delete hides the item of a table. */
  readonly value: Uint8Array | undefined;
  readonly contentType: string;
  readonly isDocument: boolean;
  /** A choice among whole versions counts as one, and so does a delete that has raced a change. */
  readonly questions: number;
}

export interface ReadVersions {
  /** Those of a `ConflictStory`: at least one has a value. */
  readonly versions: readonly Sibling[];
  readonly rules: MergeRules;
  readonly isItem: boolean;
}

export function readingOf({ versions, rules, isItem }: ReadVersions, { text, keyedHash }: Hashing): ShownValue {
  const options = { text, keyedHash, mergeText };
  const { kind, open, bytes, contentType } = mergeVersions(versions, rules, options);
  // A delete is one more candidate of a question about the whole value.
  const hasDelete = versions.some(({ deleted }) => deleted);
  const questions = hasDelete ? 1 + open.filter(({ path }) => path !== "").length : open.length;
  if (isItem) return { value: merged(options, versions).bytes, contentType, isDocument: false, questions };
  const shown = bytes === undefined ? showDocument(versions, rules, options) : undefined;
  if (shown === undefined) return { value: bytes, contentType, isDocument: kind === "json", questions };
  return { value: shown.bytes, contentType: shown.contentType, isDocument: true, questions };
}
