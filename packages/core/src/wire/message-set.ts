/** The messages that a program knows, and what follows from their descriptors. docs/formats/frame.md describes the layouts. */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { sharedLimits } from "../base/limits.js";
import type { Descriptor, Sender, Size } from "./descriptor.js";

/** The largest frame of each message kind, by its number, header included; 0 or undefined for a kind that is refused. */
export type AllowedFrames = readonly (number | undefined)[];

const bytesMax: Readonly<Record<Size, number>> = {
  small: sharedLimits.smallFrameBytesMax,
  list: sharedLimits.listFrameBytesMax,
  any: Infinity,
};

export class MessageSet<Message extends { readonly kind: string }> {
  readonly #byKind: Readonly<Record<string, Descriptor<Message>>>;
  /** An array, because it is read for every frame. */
  readonly #byNumber: (Descriptor<Message> | undefined)[] = [];
  readonly #allowed = new Map<Sender, AllowedFrames>();

  /** `descriptors`: by kind. A message of another kind must not be encoded. */
  constructor(descriptors: Readonly<Record<string, Descriptor<Message>>>) {
    this.#byKind = descriptors;
    for (const descriptor of Object.values(descriptors)) this.#byNumber[descriptor.number] = descriptor;
  }

  numberOf(kind: Message["kind"]): number {
    return (this.#byKind[kind] as Descriptor<Message>).number;
  }

  protocolOf(number: number, message: Message): number {
    const { protocol } = this.#byNumber[number] as Descriptor<Message>;
    return typeof protocol === "number" ? protocol : protocol(message);
  }

  /** Appends the message's bytes and returns the number of its kind. */
  encode(writer: Writer, message: Message): number {
    const descriptor = this.#byKind[message.kind] as Descriptor<Message>;
    descriptor.write(writer, message);
    return descriptor.number;
  }

  /** `protocol`: the sender's, if it is an earlier one.  */
  decode(number: number, reader: Reader, protocol = Infinity): Message {
    const descriptor = this.#byNumber[number];
    if (descriptor === undefined) throw new MalformedError(`message kind ${number}: unknown to this version`);
    return descriptor.read(reader, protocol);
  }

  /** What one side of a connection may send. Any other frame is refused by its header, before its payload is buffered or decoded. */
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
