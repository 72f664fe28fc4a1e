/**
 * Splits the messages between sites into frames, and joins them again. The first frame gives the message's length, so a
 * message that is too long is rejected before memory is allocated for it.
 */
import { MalformedError, Reader, Writer, type TextCodec } from "../base/bytes.js";
import { linkLimits } from "./limits.js";
import { readLinkMessage, writeLinkMessage, type LinkMessage } from "./messages.js";

const LENGTH_BYTES = 4;
/**
 * On a slow connection, a link splits its messages into short frames, so that the receiver keeps seeing signs of life.
 * This is the most frames that it makes of one message for that purpose. More would exceed the receiver's rate limit
 * for frames.
 */
const SHORT_FRAMES_MAX = linkLimits.frameRate.atOnce / 10;

export function encodeMessage(text: TextCodec, message: LinkMessage): Uint8Array {
  const writer = new Writer(text);
  if (message.kind === "states") writer.reserve(message.bodies.reduce((sum, { length }) => sum + length + 12, 32));
  writer.u32(0);
  writeLinkMessage(writer, message);
  const bytes = writer.view();
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(0, bytes.length - LENGTH_BYTES);
  return bytes;
}

/**
 * Splits a message into frames of about `frameBytes`. A slow connection needs short frames, because some
 * proxies count only a complete frame as a sign of life.
 */
export function framesOf(text: TextCodec, message: LinkMessage, frameBytes = Infinity): Uint8Array[] {
  const bytes = encodeMessage(text, message);
  const size = Math.min(linkLimits.frameBytesMax, Math.max(frameBytes, Math.ceil(bytes.length / SHORT_FRAMES_MAX)));
  return Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) => bytes.subarray(at * size, (at + 1) * size));
}

export class FrameJoiner {
  #bytes: Uint8Array | undefined;
  #filled = 0;

  constructor(readonly text: TextCodec) {}

  /**
   * Adds a frame, and returns the message if the frame completes it. An empty frame is only a keep-alive.
   * @throws MalformedError if the message is longer than `bytesMax`, or the frames do not make a valid message
   */
  take(frame: Uint8Array, bytesMax: number): LinkMessage | undefined {
    if (frame.length === 0) return undefined;
    const reader = new Reader(this.text, frame);
    if (this.#bytes === undefined) {
      const length = reader.u32();
      if (length > bytesMax) throw new MalformedError(`a message of ${length} bytes, where ${bytesMax} may come`);
      this.#bytes = new Uint8Array(length);
      this.#filled = 0;
    }
    const bytes = this.#bytes;
    const piece = reader.raw(reader.remaining);
    if (this.#filled + piece.length > bytes.length) throw new MalformedError("a frame beyond the end of its message");
    bytes.set(piece, this.#filled);
    this.#filled += piece.length;
    if (this.#filled < bytes.length) return undefined;
    this.#bytes = undefined;
    return readLinkMessage(new Reader(this.text, bytes));
  }
}
