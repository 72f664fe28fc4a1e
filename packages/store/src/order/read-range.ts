/**
 * Reads up to a limit of entries from a cursor over the sorted index. It skips ranges that are known to contain only
 * removal markers, and remembers the ones that it finds (I559).
 */
import { restOf, wait, type Span, type Task } from "@kvorum/core";
import { entryAt } from "./block-search.js";
import { isRemoval, type Cursor } from "./cursor.js";
import type { EmptySpans } from "./empty-spans.js";

/**
 * Thresholds on the number of consecutive removal markers in a read. After every `look` markers, the read checks for a
 * known empty range to skip. From `remember` on, it records the range as empty. After every `pause`, it lets other work
 * run.
 */
const REMOVALS = { look: 8, remember: 32, pause: 8_192 };

export function* readRange(
  cursor: Cursor,
  limit: number,
  empties: EmptySpans,
  pause: (go: () => void) => void,
): Task<Uint8Array[]> {
  const { span } = cursor;
  const witness = empties.begin(span);
  const entries: Uint8Array[] = [];
  const found: Span[] = [];
  // The number of consecutive removal markers since the last live entry. `first` and `last` are the first and the last
  // of them.
  let removals = 0;
  let first = span.from;
  let last = span.from;
  const endOfRemovals = (): void => {
    if (removals >= REMOVALS.remember)
      found.push({ from: span.reverse ? last : first, to: span.reverse ? first : last, reverse: false });
    removals = 0;
  };
  yield* cursor.seek();
  for (let at = cursor.current; at !== undefined; at = cursor.current) {
    const entry = entryAt(at.block, at.index);
    let known: Span | undefined;
    if (isRemoval(at)) {
      if (removals++ === 0) first = entry;
      last = entry;
      if (removals % REMOVALS.pause === 0) yield* wait<void>(pause);
      if (removals % REMOVALS.look === 0) known = empties.use(entry);
    } else {
      endOfRemovals();
      if (entries.push(entry) >= limit) break;
    }
    if (known !== undefined) yield* cursor.seek(restOf(span, span.reverse ? known.from : known.to));
    else if (!cursor.step()) yield* cursor.load();
  }
  endOfRemovals();
  empties.end(witness, found);
  return entries;
}
