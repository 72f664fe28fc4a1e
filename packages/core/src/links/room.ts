/** Bytes that the batches of all links of a node share. They get them in turn, and one that needs more than all runs alone. */

export class Room {
  readonly #waiting = new Set<{ readonly bytes: number; readonly run: () => void }>();
  #isGranting = false;
  bytes = 0;

  constructor(readonly bytesMax: number) {}

  /** `run` must call `free` once, also if it has no use for the bytes any more. */
  take(bytes: number, run: (free: () => void) => void): void {
    const free = (): void => {
      this.bytes -= bytes;
      this.#grant();
    };
    this.#waiting.add({ bytes, run: () => run(free) });
    this.#grant();
  }

  #grant(): void {
    if (this.#isGranting) return;
    this.#isGranting = true;
    try {
      for (const next of this.#waiting) {
        if (this.bytes > 0 && this.bytes + next.bytes > this.bytesMax) break;
        this.#waiting.delete(next);
        this.bytes += next.bytes;
        next.run();
      }
    } finally {
      this.#isGranting = false;
    }
  }
}
