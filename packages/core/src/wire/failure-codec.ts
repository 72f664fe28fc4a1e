/** Encodes a failure: its code, text, effect, and the numbers that explain it. */
import type { Reader, Writer } from "../base/bytes.js";
import { failureCodes, reasonTexts, USER_SHARE, type Failure, type FailureReason } from "../base/failure.js";
import { readFlags, readOneOf, writeFlags, writeOneOf } from "./codec-parts.js";
import { readTrace, writeTrace } from "./trace-codec.js";

const effects = ["none", "unknown"] as const;
/**
 * Clients of releases 0.1 and 0.2 can't decode the failure code `bucket-linked`. So that failure is sent with the code
 * `bad-parameter`, and with this prefix before its text.
 */
const LINKED = "bucket-linked: ";

export function writeFailure(writer: Writer, failure: Failure): void {
  const isLinked = failure.code === "bucket-linked";
  writeOneOf(writer, failureCodes, isLinked ? "bad-parameter" : failure.code);
  writer.string(isLinked ? LINKED + failure.detail : failure.detail);
  writeOneOf(writer, effects, failure.effect);
  const counted = failure.needed !== undefined && failure.received !== undefined;
  const { retryAfterMs, members, trace } = failure;
  writeFlags(writer, counted, retryAfterMs !== undefined, members !== undefined, trace !== undefined);
  if (counted) {
    writer.u8(failure.needed);
    writer.u8(failure.received);
  }
  if (retryAfterMs !== undefined) writer.uvarint(retryAfterMs);
  if (members !== undefined) writer.u8(members);
  if (trace !== undefined) writeTrace(writer, trace);
}

/**
 * Derives a failure's `reason` from its text. The wire format has no field for the reason, because released members
 * send only the text. No other code interprets that text.
 */
function reasonOf(detail: string): FailureReason | undefined {
  if (detail.startsWith(USER_SHARE)) return "user-share";
  return (Object.keys(reasonTexts) as (keyof typeof reasonTexts)[]).find((reason) => reasonTexts[reason] === detail);
}

export function readFailure(reader: Reader): Failure {
  const code = readOneOf(reader, failureCodes);
  const detail = reader.string();
  const effect = readOneOf(reader, effects);
  const flag = readFlags(reader, 4);
  const isLinked = code === "bad-parameter" && detail.startsWith(LINKED);
  const reason = reasonOf(detail);
  return {
    code: isLinked ? "bucket-linked" : code,
    detail: isLinked ? detail.slice(LINKED.length) : detail,
    effect,
    ...(reason && { reason }),
    ...(flag(0) ? { needed: reader.u8(), received: reader.u8() } : {}),
    ...(flag(1) ? { retryAfterMs: reader.uvarint() } : {}),
    ...(flag(2) ? { members: reader.u8() } : {}),
    ...(flag(3) ? { trace: readTrace(reader) } : {}),
  };
}
