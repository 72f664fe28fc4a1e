/**
 * Leads partitions through the change of their owners (I57). For each partition, one member drives the change: it is
 * the *author* of the partition's assignments. It sends the current assignment to the *participants*, the old and new
 * owners. It waits until all have it on disk and the new owners have received the data, proposes the next assignment to
 * them, and then puts that into effect. ring/assignment-step.ts decides which step is due, and participant-calls.ts
 * sends the messages.
 *
 * Responses, finished writes and changes of the ring arrive in any order, and one message serves many partitions. So
 * there is no task that follows a partition through its phases. Instead, each event starts a *run* (`#run`), which
 * takes the next step for all partitions that have one.
 */
import { assert } from "../../base/assert.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { noteFailure, sleep, wait, type Cancel, type Task } from "../../base/task.js";
import { stepAfter, type AssignmentStep } from "../../ring/assignment-step.js";
import { authorOf, isOpen, type PartitionAssignment } from "../../ring/assignment.js";
import type { MessageOf } from "../../wire/messages.js";
import type { Membership } from "../membership/membership.js";
import { ParticipantCalls, type ParticipantCallsParts, type ToTell } from "./participant-calls.js";

const RETRY_MS = 200;
/** The pause before the next attempt, if all remaining changes of owners wait for members that seem down. */
const RETRY_DOWN_MS = 1_000;

export interface AssignmentDriverOptions extends ParticipantCallsParts {
  readonly membership: Membership;
}

export class AssignmentDriver {
  readonly #options: AssignmentDriverOptions;
  readonly #scope: Scope;
  readonly #calls: ParticipantCalls;
  /** The partitions whose change of owners this node may have to drive, and for which a step may be due. */
  readonly #open = new Set<number>();
  /** The partitions whose next assignment is being written to disk, either as a proposal or to take effect. */
  readonly #writing = new Set<number>();
  #ringVersion = "";
  #scheduled = false;
  #retry: { readonly inMs: number; readonly cancel: Cancel } | undefined;

  constructor(options: AssignmentDriverOptions, scope: Scope) {
    this.#options = options;
    this.#scope = scope;
    this.#calls = new ParticipantCalls(options, scope, (isNews) => (isNews ? this.#schedule() : this.#runIn(RETRY_MS)));
  }

