/**
 * Slows writes down when a compaction cannot free space fast enough, so that the store stays within its size limit. A
 * commit group waits for one or a few slices of the compaction, which takes milliseconds, and never for anything else.
 */
interface Held {
  readonly bytes: number;
  readonly go: () => void;
}

/**
 * If at least this many bytes may be written for each byte that the compaction copies, writes are not throttled at all.
 * A disk does not write that much faster than a compaction copies.
 */
const PLENTY = 3;
export class WriteThrottle {
  readonly #perCopied: (bytes: number) => number;
  #held: Held | undefined;
  /**
   * How many bytes may still be written in return for what the compaction has copied. It is negative after a large
   * commit group.
   */
  #credit = 0;

  /**
   * `perCopied` returns how many bytes may be written for each byte that the compaction copies. It returns Infinity if
   * a commit group of this size need not wait, and 0 if the group must wait although nothing is being copied.
   */
  constructor(perCopied: (bytes: number) => number) {
    this.#perCopied = perCopied;
  }

  /** Calls `go` when a group of this size may be written. Only one group waits at a time, since the log writes them one after the other. */
  pass(bytes: number, go: () => void): void {
    const perCopied = this.#perCopied(bytes);
    if (perCopied >= PLENTY) return go();
    this.#held = { bytes, go };
    if (perCopied > 0) this.#spend();
  }

  /** Call this after the compaction has copied this many bytes. That earns credit for waiting writes. */
  copied(bytes: number): void {
    // Discard unused credit. If it accumulated, it would allow too large a burst of writes later.
    this.#credit = Math.min(this.#credit, 0) + bytes * Math.min(PLENTY, this.#perCopied(0));
    this.#spend();
  }

  /**
   * Call this after a step of the compaction that copied nothing. It may have freed space, so that the waiting commit
   * group can proceed.
   */
  look(): void {
    if (this.#held !== undefined && this.#perCopied(this.#held.bytes) >= PLENTY) this.#letGo();
  }

  /**
   * Lets the waiting commit group proceed unconditionally. Call this when no running compaction would release it
   * otherwise.
   */
  release(): void {
    this.#credit = 0;
    this.#letGo();
  }

  #spend(): void {
    if (this.#held === undefined || this.#credit <= 0) return;
    this.#credit -= this.#held.bytes;
    this.#letGo();
  }

  #letGo(): void {
    const held = this.#held;
    this.#held = undefined;
    held?.go();
  }
}
