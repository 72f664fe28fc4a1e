/**
 * Nodes and clients of release 0.6 get the bytes that it would send itself, and are read rightly (I1670). Its own encoder
 * has written `recorded/6.txt`, and the examples here.
 */
import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { MalformedError, Reader, Writer } from "../../../src/base/bytes.js";
import { fail, failureCodes, type Failure } from "../../../src/base/failure.js";
import { readFailure } from "../../../src/wire/failure-codec.js";
import { encodeFrame, FRAME_HEADER_BYTES, FrameParser } from "../../../src/wire/frame.js";
import type { Encoder } from "../../../src/wire/message-set.js";
import { messagesOfClients } from "../../../src/wire/messages-of-clients.js";
import { allMessages } from "../../../src/wire/all-messages.js";
import type { Message } from "../../../src/wire/messages.js";
import { READ_ON_REQUEST } from "../../../src/wire/put-messages.js";
import { count } from "../../counts.js";
import { testPrimitives } from "../../primitives.js";
import { sendableByKind } from "./sendable.js";

const { text } = testPrimitives;
const HEADER_DIGITS = 2 * FRAME_HEADER_BYTES;
const bytesOf = (string: string): Uint8Array => new TextEncoder().encode(string);
const fromHex = (hex: string): Uint8Array => Uint8Array.from(Buffer.from(hex, "hex"));

function encode(message: Message, encoder: Encoder<Message> = allMessages.release06): string {
  const writer = new Writer(text);
  encodeFrame(encoder, writer, 0n, { requestId: 0, deadlineMs: 0, message });
  return Buffer.from(writer.take()).toString("hex");
}

function decode(frame: string, parser = new FrameParser(allMessages, text, Infinity)): Message {
  const messages: Message[] = [];
  parser.push(fromHex(frame), ({ envelope }) => messages.push(envelope.message));
  expect(messages).toHaveLength(1);
  return messages[0] as Message;
}

const recorded = readFileSync(new URL("../recorded/6.txt", import.meta.url), "utf8")
  .trimEnd()
  .split("\n")
  .map((line) => line.split(" ") as [kind: string, frame: string]);

test("I1670: each recorded frame is read, and written again byte for byte", () => {
  for (const [kind, frame] of recorded) if (kind !== "aliased-put") expect(encode(decode(frame)), kind).toBe(frame);
});

test("I1670: a put that a member forwards with an alias is read without it", () => {
  const aliased = recorded.filter(([kind]) => kind === "aliased-put");
  expect(aliased.length).toBeGreaterThan(0);
  for (const [, frame] of aliased)
    expect(encode(decode(frame)).slice(HEADER_DIGITS)).toBe(frame.slice(HEADER_DIGITS + 2 * 24));
});

test("I1670: no message loses a field that release 0.6 has", async () => {
  for (const [kind, messages] of sendableByKind)
    for (const message of await fc.sample(messages, {
      numRuns: kind === "put" ? count(500, 20_000) : count(15, 1_000),
    }))
      expect(decode(encode(message))).toEqual(message);
});

