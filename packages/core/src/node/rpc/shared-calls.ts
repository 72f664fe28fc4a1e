/**
 * Combines the calls that several requests make to one owner in the same turn of the event loop into one message, which
 * gets one reply. A single timer checks all calls for missing replies.
 */
import { limits } from "../../base/limits.js";
import type { Promptness } from "../../base/promptness.js";
import type { Clock } from "../../ports/clock.js";
import type { Message } from "../../wire/messages.js";
import type { Callee, Calls, NoReply } from "./calls.js";

/**
 * Another member that owns some of the same partitions as this node. Its address and liveness are cached here, so that
 * requests on the fast path need not look them up.
 */
export class OtherOwner implements Callee {
  instance = 0;
  address = "";
  isAlive = false;
  checkedAtMs = -Infinity;
  /** When this other owner last acknowledged a write that this node had sent to it, on the monotonic clock. */
  confirmedAtMs = -Infinity;
  /**
   * An array that contains only this owner. It is kept here so that a request that asks a single owner need not
   * allocate one.
   */
  readonly alone: readonly OtherOwner[] = [this];

  constructor(
    readonly name: string,
    readonly promptness: Pick<Promptness, "rank">,
  ) {}

  /** Refreshes the cached address and liveness. `callee` is undefined if the owner's address is not known. */
  update(callee: Callee | undefined, isAlive: boolean, nowMs: number): void {
    this.checkedAtMs = nowMs;
    this.isAlive = isAlive;
    this.instance = callee?.instance ?? 0;
    this.address = callee?.address ?? "";
  }
}

/** A request whose calls to other owners are combined with those of other requests, in shared messages. */
export interface Asker<Answer> {
  /** If this array exists, each shared call that includes this request is added to it, for the request's trace. */
  readonly calls?: SharedCall<Answer>[];
  /**
   * Called once for each owner that this request has asked, with the part of that owner's reply that concerns this
   * request. `answer` is undefined if no usable reply came.
   */
  take(from: OtherOwner, answer: Answer | undefined, nowMs: number): void;
  /** Called when the shared message has been encoded, so that the request can release its bytes. */
  sent?(): void;
  /** Called if an owner that this request has asked has not replied within `SLOW_MS`. Most replies arrive sooner. */
  slow?(nowMs: number): void;
  /** Called if an owner has not replied within `limits.fallbackAfterMs`, which is enough for any healthy node. */
  late(nowMs: number): void;
}

export class SharedCall<Answer, Item extends Asker<Answer> = Asker<Answer>> {
  readonly askers: Item[] = [];
  /**
   * The owner's response to each of the requests that share this message, in the order of `askers`. Undefined until the
   * owner has replied.
   */
  answers: readonly Answer[] | undefined;
  requestId = 0;
  /** The index of this call in `SharedCalls.#open`, the list of calls that are waiting for a reply. */
  place = 0;
  /** The approximate size of the message. */
  bytes = 0;
  askedAtMs = 0;
  /** For how long this node has waited for the reply. Time in which it was too busy to receive one does not count. */
  waitedMs = 0;
  /** When the reply came or the call was given up; 0 before. */
  endedAtMs = 0;
  isSlow = false;
  isLate = false;

  constructor(readonly owner: OtherOwner) {}

  answerFor(asker: Item): Answer | undefined {
    return this.answers?.[this.askers.indexOf(asker)];
  }
}

export interface SharedCallsOptions<Item, Answer> {
  readonly clock: Clock;
  readonly calls: Calls;
  readonly message: (askers: readonly Item[]) => Message;
  /** Returns the approximate number of bytes that one request adds to a message that several requests share. */
  readonly bytesOf: (asker: Item) => number;
  /**
   * Splits the reply to a message that several requests have shared into one response for each. `askers` is the number
   * of those requests. Returns undefined if the reply is not of the expected kind.
   */
  readonly answersIn: (reply: Message | NoReply, askers: number) => readonly Answer[] | undefined;
  /** If an owner has not replied to a combined message after this time, the requests that share it stop waiting. */
  readonly patienceMs: number;
}

/**
 * The most requests that share one message to an owner. Any more go into further messages, because a long message would
 * delay others to the same member.
 */
const ASKERS_MAX = 256;
/**
 * The size limit of a message that several requests share. Any more requests go into further messages, because a frame
 * has a maximum size, and a long message would delay others to the same member.
 */
const BYTES_MAX = 1024 * 1024;
/** How often the timer checks for missing replies. */
const TICK_MS = 25;
/**
 * Several requests share one message to an owner. If it has no reply after this time, they are told that the owner is
 * slow.
 */
const SLOW_MS = 50;
/**
 * The timeout that is sent to an owner with each message that several requests share. It is at least as long as the
 * time for which this node waits for the reply.
 */
const DEADLINE_MS = 4 * limits.fallbackAfterMs;

const LOAD_OF_RANK = 1_000_000;

/**
 * Calls that several requests make to the same owner are combined into one message. This is the state of those messages
 * for one owner: the one that is being collected, and how many await a reply.
 */
interface Line<Answer, Item extends Asker<Answer>> {
  /**
   * The message to this owner that is being collected, and that further requests can still join. It is sent at the end
   * of this turn of the event loop.
   */
  gathered: SharedCall<Answer, Item> | undefined;
  /** The number of combined messages to this owner that have no reply yet. */
  unanswered: number;
}

