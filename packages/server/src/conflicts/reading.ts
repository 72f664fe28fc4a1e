/**
 * The value that applications get when they read a key with several versions, and how many conflicts it leaves to
 * resolve.
 */
import { mergeText } from "@kvorum/client/internal";
import { mergeVersions, showDocument, type Hashing, type MergeRules, type Sibling } from "@kvorum/core";
import { merged } from "../dynamodb/model/items/merging.js";

export interface ShownValue {
  /**
   * The value that an application's read returns for the key's concurrent versions. Undefined if there is no single
   * one: the application must choose among the versions, or the key is an item of a DynamoDB table whose newest version
   * is a delete.
   */
  readonly value: Uint8Array | undefined;
  readonly contentType: string;
  readonly isDocument: boolean;
  /**
   * The number of unresolved conflicts. A choice among whole versions counts as one, and so does a delete that is
   * concurrent with a change.
   */
  readonly questions: number;
}

export interface ReadVersions {
  /** The key's live values and the deletes that conflict with them, oldest first. At least one is a value. */
  readonly versions: readonly Sibling[];
  readonly rules: MergeRules;
  readonly isItem: boolean;
}

export function readingOf({ versions, rules, isItem }: ReadVersions, { text, keyedHash }: Hashing): ShownValue {
  const options = { text, keyedHash, mergeText };
  const { kind, open, bytes, contentType } = mergeVersions(versions, rules, options);
  // A concurrent delete is a conflict about the whole value (the path ""). If the edits have such a conflict too, the
  // two count as one.
  const hasDelete = versions.some(({ deleted }) => deleted);
  const questions = hasDelete ? 1 + open.filter(({ path }) => path !== "").length : open.length;
  if (isItem) return { value: merged(options, versions).bytes, contentType, isDocument: false, questions };
  const shown = bytes === undefined ? showDocument(versions, rules, options) : undefined;
  if (shown === undefined) return { value: bytes, contentType, isDocument: kind === "json", questions };
  return { value: shown.bytes, contentType: shown.contentType, isDocument: true, questions };
}
