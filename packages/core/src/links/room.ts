/** Bytes that the batches of all links of a node share. No link gets all of them, so one that stalls stops no other (I665). */

interface Claim {
  readonly link: string;
  readonly bytes: number;
  readonly run: () => void;
}

const SHARE = 0.75;
/** So many links at once may each have one batch that does not fit. */
const BESIDE_MAX = 2;

export class Room {
  readonly #waiting = new Set<Claim>();
  readonly #inside = new Set<Claim>();
  readonly #beside = new Set<Claim>();
  #isGranting = false;
  #isChanged = false;

  constructor(readonly bytesMax: number) {}

  get bytes(): number {
    return bytesOf(this.#inside) + bytesOf(this.#beside);
  }

  /**
   * Calls `run` when the bytes are there. First `keep` gets the function that returns them, or ends the wait for them.
   * The batches of one link run in their order.
   */
  take(link: string, bytes: number, keep: (free: () => void) => void, run: () => void): void {
    const claim = { link, bytes, run };
    this.#waiting.add(claim);
    keep(() => {
      for (const claims of [this.#waiting, this.#inside, this.#beside]) claims.delete(claim);
      this.#grant();
    });
    this.#grant();
  }

  #grant(): void {
    this.#isChanged = true;
    if (this.#isGranting) return;
    this.#isGranting = true;
    try {
      while (this.#isChanged) {
        this.#isChanged = false;
        this.#pass();
      }
    } finally {
      this.#isGranting = false;
    }
  }

  #pass(): void {
    const blocked = new Set<string>();
    for (const claim of this.#waiting) {
      const place = blocked.has(claim.link) ? undefined : this.#placeFor(claim);
      if (place === undefined) blocked.add(claim.link);
      else {
        this.#waiting.delete(claim);
        place.add(claim);
        claim.run();
      }
    }
  }

  #placeFor({ link, bytes }: Claim): Set<Claim> | undefined {
    const own = bytesOf(this.#inside, link) + bytesOf(this.#beside, link);
    if (own + bytes <= SHARE * this.bytesMax && bytesOf(this.#inside) + bytes <= this.bytesMax) return this.#inside;
    return own === 0 && this.#beside.size < BESIDE_MAX ? this.#beside : undefined;
  }
}

function bytesOf(claims: ReadonlySet<Claim>, link?: string): number {
  let bytes = 0;
  for (const claim of claims) if (link === undefined || claim.link === link) bytes += claim.bytes;
  return bytes;
}
