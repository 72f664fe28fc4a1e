/**
 * The hints that a coordinator keeps for one write (Dynamo §4.6). A hint says that an owner lacks the key's state, which
 * handoff then delivers from the coordinator's own record.
 */
import type { KeyId } from "../../base/key-id.js";
import { NONE } from "../../base/none.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { Hints, TakenHints } from "../handoff/hints.js";

export class PutHints {
  /** The owners for which this node keeps a hint. */
  owners: readonly string[] = NONE;
  /**
   * The hints that were known to be needed before this node stored the write's state. They go to disk in one batch with
   * that state.
   */
  #withCopy: readonly TakenHints[] = NONE;

  /** From now until {@link close}, this node keeps its records of the partition, even if it stops being an owner (I483). */
  constructor(
    private readonly hints: Hints,
    private readonly key: KeyId,
  ) {
    hints.expect(key.partition);
  }

  /**
   * Adds hints for `owners`, which are already known to miss the state `body`. Call it before this node stores that
   * state, so that the hints go to disk in the same batch. Returns false if there is no room for them.
   */
  addWithCopy(body: Uint8Array, owners: readonly string[]): boolean {
    if (owners.length === 0) return true;
    const taken = this.hints.take(this.key, body, this.hints.targetsOf(owners));
    if (taken === undefined) return false;
    this.#withCopy = [...this.#withCopy, taken];
    this.owners = [...this.owners, ...owners];
    return true;
  }

  /** The encoded hints that must be written in the same batch as this node's copy of the key. */
  get meta(): TakenHints["meta"] {
    return this.#withCopy.length === 0 ? NONE : this.#withCopy.flatMap(({ meta }) => meta);
  }

  /** Called when the batch with this node's copy of the key and its hints is on disk, or has failed. */
  onCopyStored(status: StoredStatus): void {
    for (const taken of this.#withCopy) taken.settled(status);
  }

  /** After the write's last reply: stores a hint for each of these owners that has none yet. */
  addAfterwards(owners: readonly string[]): void {
    const added = owners.filter((owner) => !this.owners.includes(owner));
    this.hints.owe(this.key, added);
    this.owners = [...this.owners, ...added];
  }

  /**
   * Must be called once, when the write has finished and will add no further hint. Until then, this node keeps its
   * records of the key's partition even if it stops being an owner, because a hint needs the record.
   */
  close(): void {
    this.hints.release(this.key.partition);
  }
}
