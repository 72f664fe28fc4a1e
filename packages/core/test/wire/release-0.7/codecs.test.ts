/**
 * Nodes and clients of release 0.7 get the bytes that it would send itself, and are read rightly (I1670). Its own encoder
 * has written `recorded/7.txt`, and `recorded/7-early.txt`, which has each request before and after the greeting.
 */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { Writer } from "../../../src/base/bytes.js";
import { allMessages } from "../../../src/wire/all-messages.js";
import { encodeFrame, FrameParser } from "../../../src/wire/frame.js";
import type { Encoder } from "../../../src/wire/message-set.js";
import { messagesOfClients } from "../../../src/wire/messages-of-clients.js";
import type { Message } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";

const { text } = testPrimitives;

function encode(message: Message, encoder: Encoder<Message> = allMessages.encoderFor(7)): string {
  const writer = new Writer(text);
  encodeFrame(encoder, writer, 0n, { requestId: 0, deadlineMs: 0, message });
  return writer.take().toHex();
}

function decode(frame: string, parser = new FrameParser(allMessages, text, Infinity)): Message {
  const messages: Message[] = [];
  parser.push(Uint8Array.fromHex(frame), ({ envelope }) => messages.push(envelope.message));
  expect(messages).toHaveLength(1);
  return messages[0] as Message;
}

const recorded = (name: string): string[][] =>
  readFileSync(new URL(`../recorded/${name}.txt`, import.meta.url), "utf8")
    .trimEnd()
    .split("\n")
    .map((line) => line.split(" "));

test("I1670: each recorded frame is read, and written again byte for byte", () => {
  for (const [kind, frame] of recorded("7")) expect(encode(decode(frame)), kind).toBe(frame);
});

test("I1670: a request that a client sends before it is greeted means the same as afterwards", () => {
  for (const [kind, early, later] of recorded("7-early")) expect(encode(decode(early)), kind).toBe(later);
});

describe.each([
  ["a node", allMessages],
  ["a client", messagesOfClients],
])("I1671: %s", (_, messages) => {
  const protocolAfter = (...greetings: number[]): number => {
    const parser = new FrameParser(messages, text, Infinity);
    for (const protocol of greetings)
      decode(encode({ kind: "hello", role: "member", name: "n1", instance: 1, process: 1, protocol }), parser);
    return Uint8Array.fromHex(encode({ kind: "ping" }, parser.encoder))[2] as number;
  };

  test("writes as release 0.7 does, until a greeting shows a later release", () => {
    expect([protocolAfter(), protocolAfter(7), protocolAfter(8), protocolAfter(9)]).toEqual([7, 7, 8, 8]);
  });

  test("answers too old a release in its own version, so that it can read why it is refused", () => {
    expect(protocolAfter(4)).toBe(4);
  });
});
