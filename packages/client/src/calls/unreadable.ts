/**
 * Collects the items of a list, such as `entries` or `range`, whose value cannot be decoded or whose siblings cannot be
 * resolved. Such an item must neither stop the list, nor be skipped silently (I1221).
 */
import { sharedLimits } from "@kvorum/core/client";
import { KvorumError, type KvorumErrorCode, type Unreadable } from "../base/errors.js";
import { itemKeyOf, type ItemKey } from "../base/key.js";
import type { UnreadableOptions } from "../options/buckets.js";

/**
 * The error codes that concern only one item of a list, so that the list can skip that item and continue. Other errors,
 * such as a timeout, would hit the next item too, so they end the list.
 */
const OF_ITEM: readonly KvorumErrorCode[] = ["bad-value", "conflict", "resolver-failed"];

export class UnreadableItems {
  readonly #items: Unreadable[] = [];
  #count = 0;

  constructor(readonly options: UnreadableOptions) {}

  /**
   * Passes an item that could not be read to the option `onUnreadable`, or without that option, counts it for the error
   * at the end of the list, which also lists the first such items. An error that does not concern only this item is
   * rethrown.
   */
  async add(names: ItemKey, error: unknown): Promise<void> {
    if (!(error instanceof KvorumError && OF_ITEM.includes(error.code))) throw error;
    const item = { ...itemKeyOf(names), error };
    if (this.options.onUnreadable !== undefined) await this.options.onUnreadable(item);
    else if (this.#count++ < sharedLimits.clientUnreadableMax) this.#items.push(item);
  }

  /**
   * Call this at the end of the list. If items were skipped and not passed to `onUnreadable`, it throws the error of
   * the first one, so that programs can catch the same class and code as for `get`. The error lists the first
   * `clientUnreadableMax` skipped items in `unreadable`.
   */
  throwIfAny(): void {
    const error = this.#items[0]?.error;
    if (error === undefined) return;
    const items = this.#count === 1 ? "this item" : `${this.#count} items`;
    error.message += `; the list has left out ${items}: see the error's \`unreadable\`, or pass \`onUnreadable\``;
    // `unreadable` contains this same error, which is a cycle. The property is not enumerable, or
    // `JSON.stringify(error)` would throw.
    throw Object.defineProperty(error, "unreadable", { value: this.#items, configurable: true });
  }
}
