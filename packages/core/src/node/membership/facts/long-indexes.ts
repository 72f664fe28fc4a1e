/** Converts between the setting `indexes`, with which a node works, and the pieces in which it gossips a long one. */
import { utf8Length } from "../../../base/names.js";
import { isNewer, mergeEntries, NO_ENTRY, type BucketEntry } from "./bucket-entry.js";
import { joinedPieces, piecesOf } from "./setting-pieces.js";

const HEAD = "indexes-text";
/** Up to this size, the indexes fit into one fact with the bucket's other settings. */
export const SHORT_INDEXES_BYTES = 600;

export function withIndexesCut(entry: BucketEntry): BucketEntry {
  const whole = entry.settings.get("indexes");
  if (whole === undefined || utf8Length(whole.json) <= SHORT_INDEXES_BYTES) return entry;
  const ascii = whole.json.replace(
    /[\u007f-\uffff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  const others = new Map([...entry.settings].filter(([name]) => name !== "indexes"));
  return mergeEntries(
    { ...entry, settings: others },
    { ...NO_ENTRY, settings: new Map(piecesOf(HEAD, ascii, whole.stamp, whole.by)) },
  );
}

export function withIndexesJoined(entry: BucketEntry): BucketEntry {
  const head = entry.settings.get(HEAD);
  if (head === undefined) return entry;
  const others = { ...entry, settings: new Map([...entry.settings].filter(([name]) => !name.startsWith(HEAD))) };
  const short = entry.settings.get("indexes");
  if (short !== undefined && !isNewer(head, short)) return others;
  const json = joinedPieces(HEAD, entry.settings);
  return json ? mergeEntries(others, { ...NO_ENTRY, settings: new Map([["indexes", { ...head, json }]]) }) : entry;
}

/** Whether an entry from {@link withIndexesJoined} has indexes of which gossip has not brought all pieces. */
export function lacksIndexPieces({ settings }: BucketEntry): boolean {
  return settings.has(HEAD);
}
