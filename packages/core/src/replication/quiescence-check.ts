/**
 * The quiescence check must pass before tombstones are removed (decision 23). It is run for a set of partitions, and
 * proves that no key state from before the check is still in flight on the members that respond. It also tells which of
 * the other members may hold such a state.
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
   * Whether the responding member may still pass on an old state of a key in this partition, so that the partition's
   * tombstones must not be removed yet. That is so if the member has hints from before the quiescence check, or stores
   * keys of the partition although it is not an owner.
   */
  readonly isHeld: boolean;
  /**
   * Whether the responding member has completed a quiescence check of this partition since the last time that a node
   * left the cluster.
   *
   * That matters because each node keeps a list of the members to which it has sent copies of key states
   * (copy-notes.ts), and the list is lost when the node leaves. The first check after such a loss assumes that every
   * unreachable member holds a copy, and the member that ran the check adds them all to its own list. From then on,
   * that list can be used in place of the lost one.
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
   * What the member reports about single partitions: whether it still holds old states of them, and to which members it
   * has sent copies. Undefined if the member does not record where it sends copies, in which case any member may hold
   * one.
   */
  readonly partitions?: readonly PartitionReply[] | undefined;
}

export const NEW_MARK: EpochMark = { boot: 0, epoch: 0 };
/**
 * The number of rounds in a quiescence check. An old state can escape one round by moving to a member that was asked
 * already. So there is one round for each stage on the longest path that a state can take: a coordinator has it, a
 * message carries it to a fallback, a hint keeps it there, a read finds it, and a message of read repair carries it to
 * an owner.
 */
const ROUNDS = 5;

export class QuiescenceCheck {
  #round = 1;
  readonly #members: Set<string>;
  readonly #partitions: Set<number>;
  readonly #marks = new Map<string, EpochMark>();
  /**
   * The members that have confirmed in this round of the check that their earlier requests and messages have ended.
   * Such a member may still delay the removal of tombstones in single partitions, for example because it has old hints
   * for them.
   */
  readonly #drained = new Set<string>();
  readonly #waits = new Map<string, string>();
  /**
   * Each member's latest report on whether it holds old states of a partition and where it has sent copies, by member
   * and then by partition.
   */
  readonly #said = new Map<string, ReadonlyMap<number, PartitionReply> | undefined>();
  /** The members that were dropped from the check, each with the reason. */
  readonly skipped = new Map<string, string>();
  /**
   * The partitions that were dropped from the check, each with a member that blocked it by holding old hints or copies.
   */
  readonly leftOut = new Map<number, string>();

  /**
   * Begins a quiescence check of the `partitions` among the `members`. `hasDepartures` says whether any member has left
   * the cluster. Its list of the members to which it had sent copies of key states is then lost. So the check must
   * assume that any unreachable member holds a copy, unless an earlier check has made up for that loss.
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

  /**
   * The quiescence check asks all members several times over, and each pass is a *round*. These are the members that
   * have not yet confirmed, in the current round, that they have no older state in flight.
   */
  get waitingFor(): readonly string[] {
    if (this.isPassed) return [];
    return [...this.#members].filter((name) => !this.#drained.has(name) || this.#heldBy(name).length > 0);
  }

  /**
   * Why a member has not yet confirmed, in this round of the check, that it has no old state in flight. The text is for
   * people.
   */
  why(name: string): string {
    return this.#drained.has(name) ? HOLDS : (this.#waits.get(name) ?? "has not answered yet");
  }

  markOf(name: string): EpochMark {
    return this.#marks.get(name) ?? NEW_MARK;
  }

  take(name: string, reply: QuiescenceReply): void {
    if (this.isPassed || !this.#members.has(name)) return;
    const mark = this.#marks.get(name);
    // The check asks all members several times over. In each pass, a member's first reply only names the in-flight
    // epoch that it has just ended, and is no confirmation. The same goes for the reply of a member that has restarted.
    // The member is then asked about that epoch, and only a reply about it can confirm that all its work has ended.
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
   * Continues the quiescence check without a member. That member then counts as unreachable for the whole check, even
   * if it has confirmed in earlier rounds that it has no old state in flight.
   */
  skip(name: string, why: string): void {
    if (this.isPassed || !this.#members.delete(name)) return;
    this.#said.delete(name);
    this.skipped.set(name, why);
    this.#advance();
  }

  /**
   * Adds members to the quiescence check. Every member must take part in all rounds, so the check restarts at round 1.
   */
  include(names: readonly string[]): void {
    for (const name of names) this.#members.add(name);
    this.#begin(1);
  }

  /**
   * Drops from the quiescence check every partition of which some member still has old hints, or stores keys without
   * being an owner. The tombstones of the other partitions can then be removed without waiting for these.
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
   * The members that may hold copies of the partition's key states, because a member that takes part in this check
   * reports having sent them one. Includes the wildcard `EVERYONE` if some member's list of recipients is missing or
   * lost.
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
