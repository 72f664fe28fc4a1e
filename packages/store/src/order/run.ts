/** Reads a *run*: an immutable file of sorted entries, which is a part of the sorted index. */
import { wait, type Span, type Task } from "@kvorum/core";
import type { DiskFile } from "../disk.js";
import type { Hash64 } from "../format/hash.js";
import type { RunInfo } from "../format/order-manifest.js";
import { decodeBlock, type Block, type BlockPlace } from "../format/run-block.js";
import { SharedFile } from "../shared-file.js";
import { Window } from "../window.js";
import type { BlockCache } from "./block-cache.js";
import { countBefore, entryAt } from "./block-search.js";
import type { Source } from "./cursor.js";

/** Loads a block of a file's tree, or returns undefined if it is damaged. `depth` is 0 for the root. */
type Load = (place: BlockPlace, depth: number) => Task<Block | undefined>;

const READ_AHEAD_BYTES = 128 * 1024;

export class Run extends SharedFile {
  isMerging = false;

  constructor(
    readonly hash64: Hash64,
    readonly info: RunInfo,
    file: DiskFile,
  ) {
    super(file);
  }

  get bytes(): number {
    return this.info.root.offset + this.info.root.length;
  }

  /** A cursor source for range queries, which reads this file's blocks through the cache. */
  cachedSource(cache: BlockCache): Source {
    return sourceOf(this.info.root, (place) => this.#cached(cache, place));
  }

  /**
   * A cursor source for one pass over the whole file, as in a merge. It bypasses the cache, so that it does not evict
   * the blocks that range queries need.
   */
  streamedSource(): Source {
    const window = new Window(this, this.bytes, new Uint8Array(Math.min(this.bytes, READ_AHEAD_BYTES)));
    const tree = { leafDepth: Infinity };
    return sourceOf(this.info.root, (place, depth) => this.#streamed(window, tree, place, depth));
  }

  *#cached(cache: BlockCache, place: BlockPlace): Task<Block | undefined> {
    const name = `${this.info.id} ${place.offset}`;
    const cached = cache.get(name);
    if (cached !== undefined) return cached;
    const block = yield* this.#block(place);
    if (block !== undefined) cache.add(name, block);
    return block;
  }

  /**
   * Loads a block during a pass over the whole file. Only leaves are read through the read-ahead buffer `window`. An
   * inner block is stored far after its first child, so it is read separately.
   */
  *#streamed(window: Window, tree: { leafDepth: number }, place: BlockPlace, depth: number): Task<Block | undefined> {
    if (depth === tree.leafDepth)
      return decodeBlock(this.hash64, this.info.id, place, yield* window.at(place.offset, place.length));
    const block = yield* this.#block(place);
    if (block?.children.length === 0) tree.leafDepth = depth;
    return block;
  }

  *#block(place: BlockPlace): Task<Block | undefined> {
    const bytes = yield* wait<Uint8Array | undefined>((done) => this.read(place.offset, place.length, done));
    return bytes && decodeBlock(this.hash64, this.info.id, place, bytes);
  }
}

/**
 * Creates a cursor source that finds each leaf by descending from the root block. It keeps the blocks of its last
 * descent, so that a scan loads each block only once.
 */
function sourceOf(root: BlockPlace, load: Load): Source {
  const path: { readonly place: BlockPlace; readonly block: Block }[] = [];
  return function* leafOf({ from, to, reverse }: Span): ReturnType<Source> {
    /** The last entry before the subtree that the descent is in. */
    let before: Uint8Array | undefined;
    for (let place = root, depth = 0; ; depth++) {
      const known = path[depth];
      const block: Block | undefined = known?.place === place ? known.block : yield* load(place, depth);
      if (block === undefined) return "damaged";
      path[depth] = { place, block };
      const index = countBefore(block, reverse ? to : from);
      if (!reverse && index === block.removals.length) return "end";
      if (block.children.length === 0) {
        if (!reverse || index > 0) return block;
        return before === undefined ? "end" : yield* leafOf({ from: before, to, reverse: false });
      }
      if (reverse && index > 0) before = entryAt(block, index - 1);
      place = block.children[Math.min(index, block.children.length - 1)] as BlockPlace;
    }
  };
}
