/**
 * If a schema rejects the merged value of a document, a read shows one valid version instead. This file decides what a
 * put after such a read replaces (I633).
 */
import { isJsonObject, memberOf, parseJson, sameJson, type Json } from "@kvorum/core/client";
import { strictText } from "../../values/codecs/utf8.js";
import type { ReadResult } from "../../base/results/read-result.js";
import { shownBy, type View } from "./view.js";

/**
 * If the schema rejects the merge of a document's siblings, a read shows only one of them (`view.only`). This decides
 * which versions are replaced by a put of `written`, the program's edit of that sibling.
 *
 * It returns that sibling's dot if the put should replace only it, so that the changes in the others are not lost. It
 * returns undefined if the put replaces all versions that were read. That is so after an ordinary read, and also if
 * `written` changes a part that the other siblings have changed too, which is taken as a merge by hand.
 */
export function editedAlone(read: ReadResult, view: View | undefined, written: Uint8Array): string | undefined {
  if (view?.only === undefined) return undefined;
  const [shown, next] = [view.bytes, written].map((bytes) => parseJson(strictText.decode(bytes)));
  return shown?.ok && next?.ok && !overlaps(shown.value, next.value, shownBy(read)?.value) ? view.only : undefined;
}

/**
 * Whether a program's edit (`next`) changes a part of the document that the siblings which it was not shown have
 * changed too. `shown` is the one sibling that its read has returned, and `merged` is the merge of all siblings. If so,
 * the program is taken to have merged the siblings by hand, and its put replaces them all.
 */
function overlaps(shown: Json | undefined, next: Json | undefined, merged: Json | undefined): boolean {
  if (sameJson(shown, next) || sameJson(shown, merged)) return false;
  if (!isJsonObject(shown) || !isJsonObject(next) || !isJsonObject(merged)) return true;
  const names = [...Object.keys(shown), ...Object.keys(next)];
  return names.some((name) => overlaps(memberOf(shown, name), memberOf(next, name), memberOf(merged, name)));
}
