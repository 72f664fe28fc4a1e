/**
 * Counts and hashes the bytes of a stream on their way to or from the backup destination. A backup records the results
 * in its catalog, and later reads are compared with them to find damage.
 */
import { createHash } from "node:crypto";

export interface Measure {
  readonly bytes: number;
  readonly sha256: string;
}

export class Meter {
  readonly #hash = createHash("sha256");
  #bytes = 0;

  add(chunk: Uint8Array): void {
    this.#hash.update(chunk);
    this.#bytes += chunk.length;
  }

  async *through(contents: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of contents) {
      this.add(chunk);
      yield chunk;
    }
  }

  end(): Measure {
    return { bytes: this.#bytes, sha256: this.#hash.digest("hex") };
  }
}
