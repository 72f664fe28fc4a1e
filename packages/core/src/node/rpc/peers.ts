/** Sends requests and messages to other members, which are identified by their names. */
import type { Clock } from "../../ports/clock.js";
import type { Message } from "../../wire/messages.js";
import type { CallDone, Callee, Calls, NoReply } from "./calls.js";
import type { Deadlines } from "./deadlines.js";

/** The reply of each member that was asked. `lost` if it did not reply in time. */
export type Gathered = ReadonlyMap<string, Message | NoReply>;

export interface PeersOptions {
  readonly self: string;
  readonly clock: Clock;
  readonly calls: Calls;
  readonly deadlines: Deadlines;
  /**
   * Returns a member's instance and address. Undefined if the name belongs to no member, or if its address is unknown.
   */
  readonly calleeOf: (name: string) => Callee | undefined;
}

export class Peers {
  readonly #options: PeersOptions;

  constructor(options: PeersOptions) {
    this.#options = options;
  }

  /**
   * Asks a member. `done` receives the reply, or `lost` if none arrives in time. The returned function ends the wait,
   * and `done` is not called then.
   */
  askWithin(name: string, message: Message, timeoutMs: number, done: CallDone): () => void {
    const { clock, deadlines } = this.#options;
    let requestId = 0;
    const deadline = deadlines.at(clock.monotonicMs() + timeoutMs, () => {
      this.abandon(requestId);
      done({ kind: "lost" });
    });
    requestId = this.ask(name, message, timeoutMs, (reply) => {
      deadline.cancel();
      done(reply);
    });
    return () => {
      deadline.cancel();
      this.abandon(requestId);
    };
  }

  /**
   * Sends a request to a member, like {@link askWithin}, but starts no timer. `timeoutMs` is only sent along, to tell
   * the member how long the caller will wait.
   *
   * This is for callers with one timer for several requests. Such a caller ends the wait by passing the returned id to
   * {@link abandon}. The id is 0 if `done` was already called.
   */
  ask(name: string, message: Message, timeoutMs: number, done: CallDone): number {
    const callee = this.#options.calleeOf(name);
    if (callee !== undefined) return this.#options.calls.ask(callee, message, timeoutMs, done);
    done({ kind: "unsent" });
    return 0;
  }

  abandon(requestId: number): void {
    this.#options.calls.abandon(requestId);
  }

  /** Sends a message that needs no reply. Returns false if it did not leave this node. */
  tell(name: string, message: Message): boolean {
    const callee = this.#options.calleeOf(name);
    return callee !== undefined && this.#options.calls.tell(callee.address, message);
  }

  /**
   * Sends the same request to several members. Calls `done` once, when all have replied or the deadline has passed. If
   * this node is one of them, `answerSelf` gives its answer. The returned function ends the wait, and `done` is not
   * called then.
   */
  gather(
    names: readonly string[],
    message: Message,
    deadlineAtMs: number,
    answerSelf: (answer: (reply: Message) => void) => void,
    done: (replies: Gathered) => void,
  ): () => void {
    const { self, clock, deadlines } = this.#options;
    const replies = new Map<string, Message | NoReply>();
    const requestIds: number[] = [];
    let isFinished = false;
    const finish = (): void => {
      if (isFinished) return;
      isFinished = true;
      deadline.cancel();
      for (const name of names) if (!replies.has(name)) replies.set(name, { kind: "lost" });
      done(replies);
    };
    const deadline = deadlines.at(deadlineAtMs, () => {
      for (const requestId of requestIds) this.abandon(requestId);
      finish();
    });
    const take = (name: string, reply: Message | NoReply): void => {
      if (isFinished) return;
      replies.set(name, reply);
      if (replies.size === names.length) finish();
    };
    if (names.length === 0) finish();
    for (const name of names) {
      const leftMs = deadlineAtMs - clock.monotonicMs();
      if (name === self) answerSelf((reply) => take(name, reply));
      else requestIds.push(this.ask(name, message, leftMs, (reply) => take(name, reply)));
    }
    return () => {
      isFinished = true;
      deadline.cancel();
      for (const requestId of requestIds) this.abandon(requestId);
    };
  }
}
