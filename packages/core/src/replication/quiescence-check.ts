/**
 * The quiescence check must pass before tombstones are removed (decision 23). For some partitions, it proves that no
 * key state older than the check is still in flight on the members that respond. It also tells which of the other
 * members may hold such a state.
 *
 * In each round, every member begins a new in-flight epoch (in-flight-epochs.ts), and confirms when all its earlier
 * work has ended.
 *
 * One round is not enough. Members are asked one after the other, and an old copy may move from a member that was not
 * asked yet to one that was. For example, a coordinator sends it, a fallback stores it with a hint, and a reader finds
 * it there and repairs an owner with it. At each hop the sender counts the copy as in flight until the receiver has it.
 * So a copy that survives a whole round made a hop during that round. A copy can make only a limited number of hops, so
 * none survives that many rounds.
 */
import { EVERYONE } from "./copy-notes.js";

/**
 * Identifies an in-flight epoch of one member: its number, and the count of the member's starts (`boot`), because
 * numbering begins anew after a restart. A quiescence check sends it to ask whether all work of that epoch has ended.
 * (0, 0) asks the member to end its current epoch, and to respond with that epoch's identity.
 */
export interface EpochMark {
  readonly boot: number;
  readonly epoch: number;
}

/** What a member reports about one partition in a quiescence check. Partitions with nothing to report are left out. */
export interface PartitionReply {
  readonly partition: number;
  /**
   * Whether the member may still pass on an old state of the partition, so that its tombstones must wait. That is so if
   * the member has hints from before the check, or has copies although it is not an owner.
   */
  readonly isHeld: boolean;
  /**
   * Members note where they send copies (copy-notes.ts), and a member's notes are lost when it leaves the cluster. This
   * says whether the responding member's notes for the partition already make up for those of all departed members.
   */
  readonly isProven: boolean;
  /** The members to which the responding member has sent copies of the partition's states. */
  readonly noted: readonly string[];
}

/**
 * A member's reply in a quiescence check. It identifies one of the member's in-flight epochs, and says whether all
 * requests and messages that began up to that epoch have ended (`isDrained`).
 */
export interface QuiescenceReply extends EpochMark {
  readonly isDrained: boolean;
  /** The unfinished work that keeps the member from confirming, as text for people. Empty if `isDrained` is true. */
  readonly waitsFor: string;
  /**
   * What the member reports about single partitions. Undefined if the member does not record where it sends copies, in
   * which case they may be anywhere.
   */
  readonly partitions?: readonly PartitionReply[] | undefined;
}

export const NEW_MARK: EpochMark = { boot: 0, epoch: 0 };
/**
 * The number of rounds in a check: one for each hop on the longest path that an old copy can take, which is
 * coordinator, message, hint, reader, message.
 */
const ROUNDS = 5;

export class QuiescenceCheck {
  #round = 1;
  readonly #members: Set<string>;
  readonly #partitions: Set<number>;
  readonly #marks = new Map<string, EpochMark>();
  /**
   * The members that have confirmed in this round that their earlier requests and messages have ended. They may still
   * block single partitions, for example with old hints.
   */
  readonly #drained = new Set<string>();
  readonly #waits = new Map<string, string>();
  /** Each member's latest report about the partitions, by member and then by partition. */
  readonly #said = new Map<string, ReadonlyMap<number, PartitionReply> | undefined>();
  /** The members that were dropped from the check, each with the reason. */
  readonly skipped = new Map<string, string>();
  /**
   * The partitions that were dropped from the check, each with a member that blocked it by holding old hints or copies.
   */
  readonly leftOut = new Map<number, string>();

  /**
   * `hasDepartures` says whether members have left the cluster. Their notes of where they sent copies are then lost.
   */
  constructor(
    members: Iterable<string>,
    partitions: Iterable<number>,
    readonly hasDepartures: boolean,
  ) {
    this.#members = new Set(members);
    this.#partitions = new Set(partitions);
  }

