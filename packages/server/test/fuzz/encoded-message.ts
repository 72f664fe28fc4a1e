/** A message in the form that the fuzz targets use: the number of its kind, then its bytes. */
import { allMessages, type Reader, Writer } from "@kvorum/core";
import type { Message } from "../../../core/src/wire/messages.js";
import { testPrimitives } from "../../../core/test/primitives.js";

export function encoded(message: Message): Buffer {
  const payload = new Writer(testPrimitives.text);
  return Buffer.concat([Uint8Array.of(allMessages.encode(payload, message)), payload.take()]);
}

/** @throws MalformedError */
export function decoded(reader: Reader): Message {
  const message = allMessages.decode(reader.u8(), reader);
  reader.finish();
  return message;
}
