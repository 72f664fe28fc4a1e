/** This node's answers in a quiescence check: whether older states are still in flight here, and where copies went. */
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
  /** See boot/ticks.ts. */
  readonly ticks: { untilWitnessed(): Task<boolean> };
  /** The number of this start. */
  readonly boot: number;
  /** Deletes this node's copies of a partition that it does not own, except those that hints need. */
  readonly sweep: (partition: number) => void;
}

/** Why an in-flight epoch has not ended, as text for people. */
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

  /** The first question ends this node's epoch of messages. Later ones name that epoch, and ask whether it has drained. */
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
    // A snapshot of this disk may have what the tombstones have replaced. Once they are gone, only a tick can keep it out (I1151).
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

  /** Finds the partitions of which this node has older hints, or may have copies that the sender does not expect here. */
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
    // Removals that are not flushed yet would be undone by a crash. An empty batch becomes durable after them.
    const error = yield* wait((done) => storage.apply({}, done));
    return error === undefined ? held : new Set([...held, ...foreign]);
  }

  *#lookForCopies(partition: number, held: Set<number>): Task {
    const found = (): boolean => {
      held.add(partition);
      return false;
    };
    yield* wait((done) => this.#options.storage.scan(partition, 0n, HASH_MAX, found, done));
    // The sweeper has passed over copies that hints needed at the time.
    if (held.has(partition)) this.#options.sweep(partition);
  }
}
