/**
 * Reads a span of items for a list of keys, for which the owners send no values (I561).
 *
 * To list each key of an ordered bucket once, the owners *jump*: they return one item of a key, and skip its others. If
 * that item turns out to be deleted or expired, it is unknown whether the key has other items, so the walk continues
 * from there item by item.
 */
import { behindKey, isUnder } from "../../ordering/item-positions.js";
import type { PageEntry } from "../../ordering/owner-page.js";
import { contains, restOf } from "../../ordering/span.js";
import { Item } from "../ranges/item.js";
import type { Asking } from "../ranges/page-calls.js";
import type { PageRead } from "../ranges/page-read.js";
import { Walk, type WalkParts } from "../ranges/walk.js";

const AFTER_MISS_ITEMS = 16;

export class NameWalk extends Walk {
  stopsAtMiss = false;
  /**
   * The number of keys that the page had at the most recent *miss*: an item from the owners that turned out to be
   * deleted or expired. A miss wastes the rest of the owners' responses, so requests are small after one. The more keys
   * the page has gained since, the less likely another miss is, and the more items the next request asks for.
   */
  #missedAt = -Infinity;

  /** `isOfKeys` says that the list has each key of an ordered bucket once, instead of every item. */
  constructor(
    parts: WalkParts,
    read: PageRead,
    readonly isOfKeys: boolean,
  ) {
    super(parts, read);
  }

  protected override asking(): Asking {
    const { count, misses } = this.read;
    const { ask } = super.asking();
    const jumps = (this.stopsAtMiss = this.isOfKeys && misses === 0);
    if (this.isOfKeys && !jumps) this.#missedAt = count;
    // The owners may return only one item of each key, and skip its others. If that item turns out to be deleted, the
    // key may still have a live item among the skipped ones. The walk must then continue from there, so the rest of the
    // responses is discarded. To waste little if that happens again, ask for few items after a deleted one, and for
    // more as the page gains results.
    const limit = Math.min(ask.limit, AFTER_MISS_ITEMS + misses + 2 * (count - this.#missedAt));
    return { ask: { ...ask, kind: "names", limit, jumps } };
  }

  override known(entry: PageEntry): Item | null | undefined {
    const id = this.idOf(entry);
    if (!isUnder(id, this.read.order.prefix)) return null;
    return entry.holding === "value" ? Item.named(this.parts.states, id) : undefined;
  }

  isRepeat({ position }: PageEntry): boolean {
    return this.isOfKeys && !contains(this.read.span, position);
  }

  taken({ position }: PageEntry): void {
    if (this.isOfKeys) this.read.span = restOf(this.read.span, behindKey(position));
  }
}
