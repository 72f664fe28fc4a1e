/**
 * Remembers ranges of the sorted index in which reads have found only removal markers, so that later reads can skip
 * them. The markers stay in the index's files until a merge includes the oldest file. Without this, a reader that
 * consumes a queue would scan all earlier removals again for each item.
 */
import { compareBytes, contains, cutBehind, type Span } from "@kvorum/core";

/**
 * The memory limit for the remembered empty ranges. Above it, the half that was least recently used is forgotten
 * (I1107).
 */
const BYTES_MAX = 2 * 1024 * 1024;
const SPAN_BYTES = 300;

/**
 * Tracks a range read that is in progress. `added` collects the entries that were added to its `span` meanwhile,
 * because a range that the read has found empty may no longer be.
 */
export interface Witness {
  readonly span: Span;
  readonly added: Uint8Array[];
}

interface EmptySpan extends Span {
  /**
   * The value of a use counter when a read last found or skipped this range. It decides which ranges are forgotten
   * first.
   */
  usedAt: number;
}

export class EmptySpans {
  /** The ranges that are known to be empty. They are sorted, and do not overlap. */
  #spans: EmptySpan[] = [];
  readonly #witnesses = new Set<Witness>();
  #uses = 0;
  memoryBytes = 0;

  begin(span: Span): Witness {
    const witness = { span, added: [] };
    this.#witnesses.add(witness);
    return witness;
  }

  /**
   * Ends a read, and remembers the empty ranges that it has `found`, except for the entries that were added during the
   * read.
   */
  end(witness: Witness, found: readonly Span[]): void {
    if (!this.#witnesses.delete(witness) || found.length === 0) return;
    for (const span of found) this.#insert(span);
    for (const entry of witness.added) this.#split(entry);
  }

  /** Returns the known empty range that contains this entry, if any, so that a read can skip to its end. */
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
