/**
 * The receipts that a busy register has dropped while the cluster had members of 0.2, as one owner remembers them.
 *
 * An owner also sees states that are never chosen. But a ballot names one operation, and with it all that came before.
 * So an archive that ends with the receipt which a state has dropped last is the past of that state, chosen or not.
 */
import { u64At, Writer } from "../../../base/bytes.js";
import { noText } from "../../../base/no-text.js";
import { compareBallots, type Ballot } from "../../../consensus/ballot.js";
import {
  after as behind,
  findReceipt,
  NO_RECEIPTS,
  placeAt,
  type Place,
  type Receipt,
} from "../../../consensus/receipts.js";
import type { Register } from "../../../consensus/register.js";
import type { Horizon } from "../../../consensus/retries.js";

interface Page {
  receipts: Uint8Array;
  last: Horizon;
}

/** A page takes further receipts until it has this size. Each page costs memory, and a search reads a whole one. */
const PAGE_BYTES = 2048;

export class Archive {
  readonly #pages: Page[] = [];
  /** The page of each receipt. Only a proposer looks for receipts, so it is built at the first search. */
  #index: Map<bigint, Page> | undefined;
  #horizon: Horizon | undefined;
  bytes = 0;

  /** Without a horizon, the archive begins with the register's first receipt. */
  constructor(horizon: Horizon | undefined) {
    this.#horizon = horizon;
  }

  get horizon(): Horizon | undefined {
    return this.#horizon;
  }

  /** All receipts, the oldest first, and those of the state if they follow. */
  receiptsWith(state: Register): Uint8Array {
    return joined([
      ...this.#pages.map(({ receipts }) => receipts),
      this.leadsTo(state) && state.spans.length === 0 ? state.receipts : NO_RECEIPTS,
    ]);
  }

  get #last(): Place | undefined {
    return this.#pages.at(-1)?.last ?? this.#horizon;
  }

  /** Whether the state's own receipts follow these without a gap. */
  leadsTo({ dropped }: Pick<Register, "dropped">): boolean {
    const last = this.#last;
    if (last === undefined || dropped === undefined) return last === dropped;
    return compareBallots(last.ballot, dropped.ballot) === 0;
  }

  /** Adds what `after` has dropped of the receipts of `before`. False if the archive cannot lead to `after` that way. */
  follow(before: Register, after: Register, nowMs: number): boolean {
    if (this.leadsTo(after)) return true;
    // A proposer's archive is ahead of its own state if it has followed a higher one of another owner.
    const known = this.leadsTo(before) ? NO_RECEIPTS : this.#last && receiptsUpTo(before.receipts, this.#last.ballot);
    const receipts =
      known && after.dropped && receiptsUpTo(before.receipts.subarray(known.length), after.dropped.ballot);
    if (receipts !== undefined) this.add(receipts, nowMs);
    return receipts !== undefined;
  }

  /** `receipts` follow those that the archive has. They are copied. */
  add(receipts: Uint8Array, nowMs: number): void {
    for (const part of partsOf(receipts, PAGE_BYTES)) {
      const last = { ballot: part.last.ballot, atSeconds: part.last.atSeconds, madeByMs: nowMs };
      let page = this.#pages.at(-1);
      if (page === undefined || page.receipts.length >= PAGE_BYTES)
        this.#pages.push((page = { receipts: NO_RECEIPTS, last }));
      page.receipts = joined([page.receipts, part.receipts]);
      page.last = last;
      this.bytes += part.receipts.length;
      if (this.#index !== undefined) for (const id of idsIn(part.receipts)) this.#index.set(id, page);
    }
  }

  /** Takes over the receipts of another archive, if that ends at this one's horizon. */
  prepend(earlier: Archive): void {
    if (this.#horizon === undefined || !earlier.leadsTo({ dropped: this.#horizon })) return;
    this.#pages.unshift(...earlier.#pages);
    this.#horizon = earlier.#horizon;
    this.#index = undefined;
    this.bytes += earlier.bytes;
  }

  /** Forgets the oldest receipts, until at most `bytesMax` are left. */
  shrink(bytesMax: number): void {
    while (this.bytes > bytesMax) {
      const { receipts, last } = this.#pages.shift() as Page;
      this.bytes -= receipts.length;
      this.#horizon = last;
      if (this.#index !== undefined) for (const id of idsIn(receipts)) this.#index.delete(id);
    }
  }

  find(id: bigint): Receipt | undefined {
    this.#index ??= new Map(this.#pages.flatMap((page) => idsIn(page.receipts).map((each) => [each, page] as const)));
    const page = this.#index.get(id);
    return page && findReceipt(page.receipts, id);
  }
}

function joined(parts: readonly Uint8Array[]): Uint8Array {
  const writer = new Writer(
    noText,
    parts.reduce((sum, { length }) => sum + length, 0),
  );
  for (const part of parts) writer.raw(part);
  return writer.view();
}

function idsIn(receipts: Uint8Array): bigint[] {
  const ids: bigint[] = [];
  for (let at = 0; at < receipts.length; at = behind(receipts, at)) ids.push(u64At(receipts, at + 1));
  return ids;
}

/** Cuts the receipts into parts of about `bytes`, each with its last receipt. */
function* partsOf(
  receipts: Uint8Array,
  bytes: number,
): Generator<{ readonly receipts: Uint8Array; readonly last: Place }> {
  for (let from = 0, at = 0; at < receipts.length; at = behind(receipts, at)) {
    const end = behind(receipts, at);
    if (end - from < bytes && end < receipts.length) continue;
    yield { receipts: receipts.subarray(from, end), last: placeAt(receipts, at) };
    from = end;
  }
}

/** The receipts up to the one with this ballot; undefined if that is not among them. */
export function receiptsUpTo(receipts: Uint8Array, ballot: Ballot): Uint8Array | undefined {
  for (let at = 0; at < receipts.length; at = behind(receipts, at)) {
    if (compareBallots(placeAt(receipts, at).ballot, ballot) === 0) return receipts.subarray(0, behind(receipts, at));
  }
  return undefined;
}
