/** Walks over several sorted sources as if they were one. Where they have the same entry, the newest source counts. */
import { all, cutBehind, restOf, type Span, type Task } from "@kvorum/core";
import { emptyBlock, type Block } from "../format/run-block.js";
import { compareAt, countBefore, entryAt } from "./block-search.js";

/** Gives the leaf with its first entry from the span's beginning on, in the span's direction. The leaf may reach beyond the span. */
export type Source = (span: Span) => Task<Block | "end" | "damaged">;

/** All entries that the storage port allows. */
export const WHOLE_ORDER: Span = { from: new Uint8Array(), to: Uint8Array.of(0xff), reverse: false };

const NO_BLOCK = emptyBlock(0, 0);

/** Where the walk is in one source. */
export interface Position {
  readonly source: Source;
  block: Block;
  index: number;
}

export class Cursor {
  /** Of the sources that have not ended, the newest first. */
  #positions: Position[];
  /** Those that are at the current entry. */
  readonly #equal: Position[] = [];
  #equalCount = 0;
  /** Undefined at the span's end, and after damage. */
  current: Position | undefined;
  isDamaged = false;

  /** `sources`: the newest first. Call {@link seek} next. */
  constructor(
    sources: readonly Source[],
    readonly span: Span,
  ) {
    this.#positions = sources.map((source) => ({ source, block: NO_BLOCK, index: 0 }));
  }

  /** Goes to the beginning of `rest`, which must not lie before the current entry. */
  *seek(rest: Span = this.span): Task<void> {
    yield* all(this.#positions.map((position) => this.#move(position, rest)));
    this.#choose();
  }

  /** Goes to the next entry. If this returns false, {@link load} must finish the step. Most steps so need no generator. */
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
