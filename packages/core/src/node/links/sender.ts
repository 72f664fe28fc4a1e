/**
 * The sending direction of a link's connection. It offers the keys in the backlog, and sends the states that the other
 * site wants.
 */
import { plainText } from "../../base/plain-text.js";
import { Signal, type Task } from "../../base/task.js";
import { offerBytesOf, type Backlog, type WaitingKey } from "../../feeds/backlog.js";
import { feedLimits } from "../../feeds/limits.js";
import { sizeProblem } from "../../links/arrival.js";
import type { Cuts, LargeState, Quality } from "../../links/cuts.js";
import { encodeMessage } from "../../links/frames.js";
import { linkLimits } from "../../links/limits.js";
import { roomFor, type LinkMessage, type Offered } from "../../links/messages.js";
import { Pace } from "../../links/pace.js";
import type { Room } from "../../links/room.js";
import type { Environment } from "../environment.js";
import type { KeyRead, KeyToRead, Majorities } from "../feeds/majorities.js";
import { NO_STATE } from "../feeds/own-copies.js";
import type { Membership } from "../membership/membership.js";
import type { Agreement } from "./handshake.js";

export interface SenderOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly majorities: Majorities;
  readonly sendingRoom: Room;
}

/** The digests of the states that were sent for a key. Undefined if the key was left out of its batch. */
type Sent = readonly bigint[] | undefined;

/** After a small batch, the sender waits this long before it offers the next one, so that more keys can accumulate. */
const SPACING_MS = 25;

export class Sender {
  /**
   * When a key is read for sending, normally one owner returns its state, and the others only its digest. These are the
   * keys for which that has failed, because a needed state was left out or did not fit into the batch. On their next
   * read, every owner returns its full state.
   */
  readonly #unsettled = new WeakSet<WaitingKey>();
  #count = 0;
  /** The number of batches of keys that were offered to the other site and are not finished yet. */
  #open = 0;
  /** The total size of the batches of keys that were offered to the other site and are not finished yet. */
  #bytes = 0;
  #isSpacing = false;
  /** The size of the states that were sent, but that the other site has not confirmed yet. */
  #sentBytes = 0;
  /** The number of batches that may not be sent until the size of the unconfirmed states drops below the window. */
  #queued = 0;
  readonly #confirmed = new Signal();
  /**
   * An offer normally lists only as many keys as one batch has room for, should the other site want all their states.
   * That is slow if the other site already has most keys, as when all are offered again. An offer then lists further
   * keys, whose states are not sent with this batch even if they are wanted. This is how many bytes the ids and digests
   * of those further keys may take. It grows while the other site has most of the offered keys, and is 0 otherwise.
   */
  #askedBytes = 0;
  #hasLargeBatch = false;
  #pieces = 0;
  readonly #beganMs: number;
  readonly pace: Pace;
  /** The state larger than the window that is being sent now, if any. There is at most one at a time. */
  large: LargeState | undefined;
  keysSent = 0;
  /** Called when a batch has ended or the pause between batches is over, so that more keys can be read and offered. */
  onProgress: () => void = () => {};

  constructor(
    readonly options: SenderOptions,
    readonly agreement: Agreement,
    readonly backlog: Backlog,
    readonly cuts: Cuts,
  ) {
    this.pace = new Pace(cuts.windowBytes);
    this.#beganMs = this.#nowMs;
  }

