/**
 * Decides whether the owner of a key must find out itself if an update (`rebase=true`) was attempted before (decision
 * 106).
 */
import type { DocumentWrite } from "@kvorum/core";

const KEYS_KEPT = 4_096;

/** The headers that identify a write and its attempt (write-headers.ts). */
interface Naming {
  readonly idempotencyKey: string | undefined;
  readonly readName: string | undefined;
  readonly attempt: number | undefined;
}

export class UpdateAttempts {
  /** The idempotency keys of the latest updates that came with `Kvorum-Attempt: 1`, oldest first. */
  readonly #begun = new Set<string>();

  /**
   * Classifies an update's attempt. With `first` and `unknown`, the key's owner finds out itself whether an earlier
   * attempt has begun. Undefined means that the caller's own attempt number is believed, so that an earlier attempt may
   * have taken effect.
   *
   * Callers also raise that number after an error that had no effect. So if this node has seen the first attempt, it
   * returns `unknown`, and leaves the question to the owner.
   */
  of({ idempotencyKey, readName, attempt }: Naming): DocumentWrite["attempt"] {
    if (idempotencyKey === undefined) return readName === undefined ? "first" : "unknown";
    if (attempt !== 1) return attempt === undefined || this.#begun.has(idempotencyKey) ? "unknown" : undefined;
    this.#begun.add(idempotencyKey);
    if (this.#begun.size > KEYS_KEPT) this.#begun.delete(this.#begun.values().next().value as string);
    return "first";
  }
}
