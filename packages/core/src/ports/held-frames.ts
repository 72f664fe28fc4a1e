/**
 * Frames that wait until the other side has proven to be a member. Until then any process could be there: it must not see
 * what members write. They are encoded at once, because the arrays in a message may be used again.
 */
import { Writer, type TextCodec } from "../base/bytes.js";
import { limits } from "../base/limits.js";
import { encodeFrame, FrameParser } from "../wire/frame.js";
import { allMessages, type Envelope } from "../wire/messages.js";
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

  /** All that is held fits into the connection's queue behind the proof. A frame larger than that has to come later. */
  send(clusterId: bigint, envelope: Envelope): SendResult {
    const { frameBytesMax, queueBytesMax } = this.limits;
    const start = this.#writer.length;
    encodeFrame(allMessages, this.#writer, clusterId, envelope);
    const isTooLarge = this.#writer.length - start > frameBytesMax;
    if (!isTooLarge && this.#writer.length <= queueBytesMax - limits.helloBytesMax) return "taken";
    this.#writer.length = start;
    return isTooLarge ? "too-large" : "full";
  }

  /** Passes all frames on, in the order in which they were sent. */
  release(send: (clusterId: bigint, envelope: Envelope) => void): void {
    const parser = new FrameParser(allMessages, this.text, this.limits.frameBytesMax);
    parser.push(this.#writer.view(), ({ clusterId, envelope }) => send(clusterId, envelope));
  }
}
