/** Derives a client's messages of any kind from the generator that each kind has, and sends them as they are. */
import { connect } from "node:net";
import * as fc from "fast-check";
import { Writer } from "../../../../core/src/base/bytes.js";
import { idOf, keyKindOf } from "../../../../core/src/base/key-id.js";
import { encodeFrame, FrameParser, NO_CLUSTER } from "../../../../core/src/wire/frame.js";
import { allMessages } from "../../../../core/src/wire/all-messages.js";
import type { Message } from "../../../../core/src/wire/messages.js";
import { testPrimitives } from "../../../../core/test/primitives.js";
import { messagesByKind } from "../../../../core/test/wire/arbitrary/messages.js";
import { count } from "../../../../core/test/counts.js";
import { CLOSED, OTHER, OWN_KEY, OWN_PREFIX, SHARED } from "./users.js";

const { text } = testPrimitives;
const utf8 = (value: string): Uint8Array => new TextEncoder().encode(value);

/** Random values in these fields would make nearly every request invalid. */
const USUAL = {
  cursor: "",
  limit: 100,
  hops: 0,
  waitMs: 0,
  index: "own",
  filter: "{}",
  body: '{"where":{"n":{"$gt":0}},"scan":true}',
  start: "",
  context: new Uint8Array(),
  contentType: "application/json",
  writer: "w",
  ifAbsent: false,
  op: "delete",
  action: "put",
};
const LEFT_OUT = new Set(
  "r w end sort operation ifMatch ifNoneMatch ifVersion keepsValue changes touch patch document explain reservation idempotencyKey ttlSeconds expiresAtMs declared".split(
    " ",
  ),
);

/** Messages for ada's keys, and the same with each single text or byte string replaced by one that means others' keys. */
export async function messagesOf(kind: Message["kind"]): Promise<Message[]> {
  const samples = await fc.sample(messagesByKind[kind], { numRuns: count(6, 60), seed: 87 });
  const messages = Object.entries(SHARED).flatMap(([bucket, settings]) => {
    const keyKind = keyKindOf("consistency" in settings, "ordered" in settings);
    const id = (key: string, within = bucket) => idOf(testPrimitives, within, key, keyKind);
    const texts = [OTHER, OWN_KEY, "", CLOSED];
    const bytes = [utf8(OTHER), id(OTHER), id(OWN_KEY, CLOSED)];
    const own = samples.map((sample) => ofAda(sample, { bucket, id }, OWN_KEY));
    return [...own, ...own.flatMap((message) => withOneReplaced(message, texts, bytes))];
  });
  // Some replacements are no message, such as those of a name from a fixed list.
  return [...new Map(messages.map((message) => [encoded(message), message])).entries()].flatMap(([bytes, message]) =>
    bytes === undefined || message.kind !== kind ? [] : message,
  );
}

function ofAda(sample: object, place: { bucket: string; id(key: string): Uint8Array }, key: string) {
  const fieldOf = (name: string, value: unknown): unknown => {
    if (value === undefined || LEFT_OUT.has(name)) return undefined;
    if (name === "action" && "body" in sample) return value;
    if (name in USUAL) return USUAL[name];
    if (name === "value") return "op" in sample ? undefined : utf8('{"n":3}');
    if (/bucket/i.test(name)) return place.bucket;
    if (name === "id") return place.id(key);
    if (name === "key") return typeof value === "string" ? key : utf8(key);
    if (name === "prefix") return "key" in sample ? "" : OWN_PREFIX;
    if (!Array.isArray(value) || value.length === 0) return value;
    return [key, `${OWN_PREFIX}1`].map((each) => (typeof value[0] === "object" ? ofAda(value[0], place, each) : each));
  };
  const fields = Object.entries(sample).map(([name, value]) => [name, fieldOf(name, value)]);
  // Such a field would make an operation invalid.
  return Object.fromEntries(fields.filter(([name]) => !("op" in sample && name === "contentType")));
}

function withOneReplaced(value: unknown, texts: readonly string[], bytes: readonly Uint8Array[]): readonly unknown[] {
  if (typeof value === "string") return texts;
  if (value instanceof Uint8Array) return bytes;
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([name, field]) =>
    // The encoder asserts the length of an operation's id.
    (name === "operationId" ? [] : withOneReplaced(field, texts, bytes)).map((other) =>
      Array.isArray(value) ? value.with(Number(name), other) : { ...value, [name]: other },
    ),
  );
}

/** Undefined if a node would not decode the message. */
function encoded(message: Message): string | undefined {
  try {
    const frame = frameOf(1, message);
    new FrameParser(allMessages, text, Infinity).push(frame, () => {});
    return Buffer.from(frame).toString("latin1");
  } catch {
    return undefined;
  }
}

function frameOf(requestId: number, message: Message, clusterId = NO_CLUSTER): Uint8Array {
  const writer = new Writer(text);
  encodeFrame(allMessages, writer, clusterId, { requestId, deadlineMs: 60_000, message });
  return writer.take();
}

/** With bytes as characters. */
export function shown(message: Message): string {
  return JSON.stringify(message, function (name, value) {
    if (this[name] instanceof Uint8Array) return Buffer.from(this[name]).toString("latin1");
    return typeof value === "bigint" ? String(value) : value;
  });
}

export async function greet(address: string, credential: string) {
  const [host, port] = address.split(":");
  const socket = connect({ host, port: Number(port), noDelay: true });
  const parser = new FrameParser(allMessages, text, Infinity);
  const waiting = new Map<number, { resolve(answer: Message): void; reject(error: Error): void }>();
  let clusterId = NO_CLUSTER;
  let next = 0;
  socket.on("data", (chunk) =>
    parser.push(chunk, (frame) => {
      clusterId = frame.clusterId;
      waiting.get(frame.envelope.requestId)?.resolve(frame.envelope.message);
    }),
  );
  socket.on("close", () => waiting.forEach((each) => each.reject(new Error("the node has closed the connection"))));
  const ask = (message: Message): Promise<Message> =>
    new Promise((resolve, reject) => {
      waiting.set(next, { resolve, reject });
      socket.write(frameOf(next++, message, clusterId));
    });
  await ask({ kind: "hello", role: "client", name: "test", instance: 0, process: 4, credential });
  return { ask, close: () => void socket.destroy() };
}
