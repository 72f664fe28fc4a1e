/**
 * Records how far a member has served its change feed during each of its starts. If another site has a cursor beyond
 * that, the member's data directory must be an old copy (I649).
 */
import type { Reader, Writer } from "../base/bytes.js";
import { bootOf, feedNumber, type Cursor } from "../feeds/feed.js";
import { readList, writeList } from "../wire/codec-parts.js";

type Shown = Pick<Cursor, "end" | "mark">;

export interface FeedHistory {
  /**
   * A member records how far it has served its change feed in each of its recent starts, and checks other sites'
   * cursors against that. This is the earliest start that is still recorded. Cursors from earlier starts cannot be
   * checked, and are accepted.
   */
  readonly fromBoot: number;
  readonly starts: readonly Shown[];
}

const STARTS_MAX = 64;

export function afterShowing({ fromBoot, starts }: FeedHistory, now: Shown): FeedHistory {
  const all = [...starts.filter(({ end }) => bootOf(end) < bootOf(now.end)), now];
  const forgotten = all.length > STARTS_MAX ? all.shift() : undefined;
  return { fromBoot: forgotten === undefined ? fromBoot : bootOf(forgotten.end) + 1, starts: all };
}

export function hasShown({ fromBoot, starts }: FeedHistory, cursor: Shown): boolean {
  const boot = bootOf(cursor.end);
  if (cursor.end === 0n || boot < fromBoot) return true;
  return starts.some(({ end, mark }) => bootOf(end) === boot && mark === cursor.mark && cursor.end <= end);
}

export function writeHistory(writer: Writer, { fromBoot, starts }: FeedHistory): void {
  writer.u32(fromBoot);
  writeList(writer, starts, ({ end, mark }) => {
    feedNumber.write(writer, end);
    writer.u48(mark);
  });
}

export function readHistory(reader: Reader): FeedHistory {
  return {
    fromBoot: reader.u32(),
    starts: readList(reader, () => ({ end: feedNumber.read(reader), mark: reader.u48() })),
  };
}
