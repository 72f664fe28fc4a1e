/** Numbers are written as a `DataView` writes them, and read back from any position of a larger buffer. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { MalformedError, Reader, uvarintBytes, Writer } from "../../src/base/bytes.js";
import { count } from "../counts.js";
import { testPrimitives } from "../primitives.js";

const { text } = testPrimitives;

type Item =
  | { readonly [Kind in "u8" | "u16" | "u32" | "u48"]: { readonly kind: Kind; readonly value: number } }[
      | "u8"
      | "u16"
      | "u32"
      | "u48"]
  | { readonly kind: "u64"; readonly value: bigint };

const below = (bits: number): fc.Arbitrary<number> => fc.maxSafeNat().map((value) => value % 2 ** bits);
const anyItem: fc.Arbitrary<Item> = fc.oneof(
  below(8).map((value) => ({ kind: "u8" as const, value })),
  below(16).map((value) => ({ kind: "u16" as const, value })),
  below(32).map((value) => ({ kind: "u32" as const, value })),
  below(48).map((value) => ({ kind: "u48" as const, value })),
  fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }).map((value) => ({ kind: "u64" as const, value })),
);

function write(writer: Writer, item: Item): void {
  if (item.kind === "u64") writer.u64(item.value);
  else writer[item.kind](item.value);
}

/** The same numbers, written with a `DataView`. */
function view(items: readonly Item[]): Uint8Array {
  const sizes = { u8: 1, u16: 2, u32: 4, u48: 6, u64: 8 };
  const bytes = new Uint8Array(items.reduce((sum, { kind }) => sum + sizes[kind], 0));
  const to = new DataView(bytes.buffer);
  let at = 0;
  for (const item of items) {
    if (item.kind === "u8") to.setUint8(at, item.value);
    if (item.kind === "u16") to.setUint16(at, item.value);
    if (item.kind === "u32") to.setUint32(at, item.value);
    if (item.kind === "u64") to.setBigUint64(at, item.value);
    if (item.kind === "u48") {
      to.setUint16(at, Math.floor(item.value / 2 ** 32));
      to.setUint32(at + 2, item.value % 2 ** 32);
    }
    at += sizes[item.kind];
  }
  return bytes;
}

describe("numbers of a fixed size", () => {
  test("are written as a DataView writes them, and can be read from the middle of a buffer", async () => {
    await fc.assert(
      fc.property(fc.array(anyItem), fc.nat({ max: 9 }), (items, before) => {
        const writer = new Writer(text, 1);
        for (const item of items) write(writer, item);
        expect(writer.take()).toEqual(view(items));
        const inside = new Uint8Array(before + writer.length + 3).fill(0xee);
        inside.set(writer.view(), before);
        const reader = new Reader(text, inside.subarray(before), 0, writer.length);
        for (const { kind, value } of items) expect(reader[kind]()).toBe(value);
        reader.finish();
        expect(() => reader.u8()).toThrow(MalformedError);
      }),
      { numRuns: count(300, 20_000) },
    );
  });

  test("can be overwritten later", async () => {
    await fc.assert(
      fc.property(below(32), (value) => {
        const writer = new Writer(text);
        writer.u32(0xdead_beef);
        writer.u8(7);
        writer.patchU32(0, value);
        const reader = new Reader(text, writer.take());
        expect([reader.u32(), reader.u8()]).toEqual([value, 7]);
      }),
    );
  });
});

describe("numbers and texts of any length", () => {
  test("are read back, and no further than the end", async () => {
    const anyText = fc.oneof(fc.string({ unit: "grapheme", maxLength: 200, size: "max" }), fc.string());
    await fc.assert(
      fc.property(fc.maxSafeNat(), fc.nat(53), anyText, (large, bits, value) => {
        const number = large % 2 ** bits;
        const writer = new Writer(text, 1);
        writer.string(value);
        writer.uvarint(number);
        const reader = new Reader(text, writer.view());
        expect([reader.string(), reader.uvarint(), reader.remaining]).toEqual([value, number, 0]);
        const cut = new Reader(text, writer.view(), writer.length - uvarintBytes(number), writer.length - 1);
        expect(() => cut.uvarint()).toThrow(MalformedError);
      }),
      { numRuns: count(300, 20_000) },
    );
  });

  test.each([42, 63, 64, 127, 128, 8_191, 8_192])(
    "have the length of their bytes before them: %i letters é",
    (letters) => {
      const string = new Writer(text, 1);
      const blob = new Writer(text, 1);
      string.string("é".repeat(letters));
      blob.blob(new TextEncoder().encode("é".repeat(letters)));
      expect(string.take()).toEqual(blob.take());
    },
  );
});

test("the fields after a large value do not double a writer's buffer", () => {
  const writer = new Writer(text);
  writer.blob(new Uint8Array(1_000_000));
  writer.u64(1n);
  writer.string("a name");
  expect(writer.capacity).toBeLessThan(1_001_000);
});
