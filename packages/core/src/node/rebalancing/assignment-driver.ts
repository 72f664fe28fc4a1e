/**
 * Leads partitions through the change of their owners (I57). For each partition one member is the author of its
 * assignments. It sends the current assignment to every member, waits until all have it on disk and the new owners have
 * received the data, and then writes the next one. ring/assignment-step.ts decides what the next one is.
 */
import { assert } from "../../base/assert.js";
import { limits } from "../../base/limits.js";
import { decodeAssignments, encodeAssignments } from "../../ring/assignment-codec.js";
import { stepAfter, type Step } from "../../ring/assignment-step.js";
import { authorOf, isOpen, type IsMember, type PartitionAssignment } from "../../ring/assignment.js";
import type { MessageOf } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { AssignmentTable } from "../membership/assignment-table.js";
import type { MemberTable } from "../membership/member-table.js";
import type { Peers } from "../rpc/peers.js";
import type { Transfers } from "./transfers.js";

const RETRY_MS = 200;
const ANSWER_TIMEOUT_MS = 2_000;
/** After this time, a new owner that has not confirmed is asked again. */
const ASK_AGAIN_MS = 1_000;
const ASSIGNMENTS_AT_ONCE = 256;

/**
 * Which members have seen and confirmed an assignment. They are identified by instance, because a new instance with the
 * same name has seen nothing.
 */
interface Progress {
  readonly epoch: number;
  /** Members that have the assignment on disk. */
  readonly seen: Set<number>;
  /** New owners that have merged the partition. */
  readonly confirmed: Set<number>;
}

/** An assignment that must be sent to a member. */
interface ToTell {
  readonly placed: PartitionAssignment;
  /** Whether the member is a new owner and shall start to merge the partition. */
  readonly begin: boolean;
}

export interface AssignmentDriverOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly memberTable: MemberTable;
  readonly table: AssignmentTable;
  readonly transfers: Transfers;
}

export class AssignmentDriver {
  readonly #options: AssignmentDriverOptions;
  /**
   * Partitions for which this node may have something to do: to write the next assignment, or to send the current one.
   */
  readonly #open = new Set<number>();
  /** Partitions whose next assignment is being written to disk. */
  readonly #writing = new Set<number>();
  readonly #progress = new Map<number, Progress>();
  /** Members that have not answered the last message with assignments. */
  readonly #asking = new Set<string>();
  /** For each member and partition, when the member was last told to start merging. */
  readonly #begun = new Map<string, Map<number, { readonly epoch: number; readonly atMs: number }>>();
  #ringVersion = "";
  #scheduled = false;
  #retry: (() => void) | undefined;
  #stopped = false;

  constructor(options: AssignmentDriverOptions) {
    this.#options = options;
  }

  /**
   * The ring has changed, so any partition may have to move. What members have seen is forgotten, because it only
   * counts together with the current ring.
   */
  ringChanged(): void {
    const { ring } = this.#options.memberTable;
    if (ring.version !== this.#ringVersion) for (const progress of this.#progress.values()) progress.seen.clear();
    this.#ringVersion = ring.version;
    for (let partition = 0; partition < ring.partitions; partition++) this.#open.add(partition);
    this.#schedule();
  }

  assignmentsChanged(partitions: Iterable<number>): void {
    for (const partition of partitions) this.#open.add(partition);
    this.#schedule();
  }

  stop(): void {
    this.#stopped = true;
    this.#retry?.();
  }

  /** A member reports which assignments it has on disk, and which partitions it has merged. */
  heard(instance: number, said: MessageOf<"owners-seen">): void {
    const { memberTable, table } = this.#options;
    const isOfThisRing = said.ring === memberTable.ring.version;
    for (const { partition, epoch, confirmed } of said.seen) {
      const record = table.record(partition);
      if (epoch !== record.epoch) continue;
      const progress = this.#progressOf(partition, epoch);
      if (isOfThisRing) progress.seen.add(instance);
      if (confirmed) progress.confirmed.add(instance);
    }
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled || this.#stopped) return;
    this.#scheduled = true;
    this.#options.environment.clock.after(0, () => {
      this.#scheduled = false;
      if (!this.#stopped) this.#run();
    });
  }

