/**
 * Adds to a request's trace the messages that the fast path has sent to the key's owners (I121). This is only done if
 * the trace will be used, for example because the request was slow and is logged.
 */
import type { TracedAnswer, TracedQuestion } from "../../base/trace.js";
import type { CallRecord, Request } from "../api/request.js";
import type { Asker } from "../rpc/shared-calls.js";

/**
 * Adds the calls of a request on the fast path to its trace. `own` describes this node's access to its own replica, and
 * `asker` has the calls to other owners.
 */
export function traceCalls<Answer>(
  request: Request,
  own: CallRecord,
  asker: Asker<Answer>,
  asked: TracedQuestion,
  traced: (answer: Answer) => TracedAnswer,
): void {
  // A reply counts toward the quorum if it arrived before the response to the client. If the request is switching to
  // the general path, there is no response yet, so nothing is counted here: the general path counts its own replies.
  const isInTime = ({ endedAtMs }: CallRecord): boolean => endedAtMs > 0 && endedAtMs <= request.answeredAtMs;
  if (isInTime(own)) own.isCounted = true;
  request.calls.push(own);
  for (const call of asker.calls ?? []) {
    const { owner, askedAtMs, endedAtMs } = call;
    const reply = call.answerFor(asker);
    const answer = reply === undefined ? (endedAtMs === 0 ? "none" : "unreachable") : traced(reply);
    const record: CallRecord = { member: owner.name, asked, askedAtMs, endedAtMs, answer };
    const isReply = answer === "digest" || answer === "absent" || answer === "durable";
    if (isReply && isInTime(record)) record.isCounted = true;
    request.calls.push(record);
  }
}
