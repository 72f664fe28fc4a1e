/**
 * An update is a document's PUT with `rebase=true`, which is refused if the document has changed since its read. A
 * retry is merged instead if an earlier attempt may have taken effect. This module decides whether the client's attempt
 * number answers that question, or the key's owner must find out by itself (decision 106).
 */
import type { DocumentWrite } from "@kvorum/core";

const KEYS_KEPT = 4_096;

/**
 * What a write's headers say about its identity: its idempotency key, the random prefix of its context that identifies
 * the read it is based on (`readName`), and the number of the attempt.
 */
interface Naming {
  readonly idempotencyKey: string | undefined;
  readonly readName: string | undefined;
  readonly attempt: number | undefined;
}

export class UpdateAttempts {
  /**
   * The idempotency keys of the latest updates that this node has received as first attempts (`Kvorum-Attempt: 1`),
   * oldest first. A later attempt with one of these keys is not assumed to follow one that took effect, because clients
   * also raise the number after an error that had no effect.
   */
  readonly #begun = new Set<string>();

  /**
   * Says what is known about earlier attempts of an update (a document's PUT with `rebase=true`). That decides whether
   * an update of a document that has changed since its read is refused, or is merged because it may already have taken
   * effect.
   *
   * `first`: the client says that there was no earlier attempt, or the write has nothing by which a retry could be
   * recognized. `unknown`: there may have been one. In both cases the key's owner finds out by itself whether one has
   * begun. Undefined: the client's attempt number is above 1 and is believed, so an earlier attempt may have taken
   * effect.
   *
   * Clients also raise that number after an error that had no effect. So if this node has seen the first attempt, it
   * returns `unknown` for the later ones, and leaves the question to the owner.
   */
  of({ idempotencyKey, readName, attempt }: Naming): DocumentWrite["attempt"] {
    if (idempotencyKey === undefined) return readName === undefined ? "first" : "unknown";
    if (attempt !== 1) return attempt === undefined || this.#begun.has(idempotencyKey) ? "unknown" : undefined;
    this.#begun.add(idempotencyKey);
    if (this.#begun.size > KEYS_KEPT) this.#begun.delete(this.#begun.values().next().value as string);
    return "first";
  }
}
