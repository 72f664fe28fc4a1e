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
 * What a member stores on disk about where it has sent copies of one partition's key states. `names` are the members
 * that may hold such a copy, and for which the garbage collection of tombstones must therefore wait.
 */
export interface StoredNotes {
  /**
   * The epoch of the partition's latest assignment at the time when `names`, the members that may hold copies of the
   * partition's key states, was stored. Former owners that this assignment has dropped may still hold copies, and so
   * are among `names`.
   */
  readonly epoch: number;
  readonly provenFor: number;
  readonly names: readonly string[];
}

export class CopyNotes {
  readonly #participants: Participants[];
  readonly #isUsed: Uint8Array;
  /**
   * For each partition, the members to which this member has sent a copy of any key's state, each with the number of
   * the in-flight epoch (see in-flight-epochs.ts) in which that last happened.
   */
  readonly #noted = new Map<number, Map<string, number>>();
  /**
   * For each partition, a checksum of the IDs of all instances that had been removed or replaced when this member last
   * completed a quiescence check of the partition, or 0 if there was none.
   *
   * Every node keeps a list of where it has sent copies of key states, and that list is lost when the node is removed
   * or replaced. Any member may then hold a copy, until a later quiescence check has established anew which members
   * can. If this checksum equals that of the instances that are gone now, no list has been lost since such a check.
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
   * After a restart, loads the stored list of the members that may hold copies of a partition's key states. `stored` is
   * undefined if the list is lost.
   *
   * When a new assignment drops an owner, that member is added to the list, and the list is stored with the
   * assignment's epoch. This happens after the assignment itself is stored. So if the list has another epoch than the
   * current assignment, a crash came in between, and the list may be incomplete. Then, as after a loss, any member may
   * hold a copy (`EVERYONE`).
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
   * This member's response to another one that wants to remove tombstones: the members that may hold copies of the
   * partition's key states. `epoch` is that of the asking member's assignment. The responding member may have a
   * different assignment, and may have sent copies to the owners in it. Those owners are then listed too, because the
   * asking member may not know of them.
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
   * Records that this member has stored a key's state in the partition, or sent one to the partition's owners. The
   * owners may then have copies that came from this member, and keep them when they cease to be owners. So from now on,
   * each owner that a new assignment drops gets a note as a possible holder of copies.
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
   * Must be called with each assignment of the partition that comes into force, to update the list of members that may
   * hold copies of its key states. Owners that the assignment drops are added to that list, and its own owners are
   * taken off it. Returns whether the list must be stored again.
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
   * Shortens this member's list of the members that may hold copies of the partition's key states. Call it when a
   * quiescence check has passed that began after the in-flight epoch `since`.
   *
   * Every copy that was sent up to that epoch is now on the owners, or on one of the members `left`, which did not
   * respond to the check. So members that were last sent a copy up to that epoch are taken off the list. One of them
   * may have passed a copy on to a member in `left`, so all of `left` are listed instead.
   *
   * A node that was removed or replaced has taken its own such list with it. The first check after that loss puts every
   * unreachable member into `left`, so this member's list then also names everyone who may hold a copy from that node.
   * `departures` is a checksum of the instance IDs of all such nodes. It is kept to tell later whether more have gone
   * since.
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
    this.#noted.getOrInsertComputed(partition, () => new Map()).set(name, this.now());
  }

  #forget(partition: number, name: string): void {
    const noted = this.#noted.get(partition);
    if (noted?.delete(name) === true && noted.size === 0) this.#noted.delete(partition);
  }
}