  /**
   * Called when the ring has changed. Any partition may now have to move, and a different member may be responsible for
   * driving that, so all are checked again.
   */
  ringChanged(): void {
    const { ring } = this.#options.memberTable;
    if (ring.version !== this.#ringVersion) this.#calls.ringChanged();
    this.#ringVersion = ring.version;
    for (let partition = 0; partition < ring.partitions; partition++) this.#open.add(partition);
    this.#schedule();
  }

  assignmentsChanged(partitions: Iterable<number>): void {
    for (const partition of partitions) this.#open.add(partition);
    this.#schedule();
  }

  /**
   * Records a member's report of which assignments it has on disk, and which partitions it has fetched as a new owner.
   * A change of owners that this node leads may be waiting for that, so its next step is scheduled.
   */
  heard(instance: number, said: MessageOf<"owners-seen">): void {
    this.#calls.heard(instance, said);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#scope.after(0, () => {
      this.#scheduled = false;
      this.#run();
    });
  }

  #run(): void {
    const { environment, table, membership, memberTable } = this.#options;
    // Move no partition while the ring may lack members, because this node has lost their join events. When gossip
    // brings those events again, the ring changes, and this method is called again.
    if (memberTable.isIncomplete) return;
    const next: PartitionAssignment[] = [];
    const proposed: PartitionAssignment[] = [];
    const opening: PartitionAssignment[] = [];
    const toTell = new Map<string, ToTell[]>();
    const down = new Set(
      memberTable.members().flatMap(({ name }) => (membership.seemsOf(name) === "down" ? name : [])),
    );
    const stepOf = this.#steps(down);
    let moving = 0;
    for (const partition of this.#open) {
      const record = table.record(partition);
      const isMoving = isOpen(record) || table.proposals.after(partition, record.epoch) !== undefined;
      if (this.#writing.has(partition)) {
        moving++;
        continue;
      }
      const step = stepOf(partition);
      if (step === undefined || step.kind === "none") {
        this.#open.delete(partition);
        continue;
      }
      const by = step.kind === "go" ? [] : step.by;
      if (isMoving && !by.some((name) => down.has(name))) moving++;
      if (step.kind === "go") {
        next.push({ partition, assignment: step.next });
      } else if (step.kind === "unaccepted" && by.includes(environment.self)) {
        // The next assignment must be stored as a proposal by all old and new owners before it takes effect. This node
        // stores it first, before it sends it to the others, so that it cannot propose a different assignment for the
        // same epoch after a restart.
        (isMoving || !isOpen(step.next) ? proposed : opening).push({ partition, assignment: step.next });
      } else {
        for (const name of by.filter((each) => !down.has(each))) {
          if (!toTell.has(name)) toTell.set(name, []);
          toTell.get(name)?.push({ partition, record, step });
        }
      }
    }
    // `opening` has the partitions that could begin a change of owners. Only a limited number change at once, because
    // each write to them goes to both the old and the new owners. Partitions that wait for a member that is down do not
    // count towards the limit, or they would keep all others from moving.
    proposed.push(...opening.slice(0, Math.max(0, limits.partitionsChangingMax - moving)));
    if (proposed.length > 0) this.#scope.start(this.#write(proposed, "proposals"));
    if (next.length > 0) this.#scope.start(this.#write(next, "assignments"));
    for (const [name, told] of toTell) this.#calls.tell(name, told);
    if (this.#open.size > 0) this.#runIn(toTell.size > 0 ? RETRY_MS : RETRY_DOWN_MS);
  }

  /**
   * Returns a function that computes the next step in a partition's change of owners, or undefined if another member
   * drives that change. The function is valid only for the current ring.
   */
  #steps(down: ReadonlySet<string>): (partition: number) => AssignmentStep | undefined {
    const { environment, memberTable, table, transfers } = this.#options;
    const { self } = environment;
    const { ring } = memberTable;
    const members = ring.members.map(({ name }) => name);
    const isMember = (name: string): boolean => memberTable.isMember(name);
    // A partition's assignment may name an owner that this node does not know. If that owner is gone, the change of
    // owners can go on without it. But if this node has only missed its join, the owner may still be serving the
    // partition, and must take part.
    //
    // So all members must then confirm the current step of the change (`needsAll`), and not only the old and new
    // owners. Each confirmation shows that its sender has the same membership events as this node, so together they
    // rule out a missed join.
    const isUnheardOf = (name: string): boolean => !isMember(name) && memberTable.isCounted(name);
    const instanceOf = (name: string): number => memberTable.instanceOf(name) ?? -1;
    return (partition) => {
      const record = table.record(partition);
      const target = ring.owners(partition);
      if (authorOf(record, target, isMember) !== self) return undefined;
      const { seen, confirmed, accepted, reported } = this.#calls.progressOf(partition, record.epoch);
      return stepAfter(record, {
        members,
        isMember,
        needsAll: record.from.some(isUnheardOf) || record.to.some(isUnheardOf),
        target,
        proposal: table.proposals.after(partition, record.epoch) ?? reported,
        hasSeen: (name) => name === self || (seen.has(instanceOf(name)) && !down.has(name)),
        hasAccepted: (name) => accepted.has(instanceOf(name)),
        hasConfirmed: (name) =>
          name === self ? transfers.hasConfirmed(partition, record.epoch) : confirmed.has(instanceOf(name)),
      });
    };
  }

  /**
   * Writes the next assignments of these partitions to this node's disk. With `proposals` they are only recorded as
   * proposed, and with `assignments` they take effect. No further step is taken for these partitions until the write
   * has ended.
   */
  *#write(next: readonly PartitionAssignment[], as: "proposals" | "assignments"): Task {
    const { table } = this.#options;
    for (const { partition, assignment } of next) {
      const { epoch } = table.record(partition);
      assert(assignment.epoch === epoch + 1, "an assignment has the epoch after the one that it replaces");
      this.#writing.add(partition);
    }
    const isKept = yield* as === "proposals"
      ? this.#calls.propose(next)
      : wait<boolean>((done) => table.take(next, done));
    for (const { partition } of next) this.#writing.delete(partition);
    if (isKept) return this.#schedule();
    yield* noteFailure(`its ${as} could not be stored`);
    this.#runIn(RETRY_MS);
  }

  /**
   * Schedules a call of `#run` in `inMs`, in case no event triggers one before. Does nothing if such a call is already
   * scheduled with the same or a shorter delay.
   */
  #runIn(inMs: number): void {
    if (this.#retry !== undefined && this.#retry.inMs <= inMs) return;
    this.#retry?.cancel();
    const pause = sleep(this.#options.environment.clock, inMs, "the participants of partitions that change owners");
    const cancel = this.#scope.start(pause, () => {
      this.#retry = undefined;
      this.#run();
    });
    this.#retry = { inMs, cancel };
  }
}
