/** Decides whether the owner of a key must find out itself if an update (`rebase=true`) was attempted before (decision 106). */
import type { DocumentWrite } from "@kvorum/core";

const KEYS_KEPT = 4_096;

/** The headers that identify a write and its attempt (write-headers.ts). */
interface Naming {
  readonly idempotencyKey: string | undefined;
  readonly readName: string | undefined;
  readonly attempt: number | undefined;
}

export class UpdateAttempts {
  /** The idempotency keys of the last updates that came with `Kvorum-Attempt: 1`, the oldest first. */
  readonly #begun = new Set<string>();

  /**
   * Undefined if the caller's word counts that an earlier attempt may have taken effect. Callers also raise the number after
   * an error without effect. So if this node has seen the first attempt, it leaves the question to the owner.
   */
  of({ idempotencyKey, readName, attempt }: Naming): DocumentWrite["attempt"] {
    if (idempotencyKey === undefined) return readName === undefined ? "first" : "unknown";
    if (attempt !== 1) return attempt === undefined || this.#begun.has(idempotencyKey) ? "unknown" : undefined;
    this.#begun.add(idempotencyKey);
    if (this.#begun.size > KEYS_KEPT) this.#begun.delete(this.#begun.values().next().value as string);
    return "first";
  }
}
