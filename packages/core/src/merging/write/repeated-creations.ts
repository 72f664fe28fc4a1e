/**
 * A save after a read that found nothing has no name, unless its program gives it one. If the key already has exactly
 * its value, it may be a resend, or another user's equal save. Either guess would lose or double a change, so the two
 * become a conflict (I2651, decision 109).
 *
 *     initial    { "credit": 100, "lines": [] }         with the rule `sum` for /credit
 *     stored     { "credit": 70, "lines": ["beer"] }
 *     saved      { "credit": 70, "lines": ["beer"] }
 *     read       { "credit": 70, "lines": ["beer"] }    with a conflict at "" between the two
 */
import type { Stamp } from "../../base/hlc.js";
import type { TextCodec } from "../../base/bytes.js";
import { carriedEntry, OWN_SETTER } from "../record/carried.js";
import { contentOf, recordOf } from "../record/contents.js";
import { encodedWhole } from "../record/fitting.js";
import { OWN, OWN_STAMP } from "../record/marks.js";
import { eachEntry, leafOf } from "../record/record.js";
import type { MergeVersion } from "../types.js";
import { sameJson, type Json } from "../values/json.js";

/**
 * The change record that puts such a save in conflict with the key's `versions`. Undefined if none of them has its
 * value, or if it makes no difference whether that value was saved once or twice.
 */
export function recordOfRepeat(
  versions: readonly MergeVersion[],
  written: Pick<MergeVersion, "value" | "contentType">,
  text: TextCodec,
): Uint8Array | undefined {
  const valueOf = (version: typeof written): Json | undefined => {
    const content = contentOf(version, text);
    return content.kind === "json" ? content.value : undefined;
  };
  const adding = versions.filter((each) => each.deleted !== true && hasAdditions(each, text));
  const value = adding.length === 0 ? undefined : valueOf(written);
  if (value === undefined || !adding.some((each) => sameJson(valueOf(each), value))) return undefined;
  const own = { value, versions: [], stamp: OWN_STAMP as Stamp, marks: OWN, origin: OWN, setter: OWN_SETTER };
  const candidate = { ...own, isComputed: true, provenance: undefined, group: undefined, parts: undefined };
  const conflict = { path: "", steps: [], kind: "conflict", ancestor: undefined, candidates: [candidate] } as const;
  const root = leafOf(carriedEntry(candidate, value, conflict));
  return encodedWhole(root, { newest: 0, valueBytes: written.value.length, text });
}

/** Whether the version has changed a counter, or has added an element to a list without ids. */
function hasAdditions(version: MergeVersion, text: TextCodec): boolean {
  let isFound = false;
  eachEntry(recordOf(version, text), ({ tally, provenance }) => {
    isFound ||= (tally?.totals.length ?? 0) > 0 || provenance?.runs.some(({ source }) => source > 0) === true;
  });
  return isFound;
}
