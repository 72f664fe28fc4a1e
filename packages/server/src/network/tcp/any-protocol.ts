/**
 * The parts of the peer protocol that all releases share: a frame's header, and the messages `hello` and `refused`.
 * With them, two releases that cannot work together can still tell each other so.
 */
import { allMessages, encodeFrame, FRAME_HEADER_BYTES, FRAME_MAGIC, NO_CLUSTER, Writer } from "@kvorum/core";
import type { Hello, Refused, TextCodec } from "@kvorum/core";

export const HELLO = allMessages.numberOf("hello");
const PROTOCOL_AT = 2;
const KIND_AT = 3;
const CLUSTER_AT = 16;

export interface FrameHeader {
  readonly protocol: number;
  readonly kind: number;
  readonly clusterId: bigint;
}

/**
 * Reads the header of the frame with which `bytes` begin. Returns undefined if they begin with something else, or are
 * shorter than a header.
 */
export function headerOf(bytes: Buffer): FrameHeader | undefined {
  if (bytes.length < FRAME_HEADER_BYTES || bytes.readUInt16BE() !== FRAME_MAGIC) return undefined;
  return {
    protocol: bytes.readUInt8(PROTOCOL_AT),
    kind: bytes.readUInt8(KIND_AT),
    clusterId: bytes.readBigUInt64BE(CLUSTER_AT),
  };
}

/**
 * Encodes a `hello` or `refused` frame for a peer of another release, whose protocol version is `protocol`. These two
 * messages have the same form in all releases, so only the version in the header is changed.
 */
export function frameIn(protocol: number, text: TextCodec, message: Hello | Refused): Uint8Array {
  const writer = new Writer(text);
  encodeFrame(allMessages, writer, NO_CLUSTER, { requestId: 0, deadlineMs: 0, message });
  writer.patchU8(PROTOCOL_AT, protocol);
  return writer.take();
}