  #run(): void {
    const { table, memberTable } = this.#options;
    // The next change of the ring starts another run.
    if (memberTable.isIncomplete) return;
    const next: PartitionAssignment[] = [];
    const toTell = new Map<string, ToTell[]>();
    let opened = this.#countOpen();
    const stepOf = this.#steps();
    for (const partition of this.#open) {
      if (this.#writing.has(partition)) continue;
      const record = table.record(partition);
      const step = stepOf(partition);
      if (step === undefined || step.kind === "none") {
        this.#open.delete(partition);
      } else if (step.kind === "go") {
        // The number of partitions that change owners at the same time is limited, because each write to them goes to
        // two sets of owners.
        const opens = isOpen(step.next) && !isOpen(record);
        if (opens && ++opened > limits.partitionsChangingMax) continue;
        next.push({ partition, assignment: step.next });
      } else {
        const begin = step.kind === "unconfirmed";
        for (const name of step.by) {
          const told = toTell.get(name) ?? [];
          toTell.set(name, told);
          // The member is still being asked. Its answer starts the next run, which sends the rest.
          if (this.#asking.has(name)) continue;
          if (!begin || this.#isDue(name, partition, record.epoch))
            told.push({ placed: { partition, assignment: record }, begin });
        }
      }
    }
    if (next.length > 0) this.#write(next);
    for (const [name, told] of toTell) this.#tell(name, told);
    if (toTell.size > 0) this.#runLater();
  }

  #countOpen(): number {
    let count = 0;
    for (const partition of this.#open) if (isOpen(this.#options.table.record(partition))) count++;
    return count;
  }

  /**
   * Returns a function that computes the next step of a partition, or undefined if another member is its author. It is
   * valid only for the current ring.
   */
  #steps(): (partition: number) => Step | undefined {
    const { environment, memberTable, table, transfers } = this.#options;
    const { self } = environment;
    const { ring } = memberTable;
    const members = ring.members.map(({ name }) => name);
    const instances = new Map(ring.members.map(({ name, instance }) => [name, instance]));
    const isMember: IsMember = (name) => instances.has(name);
    const instanceOf = (name: string): number => instances.get(name) ?? -1;
    return (partition) => {
      const record = table.record(partition);
      const target = ring.owners(partition);
      if (authorOf(record, target, isMember) !== self) return undefined;
      const progress = this.#progressOf(partition, record.epoch);
      if (environment.injectedBugs.has("removed-owners-forgotten") && record.phase === 3 && !record.to.every(isMember))
        return { kind: "go", next: { ...record, epoch: record.epoch + 1, to: record.to.filter(isMember) } };
      return stepAfter(record, {
        members,
        target,
        hasSeen: (name) => name === self || progress.seen.has(instanceOf(name)),
        hasConfirmed: (name) =>
          name === self ? transfers.hasConfirmed(partition, record.epoch) : progress.confirmed.has(instanceOf(name)),
      });
    };
  }

  #progressOf(partition: number, epoch: number): Progress {
    const known = this.#progress.get(partition);
    if (known?.epoch === epoch) return known;
    const progress: Progress = { epoch, seen: new Set(), confirmed: new Set() };
    this.#progress.set(partition, progress);
    return progress;
  }

  #write(next: readonly PartitionAssignment[]): void {
    for (const { partition, assignment } of next) {
      const { epoch } = this.#options.table.record(partition);
      assert(assignment.epoch === epoch + 1, "an assignment has the epoch after the one that it replaces");
      this.#writing.add(partition);
    }
    this.#options.table.take(next, (kept) => {
      for (const { partition } of next) this.#writing.delete(partition);
      if (kept) this.#schedule();
      else this.#runLater();
    });
  }

  #tell(name: string, told: readonly ToTell[]): void {
    const { environment, peers, memberTable, table, transfers } = this.#options;
    const { text } = environment.primitives;
    if (name === environment.self) {
      for (const { placed, begin } of told) if (begin) transfers.begin(placed.partition, placed.assignment.epoch);
      return;
    }
    const instance = memberTable.instanceOf(name);
    if (told.length === 0 || this.#asking.has(name) || instance === undefined) return;
    const now = told.slice(0, ASSIGNMENTS_AT_ONCE);
    const placed = now.map((each) => each.placed);
    const begin = now.filter((each) => each.begin).map((each) => each.placed.partition);
    const records = encodeAssignments(text, placed);
    const message = { kind: "owners", ring: memberTable.ring.version, records, begin } as const;
    this.#asking.add(name);
    peers.askWithin(name, message, ANSWER_TIMEOUT_MS, (reply) => {
      this.#asking.delete(name);
      if (this.#stopped) return;
      if (reply.kind !== "owners-seen") return this.#runLater();
      for (const each of now) if (each.begin) this.#noteBegun(name, each.placed);
      const newer = decodeAssignments(text, reply.newer);
      if (newer.length > 0) table.take(newer, () => this.#schedule());
      if (reply.ring !== memberTable.ring.version) return this.#runLater();
      this.heard(instance, reply);
    });
  }

  #noteBegun(name: string, { partition, assignment }: PartitionAssignment): void {
    const begun = this.#begun.get(name) ?? new Map<number, { epoch: number; atMs: number }>();
    begun.set(partition, { epoch: assignment.epoch, atMs: this.#options.environment.clock.monotonicMs() });
    this.#begun.set(name, begun);
  }

  #isDue(name: string, partition: number, epoch: number): boolean {
    const begun = this.#begun.get(name)?.get(partition);
    return begun?.epoch !== epoch || this.#options.environment.clock.monotonicMs() - begun.atMs >= ASK_AGAIN_MS;
  }

  #runLater(): void {
    if (this.#stopped) return;
    this.#retry ??= this.#options.environment.clock.after(RETRY_MS, () => {
      this.#retry = undefined;
      this.#run();
    });
  }
}
