/** Sends the new states of one turn's writes to each other owner in one message, and tells each write its own reply. */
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

/** `again`: a shared message can't settle it. The owner has another assignment, or takes longer than such a message is waited for. */
export type SharedReply = Exclude<Said, "refused"> | "unreachable" | "again";

export interface StoreListener {
  sharedReply(call: SharedStore, reply: SharedReply): void;
}

const NOTHING = new Uint8Array();

/** One write's part of the message to one owner. */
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

  /** The reply will not be passed on. The state is sent all the same. */
  cancel(): void {
    if (this.listener !== undefined) this.endedAtMs = this.clock.monotonicMs();
    this.listener = undefined;
  }

  /** A silent owner is waited for much longer than its message needs the state. */
  sent(): void {
    this.body = NOTHING;
  }

  late(): void {
    this.#isLate = true;
  }

  /**
   * Whether a large state may still wait behind others, which its owner has been confirming since `sinceMs`. A copy for a
   * fallback would only lengthen the queues. About half of the write's time is left for the fallbacks.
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
