/**
 * The receipts of a counter's increments, by which a retried increment counts only once (decision 82). A counter has
 * one running total for each actor, and each total has a receipt for each of its recent increments. If a retry applies
 * an increment again through another node, the merge finds two receipts with the same idempotency key, here `x`, and
 * subtracts one:
 *
 *     before   total of A: -1, receipts [x]     total of B: -3, receipts [x: -1, y: -2]
 *     after    total of A: -1, receipts [x]     total of B: -2, receipts [y: -2]
 *
 * A counter can have thousands of receipts, so they are never decoded into objects. Each consists of its size (u16),
 * the idempotency key (8 bytes), the counter of its write's dot (varint), and its amount as text.
 */
import { Writer } from "../../base/bytes.js";
import { sharedLimits } from "../../base/limits.js";
import { noText } from "../../base/no-text.js";
import type { Dot } from "../../versions/actor.js";
import { addDecimals, decimalIn, type Decimal } from "../values/decimal.js";
import { type ChangeNode, type Total } from "./record.js";
import { eachDecodedEntry } from "./stored-children.js";

const RECEIPT_NAME_BYTES = 8;
export const NO_RECEIPTS: Uint8Array = /* @__PURE__ */ new Uint8Array();

const NAME_AT = 2;
const NUMBER_AT = NAME_AT + RECEIPT_NAME_BYTES;

export function withReceipt(receipts: Uint8Array, name: Uint8Array, n: number, amount: Decimal): Uint8Array {
  const rest = new Writer(noText, 32);
  rest.uvarint(n);
  for (const digit of String(amount)) rest.u8(digit.charCodeAt(0));
  const size = NUMBER_AT + rest.length;
  return joined([receipts, Uint8Array.of(size >>> 8, size), name, rest.view()]);
}

/** The idempotency key (8 bytes) in the first of these encoded receipts. Undefined if there is no receipt. */
export function nameIn(receipts: Uint8Array): Uint8Array | undefined {
  return endOf(receipts, 0) > 0 ? receipts.subarray(NAME_AT, NUMBER_AT) : undefined;
}

export function hasName(receipts: Uint8Array, name: Uint8Array): boolean {
  for (let at = 0, end; (end = endOf(receipts, at)) > 0; at = end) {
    let same = 0;
    while (same < RECEIPT_NAME_BYTES && receipts[at + NAME_AT + same] === name[same]) same++;
    if (same === RECEIPT_NAME_BYTES) return true;
  }
  return false;
}

/**
 * Undoes increments of a counter that a retry has applied twice. `totals` has the counter's running total for each
 * actor. Each total has a receipt for each of its recent increments, with the write's idempotency key and the amount
 * added.
 *
 * If several receipts have the same idempotency key, the first is kept, and the amounts of the others are subtracted
 * from their totals. `excess` is the sum of those amounts. `totals` are sorted by actor, so every merge keeps the same
 * receipt.
 */
export function withoutRepeats(totals: readonly Total[]): { readonly totals: Total[]; readonly excess: Decimal } {
  const names = new Set<bigint>();
  let excess: Decimal = 0;
  const once = (total: Total): Total => {
    const { receipts } = total;
    const view = new DataView(receipts.buffer, receipts.byteOffset, receipts.length);
    const kept: Uint8Array[] = [];
    let { sum } = total;
    let from = 0;
    for (const at of startsIn(receipts)) {
      const known = names.size;
      const amount = names.add(view.getBigUint64(at + NAME_AT)).size === known ? amountAt(receipts, at) : undefined;
      if (amount === undefined) continue;
      sum = addDecimals(sum, amount, -1);
      excess = addDecimals(excess, amount);
      kept.push(receipts.subarray(from, at));
      from = endOf(receipts, at);
    }
    return from === 0 ? total : { ...total, sum, receipts: joined([...kept, receipts.subarray(from)]) };
  };
  return { totals: totals.map(once), excess };
}

/**
 * The idempotency keys of the recent increments in these running totals of a counter. Each total keeps a receipt with
 * such a key for each of its recent increments.
 */
export function namesIn(totals: readonly Total[]): Set<bigint> {
  return new Set(totals.flatMap(({ receipts }) => startsIn(receipts).map((at) => nameAt(receipts, at))));
}

/**
 * `total` is the sum of one actor's increments of a counter, with a receipt for each recent one. This removes the
 * receipts whose idempotency key is in `names`, but only for that actor's writes up to its counter `n`. The sum does
 * not change.
 */
