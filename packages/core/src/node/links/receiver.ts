/**
 * The receiving direction of a link's connection. It asks for the offered states that this site lacks, validates them,
 * and stores them.
 */
import { MalformedError } from "../../base/bytes.js";
import { run, waitFor, type Task } from "../../base/task.js";
import type { Backlog } from "../../feeds/backlog.js";
import { feedLimits } from "../../feeds/limits.js";
import type { ArrivalRules } from "../../links/arrival.js";
import { linkLimits } from "../../links/limits.js";
import { roomFor, type LinkMessage, type Offered } from "../../links/messages.js";
import type { Room } from "../../links/room.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Environment } from "../environment.js";
import type { Majorities } from "../feeds/majorities.js";
import type { Placements } from "../membership/placement/placements.js";
import { unexpected } from "./channel.js";
import type { Agreement } from "./handshake.js";
import type { LinkedBuckets } from "./linked-buckets.js";

export interface ReceiverOptions {
  readonly environment: Environment;
  readonly epochs: InFlightEpochs;
  readonly placements: Placements;
  readonly arrivalRules: ArrivalRules;
  readonly linked: LinkedBuckets;
  readonly majorities: Majorities;
  readonly receivingRoom: Room;
}

export class Receiver {
  /** The numbers of the batches that are being received or stored. */
  readonly #batches = new Set<number>();
  keysReceived = 0;

  constructor(
    readonly options: ReceiverOptions,
    readonly agreement: Agreement,
    readonly backlog: Backlog,
  ) {}

  offer(message: LinkMessage<"offer">): void {
    const { linked } = this.options;
    const { link, channel } = this.agreement;
    const { batch, keys } = message;
    if (this.#batches.has(batch) || this.#batches.size >= linkLimits.batchesMax) throw unexpected(message);
    if (keys.length === 0 || (keys.length > 1 && roomFor(keys) > 2 * feedLimits.batchBytesMax))
      throw new MalformedError("a batch that is empty or too large");
    for (const { id } of keys) {
      const problem = linked.offerProblem(link, id);
      if (problem !== undefined) throw new MalformedError(problem);
    }
    this.#batches.add(batch);
    channel.scope.start(this.#receive(batch, keys), () => this.#batches.delete(batch));
  }

  *#receive(batch: number, offered: readonly Offered[]): Task {
    const { majorities, receivingRoom } = this.options;
    const { channel, of } = this.agreement;
    const have = yield* majorities.have(of, offered);
    const places = have.flatMap((has, at) => (has ? [] : at));
    if (places.length === 0) return channel.send({ kind: "wanted", batch, places });

    const keys = offered.filter((_, at) => !have[at]);
    const room: number = roomFor(keys);
    const held: (() => void)[] = [];
    try {
      yield* channel.claim(receivingRoom, of.link, room, held);
      // This site is about to ask the other site for these keys' states. From here on they count as in flight, which
      // keeps a tombstone from being reaped while an older state of its key may still arrive (I648).
      const flight = this.#enterFlight(keys);
      held.push(flight.leave);
      channel.grantedBytes += room;
      const arrived = channel.expect("receiving a batch", channel.grantedBytes, flight.narrow);
      channel.send({ kind: "wanted", batch, places });
      const fits = ({ bodies }: LinkMessage<"states">): boolean =>
        bodies.length === keys.length && bodies.reduce((sum, { length }) => sum + length, 0) <= room;
      const { bodies, kept } = yield* channel.next("states", batch, fits);
      arrived();
      channel.grantedBytes -= room;
      this.backlog.know(kept);

      // Writes that were sent to the keys' owners continue even if the link's connection ends. So the task that stores
      // the batch is not stopped with the connection. It takes over `held`, the functions that free the batch's memory
      // and end its registration as in flight, and calls them only when it is done (I50).
      const storing = this.#store(batch, keys, bodies, held.splice(0));
      yield* waitFor("a majority of the owners to store a batch", (done) => void run(storing, done));
    } finally {
      for (const release of held) release();
    }
  }

  /**
   * Registers a batch as in flight, which delays the reaping of tombstones in all partitions until `leave` is called. A
   * large state on a slow connection may take hours, so `narrow` limits the delay to the partitions of the batch's keys
   * (I665).
   */
  #enterFlight(keys: readonly Offered[]): Record<"narrow" | "leave", () => void> {
    const { epochs, placements } = this.options;
    const epoch = epochs.enter();
    let leaveNarrowed: (() => void) | undefined;
    return {
      narrow: () =>
        (leaveNarrowed ??= epochs.narrow(
          epoch,
          keys.map(({ id }) => placements.keyOf(id).partition),
        )),
      leave: () => (leaveNarrowed === undefined ? epochs.leave(epoch) : leaveNarrowed()),
    };
  }

  *#store(batch: number, keys: readonly Offered[], bodies: readonly Uint8Array[], held: readonly (() => void)[]): Task {
    const { of, channel } = this.agreement;
    const problems = bodies.map((body) => (body.length === 0 ? "" : this.#problemOf(body)));
    const valid = keys
      .map(({ id }, at) => ({ id, at, body: bodies[at] as Uint8Array }))
      .filter(({ at, body }) => body.length > 0 && problems[at] === "");
    const results = yield* this.options.majorities.store(of, valid);
    valid.forEach(({ at }, place) => (problems[at] = results[place] as string));
    this.keysReceived += results.filter((problem) => problem === "").length;
    const problem = problems.find((each) => each !== "");
    if (problem !== undefined) channel.scope.noteFailure(`a key of the other site was not stored: ${problem}`);
    channel.send({ kind: "stored", batch, problems });
    for (const release of held) release();
  }

  #problemOf(body: Uint8Array): string {
    const { arrivalRules, environment } = this.options;
    return arrivalRules.problemOf(body, environment.clock.wallMs()) ?? "";
  }
}
