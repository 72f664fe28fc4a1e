/**
 * Judges ranges, scans, lists, index queries and finds (I410, I415, I417, I1010). Each item has one writer, which takes it through numbered
 * steps and ends with a delete or an expiry. So for every read, the history tells the earliest and the latest step that it may show.
 */
import type { Excuse, Report } from "../excuses.js";
import type { Clocks, Expiry } from "./consistent/linearizable.js";

export interface ItemWrite {
  readonly isDelete: boolean;
  readonly ttlSeconds: number | undefined;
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
export interface PagedRead {
  readonly by: "range" | "scan" | "index" | "list" | "find";
  readonly description: string;
  readonly bucket: string;
  readonly isConsistent: boolean;
  readonly startMs: number;
  readonly endMs: number;
  readonly shown: readonly Shown[];
  /** What a list shows in place of items. */
  readonly keys: readonly string[];
  /** Whether the read asks for an item that is at this step. */
  readonly asksFor: (item: ItemHistory, step: number) => boolean;
  /** Negative if `a` must come first; undefined where the order is not known. */
  readonly compare: ((a: Shown, b: Shown) => number) | undefined;
  readonly find?: FindTerms;
}

/** The value of a document with siblings also depends on the merge rules, and on which sibling is the newest. */
export interface FindTerms {
  /** Whether every value that the document may have at this step matches. `asksFor` says whether any does. */
  readonly isSure: (item: ItemHistory, step: number) => boolean;
  /** Whether these steps, or the rules that the find has met, put the document at different places. */
  readonly moves: (item: ItemHistory, steps: readonly number[]) => boolean;
  /** Whether it stands where none of its siblings does, and a read quorum of its owners lacked some sibling when the find began. */
  readonly isApart: (item: ItemHistory, step: number) => boolean;
}

export interface Known {
  readonly items: readonly ItemHistory[];
  readonly readings: readonly PagedRead[];
  readonly ends: Clocks;
  /** When a disk was last wiped or a record damaged. */
  readonly lostAtMs: number;
}

/** How strictly a read is judged. */
interface Terms extends Known {
  readonly time: Expiry;
  /** Whether an item that moves in an index may be met at both places, or at neither. */
  readonly mayMove: boolean;
  /** Whether a find may miss a document whose siblings are at different owners. */
  readonly mayBeApart: boolean;
}

const INVARIANTS = {
  range: "ranges-are-exact",
  scan: "ranges-are-exact",
  list: "lists-are-exact",
  index: "indexes-are-exact",
  find: "finds-are-exact",
} as const;

export function judgeReadings(known: Known, report: Report): void {
  for (const reading of known.readings) {
    const { by, description, startMs, endMs } = reading;
    const say = (what: string, excuse?: Excuse): void =>
      report(INVARIANTS[by], `${description}, ${startMs.toFixed(1)}–${endMs.toFixed(1)} ms, ${what}`, excuse);
    for (const [at, now] of reading.shown.entries()) {
      const before = reading.shown[at - 1];
      if (before !== undefined && (reading.compare?.(before, now) ?? -1) >= 0)
        say(`has ${nameOf(now.item)} out of order, or twice`);
    }
    const items = known.items.filter(({ bucket }) => bucket === reading.bucket);
    for (const [at, key] of reading.keys.entries()) {
      if (reading.keys.indexOf(key) < at) say(`has ${key} twice`);
      const isAllowed = (terms: Terms): boolean =>
        items.some((item) => item.key === key && stepsOf(terms, reading, item).allowed.length > 0);
      const surplus = find(known, (terms) => (isAllowed(terms) ? undefined : `has ${key}, which has no such item`));
      if (surplus !== undefined) say(surplus.found, surplus.excuse);
    }
    for (const item of items) {
      const problem = find(known, (terms) => problemOf(terms, reading, item));
      if (problem !== undefined)
        say(`${problem.found}; its writes: ${item.writes.map(told).join(", ")}`, problem.excuse);
    }
  }
}

/** What `look` finds on the strictest terms, and the first exception without which it would be a violation. */
function find(known: Known, look: (terms: Terms) => string | undefined): { found: string; excuse: Excuse } | undefined {
  const { items, readings, ends } = known;
  const on = (mayMove: boolean, mayBeApart: boolean, lostAtMs = -Infinity) =>
    ends.find((time) => look({ items, readings, ends, lostAtMs, time, mayMove, mayBeApart }));
  const strict = on(false, false);
  if (strict?.excuse !== false) return strict;
  if (on(true, false)?.excuse !== false) return { found: strict.found, excuse: "item-moves-in-index" };
  if (on(true, true)?.excuse !== false) return { found: strict.found, excuse: "siblings-apart" };
  const lenient = on(true, true, known.lostAtMs);
  return lenient?.excuse === false ? lenient : { found: strict.found, excuse: "only-copy-lost" };
}

/** The steps at which the item may be during the read, those that the read may show, and whether it must show one. */
function stepsOf(known: Terms, reading: PagedRead, item: ItemHistory) {
  const latest = item.writes.filter(({ startMs }) => startMs <= reading.endMs).length;
  const earliest = earliestOf(known, reading, item);
  const possible = Array.from({ length: latest - earliest + 1 }, (_, at) => earliest + at);
  const isAskedUnless = (hasExpired: (write: ItemWrite) => boolean) => (step: number) => {
    const write = item.writes[step - 1];
    return write?.isDelete === false && reading.asksFor(item, step) && !hasExpired(write);
  };
  return {
    possible,
    allowed: possible.filter(isAskedUnless((write) => known.time.isOver(write, reading.startMs))),
    isDue:
      possible.every(isAskedUnless((write) => known.time.mayBeOver(write, reading.endMs))) &&
      possible.every((step) => reading.find?.isSure(item, step) ?? true),
  };
}

function problemOf(known: Terms, reading: PagedRead, item: ItemHistory): string | undefined {
  const { possible, allowed, isDue } = stepsOf(known, reading, item);
  const steps = reading.shown.filter((shown) => shown.item === item).map(({ step }) => step);
  const wrong = steps.find((step) => !allowed.includes(step));
  if (wrong !== undefined) return `has ${nameOf(item)} at step ${wrong}, not one of ${allowed.join(", ") || "none"}`;
  const mayMove =
    known.mayMove && (reading.find?.moves(item, possible) ?? (reading.by === "index" && possible.length > 1));
  if (steps.length > 1 && !mayMove) return `has ${nameOf(item)} ${steps.length} times`;
  const isShown = steps.length > 0 || reading.keys.includes(item.key);
  if (!isDue || isShown || mayMove) return undefined;
  const isApart = known.mayBeApart && possible.some((step) => reading.find?.isApart(item, step));
  return isApart ? undefined : `misses ${nameOf(item)}`;
}

/** In a consistent bucket, a read also shows at least what an earlier one has shown. */
function earliestOf(known: Known, reading: PagedRead, item: ItemHistory): number {
  let earliest = acknowledgedBefore(known, reading, item);
  if (!reading.isConsistent || reading.by === "list" || earliest === item.writes.length) return earliest;
  for (const earlier of known.readings)
    if (earlier.endMs < reading.startMs && earlier.bucket === item.bucket)
      earliest = Math.max(earliest, stepSeenBy(known, earlier, item));
  return earliest;
}

/** A range or a scan that lacks an item which has existed has seen its delete. */
function stepSeenBy(known: Known, reading: PagedRead, item: ItemHistory): number {
  const shown = reading.shown.find((each) => each.item === item);
  if (shown !== undefined) return shown.step;
  const last = item.writes.at(-1);
  const isAsked = (reading.by === "range" || reading.by === "scan") && reading.asksFor(item, 1);
  const mayBeDeleted = last?.isDelete === true && last.startMs <= reading.endMs;
  return isAsked && mayBeDeleted && acknowledgedBefore(known, reading, item) > 0 ? item.writes.length : 0;
}

function acknowledgedBefore(known: Known, reading: PagedRead, item: ItemHistory): number {
  const binds = ({ startMs, endMs, isFragile }: ItemWrite): boolean =>
    endMs < reading.startMs && !(isFragile && known.lostAtMs >= startMs);
  return item.writes.findLastIndex(binds) + 1;
}

function nameOf({ key, sort }: ItemHistory): string {
  return `${key} ${sort}`;
}

function told({ isDelete, startMs, endMs }: ItemWrite): string {
  return `${isDelete ? "delete" : "put"} ${startMs.toFixed(1)}–${endMs === Infinity ? "?" : endMs.toFixed(1)}`;
}
