/** A put whose caller was shown one version, because the schema refuses the merge (SPEC, I633). */
import { isJsonObject, memberOf, parseJson, sameJson, type Json } from "@kvorum/core/client";
import { strictText } from "../codecs/utf8.js";
import type { ReadResult } from "../results/read-result.js";
import { shownBy, type View } from "./view.js";

/**
 * The dot of the version that the put edits, while the others stay. Undefined if it replaces all: a value that has a new
 * part where the merge has the changes of other versions is the caller's own merge.
 */
export function editedAlone(read: ReadResult, view: View | undefined, written: Uint8Array): string | undefined {
  if (view?.only === undefined) return undefined;
  const [shown, next] = [view.bytes, written].map((bytes) => parseJson(strictText.decode(bytes)));
  return shown?.ok && next?.ok && !overlaps(shown.value, next.value, shownBy(read)?.value) ? view.only : undefined;
}

function overlaps(shown: Json | undefined, next: Json | undefined, merged: Json | undefined): boolean {
  if (sameJson(shown, next) || sameJson(shown, merged)) return false;
  if (!isJsonObject(shown) || !isJsonObject(next) || !isJsonObject(merged)) return true;
  const names = [...Object.keys(shown), ...Object.keys(next)];
  return names.some((name) => overlaps(memberOf(shown, name), memberOf(next, name), memberOf(merged, name)));
}
