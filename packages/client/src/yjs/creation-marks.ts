/**
 * Tells a page's local copy of a document that was once stored from content that never was (I2702, decision 123).
 *
 * A provider's first write adds a *mark* to a document that has none. It is a garbage collected range of a made-up Yjs
 * client, so it has no content and belongs to no shared type, but every copy of the document keeps it. If a copy has a
 * mark that the cluster lacks, its document was deleted.
 */
import * as Y from "yjs";

/** No real client inserts this much. The rest of a mark's length names the key, so that a copy can be stored elsewhere. */
export const MARK_LENGTH_MIN = 2 ** 30;

export class CreationMarks {
  readonly #length: number;

  /** `name` is the bucket and the key. */
  constructor(name: string) {
    let hash = 0x811c9dc5;
    for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
    this.#length = MARK_LENGTH_MIN + (hash >>> 2);
  }

  /** The update that adds a new mark. */
  create(): Uint8Array {
    const client = Math.floor(Math.random() * 2 ** 32);
    // One client with one struct, from the clock 0, of the kind `GC`. No deletions follow.
    return Uint8Array.of(1, 1, ...varUint(client), 0, 0, ...varUint(this.#length), 0);
  }

  /** The marks of a document, by their clients. */
  of(doc: Y.Doc): number[] {
    return [...doc.store.clients.keys()].filter((client) => Y.getState(doc.store, client) === this.#length);
  }

  in(updates: readonly Uint8Array[]): number[] {
    return updates.flatMap((update) =>
      [...Y.parseUpdateMeta(update).to].flatMap(([client, clock]) => (clock === this.#length ? client : [])),
    );
  }

  /**
   * What has become of the document of which `doc` is a copy, if the cluster has these updates: it is `stored` or never
   * was, it is `deleted`, or it is `replaced` by another one with its key.
   */
  fateOf(doc: Y.Doc, updates: readonly Uint8Array[]): "stored" | "deleted" | "replaced" {
    const own = this.of(doc);
    const stored = own.length === 0 ? [] : this.in(updates);
    return own.every((mark) => stored.includes(mark)) ? "stored" : stored.length === 0 ? "deleted" : "replaced";
  }
}

function varUint(number: number): number[] {
  return number < 128 ? [number] : [128 + (number % 128), ...varUint(Math.floor(number / 128))];
}
