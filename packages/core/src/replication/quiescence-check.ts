/**
 * The quiescence check: proves for some partitions that no state older than the check is still in flight on the members
 * that answer, and tells which of the others may hold one. Tombstones are removed only after it (decision 23).
 *
 * One round is not enough, because members are asked one after the other and an old copy may move from a member not yet
 * asked to one that was: a coordinator sends it, a fallback stores it with a hint, a reader finds it there and repairs
 * an owner with it. At each step the sender counts the copy as in flight until the receiver has it. So a copy that
 * survives a whole round was passed on during it, and as a copy can be passed on only a limited number of times, none
 * survives that many rounds.
 */
import { EVERYONE } from "./copy-notes.js";

/** What a member is asked: whether this epoch has drained, or (0, 0) to begin a new one. */
export interface EpochMark {
  readonly boot: number;
  readonly epoch: number;
}

/** What a member says about one partition. It leaves out those for which it has nothing to say. */
export interface PartitionReply {
  readonly partition: number;
  /** It has older hints for the partition, or copies although it is no owner. */
  readonly isHeld: boolean;
  /** Its notes make up for those of all members that have left the cluster. */
  readonly isProven: boolean;
  readonly noted: readonly string[];
}

/** A member's reply: the boot and epoch that it was asked about, and whether its requests and messages have drained. */
export interface QuiescenceReply extends EpochMark {
  readonly isDrained: boolean;
  /** What the member still waits for, as text for people; empty if the epoch has drained. */
  readonly waitsFor: string;
  /** Undefined from a member that keeps no notes. */
  readonly partitions?: readonly PartitionReply[] | undefined;
}

export const NEW_MARK: EpochMark = { boot: 0, epoch: 0 };
/** The longest way of a copy: coordinator, message, hint, reader, message. It takes one round for each. */
const ROUNDS = 5;

export class QuiescenceCheck {
  #round = 1;
  readonly #members: Set<string>;
  readonly #partitions: Set<number>;
  readonly #marks = new Map<string, EpochMark>();
  /** The members whose requests and messages have drained in this round. They may still hold partitions. */
  readonly #drained = new Set<string>();
  readonly #waits = new Map<string, string>();
  /** The last that each member has said about the partitions, by partition. */
  readonly #said = new Map<string, ReadonlyMap<number, PartitionReply> | undefined>();
  /** Members that the check goes on without, and why. */
  readonly skipped = new Map<string, string>();
  /** Partitions that the check goes on without, each with a member that holds it. */
  readonly leftOut = new Map<number, string>();

  /** `hasDepartures`: whether members have left the cluster, so that their notes are lost. */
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
    // After a restart the member knows nothing of the epoch that its previous process was asked about: ask about a new
    // one.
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

  /** Goes on without a member. It counts as away in all rounds. */
  skip(name: string, why: string): void {
    if (this.isPassed || !this.#members.delete(name)) return;
    this.#said.delete(name);
    this.skipped.set(name, why);
    this.#advance();
  }

  /** Asks further members. They must confirm in every round, so the check begins again. */
  include(names: readonly string[]): void {
    for (const name of names) this.#members.add(name);
    this.#begin(1);
  }

  /** Goes on without the partitions that members hold, so that these delay no others. */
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

  /** The members to which copies of the partition went, by the notes of those that are asked. May include EVERYONE. */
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
