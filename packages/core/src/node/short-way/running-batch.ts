/**
 * The writes of one batch between their start and the last reply (short-batches.ts). It counts for each write on how many disks it is, answers the client, and
 * keeps hints for owners that did not confirm a write.
 */
import { low32 } from "../../base/bytes.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { PutResult } from "../../wire/client-messages.js";
import type { StateGiven } from "../../wire/shared/shared-messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { Hints } from "../handoff/hints.js";
import type { Deadline, Deadlines } from "../rpc/deadlines.js";
import type { OtherOwner } from "./owners-at-rest.js";
import type { Asker, SharedCall, SharedCalls } from "./shared-calls.js";

/** What all batches share. */
export interface BatchDesk {
  readonly deadlines: Deadlines;
  readonly hints: Hints;
  readonly epochs: InFlightEpochs;
  readonly shared: SharedCalls<BatchPart, readonly StoredStatus[]>;
  /** The number of writes that wait for an owner or for this node's disk. */
  waiting: number;
}

/** The states of a batch that one other owner must store. */
export class BatchPart implements Asker<readonly StoredStatus[]> {
  readonly calls: SharedCall<readonly StoredStatus[]>[] = [];
  /** Which writes of the batch these are. */
  readonly places: number[] = [];
  #states: StateGiven[] = [];

  constructor(readonly batch: RunningBatch) {}

  add(place: number, state: StateGiven): void {
    this.places.push(place);
    this.#states.push(state);
  }

  /** Returns the states for the message, and forgets them. */
  takeStates(): readonly StateGiven[] {
    const states = this.#states;
    this.#states = [];
    return states;
  }

  take(from: OtherOwner, statuses: readonly StoredStatus[] | undefined): void {
    this.batch.replied(from.name, this.places, statuses);
  }

  late(): void {
    this.batch.answer();
  }
}

export class RunningBatch {
  readonly #keys: (KeyId | undefined)[] = [];
  readonly #needed: Uint8Array;
  /** For each write: on how many disks it is. */
  readonly #durable: Uint8Array;
  readonly #parts = new Map<OtherOwner, BatchPart>();
  readonly #seen = new Set<number>();
  /** The owners that did not confirm a write, by its place. */
  readonly #missed = new Map<number, string[]>();
  #isOwnDurable = false;
  /** The number of writes, and of those that are not on enough disks yet. */
  #taken = 0;
  #unfinished = 0;
  /** Replies that have not come, with that of this node's disk. */
  #waiting = 1;
  #isAnswered = false;
  /** Ends the wait for this node's own disk. Calls to others have a timer of their own. */
  #diskWait: Deadline | undefined;
  /** The states count as in flight until they can no longer be sent. Until then no tombstone is removed (I50). */
  readonly #inFlight;

  /** `results` has `alone` for each value. `done` is called once, when it is filled. */
  constructor(
    readonly desk: BatchDesk,
    readonly results: PutResult[],
    readonly done: () => void,
  ) {
    this.#needed = new Uint8Array(results.length);
    this.#durable = new Uint8Array(results.length);
    this.#inFlight = desk.epochs.enter();
  }

  /** Whether the batch may contain the key already. A second write of it must see the first one, so it can't be in the same batch. */
  hasSeen({ hash }: KeyId): boolean {
    const { size } = this.#seen;
    return this.#seen.add(low32(hash)).size === size;
  }

  add(place: number, key: KeyId, needed: number, others: readonly OtherOwner[], state: StateGiven): void {
    this.#taken++;
    this.#unfinished++;
    this.#needed[place] = needed;
    this.results[place] = "unknown";
    // Only hints need the key again.
    if (others.length > 0) this.#keys[place] = key;
    for (const other of others) {
      let part = this.#parts.get(other);
      if (part === undefined) this.#parts.set(other, (part = new BatchPart(this)));
      part.add(place, state);
    }
  }

  /** Sends the states to the other owners. */
  send(): void {
    const { deadlines } = this.desk;
    this.#diskWait = deadlines.at(deadlines.clock.monotonicMs() + limits.diskStallMs, () => this.answer());
    this.desk.waiting += this.#taken;
    this.#waiting += this.#parts.size;
    for (const [other, part] of this.#parts) this.desk.shared.ask(other, part);
  }

  /** This node's disk has taken all writes, or none. */
  stored(status: StoredStatus): void {
    this.#diskWait?.cancel();
    this.#isOwnDurable = status === "durable";
    if (this.#isOwnDurable) for (let at = 0; at < this.#durable.length; at++) this.#confirmed(at);
    this.#proceed();
  }

  replied(name: string, places: readonly number[], statuses: readonly StoredStatus[] | undefined): void {
    for (const [i, place] of places.entries()) {
      if (statuses?.[i] === "durable") this.#confirmed(place);
      else this.#missed.set(place, [...(this.#missed.get(place) ?? []), name]);
    }
    this.#proceed();
  }

  /** Answers now. Writes that too few owners have confirmed are `unknown`, and their client completes them. */
  answer(): void {
    if (this.#isAnswered) return;
    this.#isAnswered = true;
    this.done();
  }

  #confirmed(place: number): void {
    const durable = (this.#durable[place] as number) + 1;
    this.#durable[place] = durable;
    if (this.#isAnswered || durable !== this.#needed[place]) return;
    this.results[place] = "stored";
    this.#unfinished--;
  }

  #proceed(): void {
    this.#waiting--;
    if (this.#unfinished === 0 || this.#waiting === 0) this.answer();
    if (this.#waiting === 0) this.#end();
  }

  #end(): void {
    const { desk } = this;
    desk.epochs.leave(this.#inFlight);
    desk.waiting -= this.#taken;
    if (!this.#isOwnDurable) return;
    for (const [place, names] of this.#missed) desk.hints.owe(this.#keys[place] as KeyId, names);
  }
}
