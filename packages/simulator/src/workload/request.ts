/** One operation with its attempts. Each attempt uses the next node, until the outcome is known or the client gives up. */
import type { GetCommand, Message, PutCommand } from "@kvorum/core";
import type { Operation, Outcome } from "../history.js";
import type { Company } from "./company.js";
import type { SessionRead } from "./session-read.js";
import type { WorkloadStep } from "./workload.js";

const RETRY_MS = 40;
/** How long the client waits before it looks for a running node again. */
const NOBODY_UP_MS = 250;
const LOOKS_MAX = 8;

type Done = (reply: Message | undefined) => void;

export class Request {
  /** An attempt without a clear answer may have taken effect. */
  isUnknown = false;
  #looks = 0;

  constructor(
    readonly all: Company,
    readonly operation: Operation,
    readonly step: WorkloadStep,
    readonly commandOf: (attempt: number) => GetCommand | PutCommand,
    /** Decides whether the answer to a read may be shown. */
    readonly session?: SessionRead,
  ) {}

  /** Calls `done` once, when the operation has its outcome. */
  send(done: Done): void {
    const { operation, step, all } = this;
    this.#attempt((reply) => {
      const isLast = operation.attempts >= step.attempts;
      const againMs = reply?.kind === "got" ? this.session?.refuse(reply) : undefined;
      if (againMs !== undefined) {
        if (againMs < Infinity) return void all.world.after(againMs, () => this.send(done));
        operation.failure = "session-not-met";
        this.#end("not-done");
        return done(undefined);
      }
      if (reply?.kind === "got" || reply?.kind === "put-done") {
        operation.needed = reply.needed;
        operation.doneBy = operation.attempts;
        operation.fallbacks = reply.fallbacks;
        this.#end("done");
        return done(reply);
      }
      operation.failure = reply?.kind === "failed" ? reply.failure.code : "no answer";
      if (reply?.kind !== "failed" || reply.failure.effect === "unknown") this.isUnknown = true;
      if (reply?.kind === "failed") all.taken.markFailure(reply.failure.code);
      if (!isLast) return void all.world.after(RETRY_MS * operation.attempts, () => this.send(done));
      this.#end(this.isUnknown ? "unknown" : "not-done");
      done(undefined);
    });
  }

  /** Repeats a write that is already done. The result changes no outcome. */
  sendAgain(done: () => void): void {
    this.all.taken.mark("sent again after it was done");
    this.all.world.after(RETRY_MS, () => this.#attempt(() => done()));
  }

  #attempt(done: Done): void {
    const { all, operation, step } = this;
    const { world } = all;
    const node = all.nodeAt(step.node + operation.attempts);
    if (node === undefined) {
      if (++this.#looks < LOOKS_MAX) return void world.after(NOBODY_UP_MS, () => this.#attempt(done));
      operation.attempts = step.attempts;
      return done({ kind: "failed", failure: { code: "stopping", detail: "no node is up", effect: "none" } });
    }
    const number = ++operation.attempts;
    const startMs = world.nowMs;
    const command = this.commandOf(number);
    if (number > 1) all.taken.mark("retried");
    world.request(operation.client, node, command, step.timeoutMs, (reply) => {
      all.heard({ operation, node, number, startMs, command, reply });
      done(reply);
    });
  }

  #end(outcome: Outcome): void {
    this.operation.outcome = outcome;
    if (outcome !== "unknown" || this.operation.kind === "get") this.operation.endMs = this.all.world.nowMs;
  }
}
