/** One write for several updates of a key, each of which was made from the value of the one before. */
import { nextTurn } from "#platform";
import type { Basis } from "../merging/recent-reads.js";
import type { WriteResult } from "../request-options.js";

/** The value that an update wants to write. */
export interface Draft {
  readonly bytes: Uint8Array;
  readonly contentType: string;
  /** The read that it stems from. */
  readonly basis: Basis;
  /** The context of that read; null if the key was never written. */
  readonly context: string | null;
  /** Neither field: the value gets the bucket's TTL. */
  readonly expiry: { readonly ttl?: number | undefined; readonly expires?: number | undefined };
}

export type Send = (
  draft: Draft,
  context: string | Uint8Array | null,
  ends: { readonly timeoutMs: number; readonly signal: AbortSignal | undefined },
) => Promise<WriteResult>;

export class SharedWrite {
  readonly result: Promise<WriteResult>;
  isSent = false;
  #timeoutMs = 0;
  #settle: (result: Promise<WriteResult>) => void = () => {};
  readonly #send: Send;

  constructor(
    public draft: Draft,
    send: Send,
  ) {
    this.#send = send;
    this.result = new Promise((settle) => (this.#settle = settle));
    // A later update may wait for something, even for an earlier one's result. That must not hold the earlier ones up.
    nextTurn(() => this.send());
  }

  /** The write lasts as long as any of its updates waits. No single one of them can abort it. */
  add(draft: Draft, leftMs: number): void {
    this.draft = draft;
    this.#timeoutMs = Math.max(this.#timeoutMs, leftMs);
  }

  send(): void {
    if (this.isSent) return;
    this.isSent = true;
    this.#settle(this.#send(this.draft, this.draft.context, { timeoutMs: this.#timeoutMs, signal: undefined }));
  }
}
