/**
 * Judges ranges, scans and index queries (I410, I415, I417). Each item has one writer, which takes it through numbered
 * steps and ends with a delete. So for every read, the history tells the earliest and the latest step that it may show.
 */

export interface ItemWrite {
  readonly isDelete: boolean;
  readonly startMs: number;
  /** When it was acknowledged; Infinity if it was not. */
  endMs: number;
  /** Whether it was acknowledged with a single copy. */
  isFragile: boolean;
}

export interface ItemHistory {
  readonly bucket: string;
  readonly key: string;
  readonly sort: string;
  /** Step 0 is the absence before the first write; the write at index `i` makes step `i + 1`. */
  readonly writes: ItemWrite[];
}

export interface Shown {
  readonly item: ItemHistory;
  readonly step: number;
}

/** All pages of one read. */
export interface Reading {
  readonly by: "range" | "scan" | "index";
  readonly description: string;
  readonly bucket: string;
  readonly isConsistent: boolean;
  readonly startMs: number;
  readonly endMs: number;
  readonly shown: readonly Shown[];
  /** Whether the read asks for an item that is at this step. */
  readonly asksFor: (item: ItemHistory, step: number) => boolean;
  /** Negative if `a` must come first; undefined where the order is not known. */
  readonly compare: ((a: Shown, b: Shown) => number) | undefined;
}

export interface Known {
  readonly items: readonly ItemHistory[];
  readonly readings: readonly Reading[];
  /** When a disk was last wiped or a record damaged; and only the latter. */
  readonly lostAtMs: number;
  readonly damagedAtMs: number;
}

export function judgeReadings(known: Known, report: (invariant: string, what: string) => void): void {
  for (const reading of known.readings) {
    const { by, description, startMs, endMs } = reading;
    const say = (what: string): void =>
      report(
        by === "index" ? "indexes-are-exact" : "ranges-are-exact",
        `${description}, ${startMs.toFixed(1)}–${endMs.toFixed(1)} ms, ${what}`,
      );
    for (const [at, now] of reading.shown.entries()) {
      const before = reading.shown[at - 1];
      if (before !== undefined && (reading.compare?.(before, now) ?? -1) >= 0)
        say(`has ${nameOf(now.item)} out of order, or twice`);
    }
    for (const item of known.items) {
      const problem = item.bucket === reading.bucket ? problemOf(known, reading, item) : undefined;
      if (problem !== undefined) say(`${problem}; its writes: ${item.writes.map(told).join(", ")}`);
    }
  }
}

function problemOf(known: Known, reading: Reading, item: ItemHistory): string | undefined {
  const latest = item.writes.filter(({ startMs }) => startMs <= reading.endMs).length;
  const earliest = earliestOf(known, reading, item);
  const steps = reading.shown.filter((shown) => shown.item === item).map(({ step }) => step);
  const possible = Array.from({ length: latest - earliest + 1 }, (_, at) => earliest + at);
  const isAsked = (step: number): boolean => item.writes[step - 1]?.isDelete === false && reading.asksFor(item, step);
  const wrong = steps.find((step) => !possible.includes(step) || !isAsked(step));
  if (wrong !== undefined)
    return `has ${nameOf(item)} at step ${wrong}, not one of ${possible.filter(isAsked).join(", ") || "none"}`;
  // An item that moves in an index may be met at both places, or at neither.
  const mayMove = reading.by === "index" && possible.length > 1;
  if (steps.length > 1 && !mayMove) return `has ${nameOf(item)} ${steps.length} times`;
  // Known gap: an index that is built while a record is damaged lacks it until its repair.
  const mayLack = mayMove || (reading.by === "index" && known.damagedAtMs > -Infinity);
  return steps.length === 0 && possible.every(isAsked) && !mayLack ? `misses ${nameOf(item)}` : undefined;
}

/** In a consistent bucket, a read also shows at least what an earlier one has shown. */
function earliestOf(known: Known, reading: Reading, item: ItemHistory): number {
  const binds = ({ startMs, endMs, isFragile }: ItemWrite): boolean =>
    endMs < reading.startMs && !(isFragile && known.lostAtMs >= startMs);
  const acknowledged = item.writes.findLastIndex(binds) + 1;
  if (!reading.isConsistent) return acknowledged;
  const earlier = known.readings.filter(({ endMs }) => endMs < reading.startMs).flatMap(({ shown }) => shown);
  return Math.max(acknowledged, ...earlier.filter((shown) => shown.item === item).map(({ step }) => step));
}

function nameOf({ key, sort }: ItemHistory): string {
  return `${key} ${sort}`;
}

function told({ isDelete, startMs, endMs }: ItemWrite): string {
  return `${isDelete ? "delete" : "put"} ${startMs.toFixed(1)}–${endMs === Infinity ? "?" : endMs.toFixed(1)}`;
}
