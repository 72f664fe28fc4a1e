/** The other direction: asks for the offered states that this site lacks, checks them, and stores them. */
import { MalformedError } from "../../base/bytes.js";
import type { ArrivalRules } from "../../links/arrival.js";
import { linkLimits } from "../../links/limits.js";
import { roomFor, type LinkMessage, type Offered } from "../../links/messages.js";
import type { Room } from "../../links/room.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placements.js";
import { idProblem } from "../rpc/message-check.js";
import { unexpected } from "./channel.js";
import type { Agreement } from "./handshake.js";
import type { LinkedBuckets } from "./linked-buckets.js";
import type { Majorities } from "./majorities.js";

export interface ReceiverOptions {
  readonly environment: Environment;
  readonly epochs: InFlightEpochs;
  readonly placements: Placements;
  readonly arrivalRules: ArrivalRules;
  readonly linked: LinkedBuckets;
  readonly majorities: Majorities;
  readonly receivingRoom: Room;
}

interface Wanted {
  readonly keys: readonly Offered[];
  readonly room: number;
  /** Ends the wait for the states. Returns what releases their room, which the end of the channel then leaves alone. */
  readonly arrive: () => () => void;
}

export class Receiver {
  /** Undefined while a batch waits for this site. */
  readonly #batches = new Map<number, Wanted | undefined>();
  keysReceived = 0;

  constructor(
    readonly options: ReceiverOptions,
    readonly agreement: Agreement,
  ) {}

  offer(message: LinkMessage<"offer">): void {
    const { environment, linked, majorities } = this.options;
    const [{ link, of, channel }, { batch, keys }] = [this.agreement, message];
    if (this.#batches.has(batch) || this.#batches.size >= linkLimits.batchesMax) throw unexpected(message);
    if (keys.length === 0 || (keys.length > 1 && roomFor(keys) > 2 * linkLimits.batchBytesMax))
      throw new MalformedError("a batch that is empty or too large");
    if (keys.some(({ id }) => idProblem(environment.primitives, id) !== undefined || !linked.covers(link, id)))
      throw new MalformedError("a key that is not of the link's buckets");
    this.#batches.set(batch, undefined);
    majorities.have(of, keys, (have) => {
      const places = have.flatMap((has, at) => (has ? [] : at));
      const answer = (): void => channel.send({ kind: "wanted", batch, places });
      if (places.length > 0)
        return this.#want(
          batch,
          keys.filter((_, at) => !have[at]),
          answer,
        );
      this.#batches.delete(batch);
      answer();
    });
  }

  /** From here on the states are in flight, so that no tombstone is reaped before an older one has arrived (I648). */
  #want(batch: number, keys: readonly Offered[], ask: () => void): void {
    const [{ channel, of }, room] = [this.agreement, roomFor(keys)];
    const releases: (() => void)[] = [];
    const release = (): void => releases.splice(0).forEach((each) => each());
    let [hasArrived, detach] = [false, (): void => {}];
    const keep = (free: () => void): void => {
      releases.push(free);
      detach = channel.hold(() => hasArrived || release());
    };
    this.options.receivingRoom.take(of.link, room, keep, () => {
      if (!channel.isOpen) return;
      channel.grantedBytes += room;
      const flight = this.#enterFlight(keys);
      releases.push(flight.leave);
      const stopWatching = this.#watch(flight.narrow);
      const arrive = (): (() => void) => {
        hasArrived = true;
        channel.grantedBytes -= room;
        stopWatching();
        detach();
        return release;
      };
      this.#batches.set(batch, { keys, room, arrive });
      ask();
    });
  }

  /** A large state on a slow line may take hours. After `narrow`, only its own partition waits for it (I665). */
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

  /** Ends the channel unless states keep coming, until the result is called. */
  #watch(onSlow: () => void): () => void {
    const { channel } = this.agreement;
    const cancelDeadline = channel.expect("receiving a batch", channel.grantedBytes);
    const look = (heard: number): (() => void) =>
      channel.after(linkLimits.batchMs, () => {
        if (channel.bytesHeard - heard < linkLimits.frameBytesMax)
          return channel.halt({ state: "offline", reason: "states that were offered do not arrive" });
        onSlow();
        cancel = look(channel.bytesHeard);
      });
    let cancel = look(channel.bytesHeard);
    return () => {
      cancelDeadline();
      cancel();
    };
  }

  states(message: LinkMessage<"states">): void {
    const [{ of, channel }, { batch, bodies }] = [this.agreement, message];
    const wanted = this.#batches.get(batch);
    const bytes = bodies.reduce((sum, { length }) => sum + length, 0);
    if (wanted?.keys.length !== bodies.length || bytes > wanted.room) throw unexpected(message);
    this.#batches.set(batch, undefined);
    const release = wanted.arrive();
    const problems = bodies.map((body) => (body.length === 0 ? "" : this.#problemOf(body)));
    const valid = wanted.keys
      .map(({ id }, at) => ({ id, at, body: bodies[at] as Uint8Array }))
      .filter(({ at, body }) => body.length > 0 && problems[at] === "");
    this.options.majorities.store(of, valid, (results) => {
      valid.forEach(({ at }, place) => (problems[at] = results[place] as string));
      this.keysReceived += results.filter((problem) => problem === "").length;
      this.#batches.delete(batch);
      channel.send({ kind: "stored", batch, problems });
      release();
    });
  }

  #problemOf(body: Uint8Array): string {
    const { arrivalRules, environment } = this.options;
    return arrivalRules.problemOf(body, environment.clock.wallMs()) ?? "";
  }
}
