/**
 * The part of the risk report about the members' journals of deduplication records (I953). Each member sends its status
 * as a JSON report.
 */
import { durationText } from "../base/duration-text.js";
import { limits } from "../base/limits.js";

export const JOURNAL_TOPIC = "journal";

export interface JournalReport {
  readonly keptMs: number;
  readonly isOutOfSpace: boolean;
}

/**
 * Lines of the risk report about members whose journal keeps deduplication records for less than the ten minutes in
 * which clients may retry. If the cause is a lack of disk space, the line is one of the `risks`. If records were lost
 * to damage, it is only one of the informational `notes`, because an operator can do nothing about that, and the
 * journal is complete again within ten minutes.
 */
export interface JournalFindings {
  readonly risks: readonly string[];
  readonly notes: readonly string[];
}

/**
 * Finds the members whose journal keeps deduplication records for less than ten minutes. `reports` maps each member's
 * name to the JSON of its {@link JournalReport}.
 */
export function journalFindings(reports: ReadonlyMap<string, string>): JournalFindings {
  const risks: string[] = [];
  const notes: string[] = [];
  for (const [name, json] of reports) {
    const { keptMs, isOutOfSpace } = parsed(json);
    if (typeof keptMs !== "number" || keptMs >= limits.operationMemoryMs) continue;
    const line = `the journal of ${name} keeps ${durationText(keptMs)} of deduplication records instead of ten minutes, so a late retry may fail or run twice`;
    if (isOutOfSpace === true) risks.push(`${line}: give it a larger disk, or add members`);
    else notes.push(`${line}: older ones were lost; no action is needed`);
  }
  return { risks, notes };
}

function parsed(json: string): Partial<Record<keyof JournalReport, unknown>> {
  try {
    return { ...(JSON.parse(json) as object) };
  } catch {
    return {};
  }
}
