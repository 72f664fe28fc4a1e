/** Finds the members that are short of memory, for the operators' report on what is at risk (`GET /v1/risk`, I1572). */
import { z } from "zod";

export const MEMORY_TOPIC = "memory";

const MIB = 1024 * 1024;
const short = z.object({ isShort: z.literal(true), totalBytes: z.number(), availableBytes: z.number() });

/**
 * A warning for each member that is short of memory, by the member's name. Such a member is near its memory limit, or
 * has refused a large request for that reason in the last minute. `reports` has each member's `MemoryReport` as JSON.
 */
export function memoryLines(reports: ReadonlyMap<string, string>): Map<string, string> {
  const lines = new Map<string, string>();
  for (const [name, json] of reports) {
    const report = shortageIn(json);
    if (report === undefined) continue;
    const [used, limit] = [report.totalBytes, report.availableBytes].map((bytes) => Math.round(bytes / MIB));
    lines.set(
      name,
      `${name} is short of memory, and may refuse large requests: it uses ${used} of ${limit} MiB with its workers; ` +
        "give it more memory, lower its --memory, or add members",
    );
  }
  return lines;
}

function shortageIn(json: string): z.infer<typeof short> | undefined {
  try {
    return short.parse(JSON.parse(json));
  } catch {
    return undefined;
  }
}
