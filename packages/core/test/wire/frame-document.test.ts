/**
 * design/formats/frame.md matches the code: its example is what the code encodes, and its table lists every message with
 * its number.
 */
import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Writer } from "../../src/base/bytes.js";
import { encodeFrame, FrameParser, type Frame } from "../../src/wire/frame.js";
import { allMessages } from "../../src/wire/all-messages.js";
import type { Message } from "../../src/wire/messages.js";
import { testPrimitives } from "../primitives.js";
import { messagesByKind } from "./arbitrary/messages.js";

const { text } = testPrimitives;
const page = readFileSync(new URL("../../../../design/formats/frame.md", import.meta.url), "utf8");

const example: readonly Frame[] = [
  {
    clusterId: 0x00c0ffee00c0ffeen,
    envelope: {
      requestId: 0,
      deadlineMs: 0,
      message: { kind: "hello", role: "client", name: "example", instance: 0, process: 0, protocol: 8 },
    },
  },
  {
    clusterId: 0x00c0ffee00c0ffeen,
    envelope: {
      requestId: 7,
      deadlineMs: 5_000,
      message: {
        kind: "get",
        id: new TextEncoder().encode("users/ada"),
        r: 2,
        sloppy: false,
        local: false,
        hops: 0,
      },
    },
  },
];

test("the example is what the code encodes and decodes", () => {
  const block = /```\n([0-9a-f\s]+)```/.exec(page)?.[1] ?? "";
  const written = Uint8Array.from(block.replaceAll(/\s/g, "").match(/../g) ?? [], (byte) => Number.parseInt(byte, 16));
  const writer = new Writer(text);
  for (const { clusterId, envelope } of example) encodeFrame(allMessages, writer, clusterId, envelope);
  expect(written).toEqual(writer.take());
  const read: Frame[] = [];
  new FrameParser(allMessages, text, 1_000).push(written, (frame) => read.push(frame));
  expect(read).toEqual(example);
});

test("the table lists exactly the existing kinds of messages, with their numbers", async () => {
  const inTable = [...page.matchAll(/^\| (\d+) \| ([a-z-]+) \|/gm)]
    .map(([, number, kind]) => [Number(number), kind])
    .filter(([, kind]) => String(kind) in messagesByKind);
  const inCode = await Array.fromAsync(
    Object.entries<fc.Arbitrary<Message>>(messagesByKind),
    async ([kind, messages]) => {
      const [message] = await fc.sample(messages, { numRuns: 1 });
      return [message === undefined ? 0 : allMessages.encode(new Writer(text), message), kind];
    },
  );
  expect(inTable).toEqual(inCode.toSorted(([a], [b]) => Number(a) - Number(b)));
});
