/**
 * Records, for each partition, the other members to which this member has sent copies of key states. Such an entry is
 * called a *note* (I320, decision 23).
 *
 * Notes let tombstones be garbage collected while some members are unreachable. An unreachable member can hold an old
 * version only if it created that version, or if a chain of notes leads to it from the member that did. Garbage
 * collection need not wait for any other unreachable member.
 *
 * A partition's current owners need no note, because garbage collection always waits for them. An owner gets a note
 * when a new assignment drops it, unless this member has never stored or sent a state of the partition.
 */

/**
 * A wildcard in the list of members that were sent copies of a partition's states. It means that the list was lost, so
 * any member may hold a copy.
 */
export const EVERYONE = "";

/** The old and new owners of a partition, by the assignment with this epoch. */
export interface Participants {
  readonly epoch: number;
  readonly all: readonly string[];
}

/**
 * The durable form of one partition's notes: `names` are the members to which this member has sent copies of its
 * states.
 */
export interface StoredNotes {
  /** The epoch of the last assignment that these notes account for: the owners that it dropped are among `names`. */
  readonly epoch: number;
  readonly provenFor: number;
  readonly names: readonly string[];
}

export class CopyNotes {
  readonly #participants: Participants[];
  readonly #isUsed: Uint8Array;
  /**
   * For each partition, the members that were sent a copy of one of its states, each with the number of the in-flight
   * epoch (see in-flight-epochs.ts) in which that last happened.
   */
  readonly #noted = new Map<number, Map<string, number>>();
  /**
   * When a member is removed or replaced, its notes of where it sent copies are lost. A later quiescence check (see
   * quiescence-check.ts) makes up for that. For each partition, this identifies the set of departed members that the
   * last such check has accounted for, or is 0 if there was none.
   */
  readonly #provenFor: number[];

  constructor(
    readonly self: string,
    participants: readonly Participants[],
    /** Returns the number of the current in-flight epoch (see in-flight-epochs.ts). */
    readonly now: () => number,
  ) {
    this.#participants = [...participants];
    this.#isUsed = new Uint8Array(participants.length);
    this.#provenFor = participants.map(() => 0);
  }

  /**
   * After a restart, loads the stored notes of where a partition's copies were sent. `stored` is undefined if they are
   * lost.
   *
   * The notes of dropped owners are written after the assignment that drops them. So if the stored epoch is not that of
   * the current assignment, a crash may have lost some notes. In both cases any member may hold a copy (`EVERYONE`).
   */
  restore(partition: number, stored: StoredNotes | undefined): void {
    this.use(partition);
    this.#provenFor[partition] = stored?.provenFor ?? 0;
    for (const name of stored?.names ?? []) this.#note(partition, name);
    if (stored?.epoch !== this.#participantsOf(partition).epoch) this.#note(partition, EVERYONE);
  }

  stored(partition: number): StoredNotes {
    const { epoch } = this.#participantsOf(partition);
    return { epoch, provenFor: this.provenFor(partition), names: this.of(partition) };
  }

  /** The partitions for which some member is noted as a possible holder of copies. */
  get partitions(): Iterable<number> {
    return this.#noted.keys();
  }

  of(partition: number): string[] {
    return [...(this.#noted.get(partition)?.keys() ?? [])];
  }

  /**
   * The possible holders of the partition's copies, for a response to a member whose assignment has the given `epoch`.
   * If this member's assignment has another epoch, the asking member may not know its owners, so they are listed too.
   */
  toldAt(partition: number, epoch: number): string[] {
    const own = this.#participantsOf(partition);
    const isUnknown = own.epoch !== epoch && this.#isUsed[partition] === 1;
    return [...this.of(partition), ...(isUnknown ? own.all : [])];
  }

  provenFor(partition: number): number {
    return this.#provenFor[partition] ?? 0;
  }

  /**
   * Records that this member stores a state of the partition, or sends one to its owners. From then on, owners that an
   * assignment drops are noted as possible holders of copies.
   */
  use(partition: number): void {
    this.#isUsed[partition] = 1;
  }

  /**
   * Records that a state of the partition is about to be sent to the member `name`. Returns `known` if that member was
   * noted as a possible holder already, `new` if it was not, and `needless` if it is an owner or this member itself.
   */
  sending(partition: number, name: string): "known" | "new" | "needless" {
    this.use(partition);
    if (name === this.self || this.#participantsOf(partition).all.includes(name)) return "needless";
    const isKnown = this.#noted.get(partition)?.has(name) === true;
    this.#note(partition, name);
    return isKnown ? "known" : "new";
  }

  /**
   * Must be called with each assignment that comes into force. Notes the owners that it drops as possible holders of
   * copies, and removes the notes of its own owners. Returns whether the partition's notes must be stored again.
   */
  follow(partition: number, next: Participants): boolean {
    const before = this.#participantsOf(partition);
    if (before === next) return false;
    this.#participants[partition] = next;
    const isDropped = (name: string): boolean => name !== this.self && !next.all.includes(name);
    const dropped = this.#isUsed[partition] === 1 ? before.all.filter(isDropped) : [];
    for (const name of dropped) this.#note(partition, name);
    for (const name of next.all) this.#forget(partition, name);
    return before.epoch !== next.epoch || dropped.length > 0;
  }

  /**
   * Discards a partition's old notes of where copies went, after a quiescence check (see quiescence-check.ts) has
   * passed that began after the in-flight epoch `since`.
   *
   * Every copy that was sent up to that epoch is now on the owners, or on one of the members `left`, which did not
   * respond to the check. A discarded note may have been part of a chain of notes that led to one of those, so they are
   * noted directly instead. `departures` identifies the departed members that the check has accounted for.
   */
  end(partition: number, since: number, left: readonly string[], departures: number): void {
    for (const [name, sentIn] of this.#noted.get(partition) ?? []) if (sentIn <= since) this.#forget(partition, name);
    for (const name of left) this.sending(partition, name);
    this.#provenFor[partition] = departures;
  }

  #participantsOf(partition: number): Participants {
    return this.#participants[partition] as Participants;
  }

  #note(partition: number, name: string): void {
    const noted = this.#noted.get(partition) ?? new Map<string, number>();
    this.#noted.set(partition, noted.set(name, this.now()));
  }

  #forget(partition: number, name: string): void {
    const noted = this.#noted.get(partition);
    if (noted?.delete(name) === true && noted.size === 0) this.#noted.delete(partition);
  }
}
