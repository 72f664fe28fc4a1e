/**
 * Limits how many bytes are being sent or received at once, so that the requests of a bulk call with large values do
 * not time out while they wait for each other. Calls that find no room wait in the order of their arrival.
 */

interface Waiting {
  readonly bytes: () => number;
  readonly enter: (bytes: number) => void;
}

/**
 * Calls `bytes`, and rounds that size up to a whole number. With fractions, rounding errors could keep the count of
 * bytes in flight from returning to 0, and a value that must wait until nothing else is in flight would wait forever.
 */
const whole = (bytes: () => number): number => Math.ceil(bytes());

export class ByteWindow {
  #used = 0;
  readonly #waiting: Waiting[] = [];

  constructor(readonly bytesMax: number) {}

  /**
   * Waits until `bytes()` more bytes fit within the limit `bytesMax`, reserves them, and returns their number. Pass
   * that to `leave` afterwards. Callers are admitted in the order of their arrival. A value larger than the limit is
   * admitted once nothing else is in flight.
   */
  enter(bytes: () => number): number | Promise<number> {
    const wanted = whole(bytes);
    if (this.#waiting.length > 0 || !this.#hasRoom(wanted)) {
      return new Promise((enter) => this.#waiting.push({ bytes, enter }));
    }
    this.#used += wanted;
    return wanted;
  }

  leave(bytes: number): void {
    this.#used -= bytes;
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      const wanted = whole(next.bytes);
      if (!this.#hasRoom(wanted)) return;
      this.#waiting.shift();
      this.#used += wanted;
      next.enter(wanted);
    }
  }

  /**
   * Runs `work` when the window has room for `bytes()`, and frees that room afterwards. If there is room now and no
   * earlier call is waiting, `work` starts synchronously, so that the program's next call cannot overtake it.
   */
  async run<T>(bytes: () => number, work: () => Promise<T>): Promise<T> {
    const entered = this.enter(bytes);
    const held = typeof entered === "number" ? entered : await entered;
    try {
      return await work();
    } finally {
      this.leave(held);
    }
  }

  #hasRoom(bytes: number): boolean {
    return this.#used === 0 || this.#used + bytes <= this.bytesMax;
  }
}
