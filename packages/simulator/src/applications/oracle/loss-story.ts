/** Tells how a trace was lost: who wrote it, who saw it last, and which write made it vanish. */
import { heldIn, sightText, writeText, type Evidence, type Sight, type Write } from "./evidence.js";
import type { Trace } from "./traces.js";

const SUSPECTS_MAX = 3;

export function storyOfLoss(evidence: Evidence, trace: Trace, write: Write, end: Sight): string {
  const { writes, sights, cuts, history } = evidence;
  const holds = (sight: Sight): boolean => heldIn(sight).includes(trace);
  const last = sights.findLast(holds);
  const lastMs = Math.max(write.endMs, last?.endMs ?? 0);
  // A read across a cut lacks the trace too, so only one after the cut shows the loss.
  const cut = cuts.find(({ fromMs, toMs }) => fromMs < write.endMs && lastMs < toMs);
  const after = sights.find((sight) => !holds(sight) && sight.startMs >= (cut?.toMs ?? lastMs)) ?? end;
  const between = writes.filter(
    (each) => each !== write && each.outcome !== "refused" && each.endMs > lastMs && each.startMs < after.endMs,
  );
  const shown = between.filter(({ adds }) => adds.every((each) => heldIn(after).includes(each)));
  const suspects = (shown.length > 0 ? shown : between).slice(0, SUSPECTS_MAX);
  return [
    `${trace} is lost, and no user has removed it.${history.has(trace) ? " It is only in the history." : ""}`,
    `It was written by ${writeText(write)}.`,
    last ? `It is last there when ${sightText(last)}.` : "No read has shown it.",
    suspects.length > 0 ? `It vanishes with ${suspects.map(writeText).join(", or ")}.` : "No write came in between.",
    `Then ${sightText(after)}.`,
    ...(after === end ? [] : [`At the end, ${sightText(end)}.`]),
  ].join("\n    ");
}
