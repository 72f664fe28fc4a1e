/**
 * A walk for which the owners send no values (I561). For the keys of an ordered bucket they *jump*: they name one item of
 * each key. If that turns out to be dead, the rest of its key is unknown, so the walk goes on from there item by item.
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
  /** The size of the page when an item was last found dead. */
  #missedAt = -Infinity;

  /** `isOfKeys`: each key of an ordered bucket is named once. */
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
    // What the owners have sent behind a dead item is lost, so the rounds begin small again.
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
