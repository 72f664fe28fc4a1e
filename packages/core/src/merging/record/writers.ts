/**
 * Remembers which client has made each entry of a record, so that a conflicting value can name its writer (I908). To
 * save space, the names are stored for ranges of stamps:
 *
 *     entries   stamp 10 by Ada, 20 by Ada, 30 by Bob
 *     spans     up to 20: Ada, up to 30: Bob
 */
import type { TextCodec } from "../../base/bytes.js";
import { writersIn, type WriterSpan } from "./annex.js";
import { carriedBy } from "./carried.js";
import { annexIn } from "./codec.js";
import { OWN_STAMP } from "./marks.js";
import { eachEntry, type ChangeNode } from "./record.js";
import { eachDecodedEntry, type Spot } from "./stored-children.js";
import type { MergeVersion } from "../types.js";
import { recordOf } from "./contents.js";

/**
 * A record names the writing client only for this many of its newest entries, and for all conflicting values that it
 * carries.
 */
const STAMPS_MAX = 256;

/**
 * Returns a function that takes the timestamp of an entry in this version's change record, and returns the name of the
 * client that made the entry, if known.
 */
export function writersOf(version: MergeVersion, text: TextCodec): (stamp: number) => string | undefined {
  const spans = writersIn(annexIn(version.changes), text);
  return (stamp) =>
    spans.find((span) => stamp <= span.stamp)?.writer ?? (stamp === version.stamp ? version.origin?.writer : undefined);
}

/**
 * Works out which client made each entry of the new record `root`, as ranges of timestamps with a name for each. The
 * names come from the versions that the writer has `read`.
 */
export function writerSpans(root: ChangeNode, read: readonly MergeVersion[], text: TextCodec): WriterSpan[] {
  const named = read.filter(({ origin, changes }) => origin?.writer !== undefined || annexIn(changes).length > 0);
  if (named.length === 0) return [];
  const writerAt = read.length === 1 ? writersOf(read[0] as MergeVersion, text) : writersOfAll(named, text);
  const stamps = [] as number[];
  const carried = new Set<number>();
  const note = (stamp: number): unknown => stamp !== OWN_STAMP && stamp !== stamps.at(-1) && stamps.push(stamp);
  eachDecodedEntry(
    root,
    (entry) => {
      note(entry.stamp);
      if (carriedBy(entry) !== undefined) carried.add(entry.stamp);
    },
    ({ spotsFrom, spotsEnd }, { spots }) => {
      for (let at = spotsFrom; at < spotsEnd; at++) {
        const { kind, value } = spots[at] as Spot;
        if (kind === "stamp" || kind === "own stamp") note(value);
      }
    },
  );
  const spans: WriterSpan[] = [];
  for (const [at, stamp] of Float64Array.from(stamps).sort().entries()) {
    const writer = stamps.length - at <= STAMPS_MAX || carried.has(stamp) ? writerAt(stamp) : undefined;
    if (spans.length > 0 && (spans.at(-1)?.writer === writer || spans.at(-1)?.stamp === stamp)) spans.pop();
    spans.push({ stamp, writer });
  }
  return spans.some(({ writer }) => writer !== undefined) ? spans : [];
}

function writersOfAll(versions: readonly MergeVersion[], text: TextCodec): (stamp: number) => string | undefined {
  const all = new Map<number, string | undefined>();
  for (const version of versions) {
    const writerAt = writersOf(version, text);
    eachEntry(recordOf(version, text), ({ stamp }) => all.set(stamp, all.get(stamp) ?? writerAt(stamp)));
  }
  return (stamp) => all.get(stamp);
}
