/**
 * The set of message kinds that a program knows. It encodes and decodes them by their descriptors, and tells which of
 * them each side of a connection may send. design/formats/frame.md describes the layouts.
 */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { sharedLimits } from "../base/limits.js";
import type { Descriptor, Sender, Size } from "./descriptor.js";
import { OLDEST_PROTOCOL, PROTOCOL_VERSION } from "./protocol.js";
import type { Differences, Form } from "./release-0.7/codecs.js";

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
  /** The protocol version for the frames' headers. It tells the receiver which form the bytes have. */
  readonly protocol: number;
}

export class MessageSet<Message extends { readonly kind: string }> implements Encoder<Message> {
  readonly protocol = PROTOCOL_VERSION;
  readonly #byKind: Readonly<Record<string, Descriptor<Message>>>;
  /**
   * The descriptors, indexed by the number of their kind. This is an array rather than a map for speed, because it is
   * read for every frame.
   */
  readonly #byNumber: (Descriptor<Message> | undefined)[] = [];
  /** The kinds whose bytes differ in the last release, and the readers of its early requests, by the same numbers. */
  readonly #forms: (Form<Message> | undefined)[] = [];
  readonly #early: (((reader: Reader) => Message) | undefined)[] = [];
  readonly #allowed = new Map<Sender, AllowedFrames>();

  /** `descriptors` maps each message kind to its descriptor. Only messages of these kinds may be encoded. */
  constructor(descriptors: Readonly<Record<string, Descriptor<Message>>>, { forms, early }: Differences<Message>) {
    this.#byKind = descriptors;
    for (const [kind, descriptor] of Object.entries(descriptors) as [Message["kind"], Descriptor<Message>][]) {
      this.#byNumber[descriptor.number] = descriptor;
      this.#forms[descriptor.number] = forms[kind] as Form<Message> | undefined;
      this.#early[descriptor.number] = early?.[kind];
    }
  }

  numberOf(kind: Message["kind"]): number {
    return (this.#byKind[kind] as Descriptor<Message>).number;
  }

  /**
   * The encoder for a peer that has greeted in this protocol version. A peer that is too old gets only its refusal,
   * which it can read because the frames have its own version.
   */
  encoderFor(protocol: number): Encoder<Message> {
    if (protocol >= PROTOCOL_VERSION) return this;
    const encode = (writer: Writer, message: Message): number => {
      const descriptor = this.#byKind[message.kind] as Descriptor<Message>;
      (this.#forms[descriptor.number] ?? descriptor).write(writer, message);
      return descriptor.number;
    };
    return { protocol, encode };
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
    if (protocol < PROTOCOL_VERSION) {
      const read = (protocol < OLDEST_PROTOCOL ? this.#early[number] : undefined) ?? this.#forms[number]?.read;
      if (read !== undefined) return read(reader);
    }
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
    this.#allowed.set(sender, frames);
    return frames;
  }
}
