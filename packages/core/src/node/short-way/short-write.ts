/**
 * The second half of a PUT on the short way: stores the new state on this node, sends it to the other owners, and
 * counts their replies.
 */
import { ok, type Outcome } from "../../base/failure.js";
import type { Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import type { Clock } from "../../ports/clock.js";
import type { InFlightEpoch, InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { LifetimeMark } from "../../replication/record.js";
import type { PutDone } from "../../wire/messages.js";
import type { StateGiven } from "../../wire/shared/shared-messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { Request } from "../api/request.js";
import type { Hints } from "../handoff/hints.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Deadline, Deadlines } from "../rpc/deadlines.js";
import type { OtherOwner } from "./owners-at-rest.js";
import type { Asker, SharedCall, SharedCalls } from "./shared-calls.js";
import { tellCalls } from "./told-calls.js";

/** The state after a write. */
export interface NewState {
  readonly body: Uint8Array;
  readonly lifetime: LifetimeMark;
  readonly stamp: Stamp;
  /** The offset at which the version vector ends in `body`. */
  readonly vectorEnd: number;
}

/** What all writes on the short way share. */
export interface WriteDesk {
  readonly self: string;
  readonly clock: Clock;
  readonly replica: Replica;
  readonly states: States;
  readonly deadlines: Deadlines;
  readonly hints: Hints;
  readonly epochs: InFlightEpochs;
  readonly shared: SharedCalls<ShortWrite, StoredStatus>;
  /** The number of writes that wait for an owner or for this node's disk. */
  waiting: number;
}

/** The functions that continue the request. */
export interface WriteOutcome {
  readonly done: (outcome: Outcome<PutDone>) => void;
  /**
   * Called if too few owners confirmed the state: the general way then brings it to W disks. `context`: the sealed
   * context for the client.
   */
  readonly spread: (state: Uint8Array, context: Uint8Array) => void;
}

const NOTHING = new Uint8Array();

export class ShortWrite implements Asker<StoredStatus>, StateGiven {
  readonly id: Uint8Array;
  readonly epoch: number;
  readonly phase: StateGiven["phase"];
  body: Uint8Array;
  readonly calls: SharedCall<StoredStatus>[] = [];
  readonly #stamp: Stamp;
  readonly #vectorEnd: number;
  /** The number of owners that have the state on disk, including this node. */
  #durable = 0;
  /** The number of other owners, and of those that have not answered. */
  #others = 0;
  #waiting = 0;
  /** Other owners that did not confirm the state. */
  #missed: string[] | undefined;
  /** The result on this node's own disk, and its time. */
  #own: StoredStatus | undefined;
  #ownEndedAtMs = 0;
  #isAnswered = false;
  /** Set while only this node's own disk is missing. Calls to others have a timer of their own. */
  #diskWait: Deadline | undefined;
  /** Whether the write has ended or continues on the general way. */
  #isOver = false;
  /** The state counts as in flight until it can no longer be sent. Until then no tombstone is removed (I50). */
  readonly #inFlight: InFlightEpoch;

  constructor(
    readonly desk: WriteDesk,
    readonly request: Request,
    readonly needed: number,
    readonly outcome: WriteOutcome,
    { body, stamp, vectorEnd }: NewState,
    readonly startedAtMs: number,
  ) {
    const { key, placement } = request;
    this.id = key.id;
    this.epoch = placement.epoch;
    this.phase = placement.phase;
    this.body = body;
    this.#stamp = stamp;
    this.#vectorEnd = vectorEnd;
    this.#inFlight = desk.epochs.enter();
    desk.waiting++;
    request.enter();
  }

  /** `record`: this node's record before the write. */
  start(record: Uint8Array | "absent", lifetime: LifetimeMark, others: readonly OtherOwner[]): void {
    const { clock, replica, shared } = this.desk;
    this.#others = others.length;
    this.#waiting = others.length;
    for (const other of others) shared.ask(other, this);
    replica.replace(this.request.key, record, this.body, lifetime, (status) => {
      this.#diskWait?.cancel();
      this.#own = status;
      this.#ownEndedAtMs = clock.monotonicMs();
      if (status === "durable") this.#durable++;
      this.#proceed(this.#ownEndedAtMs);
    });
    this.#watchDisk(this.startedAtMs);
  }

  take(from: OtherOwner, status: StoredStatus | undefined, nowMs: number): void {
    this.#waiting--;
    if (status === "durable") this.#durable++;
    else (this.#missed ??= []).push(from.name);
    this.#proceed(nowMs);
    this.#watchDisk(nowMs);
  }

  late(): void {
    if (!this.#isAnswered && !this.#isOver) this.#goGeneral();
  }

  #watchDisk(nowMs: number): void {
    if (this.#waiting > 0 || this.#isAnswered || this.#isOver) return;
    this.#diskWait = this.desk.deadlines.at(nowMs + limits.fallbackAfterMs, () => this.late());
  }

  #proceed(nowMs: number): void {
    if (this.#isOver) return;
    const open = this.#waiting + (this.#own === undefined ? 1 : 0);
    if (!this.#isAnswered && this.#durable >= this.needed) this.#answer(nowMs);
    else if (!this.#isAnswered && this.#durable + open < this.needed) return this.#goGeneral();
    if (this.#isAnswered && open === 0) this.#end();
  }

  #answer(nowMs: number): void {
    this.#isAnswered = true;
    this.request.answeredAtMs = nowMs;
    const context = this.#context();
    // If it was sent to all owners, it is not needed any more.
    if (this.calls.length === this.#others) this.body = NOTHING;
    const counted = { needed: this.needed, received: this.#durable, fallbacks: 0 };
    this.outcome.done(ok({ kind: "put-done", context, siblings: 1, ...counted }));
  }

  /**
   * The context covers this write and what the request's context covered (I7). That is the whole version vector,
   * because the write has replaced everything.
   */
  #context(): Uint8Array {
    return this.desk.states.sealEncoded(this.request.key, this.#stamp, this.body.subarray(2, this.#vectorEnd));
  }

  /**
   * Keeps a hint for each owner that did not confirm the state. This node can deliver it later, because it has the
   * state on its own disk.
   */
  #end(): void {
    const { request, desk } = this;
    const missed = this.#own === "durable" ? this.#missed : undefined;
    if (missed !== undefined) desk.hints.owe(request.key, missed);
    if (request.isTold(request.answeredAtMs)) {
      if (missed !== undefined) request.hints = missed.map((name) => ({ for: name, on: desk.self }));
      this.#tell();
    }
    this.#leave();
  }

  #goGeneral(): void {
    this.#tell();
    this.outcome.spread(this.body, this.#context());
    this.#leave();
  }

  #leave(): void {
    this.#isOver = true;
    this.desk.waiting--;
    this.desk.epochs.leave(this.#inFlight);
    this.request.leave();
  }

  #tell(): void {
    const times = { askedAtMs: this.startedAtMs, endedAtMs: this.#ownEndedAtMs };
    const own = { member: this.desk.self, asked: "store", answer: this.#own ?? "none", ...times } as const;
    tellCalls(this.request, own, this, "store", (status) => status);
  }
}
