/**
 * Spans in which reads have found only removals. Those stay in the runs until a merge with the oldest one, and a queue's
 * reader would pass all of them for each item.
 */
import { compareBytes, contains, cutBehind, type Span } from "@kvorum/core";

/** Beyond this, all are forgotten. Reads find those again that they need. */
const BYTES_MAX = 2 * 1024 * 1024;
const SPAN_BYTES = 300;

/** A running read. What it has found empty may have got entries since. */
export interface Witness {
  readonly span: Span;
  readonly added: Uint8Array[];
}

export class EmptySpans {
  /** In order, and disjoint. */
  readonly #spans: Span[] = [];
  readonly #witnesses = new Set<Witness>();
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

  around(entry: Uint8Array): Span | undefined {
    const span = this.#spans[this.#firstEndingBehind(entry)];
    return span !== undefined && contains(span, entry) ? span : undefined;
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

  #insert({ from, to }: Span): void {
    const [first, last] = [this.around(from), this.around(to)];
    const at = this.#firstEndingBehind(from);
    const count = this.#firstEndingBehind(to) + (last === undefined ? 0 : 1) - at;
    this.#replace(at, count, { from: first?.from ?? from.slice(), to: last?.to ?? to.slice(), reverse: false });
  }

  #split(entry: Uint8Array): void {
    const span = this.around(entry);
    if (span === undefined) return;
    const halves = [
      { ...span, to: entry.slice() },
      { ...span, from: cutBehind(span, entry) },
    ];
    this.#replace(this.#firstEndingBehind(entry), 1, ...halves.filter(({ from, to }) => compareBytes(from, to) < 0));
  }

  #replace(at: number, count: number, ...spans: Span[]): void {
    this.memoryBytes += bytesOf(spans) - bytesOf(this.#spans.splice(at, count, ...spans));
    if (this.memoryBytes > BYTES_MAX) this.clear();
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
