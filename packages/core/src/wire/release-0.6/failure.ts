/**
 * A failure as release 0.6 encodes it. That release has no field for the `reason`, and derives it from the text. It
 * also closes the connection on a code that it does not know.
 */
import { failureCodes, type Failure, type FailureCode, type FailureReason } from "../../base/failure.js";

/** The texts by which release 0.6 recognises each reason. Only that of `user-share` may go on. */
const REASON_TEXTS: readonly (readonly [FailureReason, string])[] = [
  ["other-call", "this idempotency key was used for another call"],
  [
    "needs-versions",
    "only a consistent bucket can honour a condition on the version, and this one is available; there, a write follows a read by its context",
  ],
  ["user-share", "this user's share of the node is used up: "],
];

/**
 * These codes are sent as `bad-parameter`, with their name before the text. A node of 0.6 forwards that unchanged, so a
 * client of this release still gets the code. Release 0.6 itself sends `bucket-linked` in this way.
 */
const CODES_IN_TEXT: readonly FailureCode[] = [
  "bucket-linked",
  ...failureCodes.slice(failureCodes.indexOf("link-refused") + 1),
];

export function disguised(whole: Failure): Failure {
  const { reason, issues: _, ...failure } = whole;
  const { code, detail } = failure;
  if (CODES_IN_TEXT.includes(code)) return { ...failure, code: "bad-parameter", detail: `${code}: ${detail}` };
  const text = REASON_TEXTS.find(([each]) => each === reason)?.[1];
  if (text === undefined || reasonIn(detail) === reason) return failure;
  return { ...failure, detail: reason === "user-share" ? text + detail : text };
}

export function undisguised(failure: Failure): Failure {
  const { detail } = failure;
  const code = failure.code === "bad-parameter" && CODES_IN_TEXT.find((each) => detail.startsWith(`${each}: `));
  if (code) return { ...failure, code, detail: detail.slice(code.length + 2) };
  const reason = reasonIn(detail);
  return reason === undefined ? failure : { ...failure, reason };
}

function reasonIn(detail: string): FailureReason | undefined {
  return REASON_TEXTS.find(([reason, text]) =>
    reason === "user-share" ? detail.startsWith(text) : detail === text,
  )?.[0];
}
