/**
 * One owner's page of items for a range query or scan, and the merge of several owners' pages (I410). Owners that agree
 * send the same bytes, so the usual merge is a single comparison.
 */
import { equalBytes, MalformedError, Reader, Writer } from "../base/bytes.js";
import { noText } from "../base/no-text.js";
import { compareIn, contains, firstCut, isBeforeCut, type Span } from "./span.js";

/**
 * What an owner's page for a range query says about one item:
 *
 * - `value`: the item's state has values, which may have expired.
 * - `tombstone`: the state has no value. An owner may leave such an item out of its page (decision 72). That is safe:
 *   if another owner still lists a value for the item, the pages differ, and the coordinator reads that item
 *   individually.
 * - `doubt`: the owner cannot tell, for example because its record is damaged, so the item must be read individually.
 */
const holdings = ["value", "tombstone", "doubt"] as const;
export type Holding = (typeof holdings)[number];

export interface PageEntry {
  readonly position: Uint8Array;
  readonly holding: Holding;
  readonly digest: bigint;
  /**
   * The item's encoded state. Present only if the item has a value, and the owner was asked for states and not just
   * digests.
   */
  readonly state: Uint8Array | undefined;
}

export interface PackedPage {
  readonly entries: Uint8Array;
  /** The encoded states of the page's items that have a value. Empty unless the owner was asked for states. */
  readonly states: Uint8Array;
  /**
   * The bound at which the page ends: it says nothing about items beyond this position. Undefined if the page reaches
   * the end of the partition or of the queried range.
   */
  readonly cut: Uint8Array | undefined;
}

export interface OwnerPage {
  readonly packed: PackedPage;
  readonly entries: readonly PageEntry[];
}

const NOTHING = new Uint8Array();
export const EMPTY_PAGE: PackedPage = { entries: NOTHING, states: NOTHING, cut: undefined };

/** Encodes an owner's page of items for a range query. Its buffers are reused for one page after another. */
export class PagePacker {
  readonly #entries = new Writer(noText, 8 * 1024);
  readonly #states = new Writer(noText, 32 * 1024);

  /**
   * The size in bytes of the larger of the two buffers in which this object encodes pages of query results. The buffers
   * only grow, so callers check this size before they keep the object for another query.
   */
  get capacity(): number {
    return Math.max(this.#entries.capacity, this.#states.capacity);
  }

  add(position: Uint8Array, holding: Holding, digest: bigint, state?: Uint8Array): void {
    this.#entries.blob(position);
    this.#entries.u8(holdings.indexOf(holding));
    this.#entries.u64(digest);
    if (state !== undefined) this.#states.blob(state);
  }

  take(cut: Uint8Array | undefined): PackedPage {
    if (cut === undefined && this.#entries.length === 0) return EMPTY_PAGE;
    const [entries, states] = [this.#entries, this.#states].map((writer) => {
      const bytes = writer.length === 0 ? NOTHING : writer.take();
      writer.reset();
      return bytes;
    }) as [Uint8Array, Uint8Array];
    return { entries, states, cut };
  }
}

/**
 * Decodes an owner's page of items. If it has no states, and lists the same entries as one of the `others`, that page's
 * decoded entries are reused.
 *
 * @throws MalformedError if the page is truncated, or has an entry of an unknown kind
 */
export function unpack(packed: PackedPage, others: readonly OwnerPage[]): OwnerPage {
  const same = packed.states.length === 0 && others.find((other) => equalBytes(other.packed.entries, packed.entries));
  if (same) return { packed, entries: same.entries };
  const entries: PageEntry[] = [];
  const reader = new Reader(noText, packed.entries);
  const states = new Reader(noText, packed.states);
  while (reader.remaining > 0) {
    const position = reader.blob();
    const holding = holdings[reader.u8()];
    if (holding === undefined) throw new MalformedError("an entry of an unknown kind");
    const state = holding === "value" && packed.states.length > 0 ? states.blob() : undefined;
    entries.push({ position, holding, digest: reader.u64(), state });
  }
  return { packed, entries };
}

/**
 * Validates a page of range query results from another member. Its items must be sorted and within the queried span.
 * The position at which the page ends must lie beyond the span's start, because a query that got pages without progress
 * would never end.
 */
export function isSound(span: Span, { entries, packed: { cut } }: OwnerPage): boolean {
  if (cut !== undefined && compareIn(span, span.reverse ? span.to : span.from, cut) >= 0) return false;
  const first = entries[0]?.position;
  const last = entries.at(-1)?.position;
  if (first === undefined || last === undefined) return true;
  if (!contains(span, first) || !contains(span, last) || !isBeforeCut(span, last, cut)) return false;
  return entries.every(
    ({ position }, at) => at === 0 || compareIn(span, (entries[at - 1] as PageEntry).position, position) < 0,
  );
}

export interface Merged {
  /**
   * The items of the owners' merged pages that may have a value. An item on which the owners differ is marked `doubt`,
   * and must be read individually.
   */
  readonly candidates: readonly PageEntry[];
  readonly cut: Uint8Array | undefined;
}

/**
 * Merges several owners' pages of one range query. The result ends where the shortest page does, because beyond that, a
 * missing entry would not mean that the owner lacks the item.
 *
 * An item that is listed only as a tombstone is dropped. In a strongly consistent bucket (`areRegisters`), it is
 * dropped only if all pages have the same tombstone. A tombstone on just some owners may be a proposed delete on which
 * consensus is never reached.
 */
export function mergePages(span: Span, pages: readonly OwnerPage[], areRegisters: boolean): Merged {
  const cuts = pages.map(({ packed }) => packed.cut);
  const cut = firstCut(span, cuts);
  const full = pages.find(({ packed }) => packed.states.length > 0) ?? (pages[0] as OwnerPage);
  if (pages.every(({ entries, packed }) => entries === full.entries || equalBytes(packed.entries, full.packed.entries)))
    return { candidates: full.entries.filter(({ holding }) => holding !== "tombstone"), cut };
  const all = pages
    .flatMap(({ entries }) => entries)
    .filter(({ position }) => isBeforeCut(span, position, cut))
    .sort((a, b) => compareIn(span, a.position, b.position));
  const candidates: PageEntry[] = [];
  for (let at = 0, end = 1; at < all.length; at = end++) {
    const first = all[at] as PageEntry;
    while (end < all.length && equalBytes((all[end] as PageEntry).position, first.position)) end++;
    const said = all.slice(at, end);
    const isAgreed =
      said.length === pages.length &&
      said.every(({ holding, digest }) => holding === first.holding && digest === first.digest);
    if (said.every(({ holding }) => holding === "tombstone") && (isAgreed || !areRegisters)) continue;
    if (isAgreed) candidates.push(said.find(({ state }) => state !== undefined) ?? first);
    else candidates.push({ position: first.position, holding: "doubt", digest: 0n, state: undefined });
  }
  return { candidates, cut };
}
