/**
 * Makes the state that a reader gets from a stored one. Nothing in it tells of a value that was replaced or removed
 * (I1775), unless the bucket keeps such values. Every response that has a state is made here.
 */
import { CopyPool } from "../../base/bytes.js";
import { versionsForReaders } from "../../merging/copies/for-readers.js";
import { disclosureOf } from "../../merging/record/codec.js";
import { PlainState } from "../../versions/plain/plain-state.js";
import { withoutFingerprints } from "../../versions/retries.js";
import { compareSiblings, type Sibling } from "../../versions/sibling.js";
import type { States } from "../replica/states.js";

/** How many bytes of results are remembered. Making one costs more than the rest of a read, and keys are read again. */
const REMEMBERED_BYTES_MAX = 4 * 1024 * 1024;
/** The memory that a remembered result takes besides its bytes. */
const ENTRY_BYTES = 256;

export class ReadersStates {
  readonly #plain = new PlainState();
  readonly #copies = new CopyPool();
  /** By the digest of the stored state, the oldest first. */
  readonly #remembered = new Map<bigint, Uint8Array>();
  #rememberedBytes = 0;

  constructor(private readonly states: States) {}

  /** `digest` identifies the key and `body`. Without it, the result is not remembered. */
  of(body: Uint8Array, digest: bigint | undefined, keepsValues: boolean): Uint8Array {
    if (keepsValues) return body;
    const plain = this.#plain;
    if (plain.read(body) && disclosureOf(plain.changes) === "nothing") return plain.withoutFingerprints(this.#copies);
    const known = digest === undefined ? undefined : this.#remembered.get(digest);
    if (known !== undefined) return known;
    const { states } = this;
    const { siblings, vector } = states.decode(body);
    const shown = versionsForReaders(siblings, states.primitives).map(withoutFingerprints);
    const given = states.encode({ siblings: inOrder(shown), vector });
    if (digest !== undefined) this.#remember(digest, given);
    return given;
  }

  #remember(digest: bigint, body: Uint8Array): void {
    // The copy is needed because `body` may be a small part of a large buffer, which it would keep alive.
    this.#remembered.set(digest, body.slice());
    this.#rememberedBytes += body.length + ENTRY_BYTES;
    for (const [oldest, { length }] of this.#remembered) {
      if (this.#rememberedBytes <= REMEMBERED_BYTES_MAX) return;
      this.#remembered.delete(oldest);
      this.#rememberedBytes -= length + ENTRY_BYTES;
    }
  }
}

/**
 * A faulty member can give two versions one dot. If they differ only in what a reader does not get, they would be equal
 * or out of order, and no client could decode the state.
 */
function inOrder(siblings: readonly Sibling[]): Sibling[] {
  const sorted = siblings.toSorted(compareSiblings);
  return sorted.filter((each, at) => at === 0 || compareSiblings(sorted[at - 1] as Sibling, each) !== 0);
}
