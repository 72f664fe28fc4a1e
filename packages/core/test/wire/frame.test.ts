/** Frames are decoded however the stream is split, and an invalid stream is refused before it is buffered (I31). */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { MalformedError, Writer } from "../../src/base/bytes.js";
import { encodeFrame, FRAME_HEADER_BYTES, FrameParser, type Frame } from "../../src/wire/frame.js";
import { PROTOCOL_VERSION } from "../../src/wire/protocol.js";
import { allMessages } from "../../src/wire/all-messages.js";
import { count } from "../counts.js";
import { testPrimitives } from "../primitives.js";
import { anyClusterId, anyEnvelope } from "./arbitrary/messages.js";

const { text } = testPrimitives;
const FRAME_BYTES_MAX = 100_000;

const anyFrame: fc.Arbitrary<Frame> = fc.record({ clusterId: anyClusterId, envelope: anyEnvelope });

function encode(frames: readonly Frame[]): Uint8Array {
  const writer = new Writer(text);
  for (const frame of frames) encodeFrame(allMessages, writer, frame.clusterId, frame.envelope);
  return writer.take();
}

function parse(chunks: readonly Uint8Array[], frameBytesMax = FRAME_BYTES_MAX): Frame[] {
  const parser = new FrameParser(allMessages, text, frameBytesMax);
  const frames: Frame[] = [];
  for (const chunk of chunks) parser.push(chunk, (frame) => frames.push(frame));
  return frames;
}

function cutAt(bytes: Uint8Array, places: readonly number[]): Uint8Array[] {
  const cuts = [0, ...places.map((place) => place % (bytes.length + 1)).toSorted((a, b) => a - b), bytes.length];
  return cuts.slice(1).map((end, i) => bytes.slice(cuts[i], end));
}

describe("a stream of frames", () => {
  test("gives the original frames, wherever it is split", async () => {
    await fc.assert(
      fc.property(fc.array(anyFrame, { maxLength: 6 }), fc.array(fc.nat(), { maxLength: 8 }), (frames, places) => {
        expect(parse(cutAt(encode(frames), places))).toEqual(frames);
      }),
      { numRuns: count(500, 20_000) },
    );
  });

  test("gives the same frames when split at any single byte, and when read byte by byte", async () => {
    const frames = await fc.sample(anyFrame, { numRuns: count(6, 40), seed: 7 });
    const bytes = encode(frames);
    for (let at = 0; at <= bytes.length; at++)
      expect(parse([bytes.slice(0, at), bytes.slice(at)]).length).toBe(frames.length);
    expect(parse(Array.from(bytes, (byte) => Uint8Array.of(byte)))).toEqual(frames);
  });

  test("delivers each frame as soon as its last byte arrives", async () => {
    const bytes = encode(await fc.sample(anyFrame, { numRuns: 1, seed: 3 }));
    const parser = new FrameParser(allMessages, text, FRAME_BYTES_MAX);
    let delivered = 0;
    for (const [at, byte] of bytes.entries()) {
      expect(delivered).toBe(0);
      parser.push(Uint8Array.of(byte), () => delivered++);
      if (at === bytes.length - 1) expect(delivered).toBe(1);
    }
  });

  test("with a changed byte gives frames or a MalformedError, never another error", async () => {
    await fc.assert(
      fc.property(fc.array(anyFrame, { minLength: 1, maxLength: 3 }), fc.nat(), fc.nat(255), (frames, at, byte) => {
        const bytes = encode(frames);
        bytes[at % bytes.length] = byte;
        expectOnlyMalformed(() => parse([bytes]));
      }),
      { numRuns: count(1_000, 100_000) },
    );
  });

  test("of random bytes is refused with the first header", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: FRAME_HEADER_BYTES, maxLength: 300 }), (bytes) => {
        bytes[0] = 0x47;
        expect(() => parse([bytes])).toThrow(MalformedError);
      }),
      { numRuns: count(300, 10_000) },
    );
  });
});

function expectOnlyMalformed(run: () => void): void {
  try {
    run();
  } catch (error) {
    expect(error).toBeInstanceOf(MalformedError);
  }
}

