/**
 * Sends one request to a replica, with the epoch of the assignment that this node knows. If the replica's epoch differs
 * by more than one phase, it answers `fenced` and sends its own assignment. Then the one with the older assignment
 * takes over the newer one: this node starts again with the new owners, or the replica is asked again. So no client
 * request fails because a partition changes owners.
 */
import { decodeAssignments, encodeAssignments } from "../../ring/assignment-codec.js";
import { compareAssignments } from "../../ring/assignment.js";
import type { Message, MessageOf } from "../../wire/messages.js";
import type { ByAssignment } from "../../wire/ring-messages.js";
import type { TracedAnswer, TracedQuestion } from "../../base/trace.js";
import type { CallRecord, Request } from "../api/request.js";
import type { CallParts } from "./collaborators.js";
import type { NoReply } from "../rpc/calls.js";

/** The replica had a newer assignment, which this node now has too. The owners may have changed. */
export interface Moved {
  readonly kind: "moved";
}

/** A replica that refuses after it was sent the newer assignment this many times is treated as unreachable. */
const LESSONS_MAX = 5;

export class OwnerCall implements CallRecord {
  readonly askedAtMs: number;
  endedAtMs = 0;
  answer: TracedAnswer = "none";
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
    request.calls.push(this);
  }

  start(): void {
    this.#ask(this.message(this.node.placements.epochOf(this.request.key.partition)), (reply) => {
      if (reply.kind === "fenced") this.#fenced(reply);
      else this.#end(reply);
    });
  }

  /** `done` will not be called any more. */
  cancel(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.endedAtMs = this.node.clock.monotonicMs();
    this.node.peers.abandon(this.#requestId);
  }

  #fenced(reply: MessageOf<"fenced">): void {
    const { partition } = this.request.key;
    const theirs = decodeAssignments(this.node.primitives.text, reply.records).find(
      (each) => each.partition === partition,
    )?.assignment;
    const mine = this.node.assignments.record(partition);
    if (theirs === undefined) return this.#end({ kind: "lost" });
    if (compareAssignments(theirs, mine) > 0) {
      this.node.assignmentSync.fenced(reply, () => this.#end({ kind: "moved" }));
      return;
    }
    // Both have the same assignment now: this node received it after it sent the request.
    if (compareAssignments(theirs, mine) === 0) return this.#end({ kind: "moved" });
    if (++this.#lessons > LESSONS_MAX) return this.#end({ kind: "lost" });
    const records = encodeAssignments(this.node.primitives.text, [{ partition, assignment: mine }]);
    this.#ask({ kind: "owners", ring: this.node.placements.ring.version, records, begin: [] }, (answer) => {
      if (answer.kind === "owners-seen") this.start();
      else this.#end(answer);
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
