/**
 * Looks for items that had the same values before a unique index was added. No later write can add such a pair, so one
 * pass over the index without finding any is enough. Each listing of the bucket's indexes takes that pass a step further.
 */
import { equalBytes } from "../../base/bytes.js";
import { ok, type Outcome } from "../../base/failure.js";
import { namesOf } from "../../base/key-id.js";
import { hashedName } from "../../base/hashed-name.js";
import { all, waitFor, type Task } from "../../base/task.js";
import { READ } from "../../consensus/functions.js";
import type { IndexQuery, ItemNames } from "../api/ranges.js";
import type { RegisterAccess } from "../consensus/api.js";
import type { SystemRegisters } from "../consensus/system-registers.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import { indexPage, type IndexPagesParts, type TypedPage } from "./index-pages.js";

export interface DuplicatesParts {
  readonly pages: IndexPagesParts;
  readonly buckets: Pick<Buckets, "stampOfIndex">;
  readonly registers: Pick<RegisterAccess, "run">;
  readonly systemRegisters: SystemRegisters;
}

/** How far the pass has come. */
interface Checked {
  /** The timestamp of the index's definition. */
  readonly stamp: number;
  /** Undefined before the first page, and null at the end. */
  readonly cursor?: string | null | undefined;
}

/** The result is true at the end of the pass, false before it, or else two items with the same values. */
export type Uniqueness = boolean | readonly ItemNames[];

const PAGE_ITEMS = 500;
const SETTLED_AT_ONCE = 16;

export function* checkUniqueness(
  parts: DuplicatesParts,
  bucket: string,
  index: string,
  timeoutMs: number,
): Task<Outcome<Uniqueness>> {
  const { pages, buckets, systemRegisters } = parts;
  const { clock, primitives } = pages.environment;
  const beganMs = clock.monotonicMs();
  const deadlineAtMs = beganMs + timeoutMs;
  const key = `unique-checked/${hashedName(primitives, [bucket, index])}`;
  const stamp = buckets.stampOfIndex(bucket, index);
  const kept = yield* systemRegisters.read<Checked>(key, deadlineAtMs);
  if (!kept.ok) return kept;
  const first = kept.value?.value.stamp === stamp ? kept.value.value.cursor : undefined;
  // Equal values are neighbors in the index, perhaps on two pages. So the pass has only come up to its last page.
  let reached = first;
  let cursor = first;
  let last: TypedPage["items"] = [];
  let pair: readonly ItemNames[] | undefined;
  while (
    cursor !== null &&
    pair === undefined &&
    (reached === first || clock.monotonicMs() - beganMs < timeoutMs / 4)
  ) {
    const page: Outcome<TypedPage> = yield* settledPage(
      parts,
      { bucket, index, equal: [], limit: PAGE_ITEMS, cursor },
      deadlineAtMs,
    );
    if (!page.ok) return page;
    const { items } = page.value;
    pair = pairAmong(pages, index, [...last, ...items]);
    if (pair === undefined && page.value.cursor === null) reached = null;
    else if (pair === undefined && items.length > 0) reached = cursor;
    if (items.length > 0) last = items;
    ({ cursor } = page.value);
  }
  if (reached !== first) yield* systemRegisters.replace(key, kept.value, { stamp, cursor: reached }, deadlineAtMs);
  return ok(pair ?? reached === null);
}

/**
 * A write from before the index may have the vote of only one owner. No read shows it, but a later proposer could still
 * complete it, unchecked. An operation at the item's proposer decides its fate now.
 */
function* settledPage(
  { pages, registers }: DuplicatesParts,
  query: IndexQuery,
  deadlineAtMs: number,
): Task<Outcome<TypedPage>> {
  const disputed: Uint8Array[] = [];
  const page = yield* indexPage(pages, { ...query, onDisputed: (id) => void disputed.push(id) }, deadlineAtMs);
  if (!page.ok || disputed.length === 0) return page;
  const settle = (id: Uint8Array): Task<Outcome<unknown>> =>
    waitFor("a proposer", (done) => registers.run(id, { function: READ, argument: undefined }, deadlineAtMs, done));
  const failed = (yield* all(disputed.map(settle), SETTLED_AT_ONCE)).find((outcome) => !outcome.ok);
  return failed ?? (yield* indexPage(pages, query, deadlineAtMs));
}

function pairAmong(
  { environment, configuredIndexes }: IndexPagesParts,
  index: string,
  items: TypedPage["items"],
): ItemNames[] | undefined {
  const holders = new Map<string, Uint8Array>();
  for (const { id, value } of items) {
    for (const [text, tuple] of configuredIndexes.uniqueOf(id)?.tuplesOf(id, value) ?? []) {
      const other = tuple.index.name === index ? holders.getOrInsert(text, id) : id;
      if (!equalBytes(other, id))
        return [other, id].map((each) => namesOf(environment.primitives, each)).map(({ key, sort }) => ({ key, sort }));
    }
  }
  return undefined;
}
