/**
 * Spans in which reads have found only removals. Those stay in the runs until a merge with the oldest one, and a queue's
 * reader would pass all of them for each item.
 */
import { compareBytes, contains, cutBehind, type Span } from "@kvorum/core";

/** Beyond this, the half that reads have not used for the longest time is forgotten (I1107). */
const BYTES_MAX = 2 * 1024 * 1024;
const SPAN_BYTES = 300;

/** A running read. What it has found empty may have got entries since. */
export interface Witness {
  readonly span: Span;
  readonly added: Uint8Array[];
}

interface EmptySpan extends Span {
  /** When a read last found it or jumped over it, by the count of such uses. */
  usedAt: number;
}

export class EmptySpans {
  /** In order, and disjoint. */
  #spans: EmptySpan[] = [];
  readonly #witnesses = new Set<Witness>();
  #uses = 0;
  memoryBytes = 0;

  begin(span: Span): Witness {
    const witness = { span, added: [] };
    this.#witnesses.add(witness);
    return witness;
  }

  /** `found`: the empty spans that the read has passed. */
  end(witness: Witness, found: readonly Span[]): void {
    if (!this.#witnesses.delete(witness) || found.length === 0) return;
    for (const span of found) this.#insert(span);
    for (const entry of witness.added) this.#split(entry);
  }

  /** The span that a read at this entry can jump over. */
  use(entry: Uint8Array): Span | undefined {
    const span = this.#around(entry);
    if (span !== undefined) span.usedAt = ++this.#uses;
    return span;
  }

  added(entries: readonly Uint8Array[]): void {
    if (this.#spans.length === 0 && this.#witnesses.size === 0) return;
    for (const entry of entries) {
      for (const { span, added } of this.#witnesses) if (contains(span, entry)) added.push(entry);
      this.#split(entry);
    }
  }

  clear(): void {
    this.#spans.length = this.memoryBytes = 0;
    this.#witnesses.clear();
  }

  #around(entry: Uint8Array): EmptySpan | undefined {
    const span = this.#spans[this.#firstEndingBehind(entry)];
    return span !== undefined && contains(span, entry) ? span : undefined;
  }

  #insert({ from, to }: Span): void {
    const first = this.#around(from);
    const last = this.#around(to);
    const at = this.#firstEndingBehind(from);
    const count = this.#firstEndingBehind(to) + (last === undefined ? 0 : 1) - at;
    this.#replace(at, count, {
      from: first?.from ?? from.slice(),
      to: last?.to ?? to.slice(),
      reverse: false,
      usedAt: ++this.#uses,
    });
  }

  #split(entry: Uint8Array): void {
    const span = this.#around(entry);
    if (span === undefined) return;
    const halves = [
      { ...span, to: entry.slice() },
      { ...span, from: cutBehind(span, entry) },
    ];
    this.#replace(this.#firstEndingBehind(entry), 1, ...halves.filter(({ from, to }) => compareBytes(from, to) < 0));
  }

  #replace(at: number, count: number, ...spans: EmptySpan[]): void {
    this.memoryBytes += bytesOf(spans) - bytesOf(this.#spans.splice(at, count, ...spans));
    if (this.memoryBytes <= BYTES_MAX) return;
    const kept = new Set(this.#spans.toSorted((a, b) => b.usedAt - a.usedAt).slice(0, this.#spans.length >>> 1));
    this.#spans = this.#spans.filter((span) => kept.has(span));
    this.memoryBytes = bytesOf(this.#spans);
  }

  #firstEndingBehind(entry: Uint8Array): number {
    let low = 0;
    let high = this.#spans.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes((this.#spans[middle] as Span).to, entry) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function bytesOf(spans: readonly Span[]): number {
  return spans.reduce((sum, { from, to }) => sum + SPAN_BYTES + from.length + to.length, 0);
}
