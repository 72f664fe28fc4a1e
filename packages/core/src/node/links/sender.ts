/** One direction of a connection: offers the keys of the backlog, and sends the states that the other site wants. */
import { run, waitFor, type Task } from "../../base/task.js";
import { sizeProblem } from "../../links/arrival.js";
import { offerOf, type Backlog, type WaitingKey } from "../../links/backlog.js";
import { linkLimits } from "../../links/limits.js";
import { plainText, roomFor } from "../../links/messages.js";
import type { Room } from "../../links/room.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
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

/** The digests of the states that were sent for a key. Undefined if the key was left out of its batch. */
type Sent = readonly bigint[] | undefined;

/** Behind the first batch in flight, small ones wait this long for more keys. */
const SPACING_MS = 25;

export class Sender {
  /** Keys whose owners must all send their states. */
  readonly #unsettled = new WeakSet<WaitingKey>();
  #count = 0;
  /** The batches that have not ended, and their bytes. */
  #open = 0;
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

  /** Begins as many batches as the window allows. */
  offer(): void {
    const { scope } = this.agreement.channel;
    while (!this.#isSpacing && this.#open < linkLimits.batchesMax && this.#bytes < linkLimits.windowBytesMax) {
      const keys = this.backlog.take(this.options.environment.clock.monotonicMs());
      if (keys.length === 0) return;
      const bytes = keys.reduce((sum, key) => sum + key.bytes + key.id.length, 0);
      scope.start(this.#send(++this.#count, keys, bytes), this.onProgress);
      this.#isSpacing = keys.length < linkLimits.batchKeysMax && bytes < linkLimits.batchBytesMax / 2;
      if (this.#isSpacing) scope.after(SPACING_MS, () => this.#endSpacing());
    }
  }

  #endSpacing(): void {
    this.#isSpacing = false;
    this.onProgress();
  }

  *#send(batch: number, offered: readonly WaitingKey[], bytes: number): Task {
    const { channel, of } = this.agreement;
    const held: (() => void)[] = [];
    this.#open++;
    this.#bytes += bytes;
    try {
      channel.send({ kind: "offer", batch, keys: offered.map(offerOf) });
      const places = new Set((yield* channel.next("wanted", batch)).places);
      for (const [at, key] of offered.entries()) if (!places.has(at)) this.backlog.crossed(key, [offerOf(key).digest]);
      const keys = offered.filter((_, at) => places.has(at));
      if (keys.length === 0) return;

      // The states are read only now, because the other site counts them as in flight since it has asked for them (I648).
      const room = roomFor(keys.map(offerOf));
      yield* channel.claim(this.options.sendingRoom, of.link, room, held);
      held.push(channel.expect("sending a batch", this.#bytes));
      const digests = this.#sendStates(batch, keys, yield* this.#read(keys, room), room);

      const stored = yield* channel.next("stored", batch, ({ problems }) => problems.length === keys.length);
      for (const [at, key] of keys.entries()) this.#settle(key, digests[at], stored.problems[at] as string);
    } finally {
      this.#open--;
      this.#bytes -= bytes;
      for (const release of held) release();
    }
  }

  /** The read counts as in flight. Otherwise it could see an old copy before a tombstone is reaped, and the other owners after that. */
  *#read(keys: readonly WaitingKey[], room: number): Task<KeyRead[]> {
    const { epochs, majorities } = this.options;
    const epoch = epochs.enter();
    try {
      const { link, of } = this.agreement;
      const asked = keys.map((key) => this.#toRead(key));
      const reads = yield* majorities.read(of, asked, room);
      if (!link.terms.readOnly) return reads;
      // The end of the connection does not recall the writes, so they have an epoch of their own.
      const storing = epochs.enter();
      return yield* waitFor<KeyRead[]>("a majority of the owners to store what it sends", (done) => {
        run(majorities.settle(of, asked, reads), (settled) => {
          epochs.leave(storing);
          done(settled);
        });
      });
    } finally {
      epochs.leave(epoch);
    }
  }

  #toRead(key: WaitingKey): KeyToRead {
    const named = key.namings.map(({ feed, digest }) => ({ member: this.#nameOf(feed.crossed), digest }));
    return { id: key.id, named, expected: this.#unsettled.has(key) ? 0n : offerOf(key).digest };
  }

  /** A key that could not be read, or has outgrown the room that the other site grants, goes back to the backlog. */
  #sendStates(batch: number, keys: readonly WaitingKey[], reads: readonly KeyRead[], room: number): Sent[] {
    const sent: Sent[] = [];
    let left = room;
    const bodies = reads.map((read, at) => {
      const key = keys[at] as WaitingKey;
      if ("problem" in read) this.#retry(key, read.problem);
      else if ("bytes" in read || read.body.length > left) {
        key.bytes = "bytes" in read ? read.bytes : read.body.length;
        this.#unsettled.add(key);
        this.#retry(key, sizeProblem(key.bytes));
      } else {
        for (const { feed } of key.namings) if (read.missed.includes(this.#nameOf(feed.crossed))) feed.rewind();
        sent[at] = read.digests;
        left -= read.body.length;
        return read.body;
      }
      return NO_STATE;
    });
    const kept = reads.flatMap((read) => ("kept" in read && read.kept) || []);
    this.agreement.channel.send({ kind: "states", batch, kept, bodies });
    return sent;
  }

  /** `problem`: why the other site has not stored the key, or an empty text. */
  #settle(key: WaitingKey, digests: Sent, problem: string): void {
    if (digests === undefined) return;
    if (problem === "" || this.options.environment.injectedBugs.has("failed-key-passed"))
      this.backlog.crossed(key, digests);
    else this.#retry(key, `at the other site, ${problem}`);
    if (problem === "" && digests.length > 0) this.keysSent++;
  }

  #nameOf({ instance }: { readonly instance: number }): string {
    return this.options.membership.memberTable.nameOf(instance) ?? "";
  }

  #retry(key: WaitingKey, problem?: string): void {
    this.backlog.retry(key, this.options.environment.clock.monotonicMs(), problem);
    if (problem !== undefined) this.agreement.channel.scope.noteFailure(`a key was not sent: ${plainText(problem)}`);
  }
}
