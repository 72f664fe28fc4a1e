/**
 * Stores the random ids of a data directory's latest starts (decision 104). Two copies of a directory give their starts
 * the same numbers, but different random ids. With this history, a node can tell that a start belongs to another copy
 * even after many restarts of its own.
 */
import { Reader, Writer } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import { seal, unseal } from "../../base/sealed.js";
import type { MetaWrite, ReadOutcome } from "../../ports/storage.js";
import type { StartMark } from "../../wire/start-messages.js";

export const startHistoryMetaName = "starts";

/**
 * Encodes the history of starts. `starts` must have consecutive numbers, oldest first, because only the first number is
 * stored.
 */
export function encodeStartHistory(primitives: Primitives, starts: readonly StartMark[]): MetaWrite {
  const kept = starts.slice(-limits.startHistoryMax);
  const writer = new Writer(primitives.text);
  writer.u32(kept[0]?.boot ?? 0);
  for (const { start } of kept) writer.u48(start);
  return { name: startHistoryMetaName, value: seal(primitives, startHistoryMetaName, writer.take()) };
}

/**
 * Decodes the stored numbers and random ids of this data directory's latest starts, by which the node recognizes starts
 * that ran on other copies of the directory. Returns none if the record is missing or damaged.
 *
 * It also returns none if the history does not end with `lastBoot`, the number of the previous start. That happens when
 * `reinstate` or `restore` has raised the number. The operator has then declared this directory valid, whatever its
 * copies have done, so the history no longer matters.
 */
export function decodeStartHistory(primitives: Primitives, outcome: ReadOutcome, lastBoot: number): StartMark[] {
  const bytes = outcome.kind === "found" ? unseal(primitives, startHistoryMetaName, outcome.value) : undefined;
  if (bytes === undefined) return [];
  const reader = new Reader(primitives.text, bytes);
  const starts: StartMark[] = [];
  for (let boot = reader.u32(); reader.remaining > 0; boot++) starts.push({ boot, start: reader.u48() });
  return starts.at(-1)?.boot === lastBoot ? starts : [];
}
