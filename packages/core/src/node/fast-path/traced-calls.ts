/** Records the calls of the fast path for the trace of a request (I121). This is only done if the trace is needed. */
import type { TracedAnswer, TracedQuestion } from "../../base/trace.js";
import type { CallRecord, Request } from "../api/request.js";
import type { Asker } from "../rpc/shared-calls.js";

/** `own`: this node's own part. */
export function traceCalls<Answer>(
  request: Request,
  own: CallRecord,
  asker: Asker<Answer>,
  asked: TracedQuestion,
  traced: (answer: Answer) => TracedAnswer,
): void {
  // After a change to the general path there is no answer yet, and that way counts the replies.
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
