/**
 * A change of the messages needs a new protocol number, and a new protocol or folder format a new version (I217). `recorded/N.txt` has frames of
 * protocol N. `KVORUM_RECORD=1` writes them for today's number, unless a release has that number.
 */
import { readFileSync, writeFileSync } from "node:fs";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { FORMAT } from "../../../server/src/storage/data-folder/format-file.js";
import { Writer } from "../../src/base/bytes.js";
import { encodeFrame, FrameParser } from "../../src/wire/frame.js";
import { PROTOCOL_VERSION, RELEASE } from "../../src/wire/protocol.js";
import { allMessages } from "../../src/wire/all-messages.js";
import type { Message } from "../../src/wire/messages.js";
import { testPrimitives } from "../primitives.js";
import { featuresOf } from "./arbitrary/features.js";
import { messagesByKind } from "./arbitrary/messages.js";

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), "utf8");
const versions = JSON.parse(read("../../../../test/upgrade/versions.json")) as readonly {
  version: string;
  folderFormat: number;
  protocol: number;
  release?: string;
}[];
const ADVICE = "the messages have changed: see 'Changing a format or the protocol' in CONTRIBUTING.md";

function encode(message: Message): string {
  const writer = new Writer(testPrimitives.text);
  encodeFrame(allMessages, writer, 0n, { requestId: 0, deadlineMs: 0, message });
  return Buffer.from(writer.take()).toString("hex");
}

function recordOf(protocol: number): { frame: string; message: Message }[] {
  const parser = new FrameParser(allMessages, testPrimitives.text, Infinity);
  const found: { frame: string; message: Message }[] = [];
  for (const line of read(`recorded/${protocol}.txt`).trimEnd().split("\n")) {
    const [kind, frame = ""] = line.split(" ");
    parser.push(Uint8Array.from(Buffer.from(frame, "hex")), ({ envelope }) => found.push({ frame, ...envelope }));
    expect(found.at(-1)?.message.kind).toBe(kind);
  }
  return found;
}

/** For each feature of today's messages, a short message that has it. */
async function samples(numRuns: number): Promise<Map<string, Message>> {
  const found = new Map<string, Message>();
  for (const arbitrary of Object.values<fc.Arbitrary<Message>>(messagesByKind)) {
    const messages = await fc.sample(arbitrary, { seed: 1, numRuns });
    const sized = messages.map((message) => ({ message, size: encode(message).length }));
    for (const { message } of sized.toSorted((a, b) => b.size - a.size))
      for (const feature of featuresOf(message, message.kind)) found.set(feature, message);
  }
  return found;
}

test("today's version, folder format and protocol are the last row of versions.json, and no two rows share a version", () => {
  expect(JSON.parse(read("../../../server/package.json"))).toMatchObject({ version: RELEASE });
  expect(versions.at(-1)).toMatchObject({ version: RELEASE, folderFormat: FORMAT, protocol: PROTOCOL_VERSION });
  // The first two releases were both called 0.1.0.
  const names = versions.slice(1).map(({ version }) => version);
  expect(names).toEqual([...new Set(names)]);
});

test("today's messages are those recorded for today's protocol number, byte for byte", async () => {
  const isReleased = versions.some(({ protocol, release }) => protocol === PROTOCOL_VERSION && release !== undefined);
  if (process.env["KVORUM_RECORD"] !== undefined && !isReleased) {
    const lines = [...new Set((await samples(1_000)).values())].map(
      (message) => `${message.kind} ${encode(message)}\n`,
    );
    writeFileSync(new URL(`recorded/${PROTOCOL_VERSION}.txt`, import.meta.url), lines.toSorted().join(""));
  }
  const record = recordOf(PROTOCOL_VERSION);
  for (const { frame, message } of record) expect(encode(message), ADVICE).toBe(frame);
  const known = new Set(record.flatMap(({ message }) => [...featuresOf(message, message.kind)]));
  expect(
    [...(await samples(40)).keys()].filter((feature) => !known.has(feature)),
    ADVICE,
  ).toEqual([]);
});
