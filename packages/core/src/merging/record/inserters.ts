/**
 * A record names the last writes that have inserted an element with an id: its *inserters* (I2713). If such a write runs
 * on both sides of a network partition, its attempts get different dots, and no clock tells that they are one:
 *
 *     Ada   A1 inserts x, and A2 removes it           inserters: N
 *     Bob   B1 inserts x again, and B2 changes more   inserters: N     x: inserted by N
 *
 * Ada's version has applied the write N, so Bob's untouched x is no news to it, and stays removed. The names are kept for
 * the whole document, because a list changes the form of its record whenever an id is repeated or becomes unique again.
 */
import type { TextCodec } from "../../base/bytes.js";
import { COPIED_INSTANCE } from "../../versions/actor.js";
import type { MergeVersion } from "../types.js";
import { insertersIn } from "./annex.js";
import { annexIn } from "./codec.js";
import type { Marks } from "./marks.js";
import { GONE_MAX } from "./provenance.js";

/** The first 32 bits of each write's ID, the newest last. */
export function insertersOf(version: MergeVersion, text: TextCodec): readonly number[] {
  return insertersIn(annexIn(version.changes), version, text);
}

/** The inserters of a write's record. `own` has the write itself, if it is one. */
export function joinedInserters(
  read: readonly MergeVersion[],
  own: readonly number[] | undefined,
  text: TextCodec,
): readonly number[] {
  const all = read.map((version) => insertersOf(version, text));
  // Each version keeps its newest names, however many the others have.
  const byAge = all.flatMap((names) => names.map((name, at) => ({ name, age: names.length - at })));
  const names = byAge.sort((a, b) => b.age - a.age).map(({ name }) => name);
  return [...new Set([...names, ...(own ?? [])])].slice(-GONE_MAX);
}

/** Whether an undo or an import has made this insertion. It has restored the element on purpose, under its old name. */
export function isRestored(insertion: Marks): boolean {
  return insertion.some(({ actor }) => actor.instance === COPIED_INSTANCE);
}