export function withoutNames(total: Total, names: ReadonlySet<bigint>, n: number): Total {
  const { receipts } = total;
  const kept = startsIn(receipts).filter((at) => numberAt(receipts, at).n > n || !names.has(nameAt(receipts, at)));
  return { ...total, receipts: joined(kept.map((at) => receipts.subarray(at, endOf(receipts, at)))) };
}

/**
 * Limits the space that the receipts of increments take in a change record, which it modifies. A receipt lets a merge
 * notice that a retry has applied an increment twice. `isSettled` says of a write that all its attempts are among the
 * versions that the present writer has read, so that no duplicate can turn up later. The old receipts of such writes
 * are dropped. Other receipts are dropped only if all together exceed `sharedLimits.receiptsBytesMax`.
 */
export function thinReceipts(root: ChangeNode, isSettled: ((dot: Dot) => boolean) | undefined): void {
  const totals = totalsWithReceipts(root);
  if (isSettled !== undefined) {
    for (const total of totals) {
      const { receipts, dot } = total;
      // A receipt lets a merge notice that a write and its retry have both applied the same increment. It may be
      // dropped once all attempts so far are known (`isSettled`), because no second one can then turn up from another
      // replica.
      //
      // Even so, always keep the newer half of a running total's receipts, because a client may yet retry a recent
      // increment. These receipts are stored with the value, so they recognize that retry even after all replicas have
      // restarted.
      const stays = (at: number): boolean =>
        at >= receipts.length / 2 || !isSettled({ actor: dot.actor, n: numberAt(receipts, at).n });
      total.receipts = receipts.subarray(startsIn(receipts).find(stays) ?? receipts.length);
    }
  }
  let over = totals.reduce((bytes, { receipts }) => bytes + receipts.length, 0) - sharedLimits.receiptsBytesMax;
  if (over <= 0) return;
  // The receipts exceed their size limit. Drop more of them than necessary, so that the next writes stay below it.
  over += sharedLimits.receiptsBytesUsual;
  for (const total of totals.sort((a, b) => b.receipts.length - a.receipts.length)) {
    if (over <= 0) return;
    const { receipts } = total;
    const starts = [...startsIn(receipts), receipts.length];
    const from = starts.findLast((at) => at <= (receipts.length - over) / 2) ?? 0;
    const to = starts.find((at) => at >= from + over) ?? receipts.length;
    total.receipts = joined([receipts.subarray(0, from), receipts.subarray(to)]);
    over -= to - from;
  }
}

function totalsWithReceipts(root: ChangeNode): Total[] {
  const totals: Total[] = [];
  eachDecodedEntry(root, ({ tally }) =>
    tally?.totals.forEach((total) => total.receipts.length > 0 && totals.push(total)),
  );
  return totals;
}

export function joined(parts: readonly Uint8Array[]): Uint8Array {
  const all = new Uint8Array(parts.reduce((bytes, { length }) => bytes + length, 0));
  parts.reduce((at, part) => (all.set(part, at), at + part.length), 0);
  return all;
}

function startsIn(receipts: Uint8Array): number[] {
  const starts: number[] = [];
  for (let at = 0, end; (end = endOf(receipts, at)) > 0; at = end) starts.push(at);
  return starts;
}

/** Where the receipt that begins at `at` ends; 0 if no complete receipt begins there. */
function endOf(receipts: Uint8Array, at: number): number {
  const end = at + ((receipts[at] ?? 0) << 8) + (receipts[at + 1] ?? 0);
  return end > at + NUMBER_AT && end <= receipts.length ? end : 0;
}

function nameAt({ buffer, byteOffset }: Uint8Array, start: number): bigint {
  return new DataView(buffer).getBigUint64(byteOffset + start + NAME_AT);
}

function numberAt(receipts: Uint8Array, start: number): { readonly n: number; readonly end: number } {
  let n = 0;
  let at = start + NUMBER_AT;
  let weight = 1;
  for (const end = endOf(receipts, start); at < end; weight *= 128) {
    const byte = receipts[at++] as number;
    n += (byte & 0x7f) * weight;
    if (byte < 0x80) break;
  }
  return { n, end: at };
}

function amountAt(receipts: Uint8Array, start: number): Decimal | undefined {
  const digits = receipts.subarray(numberAt(receipts, start).end, endOf(receipts, start));
  return decimalIn(Array.from(digits, (digit) => String.fromCharCode(digit)).join(""));
}
