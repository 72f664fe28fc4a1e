/**
 * One end of a connection in memory. Frames are encoded when they are sent, and the other end parses them when the
 * deferred delivery runs.
 */
import { MalformedError, Writer, type TextCodec } from "../base/bytes.js";
import { limits } from "../base/limits.js";
import { encodeFrame, FrameParser } from "../wire/frame.js";
import type { AllowedFrames } from "../wire/message-set.js";
import { allMessages } from "../wire/all-messages.js";
import type { Envelope } from "../wire/messages.js";
import { HeldFrames } from "./held-frames.js";
import type { SendResult } from "./network.js";
import type { Pipe, PipeHandler } from "./session.js";

export interface MemoryNetworkOptions {
  readonly text: TextCodec;
  /** Calls `run` later, never before returning, and in the order of the calls. */
  readonly defer: (run: () => void) => void;
  readonly frameBytesMax?: number;
  readonly queueBytesMax?: number;
}

export class MemoryPipe implements Pipe {
  other: MemoryPipe | undefined;
  readonly #writer: Writer;
  readonly #parser: FrameParser;
  #isFlushScheduled = false;
  #state: "open" | "ending" | "closed" = "open";

  constructor(
    readonly options: MemoryNetworkOptions,
    readonly handler: PipeHandler,
    /** Finds the other end when the first frames are delivered; undefined if no endpoint listens there. */
    readonly connect: (self: MemoryPipe) => MemoryPipe | undefined,
  ) {
    this.#writer = new Writer(options.text);
    this.#parser = new FrameParser(allMessages, options.text, options.frameBytesMax ?? limits.frameBytesMax);
  }

  get open(): boolean {
    return this.#state === "open";
  }

  get reached(): boolean {
    return this.other !== undefined;
  }

  send(clusterId: bigint, envelope: Envelope): SendResult {
    if (this.#state !== "open") return "closed";
    const { frameBytesMax = limits.frameBytesMax, queueBytesMax = limits.peerQueueBytesMax } = this.options;
    const start = this.#writer.length;
    encodeFrame(this.#parser.encoder, this.#writer, clusterId, envelope);
    const tooLarge = this.#writer.length - start > frameBytesMax;
    if (tooLarge || (start > 0 && this.#writer.length > queueBytesMax)) {
      this.#writer.length = start;
      return tooLarge ? "too-large" : "full";
    }
    this.#scheduleFlush();
    return "taken";
  }

  hold(): HeldFrames {
    const { frameBytesMax = limits.frameBytesMax, queueBytesMax = limits.peerQueueBytesMax, text } = this.options;
    return new HeldFrames(text, { frameBytesMax, queueBytesMax });
  }

  allow(frames: AllowedFrames): void {
    this.#parser.allowed = frames;
  }

  end(reason: string): void {
    if (this.#state !== "open") return;
    this.#state = "ending";
    this.#parser.end();
    this.#scheduleFlush();
    this.options.defer(() => this.destroy(reason));
  }

  destroy(reason: string, malformed = false): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.handler.closed(reason, malformed);
    // Tell the other end asynchronously, in the same way as frames are delivered.
    this.options.defer(() => this.other?.destroy("closed by the other side"));
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.options.defer(() => this.#flush());
  }

  #flush(): void {
    this.#isFlushScheduled = false;
    if (this.#state === "closed") return;
    const bytes = this.#writer.take();
    this.#writer.reset();
    this.other ??= this.connect(this);
    if (this.other === undefined) this.destroy("the address can't be reached");
    else this.other.#receive(bytes);
  }

  #receive(bytes: Uint8Array): void {
    try {
      this.#parser.push(bytes, (frame) => {
        if (this.#state === "open") this.handler.frame(frame);
      });
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      this.destroy(error.message, true);
    }
  }
}
