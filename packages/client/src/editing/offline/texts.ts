/**
 * The Yjs documents on the device, as far as `kv.offline` must know them. Only `kvorum/yjs` reads and writes their
 * content (yjs/local-copy.ts), so that a page without it need not load Yjs.
 */
import { keyOf } from "./records.js";

/** The local copy of a Yjs document that a provider of this client has open. */
export interface OpenText {
  readonly bucket: string;
  readonly key: string;
  /** Whether it has edits that the cluster lacks, and that have not been erased from the device. */
  readonly isPending: boolean;
  readonly error: Error | undefined;
  /** The whole document, as a Yjs update. */
  encoded(): Uint8Array;
  /** Drops the unsent changes. It never rejects. */
  discard(): Promise<void>;
  /** Called when the user's data has been erased from the device. */
  erased(): void;
}

export class Texts {
  readonly open = new Set<OpenText>();
  /** The keys of the unsent pieces that this client has tried to send without a provider of the program. */
  readonly tried = new Set<string>();
  /** Reads a document with its unsent changes as JSON. The client's first provider sets it. */
  jsonOf: ((bucket: string, key: string) => Promise<unknown>) | undefined;

  /** The prefix of the offline store's keys for the pieces of one document, or of all in a bucket. */
  prefixOf(kind: "copy" | "unsent", bucket: string, key?: string): string {
    return key === undefined ? keyOf(kind, bucket) : keyOf(kind, bucket, key, "");
  }

  /** The open documents that have unsent edits, each with the prefix of its unsent pieces. */
  pending(): [prefix: string, text: OpenText][] {
    return [...this.open].flatMap((text) => (text.isPending ? [[this.#prefixFor(text), text]] : []));
  }

  async discard(prefix: string): Promise<void> {
    await Promise.all([...this.open].filter((text) => this.#prefixFor(text) === prefix).map((text) => text.discard()));
  }

  #prefixFor({ bucket, key }: OpenText): string {
    return this.prefixOf("unsent", bucket, key);
  }
}
