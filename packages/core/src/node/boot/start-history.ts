/**
 * The random numbers of a data folder's latest starts (decision 104). Two copies of a folder count the same starts, but
 * draw different numbers for them. So a copy still recognises the marks of its original after many restarts.
 */
import { Reader, Writer } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import { seal, unseal } from "../../base/sealed.js";
import type { MetaWrite, ReadOutcome } from "../../ports/storage.js";
import type { StartMark } from "../../wire/start-messages.js";

export const startHistoryMetaName = "starts";

/** `starts` have consecutive numbers, oldest first. */
export function encodeStartHistory(primitives: Primitives, starts: readonly StartMark[]): MetaWrite {
  const kept = starts.slice(-limits.startHistoryMax);
  const writer = new Writer(primitives.text);
  writer.u32(kept[0]?.boot ?? 0);
  for (const { start } of kept) writer.u48(start);
  return { name: startHistoryMetaName, value: seal(primitives, startHistoryMetaName, writer.take()) };
}

/**
 * The starts up to the one with the number `lastBoot`. There are none if the record is missing or damaged, or if the
 * count has jumped since: `reinstate` and `restore` declare that the folder goes on, whatever has happened to its copies.
 */
export function decodeStartHistory(primitives: Primitives, outcome: ReadOutcome, lastBoot: number): StartMark[] {
  const bytes = outcome.kind === "found" ? unseal(primitives, startHistoryMetaName, outcome.value) : undefined;
  if (bytes === undefined) return [];
  const reader = new Reader(primitives.text, bytes);
  const starts: StartMark[] = [];
  for (let boot = reader.u32(); reader.remaining > 0; boot++) starts.push({ boot, start: reader.u48() });
  return starts.at(-1)?.boot === lastBoot ? starts : [];
}
