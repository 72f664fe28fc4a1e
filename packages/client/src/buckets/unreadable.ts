/** Items that a list cannot decode or resolve. One of them must not hide the others, nor vanish without a word (SPEC, I1221). */
import { sharedLimits } from "@kvorum/core/client";
import { KvorumError, type KvorumErrorCode, type Unreadable } from "../errors.js";
import { itemKeyOf, type ItemKey } from "../base/key.js";
import type { UnreadableOptions } from "./options.js";

/** These concern one item. Others, such as a timeout, would meet the next item too. */
const OF_ITEM: readonly KvorumErrorCode[] = ["bad-value", "conflict", "resolver-failed"];

export class UnreadableItems {
  readonly #items: Unreadable[] = [];
  #count = 0;

  constructor(readonly options: UnreadableOptions) {}

  /** Rejects with an error that does not concern this item alone. */
  async add(names: ItemKey, error: unknown): Promise<void> {
    if (!(error instanceof KvorumError && OF_ITEM.includes(error.code))) throw error;
    const item = { ...itemKeyOf(names), error };
    if (this.options.onUnreadable !== undefined) await this.options.onUnreadable(item);
    else if (this.#count++ < sharedLimits.clientUnreadableMax) this.#items.push(item);
  }

  /** At the end of the list. It throws the error of the first item, whose class and code programs catch. */
  throwIfAny(): void {
    const error = this.#items[0]?.error;
    if (error === undefined) return;
    const items = this.#count === 1 ? "this item" : `${this.#count} items`;
    error.message += `; the list has left out ${items}: see the error's \`unreadable\`, or pass \`onUnreadable\``;
    // The list contains the error. If it were enumerable, JSON.stringify(error) would throw.
    throw Object.defineProperty(error, "unreadable", { value: this.#items, configurable: true });
  }
}