export class SharedCalls<Item extends Asker<Answer>, Answer> {
  readonly #options: SharedCallsOptions<Item, Answer>;
  /**
   * The messages to other owners that are being collected, each for several requests. They are sent at the end of this
   * turn of the event loop.
   */
  #gathered: SharedCall<Answer, Item>[] = [];
  /**
   * The state of the calls to each owner. Entries are never removed, because removing them would cost more memory than
   * it frees. V8 keeps replacing the internal table of a `Map` that is filled and emptied repeatedly, and each
   * discarded table refers to the next. Once one of them is in the old generation of the heap, it keeps all later ones
   * alive, with their calls and requests, until the next full garbage collection.
   */
  readonly #lines = new Map<OtherOwner, Line<Answer, Item>>();
  /**
   * The calls that are waiting for a reply, oldest first. A call that has ended leaves `undefined` in its place, until
   * the timer compacts the array.
   */
  #open: (SharedCall<Answer, Item> | undefined)[] = [];
  #isTicking = false;
  #tickedAtMs = 0;

  constructor(options: SharedCallsOptions<Item, Answer>) {
    this.#options = options;
  }

  /**
   * Returns a score for choosing which owners a read asks: those with a lower score are asked first. It is the number
   * of messages to the owner that have no reply yet. It is -1 if a message to it is being collected, since a further
   * request can share that message. An owner with an overdue reply, or one that was judged slow, scores higher than any
   * that responds promptly.
   */
  loadOf(owner: OtherOwner): number {
    const { gathered, unanswered } = this.#lineTo(owner);
    return (gathered === undefined ? unanswered : -1) + owner.promptness.rank * LOAD_OF_RANK;
  }

  ask(owner: OtherOwner, asker: Item): void {
    const bytes = this.#options.bytesOf(asker);
    const line = this.#lineTo(owner);
    let call = line.gathered;
    if (call === undefined || call.askers.length === ASKERS_MAX || call.bytes + bytes > BYTES_MAX) {
      if (this.#gathered.length === 0) this.#options.calls.atTurnsEnd(this.#send);
      call = new SharedCall(owner);
      this.#gathered.push(call);
      line.gathered = call;
    }
    call.askers.push(asker);
    call.bytes += bytes;
  }

  #lineTo(owner: OtherOwner): Line<Answer, Item> {
    let line = this.#lines.get(owner);
    if (line === undefined) {
      line = { gathered: undefined, unanswered: 0 };
      this.#lines.set(owner, line);
    }
    return line;
  }

  readonly #send = (): void => {
    const gathered = this.#gathered;
    this.#gathered = [];
    const nowMs = this.#options.clock.monotonicMs();
    for (const call of gathered) this.#lineTo(call.owner).gathered = undefined;
    for (const call of gathered) this.#ask(call, nowMs);
    if (this.#isTicking) return;
    this.#isTicking = true;
    this.#tickedAtMs = nowMs;
    this.#options.clock.after(TICK_MS, this.#tick);
  };

  #ask(call: SharedCall<Answer, Item>, nowMs: number): void {
    const { calls, message, answersIn } = this.#options;
    call.askedAtMs = nowMs;
    for (const asker of call.askers) asker.calls?.push(call);
    this.#lineTo(call.owner).unanswered++;
    call.place = this.#open.length;
    this.#open.push(call);
    const done = (reply: Message | NoReply): void => this.#end(call, answersIn(reply, call.askers.length));
    call.requestId = calls.ask(call.owner, message(call.askers), DEADLINE_MS, done);
    for (const asker of call.askers) asker.sent?.();
  }

  #end(call: SharedCall<Answer, Item>, answers: readonly Answer[] | undefined): void {
    const { askers, owner } = call;
    const nowMs = this.#options.clock.monotonicMs();
    call.endedAtMs = nowMs;
    this.#open[call.place] = undefined;
    this.#lineTo(owner).unanswered--;
    if (answers?.length === askers.length) call.answers = answers;
    for (let i = 0; i < askers.length; i++) (askers[i] as Item).take(owner, call.answers?.[i], nowMs);
  }

  readonly #tick = (): void => {
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const open = this.#open.filter((call) => call !== undefined);
    open.forEach((call, place) => (call.place = place));
    this.#open = open;
    // This timer adds up how long each call has waited for its reply. If it fires late, this node was busy, and the
    // replies may have arrived but not been read. That is not the other owners' fault, so at most the timer's interval
    // `TICK_MS` is added.
    const tickMs = Math.min(TICK_MS, nowMs - this.#tickedAtMs);
    this.#tickedAtMs = nowMs;
    for (const call of open) call.waitedMs += Math.min(tickMs, nowMs - call.askedAtMs);
    for (const call of [...open]) {
      if (call.waitedMs < SLOW_MS) break;
      if (call.endedAtMs === 0) this.#remind(call, nowMs);
    }
    this.#isTicking = this.#open.length > 0;
    if (this.#isTicking) clock.after(TICK_MS, this.#tick);
  };

  /**
   * Handles a call that still has no reply. As time passes, it tells the call's requests first that the call is slow,
   * then that it is late, and finally abandons the call.
   */
  #remind(call: SharedCall<Answer, Item>, nowMs: number): void {
    const { calls, patienceMs } = this.#options;
    if (!call.isSlow) for (const asker of call.askers) asker.slow?.(nowMs);
    call.isSlow = true;
    if (call.waitedMs < limits.fallbackAfterMs) return;
    if (!call.isLate) for (const asker of call.askers) asker.late(nowMs);
    call.isLate = true;
    if (call.waitedMs < patienceMs || call.endedAtMs !== 0) return;
    calls.abandon(call.requestId);
    this.#end(call, undefined);
  }
}
