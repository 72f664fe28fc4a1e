/** Encodes a failure: its code, text, effect, and the numbers that explain it. */
import type { Reader, Writer } from "../base/bytes.js";
import { failureCodes, failureReasons, type Failure, type Issue } from "../base/failure.js";
import { readFlags, readOneOf, writeFlags, writeOneOf } from "./codec-parts.js";
import { readTrace, writeTrace } from "./trace-codec.js";

const effects = ["none", "unknown"] as const;

export function writeFailure(writer: Writer, failure: Failure): void {
  writeOneOf(writer, failureCodes, failure.code);
  writer.string(failure.detail);
  writeOneOf(writer, effects, failure.effect);
  const counted = failure.needed !== undefined && failure.received !== undefined;
  const { retryAfterMs, members, trace, reason, issues } = failure;
  writeFlags(
    writer,
    counted,
    retryAfterMs !== undefined,
    members !== undefined,
    trace !== undefined,
    reason !== undefined,
    issues !== undefined,
  );
  if (counted) {
    writer.u8(failure.needed);
    writer.u8(failure.received);
  }
  if (retryAfterMs !== undefined) writer.uvarint(retryAfterMs);
  if (members !== undefined) writer.u8(members);
  if (trace !== undefined) writeTrace(writer, trace);
  if (reason !== undefined) writeOneOf(writer, failureReasons, reason);
  if (issues === undefined) return;
  writer.uvarint(issues.length);
  for (const { path, message } of issues) for (const text of [path, message]) writer.string(text);
}

export function readFailure(reader: Reader): Failure {
  const code = readOneOf(reader, failureCodes);
  const detail = reader.string();
  const effect = readOneOf(reader, effects);
  const flag = readFlags(reader, 6);
  const readIssue = (): Issue => ({ path: reader.string(), message: reader.string() });
  return {
    code,
    detail,
    effect,
    ...(flag(0) ? { needed: reader.u8(), received: reader.u8() } : {}),
    ...(flag(1) ? { retryAfterMs: reader.uvarint() } : {}),
    ...(flag(2) ? { members: reader.u8() } : {}),
    ...(flag(3) ? { trace: readTrace(reader) } : {}),
    ...(flag(4) ? { reason: readOneOf(reader, failureReasons) } : {}),
    ...(flag(5) ? { issues: Array.from({ length: reader.count() }, readIssue) } : {}),
  };
}
