/**
 * Iterates over several sorted sources of the sorted index (memtables and files) as if they were one. Where several
 * have the same entry, the newest source wins.
 */
import { all, cutBehind, restOf, type Span, type Task } from "@kvorum/core";
import { emptyBlock, type Block } from "../format/run-block.js";
import { compareAt, countBefore, entryAt } from "./block-search.js";

/**
 * A sorted input of a cursor. It returns the leaf block that has its first entry at or after the start of `span`, in
 * the span's direction. The block may also contain entries outside the span.
 */
export type Source = (span: Span) => Task<Block | "end" | "damaged">;

/** The span that covers every entry that the sorted index can contain. */
export const WHOLE_ORDER: Span = { from: new Uint8Array(), to: Uint8Array.of(0xff), reverse: false };

const NO_BLOCK = emptyBlock(0, 0);

/** The cursor's position in one of its sources. */
export interface Position {
  readonly source: Source;
  block: Block;
  index: number;
}

export class Cursor {
  /** The positions in the sources that are not exhausted yet, the newest source first. */
  #positions: Position[];
  /** The first `#equalCount` items are the positions of all sources that have the current entry. */
  readonly #equal: Position[] = [];
  #equalCount = 0;
  /** The position of the current entry. Undefined at the end of the span, and after damage was found. */
  current: Position | undefined;
  isDamaged = false;

  /** `sources` must be ordered with the newest first. Call {@link seek} before using the cursor. */
  constructor(
    sources: readonly Source[],
    readonly span: Span,
  ) {
    this.#positions = sources.map((source) => ({ source, block: NO_BLOCK, index: 0 }));
  }

  /** Moves to the first entry of the span `rest`, which must not begin before the current entry. */
  *seek(rest: Span = this.span): Task<void> {
    yield* all(this.#positions.map((position) => this.#move(position, rest)));
    this.#choose();
  }

  /**
   * Moves to the next entry. If this returns false, a block must be read first, and the caller must finish the step
   * with {@link load}. That way, most steps avoid the cost of a generator.
   */
  step(): boolean {
    let isLoaded = true;
    for (let at = 0; at < this.#equalCount; at++) {
      const position = this.#equal[at] as Position;
      position.index += this.span.reverse ? -1 : 1;
      isLoaded &&= isInBlock(position);
    }
    if (isLoaded) this.#choose();
    return isLoaded;
  }

  *load(): Task<void> {
    const { span } = this;
    for (const position of this.#positions) {
      if (isInBlock(position)) continue;
      const last = entryAt(position.block, span.reverse ? 0 : position.index - 1);
      yield* this.#move(position, restOf(span, cutBehind(span, last)));
    }
    this.#choose();
  }

  *#move(position: Position, rest: Span): Task<void> {
    const block = yield* position.source(rest);
    if (typeof block === "string") {
      this.isDamaged ||= block === "damaged";
      this.#positions = this.#positions.filter((other) => other !== position);
      return;
    }
    position.block = block;
    position.index = rest.reverse ? countBefore(block, rest.to) - 1 : countBefore(block, rest.from);
  }

  #choose(): void {
    const { from, to, reverse } = this.span;
    let first: Position | undefined;
    for (const position of this.#positions) {
      const side = first === undefined ? -1 : reverse ? compare(first, position) : compare(position, first);
      if (side < 0) {
        first = position;
        this.#equalCount = 0;
      }
      if (side <= 0) this.#equal[this.#equalCount++] = position;
    }
    const end = reverse ? from : to;
    const isWithin = first !== undefined && compareAt(first.block, first.index, end, 0, end.length) < 0 !== reverse;
    this.current = isWithin && !this.isDamaged ? first : undefined;
  }
}

export function isRemoval({ block, index }: Position): boolean {
  return block.removals[index] === 1;
}

function isInBlock({ block, index }: Position): boolean {
  return index >= 0 && index < block.removals.length;
}

function compare(a: Position, { block: { bytes, starts }, index }: Position): number {
  return compareAt(a.block, a.index, bytes, starts[index] as number, starts[index + 1] as number);
}
