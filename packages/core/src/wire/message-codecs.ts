/** Encodes and decodes any message by its descriptor. docs/formats/frame.md describes the layouts. */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import type { Descriptor } from "./descriptor.js";
import { descriptors, type Message, type MessageKind } from "./messages.js";

/** An array, because it is read for every frame. */
const byNumber: (Descriptor<Message> | undefined)[] = [];
for (const descriptor of Object.values(descriptors)) byNumber[descriptor.number] = descriptor;

export function numberOf(kind: MessageKind): number {
  return descriptors[kind].number;
}

/** Appends the message's bytes and returns the number of its kind. */
export function encodeMessage(writer: Writer, message: Message): number {
  const descriptor = descriptors[message.kind];
  descriptor.write(writer, message);
  return descriptor.number;
}

/** `protocol`: the sender's, if it is an earlier one.  */
export function decodeMessage(number: number, reader: Reader, protocol = Infinity): Message {
  const descriptor = byNumber[number];
  if (descriptor === undefined) throw new MalformedError(`message kind ${number}: unknown to this version`);
  return descriptor.read(reader, protocol);
}