  /** The members that are asked. When the check has passed, each has confirmed in every round. */
  get members(): ReadonlySet<string> {
    return this.#members;
  }

  get partitions(): ReadonlySet<number> {
    return this.#partitions;
  }

  get isPassed(): boolean {
    return this.#round > ROUNDS;
  }

  get round(): number {
    return this.#round;
  }

  /** Members that have not confirmed in this round yet. */
  get waitingFor(): readonly string[] {
    if (this.isPassed) return [];
    return [...this.#members].filter((name) => !this.#drained.has(name) || this.#heldBy(name).length > 0);
  }

  /** Why a member has not confirmed in this round, as text for people. */
  why(name: string): string {
    return this.#drained.has(name) ? HOLDS : (this.#waits.get(name) ?? "has not answered yet");
  }

  markOf(name: string): EpochMark {
    return this.#marks.get(name) ?? NEW_MARK;
  }

  take(name: string, reply: QuiescenceReply): void {
    if (this.isPassed || !this.#members.has(name)) return;
    const mark = this.#marks.get(name);
    // A reply counts only if it is about the epoch that we asked about. A first reply, or one from a member that has
    // restarted and forgotten that epoch, names a new epoch. Ask about that one from now on.
    const isAnswer = mark !== undefined && mark.boot === reply.boot && mark.epoch === reply.epoch;
    if (!isAnswer) this.#marks.set(name, { boot: reply.boot, epoch: reply.epoch });
    if (isAnswer && reply.isDrained) {
      this.#drained.add(name);
      this.#said.set(name, reply.partitions && new Map(reply.partitions.map((each) => [each.partition, each])));
    } else {
      this.#drained.delete(name);
      this.#waits.set(name, reply.waitsFor);
    }
    this.#advance();
  }

  /**
   * Continues the check without a member. That member then counts as unreachable for the whole check, including the
   * rounds in which it has confirmed.
   */
  skip(name: string, why: string): void {
    if (this.isPassed || !this.#members.delete(name)) return;
    this.#said.delete(name);
    this.skipped.set(name, why);
    this.#advance();
  }

  /** Adds members to the check. They must confirm in every round, so the check restarts at round 1. */
  include(names: readonly string[]): void {
    for (const name of names) this.#members.add(name);
    this.#begin(1);
  }

  /**
   * Drops from the check every partition that a member blocks with old hints or copies, so that these do not delay the
   * other partitions.
   */
  leaveOutHeld(): void {
    if (this.isPassed) return;
    for (const name of this.#members) {
      for (const partition of this.#drained.has(name) ? this.#heldBy(name) : []) {
        this.#partitions.delete(partition);
        this.leftOut.set(partition, name);
      }
    }
    this.#advance();
  }

  /**
   * The members that were sent copies of the partition's states, according to the notes of the members in this check.
   * Includes the wildcard `EVERYONE` if some notes are missing or lost.
   */
  noted(partition: number): Set<string> {
    const noted = new Set<string>();
    let isProven = !this.hasDepartures;
    for (const said of this.#said.values()) {
      const reply = said?.get(partition);
      for (const name of said === undefined ? [EVERYONE] : (reply?.noted ?? [])) noted.add(name);
      isProven ||= reply?.isProven === true;
    }
    return isProven ? noted : noted.add(EVERYONE);
  }

  #heldBy(name: string): number[] {
    const replies = [...(this.#said.get(name)?.values() ?? [])];
    return replies.flatMap(({ partition, isHeld }) => (isHeld && this.#partitions.has(partition) ? partition : []));
  }

  #advance(): void {
    for (const name of this.#members) if (!this.#drained.has(name)) return;
    if (this.waitingFor.length === 0) this.#begin(this.#round + 1);
  }

  #begin(round: number): void {
    this.#round = round;
    this.#marks.clear();
    this.#drained.clear();
    this.#waits.clear();
  }
}

export const HOLDS = "has older hints for the partition, or copies that it has yet to delete";
