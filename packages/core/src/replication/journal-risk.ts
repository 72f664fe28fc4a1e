/** The members' journals in the risk report (I953). They travel as reports, which earlier releases answer with an empty text. */
import { durationText } from "../base/duration-text.js";
import { limits } from "../base/limits.js";

export const JOURNAL_TOPIC = "journal";

export interface JournalReport {
  readonly keptMs: number;
  readonly isOutOfSpace: boolean;
}

/** Only a lack of space is a risk. After damage an operator can do nothing, and the journal is whole again within ten minutes. */
export interface JournalFindings {
  readonly risks: readonly string[];
  readonly notes: readonly string[];
}

/** `reports`: by member, the JSON of its {@link JournalReport}. */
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