  /**
   * Offers batches of keys from the backlog, until the offers and states of all unfinished batches add up to twice the
   * window. So the next states are already requested while a window of states is on its way, and the connection stays
   * busy. A state larger than the window would hold up the smaller ones, so it is offered only when those no longer
   * fill a batch.
   */
  offer(): void {
    const { scope } = this.agreement.channel;
    const { pace, backlog } = this;
    while (!this.#isSpacing && this.#open < linkLimits.batchesMax) {
      const { batchBytes, windowBytes } = pace;
      if (this.#bytes >= Math.min(2 * windowBytes, linkLimits.windowBytesMax)) return;
      const rule = { bytes: batchBytes, stateBytes: windowBytes, askedBytes: Math.min(batchBytes, this.#askedBytes) };
      const keys = backlog.take(this.#nowMs, rule);
      if (keys.length === 0) return this.#offerLarge();
      const bytes = keys.reduce((sum, key) => sum + offerOf(key).bytes + offerBytesOf(key), 0);
      for (const key of keys) if (key.isAsked) this.#askedBytes -= offerBytesOf(key);
      scope.start(this.#send(keys, bytes), this.onProgress);
      this.#isSpacing = keys.length < feedLimits.batchKeysMax && bytes < batchBytes / 2;
      if (!this.#isSpacing) continue;
      scope.after(SPACING_MS, () => this.#endSpacing());
      this.#offerLarge();
    }
  }

  /**
   * Called when the connection has ended. Saves what was measured on it (its window, round-trip time and age) in
   * `cuts`, which outlives the connection, so that the link's next connection can start from those values.
   */
  end(): void {
    const endMs = this.agreement.channel.heardAtMs;
    this.cuts.ended(this.#quality, endMs, this.#open > 0, this.large);
  }

  /**
   * The measurements of this connection. Its age counts only up to when the other site was last heard from, because a
   * silent connection may already be lost.
   */
  get #quality(): Quality {
    const ageMs = this.agreement.channel.heardAtMs - this.#beganMs;
    return { windowBytes: this.pace.windowBytes, roundTripMs: this.pace.roundTripMs, ageMs };
  }

  #offerLarge(): void {
    if (this.#hasLargeBatch) return;
    const nowMs = this.#nowMs;
    const choose = (due: WaitingKey[]): WaitingKey | undefined => this.cuts.choose(due, this.#quality, nowMs);
    const key = this.backlog.takeLarge(nowMs, this.pace.windowBytes, choose);
    if (key === undefined) return;
    this.#hasLargeBatch = true;
    this.agreement.channel.scope.start(this.#send([key], 0, key), () => {
      this.#hasLargeBatch = false;
      this.large = undefined;
      this.onProgress();
    });
  }

  #endSpacing(): void {
    this.#isSpacing = false;
    this.onProgress();
  }

  /**
   * Sends one batch: offers its keys, reads and sends the states that the other site wants, and waits until they are
   * stored. `bytes` is how much of the window the batch takes. `large` is set if the batch is a single state larger
   * than the window. `bytes` is then 0, because that state is sent in pieces, which each take their part of the window.
   */
  *#send(offered: readonly WaitingKey[], bytes: number, large?: WaitingKey): Task {
    const { channel, of } = this.agreement;
    const { pace } = this;
    const batch = ++this.#count;
    const held: (() => void)[] = [];
    this.#open++;
    this.#bytes += bytes;
    try {
      // Reserve this site's memory for a large state before offering it. The wait for that memory may be long. The
      // other site reserves memory of its own as soon as it gets the offer, and would hold it unused for all that time.
      if (large) yield* channel.claim(this.options.sendingRoom, of.link, roomFor([offerOf(large)]), held);
      const responded = pace.begin(this.#nowMs);
      const offerBytes = offered.reduce((sum, key) => sum + offerBytesOf(key), 0);
      channel.send({ kind: "offer", batch, keys: offered.map(offerOf) }, pace.batchBytes);
      const places = new Set((yield* channel.next("wanted", batch)).places);
      responded(offerBytes, this.#nowMs);
      for (const [at, key] of offered.entries()) if (!places.has(at)) this.backlog.crossed(key, [offerOf(key).digest]);
      const keys = offered.filter((_, at) => places.has(at));
      this.#askedBytes = keys.length < offered.length / 2 ? this.#askedBytes + 3 * offerBytes : 0;
      if (keys.length === 0) return;
      for (const key of keys) key.isWanted = true;

      // Read the states only after the other site has asked for them. From then on, that site counts them as in flight.
      // So it does not reap a tombstone while an older state of the same key, which would bring the deleted value back,
      // is on its way (I648).
      const room = roomFor(keys.map(offerOf));
      if (!large) yield* channel.claim(this.options.sendingRoom, of.link, room, held);
      held.push(channel.expect("sending a batch", this.#bytes + room));
      const asked = keys.filter(({ isAsked }) => !isAsked).map((key) => this.#toRead(key));
      const reads = yield* this.options.majorities.read(asked, room, this.agreement.link.terms.readOnly, of);
      const [states, digests] = this.#statesOf(batch, keys, reads, room);
      const sentBytes = states.bodies.reduce((sum, { length }) => sum + length, 0);
      if (large) this.large = { name: large.name, bytes: large.bytes, beganMs: this.#nowMs, confirmedBytes: 0 };
      const confirm = yield* large ? this.#sendInPieces(states) : this.#sendWhole(states, sentBytes);

      const stored = yield* channel.next("stored", batch, ({ problems }) => problems.length === keys.length);
      confirm?.();
      if (large) this.cuts.arrived(sentBytes);
      for (const [at, key] of keys.entries()) this.#settle(key, digests[at], stored.problems[at] as string);
    } finally {
      // If the connection has ended, do not lower the count of unfinished batches: the method `end` uses it to tell
      // whether the connection broke while it was busy.
      if (!channel.scope.isStopped) this.#open--;
      this.#bytes -= bytes;
      for (const release of held) release();
    }
  }

  #toRead(key: WaitingKey): KeyToRead {
    const named = key.namings.map(({ feed, digest }) => ({ member: this.#nameOf(feed.crossed), digest }));
    return { id: key.id, named, expected: this.#unsettled.has(key) ? 0n : offerOf(key).digest };
  }

  /**
   * Builds the message with the states that the other site wants from a batch, and returns it with the digests sent for
   * each key. A key goes back to the backlog instead, for a later batch, in three cases:
   * - The batch has no room for its state (`isAsked`). An offer may list such extra keys, to find out quickly which of
   *   them the other site already has.
   * - Its state could not be read.
   * - Its state has outgrown the memory that the other site has reserved for the batch.
   */
  #statesOf(
    batch: number,
    keys: readonly WaitingKey[],
    reads: readonly KeyRead[],
    room: number,
  ): [LinkMessage<"states">, Sent[]] {
    const sent: Sent[] = [];
    let left = room;
    let next = 0;
    const bodies = keys.map((key, at) => {
      const read = key.isAsked ? undefined : reads[next++];
      if (read === undefined) this.#retry(key);
      else if ("problem" in read) this.#retry(key, read.problem);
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
    return [{ kind: "states", batch, kept, bodies }, sent];
  }

  *#sendWhole(message: LinkMessage<"states">, bytes: number): Task<() => void> {
    this.#queued++;
    yield* this.#confirmed.until("the line to carry earlier batches", () => this.#sentBytes < this.pace.windowBytes);
    this.#queued--;
    return this.#transmit(message, bytes);
  }

  /**
   * Sends a message with a state larger than the window in pieces. Waiting batches of other keys go before each piece,
   * and at most one window of data is in the connection's buffers. So a large state does not delay other keys (I1062).
   */
  *#sendInPieces(message: LinkMessage<"states">): Task<undefined> {
    const { channel } = this.agreement;
    const { pace } = this;
    const large = this.large as LargeState;
    const all = encodeMessage(this.options.environment.primitives.text, message);
    const isTurn = (): boolean => this.#queued === 0 && this.#sentBytes < pace.windowBytes;
    for (let at = 0; at < all.length;) {
      yield* this.#confirmed.until("the line to carry a large state", isTurn);
      const batch = ++this.#pieces;
      const bytes = all.subarray(at, (at += pace.batchBytes));
      const confirm = this.#transmit({ kind: "piece", batch, bytes }, bytes.length);
      channel.scope.start(channel.next("got", batch), () => {
        large.confirmedBytes += bytes.length;
        confirm();
      });
    }
  }

  /**
   * Sends a message to the other site, and counts `bytes` against the window. Call the returned function when that site
   * has confirmed the message, to free those bytes.
   */
  #transmit(message: LinkMessage, bytes: number): () => void {
    const confirm = this.pace.begin(this.#nowMs);
    this.#sentBytes += bytes;
    this.agreement.channel.send(message, message.kind === "piece" ? Infinity : this.pace.batchBytes);
    return () => {
      this.#sentBytes -= bytes;
      confirm(bytes, this.#nowMs);
      this.#confirmed.wake();
    };
  }

  /**
   * Handles the other site's response about one key whose state was sent. If `problem` is empty, that site has stored
   * the state, and the key leaves the backlog. Otherwise `problem` says why it has not, and the key is retried.
   */
  #settle(key: WaitingKey, digests: Sent, problem: string): void {
    if (digests === undefined) return;
    if (problem === "") this.backlog.crossed(key, digests);
    else this.#retry(key, `at the other site, ${problem}`);
    if (problem === "" && digests.length > 0) this.keysSent++;
  }

  get #nowMs(): number {
    return this.options.environment.clock.monotonicMs();
  }

  #nameOf({ instance }: { readonly instance: number }): string {
    return this.options.membership.memberTable.nameOf(instance) ?? "";
  }

  #retry(key: WaitingKey, problem?: string): void {
    this.backlog.retry(key, this.#nowMs, problem);
    if (problem !== undefined) this.agreement.channel.scope.noteFailure(`a key was not sent: ${plainText(problem)}`);
  }
}

function offerOf({ id, bytes, namings, isAsked }: WaitingKey): Offered {
  const digest = namings[0]?.digest ?? 0n;
  return { id, bytes: isAsked ? 0 : bytes, digest: namings.every((each) => each.digest === digest) ? digest : 0n };
}
