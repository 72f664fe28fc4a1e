/** Reads a run: a file of sorted entries that never changes. */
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

/** Gives undefined if the block is damaged. `depth`: 0 for the root. */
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

  /** For a range. */
  cachedSource(cache: BlockCache): Source {
    return sourceOf(this.info.root, (place) => this.#cached(cache, place));
  }

  /** For one pass over the whole run, which must not displace what ranges need from the cache. */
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

  /** A parent lies far behind its first child, so only leaves are read through the window. */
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

/** Descends from the root for each leaf. It keeps the blocks of its last descent, so that it loads each block once. */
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
