/**
 * Combines the new states of all writes from one turn of the event loop into one message for each other owner, and
 * passes each write its own part of the reply.
 */
import { limits } from "../../base/limits.js";
import type { TracedAnswer } from "../../base/trace.js";
import type { Clock } from "../../ports/clock.js";
import type { StateGiven } from "../../wire/shared/shared-messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { CallRecord, Request } from "../api/request.js";
import { isBusy } from "../rpc/busy.js";
import type { Calls } from "../rpc/calls.js";
import { SharedCalls, type Asker, type OtherOwner } from "../rpc/shared-calls.js";

type Said = StoredStatus | "busy";

/**
 * What a write learns from one owner about its state in a shared message. `again` means that the write must send the
 * state again in a message of its own: the owner has refused it because it has a different assignment of the partition,
 * or has not replied before the shared message timed out.
 */
export type SharedReply = Exclude<Said, "refused"> | "unreachable" | "again";

export interface StoreListener {
  sharedReply(call: SharedStore, reply: SharedReply): void;
}

const NOTHING = new Uint8Array();

/**
 * The new state of one write on its way to one other owner, and that owner's response. It travels in a message that it
 * shares with the other writes from the same turn of the event loop.
 */
export class SharedStore implements Asker<Said>, StateGiven, CallRecord {
  readonly asked = "store";
  readonly member: string;
  readonly id: Uint8Array;
  readonly epoch: number;
  readonly phase: StateGiven["phase"];
  endedAtMs = 0;
  answer: TracedAnswer = "none";
  #isLate = false;
  readonly #bytes: number;

  constructor(
    public listener: StoreListener | undefined,
    readonly clock: Clock,
    request: Request,
    readonly owner: OtherOwner,
    public body: Uint8Array,
    readonly askedAtMs: number,
  ) {
    this.member = owner.name;
    this.#bytes = body.length;
    this.id = request.key.id;
    this.epoch = request.placement.epoch;
    this.phase = request.placement.phase;
    request.calls.push(this);
  }

  /** Stops the reply from being passed to the listener. The state is still sent to the owner. */
  cancel(): void {
    if (this.listener !== undefined) this.endedAtMs = this.clock.monotonicMs();
    this.listener = undefined;
  }

  /**
   * Called when the message has been encoded. Releases the state's bytes, which would otherwise stay in memory for as
   * long as an unresponsive owner is waited for.
   */
  sent(): void {
    this.body = NOTHING;
  }

  late(): void {
    this.#isLate = true;
  }

  /**
   * Whether this state is probably just queued behind others on its way to a healthy owner: the owner has confirmed
   * some write since `sinceMs`, and the wait so far is plausible for the state's size. Sending a copy to a fallback
   * would then only lengthen the queues. The result is false once half of the write's time has passed, so that the
   * fallbacks get the other half.
   */
  isQueued(sinceMs: number, deadlineAtMs: number): boolean {
    const mostMs = Math.min(this.#bytes / limits.queuedBytesPerMs, (deadlineAtMs - this.askedAtMs) / 2);
    return this.owner.confirmedAtMs > sinceMs && this.clock.monotonicMs() - this.askedAtMs < mostMs;
  }

  take(from: OtherOwner, said: Said | undefined, nowMs: number): void {
    if (said === "durable") from.confirmedAtMs = nowMs;
    const { listener } = this;
    if (listener === undefined) return;
    this.listener = undefined;
    this.endedAtMs = nowMs;
    this.answer = said === undefined ? (this.#isLate ? "none" : "unreachable") : said === "busy" ? "unreachable" : said;
    const isOpen = said === "refused" || (said === undefined && this.#isLate);
    listener.sharedReply(this, isOpen ? "again" : (said ?? "unreachable"));
  }
}

export type SharedStores = SharedCalls<SharedStore, Said>;

export function sharedStores(clock: Clock, calls: Calls): SharedStores {
  return new SharedCalls<SharedStore, Said>({
    clock,
    calls,
    message: (states) => ({ kind: "stores", states }),
    bytesOf: ({ id, body }) => id.length + body.length,
    answersIn: (reply, askers) => {
      if (reply.kind === "stores-said") return reply.statuses;
      return isBusy(reply) ? Array<Said>(askers).fill("busy") : undefined;
    },
    patienceMs: limits.hintWaitMs,
  });
}
