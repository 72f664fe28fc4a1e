/**
 * Before a member removes tombstones, it runs a *quiescence check* (quiescence.ts), to prove that no node can still
 * deliver an older state of their keys. This file has this node's responses: whether it still has such states in
 * messages or hints, and to which non-owners it has sent copies.
 */
import type { Scope } from "../../base/scope.js";
import { all, wait, type Task } from "../../base/task.js";
import { HASH_MAX, type Storage } from "../../ports/storage.js";
import type { HintQueue } from "../../replication/hint-queue.js";
import type { EpochState, InFlightEpochs } from "../../replication/in-flight-epochs.js";
import { HOLDS, type PartitionReply } from "../../replication/quiescence-check.js";
import type { Message } from "../../wire/messages.js";
import type { AskQuiescence, QuiescenceScope } from "../../wire/reap-messages.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Notes } from "./notes.js";

export interface QuiescenceServiceOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly placements: Placements;
  readonly epochs: InFlightEpochs;
  readonly hints: Pick<HintQueue, "hasHintUpTo" | "awaited">;
  readonly notes: Notes;
  /**
   * Waits until other members have recorded how far this node's data has advanced, so that they would recognize an
   * older snapshot of its disk (boot/ticks.ts).
   */
  readonly ticks: { untilWitnessed(): Task<boolean> };
  /** The number of the node's current start. */
  readonly boot: number;
  /**
   * Schedules the deletion of this node's copies of a partition that it does not own. Copies that are still needed for
   * undelivered hints stay.
   */
  readonly sweep: (partition: number) => void;
}

/** The reason, as text for people, why work that this node began before a quiescence check may still be in flight. */
const reasons: Readonly<Record<EpochState, string>> = {
  drained: "",
  open: "has not finished older requests or repairs",
  "given-up": "gave up messages that may still arrive",
};

export class QuiescenceService {
  readonly #options: QuiescenceServiceOptions;

  constructor(
    options: QuiescenceServiceOptions,
    private readonly scope: Scope,
  ) {
    this.#options = options;
  }

  handle(question: AskQuiescence, answer: (message: Message) => void): void {
    this.scope.start(this.#replyTo(question), answer);
  }

  /**
   * Responds to one request of a quiescence check, by which another member makes sure that no older state is still on
   * its way before it removes tombstones.
   *
   * At the first request, this node begins a new *in-flight epoch*: a number that separates the messages and hints that
   * it has begun so far from later ones. The following requests name the previous epoch, and ask whether all its
   * messages and hints have ended.
   */
  *#replyTo({ boot: askedBoot, epoch: askedEpoch, about }: AskQuiescence): Task<Message> {
    const { environment, epochs, notes, ticks, boot } = this.#options;
    const epoch = askedBoot === boot ? askedEpoch : epochs.turn();
    const say = (waitsFor: string, partitions?: readonly PartitionReply[]): Message => ({
      kind: "quiescence-said",
      boot,
      epoch,
      isDrained: waitsFor === "",
      waitsFor,
      partitions,
    });
    if (askedBoot !== boot) return say("was only asked just now");
    if (about !== undefined && about.departures !== notes.departures) return say("knows of other removals of members");
    const state = epochs.stateOf(epoch, environment.clock.monotonicMs());
    if (state !== "drained") return say(reasons[state]);
    const held = yield* this.#held(about ?? this.#everything(), epoch);
    // A snapshot of this disk may contain the values that the tombstones have replaced. Once the tombstones are gone,
    // restoring that snapshot would bring the values back. So other members must first have recorded that this node's
    // data has advanced, which lets them reject the snapshot (I1151).
    if (!(yield* ticks.untilWitnessed())) return say("waits for other members to store how far its disk has come");
    if (about === undefined) return say(held.size > 0 ? HOLDS : "");
    return say("", this.#repliesTo(about, held));
  }

  #everything(): QuiescenceScope {
    const { environment, placements, notes } = this.#options;
    const partitions = Array.from({ length: environment.identity.partitions }, (_, partition) => ({
      partition,
      epoch: placements.of(partition).epoch,
    }));
    return { departures: notes.departures, partitions };
  }

  #repliesTo({ departures, partitions }: QuiescenceScope, held: ReadonlySet<number>): PartitionReply[] {
    const { copies } = this.#options.notes;
    return partitions.flatMap(({ partition, epoch }) => {
      const isHeld = held.has(partition);
      const isProven = departures !== 0 && copies.provenFor(partition) === departures;
      const noted = copies.toldAt(partition, epoch);
      return isHeld || isProven || noted.length > 0 ? { partition, isHeld, isProven, noted } : [];
    });
  }

  /**
   * Returns the partitions for which this node cannot confirm that it will deliver no older state, so their tombstones
   * must stay. There are three reasons:
   *
   * - It has hints or unfinished work from before the check began, that is, from the in-flight epoch `upTo` or earlier.
   * - It has copies of the partition's keys although it is not an owner.
   * - It is an owner, but has a different assignment than the asking member.
   */
  *#held({ partitions }: QuiescenceScope, upTo: number): Task<ReadonlySet<number>> {
    const { storage, placements, hints, epochs } = this.#options;
    const held = new Set<number>();
    const foreign: number[] = [];
    for (const { partition, epoch } of partitions) {
      const hasHints = hints.hasHintUpTo(partition, upTo);
      if (hasHints) hints.awaited.add(partition);
      if (hasHints || epochs.holds(partition, upTo)) held.add(partition);
      else if (!placements.isOwner(partition)) foreign.push(partition);
      else if (placements.of(partition).epoch !== epoch) held.add(partition);
    }
    if (foreign.length === 0) return held;
    yield* all(foreign.map((partition) => this.#lookForCopies(partition, held)));
    // This node is about to confirm that it has no copies in some of the partitions that it does not own (`foreign`).
    // But it may have deleted such copies only just now, without an fsync so far, and a crash would bring them back.
    // Batches become durable in order, so waiting for an empty batch waits for those deletions.
    const error = yield* wait((done) => storage.apply({}, done));
    return error === undefined ? held : new Set([...held, ...foreign]);
  }

  *#lookForCopies(partition: number, held: Set<number>): Task {
    const found = (): boolean => {
      held.add(partition);
      return false;
    };
    yield* wait((done) => this.#options.storage.scan(partition, 0n, HASH_MAX, found, done));
    // This node still has copies of a partition that it does not own. The background job that deletes such copies may
    // have skipped them while hints still needed them, so make it look again.
    if (held.has(partition)) this.#options.sweep(partition);
  }
}
