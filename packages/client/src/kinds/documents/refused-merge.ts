/**
 * If a schema rejects the merged value of a document, a read shows one valid version instead. This file decides what a
 * put after such a read replaces (I633).
 */
import { isJsonObject, memberOf, parseJson, sameJson, type Json } from "@kvorum/core/client";
import { strictText } from "../../values/codecs/utf8.js";
import type { ReadResult } from "../../base/results/read-result.js";
import { shownBy, type View } from "./view.js";

/**
 * Decides what a put of `written` replaces after a read that showed only one version (`view`), because the schema
 * rejects the merged value. Returns the dot of that version if the put should replace only it, so that the changes in
 * its siblings, which `written` lacks, are not lost. Returns undefined if the put replaces all versions that were read.
 * That is the case after an ordinary read, and also if `written` changes a part that the other versions have changed
 * too, because the caller has then merged them by hand.
 */
export function editedAlone(read: ReadResult, view: View | undefined, written: Uint8Array): string | undefined {
  if (view?.only === undefined) return undefined;
  const [shown, next] = [view.bytes, written].map((bytes) => parseJson(strictText.decode(bytes)));
  return shown?.ok && next?.ok && !overlaps(shown.value, next.value, shownBy(read)?.value) ? view.only : undefined;
}

/**
 * Whether some part of `shown`, the one sibling that a read has returned, is changed both by the caller's edit of it
 * (`next`) and by the merge of all siblings (`merged`). If so, the caller is taken to have merged the siblings by hand.
 */
function overlaps(shown: Json | undefined, next: Json | undefined, merged: Json | undefined): boolean {
  if (sameJson(shown, next) || sameJson(shown, merged)) return false;
  if (!isJsonObject(shown) || !isJsonObject(next) || !isJsonObject(merged)) return true;
  const names = [...Object.keys(shown), ...Object.keys(next)];
  return names.some((name) => overlaps(memberOf(shown, name), memberOf(next, name), memberOf(merged, name)));
}
