/** The other direction: asks for the offered states that this site lacks, checks them, and stores them. */
import { MalformedError } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import { linkLimits } from "../../links/limits.js";
import { roomFor, type LinkMessage, type Offered } from "../../links/messages.js";
import type { Room } from "../../links/room.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Environment } from "../environment.js";
import type { States } from "../replica/states.js";
import { idProblem } from "../rpc/message-check.js";
import { unexpected } from "./channel.js";
import type { Agreement } from "./handshake.js";
import type { LinkedBuckets } from "./linked-buckets.js";
import type { Majorities } from "./majorities.js";

export interface ReceiverOptions {
  readonly environment: Environment;
  readonly epochs: InFlightEpochs;
  readonly states: States;
  readonly linked: LinkedBuckets;
  readonly majorities: Majorities;
  readonly receivingRoom: Room;
}

interface Wanted {
  readonly keys: readonly Offered[];
  readonly room: number;
  readonly release: () => void;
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
    if (roomFor(keys) > 2 * (keys.length > 1 ? linkLimits.batchBytesMax : limits.stateBytesMax))
      throw new MalformedError("too large a batch");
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
    const { epochs, receivingRoom } = this.options;
    const [{ channel }, room] = [this.agreement, roomFor(keys)];
    receivingRoom.take(room, (free) => {
      const epoch = epochs.enter();
      channel.grantedBytes += room;
      const cancel = channel.expect("receiving a batch", channel.grantedBytes);
      const release = channel.hold(() => {
        channel.grantedBytes -= room;
        cancel();
        epochs.leave(epoch);
        free();
      });
      this.#batches.set(batch, { keys, room, release });
      ask();
    });
  }

  states(message: LinkMessage<"states">): void {
    const [{ of, channel }, { batch, bodies }] = [this.agreement, message];
    const wanted = this.#batches.get(batch);
    const bytes = bodies.reduce((sum, { length }) => sum + length, 0);
    if (wanted?.keys.length !== bodies.length || bytes > wanted.room) throw unexpected(message);
    this.#batches.set(batch, undefined);
    const problems = bodies.map((body) => (body.length === 0 ? "" : this.#problemOf(body)));
    const valid = wanted.keys
      .map(({ id }, at) => ({ id, at, body: bodies[at] as Uint8Array }))
      .filter(({ at, body }) => body.length > 0 && problems[at] === "");
    this.options.majorities.store(of, valid, (results) => {
      valid.forEach(({ at }, place) => (problems[at] = results[place] as string));
      this.keysReceived += results.filter((problem) => problem === "").length;
      this.#batches.delete(batch);
      channel.send({ kind: "stored", batch, problems });
      wanted.release();
    });
  }

  #problemOf(body: Uint8Array): string {
    return this.options.states.receive(body) === undefined ? "its state can't be read" : "";
  }
}
