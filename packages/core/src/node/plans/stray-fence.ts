/**
 * A member that has missed the creation of a consistent or ordered bucket takes it for an empty, ordinary bucket, and
 * builds key ids of the wrong kind. Those ids are called *strays*. The members that know the bucket's kind give no
 * reply about a stray that counts toward a quorum. So the uninformed member can neither report a key as absent, nor
 * acknowledge a write that no read will ever show (I357).
 */
import { fail } from "../../base/failure.js";
import type { Message } from "../../wire/messages.js";
import type { Buckets } from "../membership/buckets/buckets.js";

type Answer = (message: Message) => void;

const REFUSAL: Message = { kind: "failed", failure: fail("kind-fixed", "the bucket is consistent or ordered").failure };

/**
 * A member that has missed the creation of a consistent or ordered bucket builds its key ids as for an ordinary bucket.
 * Such an id is a *stray*. If `request` is about a stray, this wraps `answer` so that the reply counts for no quorum. A
 * state that the request brings is stored all the same, because it may be a hint's delivery of a write that was
 * acknowledged earlier.
 */
export function fencingStrays(buckets: Pick<Buckets, "kinds" | "isStray">, request: Message, answer: Answer): Answer {
  if (buckets.kinds.size === 0) return answer;
  if (request.kind === "digests" || request.kind === "stores") {
    const asked = request.kind === "digests" ? request.keys : request.states;
    const isStray = asked.map(({ id }) => buckets.isStray(id));
    return isStray.includes(true) ? (reply) => answer(withoutStrays(reply, isStray)) : answer;
  }
  const id = "id" in request ? request.id : undefined;
  if (id === undefined || !buckets.isStray(id)) return answer;
  return (reply) => {
    const isFailure = reply.kind === "fenced" || (reply.kind === "stored" && reply.status !== "durable");
    answer(isFailure ? reply : REFUSAL);
  };
}

function withoutStrays(reply: Message, isStray: readonly boolean[]): Message {
  if (reply.kind === "stores-said")
    return { ...reply, statuses: reply.statuses.map((status, at) => (isStray[at] ? "refused" : status)) };
  if (reply.kind !== "digests-said") return reply;
  const unknown = { status: "unknown", digest: 0n } as const;
  return { ...reply, digests: reply.digests.map((said, at) => (isStray[at] ? unknown : said)) };
}
