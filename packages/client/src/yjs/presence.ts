/**
 * Shares Yjs's awareness state, such as users' names and cursors. Each provider (one for each open document) stores its
 * user's state next to the document's updates, under a sort key of its own, and keeps overwriting it. That value has a
 * TTL, so it disappears if the user's page is gone.
 */
import type { Collection } from "@kvorum/client";
import { randomUUID } from "#platform";
import {
  applyAwarenessUpdate,
  encodeAwarenessUpdate,
  removeAwarenessStates,
  type Awareness,
} from "y-protocols/awareness";
import type { Item } from "./items.js";

/**
 * The prefix of the sort keys under which each user's Yjs awareness state, such as their name and cursor, is stored.
 * The digit is the version of the format.
 */
export const PRESENCE = "p1/";
/**
 * The TTL of the item that stores a user's awareness state, such as their cursor. It must outlast the 15 to 18 s after
 * which Yjs renews that state. The cluster measures the TTL, so the page's clock does not matter.
 */
const TTL_SECONDS = 30;

export class Presence {
  readonly #sort: string;
  /**
   * For each other Yjs client ID, the sort key of the item that its state came from. A new provider of the same Y.Doc
   * writes another item, and the delete of the old item must not remove the new state.
   */
  readonly #sorts = new Map<number, string>();
  #mayBeStored = false;

  constructor(
    readonly awareness: Awareness,
    readonly items: Collection<readonly Uint8Array[]>,
    readonly onInvalid: (sort: string) => void,
  ) {
    this.#sort = `${PRESENCE}${awareness.clientID}/${randomUUID().slice(0, 8)}`;
  }

  async publish(signal: AbortSignal): Promise<void> {
    const { awareness } = this;
    if (awareness.getLocalState() === null) return this.withdraw();
    this.#mayBeStored = true;
    const state = encodeAwarenessUpdate(awareness, [awareness.clientID]);
    await this.items.put(this.#sort, [state], { ttl: TTL_SECONDS, signal });
  }

  /**
   * Deletes this provider's stored awareness state, such as its user's cursor, so that others stop showing it. It never
   * rejects, because the item expires anyway.
   */
  async withdraw(): Promise<void> {
    if (!this.#mayBeStored) return;
    this.#mayBeStored = false;
    await this.items.delete(this.#sort).catch(() => {});
  }

  add({ sort, value }: Item): void {
    const client = clientOf(sort);
    if (client === this.awareness.clientID) return;
    // If a Yjs client's state comes under another sort key than before, a new provider has opened the same Y.Doc. That
    // provider may number its awareness states from zero again, so forget the old counter, or they would be ignored.
    if (this.#sorts.get(client) !== sort) this.#forget(client);
    this.#sorts.set(client, sort);
    try {
      for (const state of value) applyAwarenessUpdate(this.awareness, state, this);
    } catch {
      this.onInvalid(sort);
    }
  }

  delete(sort: string): void {
    if (this.#sorts.get(clientOf(sort)) === sort) this.#forget(clientOf(sort));
  }

  forgetOthers(): void {
    for (const client of this.#sorts.keys()) this.#forget(client);
  }

  #forget(client: number): void {
    this.#sorts.delete(client);
    removeAwarenessStates(this.awareness, [client], this);
    // Also forget the counter by which Yjs numbers this client's awareness states. Yjs would otherwise ignore the same
    // state when it is read again after an outage.
    this.awareness.meta.delete(client);
  }
}

function clientOf(sort: string): number {
  return Number.parseInt(sort.slice(PRESENCE.length), 10);
}