describe("I1670: the hidden fields", () => {
  const put = {
    kind: "put",
    id: bytesOf("b/k"),
    value: bytesOf("2"),
    contentType: "j",
    context: bytesOf("C"),
    sloppy: false,
    ifAbsent: false,
    hops: 0,
  } as const;
  const write = (document: object): object => ({ ...put, document: { hasLost: false, ...document } });
  const MARK = "0e0001000000000000010000010101";

  test.each([
    [
      "initial, start and isImmediate",
      write({ action: "update", initial: bytesOf("0"), start: bytesOf("[0,1]"), isImmediate: true }),
      `030b 03622f6b810132016a02fffe00000304fffd0330${MARK}010400055b302c315d0143`,
    ],
    [
      "start, beside only and read",
      write({ action: "put", start: bytesOf("[0,1]"), only: "dot", read: bytesOf("S") }),
      `030b 03622f6b810132016a02fffe00000308fffc015b302c315d${MARK}000500015303646f740143`,
    ],
    [
      "a patch's initial",
      write({ action: "patch", initial: bytesOf("0") }),
      "030b 03622f6b010132016a02fffe00000104fffd01300208000143",
    ],
    [
      "a state that is sent on request",
      write({ action: "put", read: READ_ON_REQUEST }),
      `030b 03622f6b810132016a02fffe00000303fffd00${MARK}00010001ff0143`,
    ],
    [
      "base and an uncounted attempt",
      write({ action: "update", base: bytesOf("1"), attempt: "unknown" }),
      `030b 03622f6b810132016a02fffe00000303fffd00${MARK}01010003fe02310143`,
    ],
    [
      "a first attempt",
      write({ action: "update", attempt: "first" }),
      `030b 03622f6b810132016a02fffe00000303fffd00${MARK}01010002fe010143`,
    ],
    [
      "a grant's limit",
      { ...put, context: bytesOf(""), ifMatch: "any", patch: {}, resultBytesMax: 9 },
      "0574 0903622f6b010132016a02ffff00000c00",
    ],
    [
      "a request for a key's history",
      { kind: "history", of: "discarded", hash: 0xabn, check: new Uint8Array(16).fill(1) },
      `0229 44${Buffer.from(`_kvorum/discardedby/00000000000000ab${"01".repeat(16)}`).toString("hex")}`,
    ],
  ])("%s", (_, message, protocolKindAndPayload) => {
    const frame = encode(message as Message);
    expect(`${frame.slice(4, 8)} ${frame.slice(HEADER_DIGITS)}`).toBe(protocolKindAndPayload);
    expect(decode(frame)).toEqual(message);
  });
});

describe("I1670: failures", () => {
  const sent = (failure: Failure): string => encode({ kind: "failed", failure });
  const asSent = (frame: string): Failure => readFailure(new Reader(text, fromHex(frame.slice(HEADER_DIGITS))));

  test.each([
    ["other-call", "this idempotency key was used for another call"],
    ["user-share", "this user's share of the node is used up: new words"],
  ] as const)("the reason %s is sent as the text by which release 0.6 knows it", (reason, detail) => {
    const frame = sent(fail("overloaded", "new words", "none", { reason }).failure);
    expect(asSent(frame)).toEqual({ code: "overloaded", detail, effect: "none" });
    expect(decode(frame)).toMatchObject({ failure: { reason } });
  });

  test("a code that release 0.6 would not read as such is sent as bad-parameter, and restored", () => {
    const lastKnown = failureCodes.indexOf("link-refused");
    for (const [at, code] of failureCodes.entries()) {
      const { failure } = fail(code, "why");
      const isInText = at > lastKnown || code === "bucket-linked";
      expect(asSent(sent(failure))).toEqual(isInText ? fail("bad-parameter", `${code}: why`).failure : failure);
      expect(decode(sent(failure))).toEqual({ kind: "failed", failure });
    }
  });
});

describe.each([
  ["a node", allMessages],
  ["a client", messagesOfClients],
])("I1671: %s", (_, messages) => {
  const PING = { kind: "ping" } as const;
  const protocolAfter = (...greetings: number[]): number => {
    const parser = new FrameParser(messages, text, Infinity);
    for (const protocol of greetings)
      decode(encode({ kind: "hello", role: "member", name: "n1", instance: 1, process: 1, protocol }), parser);
    return fromHex(encode(PING, parser.encoder))[2] as number;
  };

  test("writes as release 0.6 does, until a greeting shows a later release", () => {
    expect([protocolAfter(), protocolAfter(2), protocolAfter(4), protocolAfter(6)]).toEqual([2, 2, 2, 2]);
    expect([protocolAfter(7), protocolAfter(8)]).toEqual([7, 7]);
  });
});

test("only a member may send the kinds that protocol 7 no longer has", () => {
  for (const [, frame] of recorded.filter(([kind]) => kind === "aliased-put" || kind === "limited-put")) {
    const parser = new FrameParser(allMessages, text, Infinity);
    parser.allowed = allMessages.framesFrom("member");
    expect(decode(frame, parser).kind).toBe("put");
    parser.allowed = allMessages.framesFrom("client");
    expect(() => decode(frame, parser)).toThrow(MalformedError);
  }
});
