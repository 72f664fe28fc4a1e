/**
 * The client's primitives match their definitions: UTF-8 like the platform's codecs, XXH64 by its published vectors,
 * SHA-256.
 */
import { createHash, randomBytes } from "node:crypto";
import * as fc from "fast-check";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import xxhash from "xxhash-wasm";
import { createPrimitives } from "../../src/base/primitives.js";

const primitives = await createPrimitives();
const { text } = primitives;
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

describe("UTF-8", () => {
  const anyText = fc.oneof(
    fc.string({ unit: "binary", maxLength: 80 }),
    fc.string({ unit: "binary-ascii", maxLength: 80 }),
    fc.constantFrom("\ufeff", "\ud800", "a\udc00b", "😀", ""),
  );

  test("is encoded as by TextEncoder, at the given offset and nowhere else", async () => {
    await fc.assert(
      fc.property(anyText, fc.nat(20), (value, offset) => {
        const target = new Uint8Array(offset + value.length * 3 + 4).fill(0xee);
        const size = text.encodeInto(value, target, offset);
        const expected = encoder.encode(value);
        expect(target.subarray(offset, offset + size)).toEqual(expected);
        expect(target.subarray(0, offset).every((byte) => byte === 0xee)).toBe(true);
      }),
    );
  });

  test("is decoded as by TextDecoder, including a byte order mark", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 80 }), fc.nat(10), (bytes, start) => {
        const source = Uint8Array.of(...new Uint8Array(start), ...bytes, 0x41);
        expect(text.decode(source, start, start + bytes.length)).toBe(decoder.decode(bytes));
      }),
    );
    const mark = encoder.encode("\ufeffx");
    expect(text.decode(mark, 0, mark.length)).toBe("\ufeffx");
  });

  test("tells short texts apart that differ in one byte", () => {
    const names = ["carts", "parts", "cares", "carts", "cärt", "carts"];
    expect(names.map((name) => text.decode(encoder.encode(name), 0, 5))).toEqual(names);
  });
});

describe("the hashes", () => {
  test("hash64 is XXH64, by its published vectors", () => {
    expect(primitives.hash64(new Uint8Array(0))).toBe(0xef46db3751d8e999n);
    expect(primitives.hash64(encoder.encode("abc"))).toBe(0x44bc2cf5ad770999n);
    expect(primitives.hash64(encoder.encode("abc"), 1n)).not.toBe(primitives.hash64(encoder.encode("abc")));
  });

  test("a long input has the hash that it has in one piece, and does not grow the WebAssembly's memory", async () => {
    const whole = await xxhash();
    const inputs = [61_440, 61_441, 65_537, 122_880, 1_000_003].map((length) => randomBytes(length));
    const expected = inputs.map((bytes) => [whole.h64Raw(bytes), whole.h64Raw(bytes, 2n ** 64n - 1n)]);
    const grow = vi.spyOn(WebAssembly.Memory.prototype, "grow");
    onTestFinished(() => grow.mockRestore());
    const hashes = inputs.map((bytes) => [primitives.hash64(bytes), primitives.hash64(bytes, 2n ** 64n - 1n)]);
    expect(hashes).toEqual(expected);
    expect(grow).not.toHaveBeenCalled();
  });

  test("the keyed hash is the first 16 bytes of SHA-256 over key, bytes and key, in a new array", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), fc.uint8Array({ maxLength: 500 }), (key, bytes) => {
        const expected = createHash("sha256").update(key).update(bytes).update(key).digest().subarray(0, 16);
        const hash = primitives.keyedHash(key, bytes);
        expect(Buffer.from(hash).equals(expected)).toBe(true);
        expect(hash.buffer.byteLength).toBe(16);
      }),
    );
  });
});
