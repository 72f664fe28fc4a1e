/** Arbitrary values for the fields of messages, with the edges of their encodings. */
import * as fc from "fast-check";
import type { MessageKind, MessageOf } from "../../../src/wire/messages.js";

export type ByKind = { readonly [K in MessageKind]: fc.Arbitrary<MessageOf<K>> };
export const kind = <K extends MessageKind>(name: K): fc.Arbitrary<K> => fc.constant(name);

const U32 = 0xffff_ffff;
export const bytes = (max = 40): fc.Arbitrary<Uint8Array> =>
  fc.oneof(fc.uint8Array({ maxLength: max }), fc.constantFrom(new Uint8Array(127), new Uint8Array(128)));
export const text = fc.oneof(
  fc.string({ unit: "grapheme", maxLength: 20 }),
  fc.string({ unit: "binary-ascii", maxLength: 60 }),
  fc.constantFrom("", "__proto__", "\ufeffmark", "a".repeat(42), "a".repeat(43), "ä".repeat(100)),
);
export const sixteen = fc.uint8Array({ minLength: 16, maxLength: 16 });
export const byte = fc.integer({ min: 0, max: 255 });
export const byte7 = fc.integer({ min: 0, max: 127 });
export const u16 = fc.integer({ min: 0, max: 0xffff });
export const u32 = fc.integer({ min: 0, max: U32 });
export const u48 = fc.integer({ min: 0, max: 2 ** 48 - 1 });
export const u64 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
export const natural = fc.oneof(fc.nat(), fc.constantFrom(0, 127, 128, 2 ** 32, Number.MAX_SAFE_INTEGER));
export const optional = <T>(item: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> => fc.option(item, { nil: undefined });
export const list = <T>(item: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(item, { maxLength: 5 });
export const state = { id: bytes(), body: bytes(2_000) };
export const ballot = fc.record({ epoch: u32, round: u32, n: u48 });
