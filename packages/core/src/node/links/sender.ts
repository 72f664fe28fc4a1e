/** One direction of a connection: offers the keys of the backlog, and sends the states that the other site wants. */
import { sizeProblem } from "../../links/arrival.js";
import { offerOf, type Backlog, type WaitingKey } from "../../links/backlog.js";
import { linkLimits } from "../../links/limits.js";
import { roomFor, type LinkMessage } from "../../links/messages.js";
import type { Room } from "../../links/room.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import { unexpected } from "./channel.js";
import { NO_STATE } from "./copy-service.js";
import type { Agreement } from "./handshake.js";
import type { KeyRead, KeyToRead, Majorities } from "./majorities.js";

export interface SenderOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly epochs: InFlightEpochs;
  readonly majorities: Majorities;
  readonly sendingRoom: Room;
}

interface Batch {
  readonly number: number;
  readonly bytes: number;
  /** Those that are offered, and then those that are wanted. */
  keys: readonly WaitingKey[];
  awaits: "wanted" | "owners" | "stored";
  /** For each key, the digests of what was sent. Undefined if it was left out. */
  sent: (readonly bigint[] | undefined)[];
  readonly releases: (() => void)[];
}

/** Behind the first batch in flight, small ones wait this long for more keys. */
const SPACING_MS = 25;

export class Sender {
  readonly #batches = new Map<number, Batch>();
  /** Keys whose owners must all send their states. */
  readonly #unsettled = new WeakSet<WaitingKey>();
  #count = 0;
  #bytes = 0;
  #isSpacing = false;
  keysSent = 0;
  /** Called when the backlog may have room again. */
  onProgress: () => void = () => {};

  constructor(
    readonly options: SenderOptions,
    readonly agreement: Agreement,
    readonly backlog: Backlog,
  ) {}

  offer(): void {
    const { channel } = this.agreement;
    while (!this.#isSpacing && this.#batches.size < linkLimits.batchesMax && this.#bytes < linkLimits.windowBytesMax) {
      const keys = this.backlog.take(this.options.environment.clock.monotonicMs());
      if (keys.length === 0) return;
      const [number, bytes] = [++this.#count, keys.reduce((sum, key) => sum + key.bytes + key.id.length, 0)];
      this.#batches.set(number, { number, bytes, keys, awaits: "wanted", sent: [], releases: [] });
      this.#bytes += bytes;
      channel.send({ kind: "offer", batch: number, keys: keys.map(offerOf) });
      this.#isSpacing = keys.length < linkLimits.batchKeysMax && bytes < linkLimits.batchBytesMax / 2;
      if (this.#isSpacing) channel.after(SPACING_MS, () => this.#endSpacing());
    }
  }

  #endSpacing(): void {
    this.#isSpacing = false;
    this.onProgress();
  }

  wanted(message: LinkMessage<"wanted">): void {
    const [batch, places] = [this.#batches.get(message.batch), new Set(message.places)];
    if (batch?.awaits !== "wanted") throw unexpected(message);
    for (const [at, key] of batch.keys.entries()) if (!places.has(at)) this.backlog.crossed(key, [offerOf(key).digest]);
    batch.keys = batch.keys.filter((_, at) => places.has(at));
    batch.awaits = "owners";
    if (batch.keys.length === 0) this.#end(batch);
    else this.#read(batch);
  }

  stored(message: LinkMessage<"stored">): void {
    const batch = this.#batches.get(message.batch);
    if (batch?.awaits !== "stored" || message.problems.length !== batch.keys.length) throw unexpected(message);
    for (const [at, key] of batch.keys.entries()) {
      const [digests, problem] = [batch.sent[at], message.problems[at]];
      if (digests === undefined) continue;
      if (problem === "" || this.options.environment.injectedBugs.has("failed-key-passed"))
        this.backlog.crossed(key, digests);
      else this.#retry(key, `at the other site, ${problem}`);
      if (problem === "" && digests.length > 0) this.keysSent++;
    }
    this.#end(batch);
  }

  /** Only after the other site has asked: it counts the states as in flight from then on (I648). */
  #read(batch: Batch): void {
    const { epochs, majorities, sendingRoom } = this.options;
    const { channel, of } = this.agreement;
    const room = roomFor(batch.keys.map(offerOf));
    const keep = (free: () => void): void => void batch.releases.push(channel.hold(free));
    sendingRoom.take(of.link, room, keep, () => {
      batch.releases.push(channel.expect("sending a batch", this.#bytes));
      if (!channel.isOpen) return;
      // An old copy must not be read before a tombstone is reaped, and the majority after it.
      const epoch = epochs.enter();
      majorities.read(
        of,
        batch.keys.map((key) => this.#toRead(key)),
        room,
        (reads) => {
          epochs.leave(epoch);
          batch.awaits = "stored";
          const kept = reads.flatMap((read) => ("kept" in read && read.kept) || []);
          channel.send({ kind: "states", batch: batch.number, kept, bodies: this.#bodiesOf(batch, reads, room) });
        },
      );
    });
  }

  #toRead(key: WaitingKey): KeyToRead {
    const named = key.namings.map(({ feed, digest }) => ({ member: this.#nameOf(feed.crossed), digest }));
    return { id: key.id, named, expected: this.#unsettled.has(key) ? 0n : offerOf(key).digest };
  }

  #bodiesOf(batch: Batch, reads: readonly KeyRead[], room: number): Uint8Array[] {
    let left = room;
    return reads.map((read, at) => {
      const key = batch.keys[at] as WaitingKey;
      if ("problem" in read) this.#retry(key, read.problem);
      else if ("bytes" in read || read.body.length > left) {
        key.bytes = "bytes" in read ? read.bytes : read.body.length;
        this.#unsettled.add(key);
        this.#retry(key, sizeProblem(key.bytes));
      } else {
        for (const { feed } of key.namings) if (read.missed.includes(this.#nameOf(feed.crossed))) feed.rewind();
        batch.sent[at] = read.digests;
        left -= read.body.length;
        return read.body;
      }
      return NO_STATE;
    });
  }

  #nameOf({ instance }: { readonly instance: number }): string {
    return this.options.membership.memberTable.nameOf(instance) ?? "";
  }

  #retry(key: WaitingKey, problem?: string): void {
    this.backlog.retry(key, this.options.environment.clock.monotonicMs(), problem);
  }

  #end({ number, bytes, releases }: Batch): void {
    this.#batches.delete(number);
    this.#bytes -= bytes;
    for (const release of releases) release();
    this.onProgress();
  }
}
