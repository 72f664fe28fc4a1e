/**
 * Buffers outgoing messages until the other side of a connection has proven that it is a member. Until then it could be
 * any process, which must not see what members write. The messages are encoded at once, because the sender may reuse
 * the arrays in them.
 */
import { Writer, type TextCodec } from "../base/bytes.js";
import { limits } from "../base/limits.js";
import { encodeFrame, FrameParser } from "../wire/frame.js";
import { allMessages } from "../wire/all-messages.js";
import type { Envelope } from "../wire/messages.js";
import type { SendResult } from "./network.js";

export interface HeldLimits {
  readonly frameBytesMax: number;
  readonly queueBytesMax: number;
}

export class HeldFrames {
  readonly #writer: Writer;

  constructor(
    readonly text: TextCodec,
    readonly limits: HeldLimits,
  ) {
    this.#writer = new Writer(text);
  }

  /**
   * Buffers a message until the other side of the connection has proven that it is a member. All buffered messages must
   * then fit into the connection's send queue, together with this side's last handshake message. A message for which
   * there would be no room is refused as `full`, and must be sent after the handshake.
   */
  send(clusterId: bigint, envelope: Envelope): SendResult {
    const { frameBytesMax, queueBytesMax } = this.limits;
    const start = this.#writer.length;
    encodeFrame(allMessages, this.#writer, clusterId, envelope);
    const isTooLarge = this.#writer.length - start > frameBytesMax;
    if (!isTooLarge && this.#writer.length <= queueBytesMax - limits.helloBytesMax) return "taken";
    this.#writer.length = start;
    return isTooLarge ? "too-large" : "full";
  }

  /**
   * Passes all buffered messages to `send`, in their original order. Call it once the other side of the connection has
   * proven that it is a member.
   */
  release(send: (clusterId: bigint, envelope: Envelope) => void): void {
    const parser = new FrameParser(allMessages, this.text, this.limits.frameBytesMax);
    parser.push(this.#writer.view(), ({ clusterId, envelope }) => send(clusterId, envelope));
  }
}
