/**
 * Helpers with which a background task waits for the replies of other members, and for the rate limit on background
 * work.
 */
import { waitFor, type Task } from "../../base/task.js";
import type { Message } from "../../wire/messages.js";
import type { BackgroundKind, Budget } from "./budget.js";
import type { NoReply } from "./calls.js";
import type { Gathered, Peers } from "./peers.js";

/** Sends a request to a member, and returns its reply, or `lost` if none arrives in time. */
export function ask(
  peers: Pick<Peers, "askWithin">,
  name: string,
  message: Message,
  timeoutMs: number,
): Task<Message | NoReply> {
  return waitFor(`${name}'s response to ${message.kind}`, (done) => peers.askWithin(name, message, timeoutMs, done));
}

/**
 * Sends one request to several members, and waits for all of them until the deadline. `answerSelf` gives this node's
 * own answer.
 */
export function gather(
  peers: Pick<Peers, "gather">,
  names: readonly string[],
  message: Message,
  deadlineAtMs: number,
  answerSelf: (answer: (reply: Message) => void) => void,
): Task<Gathered> {
  const what = `the responses of ${names.join(", ")} to ${message.kind}`;
  return waitFor(what, (done) => peers.gather(names, message, deadlineAtMs, answerSelf, done));
}

/** Waits until this many bytes of background work may be done. */
export function spend(budget: Pick<Budget, "spend">, kind: BackgroundKind, bytes: number): Task {
  return waitFor("its share of the background work", (done) => budget.spend(kind, bytes, done));
}
