/** Encodes the trace of a request, which is part of the response if the client asked for it (design/formats/frame.md). */
import type { Reader, Writer } from "../base/bytes.js";
import { tracedAnswers, tracedQuestions, type Trace, type TracedCall } from "../base/trace.js";
import { readFlags, readList, readOneOf, writeFlags, writeList, writeOneOf } from "./codec-parts.js";

/** Times are encoded in microseconds. */
export function writeTrace(writer: Writer, trace: Trace): void {
  writer.string(trace.coordinator);
  writer.string(trace.passedOnBy ?? "");
  writer.uvarint(trace.partition);
  writeList(writer, trace.preferenceList, (name) => writer.string(name));
  writeMs(writer, trace.answeredMs);
  writeList(writer, trace.replicas, (call) => {
    writer.string(call.node);
    const { answeredMs, gaveUpMs } = call;
    writeFlags(writer, call.role === "fallback", call.counted, answeredMs !== null, gaveUpMs !== undefined);
    writer.string(call.for ?? "");
    writeOneOf(writer, tracedQuestions, call.asked);
    writeOneOf(writer, tracedAnswers, call.answer);
    writeMs(writer, call.askedMs);
    if (answeredMs !== null) writeMs(writer, answeredMs);
    if (gaveUpMs !== undefined) writeMs(writer, gaveUpMs);
  });
  writeList(writer, trace.repaired, (name) => writer.string(name));
  writeList(writer, trace.hints, (hint) => {
    writer.string(hint.for);
    writer.string(hint.on);
  });
}

/**
 * Decodes a request's trace, which tells which replicas were asked and when they responded.
 *
 * @throws MalformedError if the bytes are cut off or invalid.
 */
export function readTrace(reader: Reader): Trace {
  const coordinator = reader.string();
  const passedOnBy = reader.string();
  return {
    coordinator,
    ...(passedOnBy !== "" && { passedOnBy }),
    partition: reader.uvarint(),
    preferenceList: readList(reader, () => reader.string()),
    answeredMs: readMs(reader),
    replicas: readList(reader, () => readCall(reader)),
    repaired: readList(reader, () => reader.string()),
    hints: readList(reader, () => ({ for: reader.string(), on: reader.string() })),
  };
}

function readCall(reader: Reader): TracedCall {
  const node = reader.string();
  const flag = readFlags(reader, 4);
  const owner = reader.string();
  const asked = readOneOf(reader, tracedQuestions);
  const answer = readOneOf(reader, tracedAnswers);
  const askedMs = readMs(reader);
  return {
    node,
    role: flag(0) ? "fallback" : "primary",
    asked,
    answer,
    counted: flag(1),
    askedMs,
    ...(owner !== "" && { for: owner }),
    answeredMs: flag(2) ? readMs(reader) : null,
    ...(flag(3) && { gaveUpMs: readMs(reader) }),
  };
}

function writeMs(writer: Writer, ms: number): void {
  writer.uvarint(Math.max(0, Math.round(ms * 1_000)));
}

function readMs(reader: Reader): number {
  return reader.uvarint() / 1_000;
}

/**
 * A flag that is stored in the highest bit of a byte which otherwise holds a small count. In a request, that count is
 * how often the request was forwarded, and the flag asks for a trace of the request. In a response, the count is that
 * of the fallbacks which replied, and the flag says that the trace follows.
 */
const TRACED = 0x80;

export function writeCount(writer: Writer, count: number, isTraced: boolean): void {
  writer.u8(isTraced ? count | TRACED : count);
}

export function countOf(byte: number): number {
  return byte & ~TRACED;
}

export function isTraced(byte: number): boolean {
  return byte >= TRACED;
}
