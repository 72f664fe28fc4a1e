/**
 * Sends one request to a replica, with the epoch of the assignment by which that replica was chosen. A replica with
 * another epoch responds `fenced`, and the side with the older assignment adopts the newer one. Then this node goes on
 * with the new owners, or asks the replica again. So no client request fails because a partition changes owners.
 */
import type { Message, MessageOf } from "../../wire/messages.js";
import type { ByAssignment } from "../../wire/ring-messages.js";
import type { TracedAnswer, TracedQuestion } from "../../base/trace.js";
import type { CallRecord, Request } from "../api/request.js";
import type { CallParts } from "./collaborators.js";
import type { NoReply } from "../rpc/calls.js";

/**
 * The replica has rejected the call's epoch, and this node now has a newer assignment than the call had. The owners may
 * have changed.
 */
export interface Moved {
  readonly kind: "moved";
}

/**
 * How often a call is repeated after this node has sent the replica its newer assignment. A replica that still rejects
 * the epoch is treated as unreachable.
 */
const LESSONS_MAX = 2;

export class OwnerCall implements CallRecord {
  readonly askedAtMs: number;
  endedAtMs = 0;
  answer: TracedAnswer = "none";
  readonly #by: ByAssignment;
  #requestId = 0;
  #ended = false;
  #lessons = 0;

  constructor(
    readonly node: CallParts,
    readonly request: Request,
    readonly member: string,
    readonly asked: TracedQuestion,
    readonly message: (by: ByAssignment) => Message,
    readonly done: (reply: Message | NoReply | Moved) => void,
  ) {
    this.askedAtMs = node.clock.monotonicMs();
    this.#by = { epoch: request.placement.epoch, phase: request.placement.phase };
    request.calls.push(this);
  }

  start(): void {
    this.#ask(this.message(this.#by), (reply) => {
      if (reply.kind === "fenced") this.#fenced(reply);
      else this.#end(reply);
    });
  }

  /** Ends the call without sending it. */
  fail(): void {
    this.#end({ kind: "unsent" });
  }

  /** Abandons the call. `done` will not be called any more. */
  cancel(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.endedAtMs = this.node.clock.monotonicMs();
    this.node.peers.abandon(this.#requestId);
  }

  #fenced(reply: MessageOf<"fenced">): void {
    const { fence, placements } = this.node;
    const { partition } = this.request.key;
    fence.reconcile(this.member, partition, reply, (isLevel) => {
      if (placements.of(partition).epoch !== this.#by.epoch) this.#end({ kind: "moved" });
      else if (isLevel && ++this.#lessons <= LESSONS_MAX) this.start();
      else this.#end({ kind: "lost" });
    });
  }

  #ask(message: Message, done: (reply: Message | NoReply) => void): void {
    if (this.#ended) return;
    const leftMs = this.request.deadlineAtMs - this.node.clock.monotonicMs();
    if (leftMs <= 0) return this.#end({ kind: "lost" });
    this.#requestId = this.node.peers.ask(this.member, message, leftMs, (reply) => {
      if (!this.#ended) done(reply);
    });
  }

  #end(reply: Message | NoReply | Moved): void {
    if (this.#ended) return;
    this.#ended = true;
    this.endedAtMs = this.node.clock.monotonicMs();
    this.answer = answerOf(reply);
    this.done(reply);
  }
}

function answerOf(reply: Message | NoReply | Moved): TracedAnswer {
  switch (reply.kind) {
    case "digested":
      return reply.status === "state" ? "digest" : reply.status;
    case "fetched":
    case "stored":
      return reply.status;
    case "moved":
      return "moved";
    default:
      return "unreachable";
  }
}
