/** The stream has every change once, in order for each key: its records form one chain of values, with each write that was done and none that was not. */
import type { StreamedChange } from "../../world/stream.js";
import { valueIn, type Call, type Contradiction } from "./calls.js";

export function streamContradictions(calls: readonly Call[], changes: readonly StreamedChange[]): Contradiction[] {
  const found: Contradiction[] = [];
  const report = (why: string, about: readonly Call[] = []): void =>
    void found.push({ invariant: "the-stream-equals-the-changes", why, calls: about });
  const values = new Map<string, string | null>();
  const written = new Set<string>();
  for (const { key, before, after } of changes) {
    const last = values.get(key) ?? null;
    if (before !== last) report(`${key}: a record changes ${before} to ${after}, but the one before has left ${last}`);
    values.set(key, after);
    const by = after === null ? undefined : valueIn(after).by;
    if (by !== undefined && written.size === written.add(`${key} ${by}`).size)
      report(`${key}: ${by} is recorded twice`);
  }
  const possible = new Set(
    calls.flatMap(({ name, outcome }) => (outcome === "done" || outcome === "unknown" ? name : [])),
  );
  for (const call of calls) {
    for (const [at, { key, action }] of call.accesses.entries()) {
      const isRecorded = action === "put" && written.has(`${key} ${call.name}`);
      if (isRecorded && !possible.has(call.name)) report(`${key}: a write that was not done is recorded`, [call]);
      const by = action === "put" ? call.name : call.told[at]?.value?.by;
      if (call.outcome === "done" && by !== undefined && !written.has(`${key} ${by}`))
        report(`${key}: ${by} has no record`, [call]);
    }
  }
  return found;
}
