/**
 * An update is a document's PUT with `rebase=true`, which is refused if the document has changed since its read. But if
 * an earlier attempt may have taken effect, a retry is normally merged instead, because the change may be its own. This
 * module decides whether the client's attempt number is enough to assume such an attempt, or the key's owner must ask
 * the other owners about it (decision 106).
 */
import type { DocumentWrite } from "@kvorum/core";

const KEYS_KEPT = 4_096;

/**
 * What a write's headers offer for recognizing a retry: the idempotency key, the random prefix of the context, which
 * stands in for a missing idempotency key (`readName`), and the client's count of its attempts (`attempt`).
 */
interface Naming {
  readonly idempotencyKey: string | undefined;
  readonly readName: string | undefined;
  readonly attempt: number | undefined;
}

export class UpdateAttempts {
  /**
   * The idempotency keys of the latest updates that this node has received as first attempts (`Kvorum-Attempt: 1`),
   * oldest first. For a retry with one of these keys, the key's owner is left to find out whether an earlier attempt
   * may have taken effect. For any other retry, that is assumed if its attempt number is above 1.
   */
  readonly #begun = new Set<string>();

  /**
   * Says what is known about earlier attempts of an update (a document's PUT with `rebase=true`). If the document has
   * changed since its read, the update is refused, unless an earlier attempt may have taken effect: then it is normally
   * merged.
   *
   * `first`: the client says that there was none, or the write has nothing by which a retry could be recognized.
   * `unknown`: there may have been one, and the key's owner must find that out from the other owners. Undefined: the
   * client's attempt number is above 1 and is believed, so an earlier attempt may have taken effect.
   *
   * Clients also raise their attempt number after an error that had no effect. So if this node remembers the first
   * attempt, it returns `unknown` for the later ones.
   */
  of({ idempotencyKey, readName, attempt }: Naming): DocumentWrite["attempt"] {
    if (idempotencyKey === undefined) return readName === undefined ? "first" : "unknown";
    if (attempt !== 1) return attempt === undefined || this.#begun.has(idempotencyKey) ? "unknown" : undefined;
    this.#begun.add(idempotencyKey);
    if (this.#begun.size > KEYS_KEPT) this.#begun.delete(this.#begun.values().next().value as string);
    return "first";
  }
}
