// tier: more
/** Every message is decoded as it was encoded, and invalid bytes are refused with a MalformedError. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { MalformedError, Reader, Writer } from "../../src/base/bytes.js";
import { limits } from "../../src/base/limits.js";
import { messagesOfClients } from "../../src/wire/messages-of-clients.js";
import { allMessages } from "../../src/wire/all-messages.js";
import { descriptors, type Message } from "../../src/wire/messages.js";
import { count } from "../counts.js";
import { testPrimitives } from "../primitives.js";
import { anyMessage, messagesByKind } from "./arbitrary/messages.js";

const { text } = testPrimitives;

function encode(message: Message): { readonly number: number; readonly bytes: Uint8Array } {
  const writer = new Writer(text);
  const number = allMessages.encode(writer, message);
  return { number, bytes: writer.take() };
}

function decode(number: number, bytes: Uint8Array): Message {
  const reader = new Reader(text, bytes);
  const message = allMessages.decode(number, reader);
  reader.finish();
  return message;
}

function many<T>(count: number, item: T): T[] {
  return Array.from({ length: count }, () => item);
}

/** Decodes a message; undefined if the bytes were refused. Any other error fails the test. */
function decodeOrRefuse(number: number, bytes: Uint8Array): Message | undefined {
  try {
    return decode(number, bytes);
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}

/** A greeting may end before its last fields, and a proposal before its guards. They are whole without them. */
function withoutLastFields(message: Message): Message[] {
  if (message.kind === "accepts")
    return [{ ...message, states: message.states.map((state) => ({ ...state, guard: undefined })) }];
  if (message.kind !== "hello") return [];
  return [{ credential: undefined, challenge: undefined }, { challenge: undefined }].map((less) => ({
    ...message,
    ...less,
  }));
}

describe("every kind of message", () => {
  const numbers = new Set<number>();
  for (const [kind, messages] of Object.entries<fc.Arbitrary<Message>>(messagesByKind)) {
    test(`${kind} is decoded as it was encoded`, async () => {
      await fc.assert(
        fc.property(messages, (message) => {
          const { number, bytes } = encode(message);
          expect(decode(number, bytes)).toEqual(message);
        }),
        { numRuns: count(60, 2_000) },
      );
    });

    test(`${kind} has a number of its own`, async () => {
      const [message] = await fc.sample(messages, { numRuns: 1 });
      if (message === undefined) throw new Error("no sample");
      const { number } = encode(message);
      expect(numbers.has(number)).toBe(false);
      numbers.add(number);
    });
  }
});

describe("invalid bytes", () => {
  test("random bytes of any kind are refused with a MalformedError, and no other error", async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 255 }), fc.uint8Array({ maxLength: 200 }), (number, bytes) => {
        decodeOrRefuse(number, bytes);
      }),
      { numRuns: count(3_000, 300_000) },
    );
  });

  test("a message with a changed byte is another message or refused", async () => {
    await fc.assert(
      fc.property(anyMessage, fc.nat(), fc.integer({ min: 1, max: 255 }), (message, at, change) => {
        const { number, bytes } = encode(message);
        if (bytes.length === 0) return;
        const place = at % bytes.length;
        bytes[place] = (bytes[place] as number) ^ change;
        decodeOrRefuse(number, bytes);
      }),
      { numRuns: count(3_000, 300_000) },
    );
  });

  test("a message that is cut short or has an extra byte is refused", async () => {
    await fc.assert(
      fc.property(anyMessage, (message) => {
        const { number, bytes } = encode(message);
        const whole = withoutLastFields(message).map((less) => encode(less).bytes.length);
        const accepted = [...bytes.keys()].filter((end) => decodeOrRefuse(number, bytes.subarray(0, end)));
        expect(accepted.filter((end) => !whole.includes(end))).toEqual([]);
        // These may end with the spans of their cursors, where a 0 is an empty list.
        const extra = message.kind === "lead" || message.kind === "led" ? 0x80 : 0;
        expect(decodeOrRefuse(number, Uint8Array.of(...bytes, extra))).toBeUndefined();
      }),
      { numRuns: count(1_000, 100_000) },
    );
  });

  test("a greeting with marks is whole with and without a challenge, and needs at least one byte of them", () => {
    const hello = {
      kind: "hello",
      role: "member",
      name: "n1",
      instance: 1,
      process: 2,
    } as const;
    for (const more of [{}, { challenge: { random: new Uint8Array(16), dialled: "n2:7401" } }]) {
      const message = { ...hello, ...more, marks: Uint8Array.of(0, 0, 0) };
      expect(decode(descriptors.hello.number, encode(message).bytes)).toEqual(message);
      const empty = encode({ ...message, marks: new Uint8Array(0) });
      expect(decodeOrRefuse(empty.number, empty.bytes)).toBeUndefined();
    }
  });

  test("a kind, an enumeration's value or a flag of a later version is refused", () => {
    expect(() => decode(255, new Uint8Array(0))).toThrow(MalformedError);
    const { number, bytes } = encode({ kind: "stored", status: "refused" });
    expect(() => decode(number, Uint8Array.of((bytes[0] as number) + 1))).toThrow(MalformedError);
    const get = encode({ kind: "get", id: new Uint8Array(0), r: undefined, sloppy: true, local: true, hops: 0 });
    get.bytes[2] = 0b111;
    expect(() => decode(get.number, get.bytes)).toThrow(MalformedError);
  });

  test("a count of more items than there are bytes is refused before memory is allocated for them", () => {
    const writer = new Writer(text);
    writer.u8(0);
    writer.uvarint(Number.MAX_SAFE_INTEGER);
    const { number } = encode({ kind: "pulled", states: [], more: false });
    expect(() => decode(number, writer.take())).toThrow(MalformedError);
  });

  test("a list of more tiny items than any sender sends is refused before they are decoded", () => {
    const values = { bucket: "b", contentType: "", writer: "", withReceipts: false };
    const nothing = new Uint8Array();
    const lists: readonly (readonly [most: number, message: (count: number) => Message])[] = [
      [
        limits.listItemsMax,
        (count) => ({ kind: "merge", states: many(count, { id: nothing, body: nothing }), wanted: [] }),
      ],
      [
        limits.inventoryMax,
        (count) => ({ kind: "inventoried", buckets: many(count, { name: "", keys: 0 }), isPartial: false }),
      ],
      [
        limits.putsAtOnceMax,
        (count) => ({
          kind: "client-puts",
          ...values,
          entries: many(count, { key: nothing, value: nothing, operationId: new Uint8Array(16) }),
        }),
      ],
    ];
    for (const [most, message] of lists) {
      const allowed = encode(message(most));
      expect(decode(allowed.number, allowed.bytes).kind).toBe(message(0).kind);
      const { number, bytes } = encode(message(most + 1));
      expect(() => decode(number, bytes)).toThrow(`${most + 1} items at once, at most ${most}`);
    }
  });

  test("a fetched state has a body and an absent one has none: absence is never said by half", () => {
    const { number } = encode({ kind: "fetched", status: "absent", body: undefined });
    expect(() => decode(number, Uint8Array.of(0, 0))).toThrow(MalformedError);
    expect(() => decode(number, Uint8Array.of(1, 1, 0))).toThrow(MalformedError);
  });
});

test("a client knows all its requests, and all answers that no member or joining node takes", () => {
  const unknown = Object.entries(descriptors).filter(([, { number, needs, taker, senders }]) => {
    const isNeeded = needs !== undefined || taker === "connection";
    return isNeeded && senders.some((sender) => messagesOfClients.framesFrom(sender)[number] === undefined);
  });
  expect(unknown.map(([kind]) => kind)).toEqual(["welcome", "waiting"]);
});