describe("limits of a frame", () => {
  const ping: Frame = { clusterId: 1n, envelope: { requestId: 1, deadlineMs: 0, message: { kind: "ring" } } };

  test("a frame that is too large is refused as soon as its header has arrived", () => {
    const header = encode([ping]).slice(0, FRAME_HEADER_BYTES);
    new DataView(header.buffer).setUint32(4, FRAME_BYTES_MAX - FRAME_HEADER_BYTES + 1);
    expect(() => parse([header])).toThrow(/at most/);
    expect(() => parse([header.slice(0, 10), header.slice(10)])).toThrow(/at most/);
    new DataView(header.buffer).setUint32(4, FRAME_BYTES_MAX - FRAME_HEADER_BYTES);
    expect(parse([header])).toEqual([]);
  });

  test("what the next protocol version adds to a message is ignored, in this version it is refused", () => {
    const longer = new Uint8Array([...encode([ping]), 1, 2, 3]);
    new DataView(longer.buffer).setUint32(4, longer.length - FRAME_HEADER_BYTES);
    expect(() => parse([longer])).toThrow("3 bytes too many");
    longer[2] = PROTOCOL_VERSION + 1;
    expect(parse([longer, encode([ping])])).toEqual([ping, ping]);
  });

  test("a protocol version that is further away is refused, and the error names it", () => {
    const bytes = encode([ping]);
    for (const version of [0, PROTOCOL_VERSION + 2, 255]) {
      bytes[2] = version;
      expect(() => parse([bytes])).toThrow(`version ${version}`);
    }
  });

  test("a refusal is read in every version, so that a much later release can name the steps of an upgrade", () => {
    const message = { kind: "refused", reason: "upgrade" } as const;
    const refusal = { clusterId: 0n, envelope: { requestId: 0, deadlineMs: 0, message } };
    expect(parse([encode([refusal]).with(2, PROTOCOL_VERSION + 5)])).toEqual([refusal]);
  });

  test("a deadline of less than a millisecond is rounded up, and a distant one does not overflow", () => {
    const deadline = (deadlineMs: number): number | undefined =>
      parse([encode([{ ...ping, envelope: { ...ping.envelope, deadlineMs } }])])[0]?.envelope.deadlineMs;
    expect(deadline(0.2)).toBe(1);
    expect(deadline(0)).toBe(0);
    expect(deadline(2 ** 32 + 5)).toBe(0xffff_ffff);
  });

  test("an incomplete frame counts with what has arrived, and with more if that came byte by byte", () => {
    const message = { kind: "fetch", id: new Uint8Array(90_000), epoch: 1, phase: 3 } as const;
    const bytes = encode([{ clusterId: 1n, envelope: { requestId: 1, deadlineMs: 0, message } }]);
    const heldAfter = (chunks: readonly Uint8Array[]): number => {
      const parser = new FrameParser(allMessages, text, FRAME_BYTES_MAX);
      for (const chunk of chunks) parser.push(chunk, () => {});
      return parser.heldBytes;
    };
    const start = bytes.slice(0, 10_000);
    expect(Math.floor(heldAfter([start]) / 1_000)).toBe(10);
    expect(heldAfter(Array.from(start, (byte) => Uint8Array.of(byte)))).toBeGreaterThan(100 * start.length);
    expect(heldAfter([start, bytes.slice(start.length)])).toBe(0);
  });

  test("a frame that spans two chunks is copied, so its blobs keep neither chunk in memory", () => {
    const message = { kind: "fetch", id: new Uint8Array(100).fill(7), epoch: 1, phase: 3 } as const;
    const bytes = encode([{ clusterId: 1n, envelope: { requestId: 1, deadlineMs: 0, message } }]);
    const [frame] = parse([bytes.slice(0, 50), new Uint8Array([...bytes.slice(50), ...encode([ping])])]);
    const got = frame?.envelope.message;
    expect(got?.kind === "fetch" && got.id.buffer.byteLength).toBe(bytes.length);
  });
});
