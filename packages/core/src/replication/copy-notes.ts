/**
 * Where copies of each partition's states went from this member (I320, decision 23). A member that is away can hold a
 * version only if it created it, or if a chain of notes leads to it from the member that did. So reaping need not wait
 * for the others.
 *
 * Owners need no note while they are owners. They get one when an assignment drops them, unless this member has never
 * handled a state of the partition.
 */

/** Stands for all members in a partition's notes: copies may have gone anywhere, because notes were lost. */
export const EVERYONE = "";

/** The old and new owners of a partition, by the assignment with this epoch. */
export interface Participants {
  readonly epoch: number;
  readonly all: readonly string[];
}

/** What is on disk for one partition. */
export interface StoredNotes {
  /** The last assignment whose dropped owners are noted. */
  readonly epoch: number;
  readonly provenFor: number;
  readonly names: readonly string[];
}

export class CopyNotes {
  readonly #participants: Participants[];
  readonly #isUsed: Uint8Array;
  /** For each noted member, the in-flight epoch in which it was last sent a state. */
  readonly #noted = new Map<number, Map<string, number>>();
  /** Members that leave the cluster take their notes along. These are the departures that a check has made up for. */
  readonly #provenFor: number[];

  constructor(
    readonly self: string,
    participants: readonly Participants[],
    /** The number of the current in-flight epoch. */
    readonly now: () => number,
  ) {
    this.#participants = [...participants];
    this.#isUsed = new Uint8Array(participants.length);
    this.#provenFor = participants.map(() => 0);
  }

  /**
   * Continues with what an earlier process has stored; undefined if that is lost. Notes of dropped owners are written
   * after their assignment, so they may be missing if the epochs differ.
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

  /** The partitions that have notes. */
  get partitions(): Iterable<number> {
    return this.#noted.keys();
  }

  of(partition: number): string[] {
    return [...(this.#noted.get(partition)?.keys() ?? [])];
  }

  /** What to tell a member that knows the owners of the assignment `epoch`, and so may not know those in force here. */
  toldAt(partition: number, epoch: number): string[] {
    const own = this.#participantsOf(partition);
    const isUnknown = own.epoch !== epoch && this.#isUsed[partition] === 1;
    return [...this.of(partition), ...(isUnknown ? own.all : [])];
  }

  provenFor(partition: number): number {
    return this.#provenFor[partition] ?? 0;
  }

  /** This member stores a state of the partition, or sends one to its owners. */
  use(partition: number): void {
    this.#isUsed[partition] = 1;
  }

  /** A state is about to go to this member. Returns whether its note is one that exists already, is new, or is needless. */
  sending(partition: number, name: string): "known" | "new" | "needless" {
    this.use(partition);
    if (name === this.self || this.#participantsOf(partition).all.includes(name)) return "needless";
    const isKnown = this.#noted.get(partition)?.has(name) === true;
    this.#note(partition, name);
    return isKnown ? "known" : "new";
  }

  /** Must be called with each assignment that comes into force. Returns whether there is something new to store. */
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
   * A quiescence check has passed that began after the in-flight epoch `since`. What was sent until then is on the
   * owners now, or on the members `left`, which did not answer. Other members' notes may have named these, and the
   * notes that end here led to those members. So they are noted instead.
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
