/**
 * The set of message kinds that a program knows. It encodes and decodes them by their descriptors, and tells which of
 * them each side of a connection may send. design/formats/frame.md describes the layouts.
 */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { sharedLimits } from "../base/limits.js";
import type { Descriptor, Sender, Size } from "./descriptor.js";
import { PROTOCOL_VERSION } from "./protocol.js";
import { Release06, type Differences } from "./release-0.6/codecs.js";

/**
 * The maximum frame size, including the header, indexed by the number of the message kind. It is 0 or undefined for a
 * kind that is not allowed.
 */
export type AllowedFrames = readonly (number | undefined)[];

const bytesMax: Readonly<Record<Size, number>> = {
  small: sharedLimits.smallFrameBytesMax,
  list: sharedLimits.listFrameBytesMax,
  any: Infinity,
};

/** Writes messages in the form that one release reads. */
export interface Encoder<Message> {
  /** Appends the message's bytes and returns the number of its kind. */
  encode(writer: Writer, message: Message): number;
  /** The protocol version for the header of the message's frame. It tells the receiver which form the bytes have. */
  protocolOf(message: Message): number;
}

export class MessageSet<Message extends { readonly kind: string }> implements Encoder<Message> {
  readonly release06: Release06<Message>;
  readonly #byKind: Readonly<Record<string, Descriptor<Message>>>;
  /**
   * The descriptors, indexed by the number of their kind. This is an array rather than a map for speed, because it is
   * read for every frame.
   */
  readonly #byNumber: (Descriptor<Message> | undefined)[] = [];
  readonly #allowed = new Map<Sender, AllowedFrames>();

  /** `descriptors` maps each message kind to its descriptor. Only messages of these kinds may be encoded. */
  constructor(descriptors: Readonly<Record<string, Descriptor<Message>>>, differences: Differences<Message>) {
    this.release06 = new Release06(descriptors, differences);
    this.#byKind = descriptors;
    for (const descriptor of Object.values(descriptors)) this.#byNumber[descriptor.number] = descriptor;
  }

  numberOf(kind: Message["kind"]): number {
    return (this.#byKind[kind] as Descriptor<Message>).number;
  }

  protocolOf(): number {
    return PROTOCOL_VERSION;
  }

  encode(writer: Writer, message: Message): number {
    const descriptor = this.#byKind[message.kind] as Descriptor<Message>;
    descriptor.write(writer, message);
    return descriptor.number;
  }

  /**
   * Decodes a message of the kind with this `number`. `protocol` is the version in its frame, by default the latest.
   */
  decode(number: number, reader: Reader, protocol = PROTOCOL_VERSION): Message {
    const read = protocol < PROTOCOL_VERSION ? this.release06.readerOf(number) : undefined;
    if (read !== undefined) return read(reader);
    const descriptor = this.#byNumber[number];
    if (descriptor === undefined) throw new MalformedError(`message kind ${number}: unknown to this version`);
    return descriptor.read(reader);
  }

  /**
   * The frames that a side with the role `sender` may send, with their maximum sizes. Any other frame is rejected by
   * its header, before its payload is buffered or decoded.
   */
  framesFrom(sender: Sender): AllowedFrames {
    const known = this.#allowed.get(sender);
    if (known !== undefined) return known;
    const frames: (number | undefined)[] = [];
    for (const { number, size, senders } of Object.values(this.#byKind)) {
      const isUnknown = sender === "stranger" || sender === "challenged";
      const most = isUnknown ? sharedLimits.helloBytesMax : bytesMax[size];
      if (senders.includes(sender)) frames[number] = most;
    }
    this.release06.allowOwnKinds(sender, frames);
    this.#allowed.set(sender, frames);
    return frames;
  }
}
