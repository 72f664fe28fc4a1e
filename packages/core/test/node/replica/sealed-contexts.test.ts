/** A remembered context is only given for the key and the state that it was sealed for. */
import { expect, test } from "vitest";
import { SealedContexts } from "../../../src/node/replica/sealed-contexts.js";

const HIGH_BIT = 1n << 63n;

test("a context is not given for a hash or a digest that differs in either half", () => {
  const sealed = new SealedContexts();
  sealed.set(5n, 9n, Uint8Array.of(1));
  expect(sealed.get(5n, 9n)).toEqual(Uint8Array.of(1));
  for (const bit of [HIGH_BIT, 1n << 31n]) {
    expect(sealed.get(5n | bit, 9n)).toBeUndefined();
    expect(sealed.get(5n, 9n | bit)).toBeUndefined();
  }
});

test("contexts stay when the table grows", () => {
  const sealed = new SealedContexts();
  const hashes = Array.from({ length: 2_000 }, (_, i) => HIGH_BIT + BigInt(777 + i));
  for (const [i, hash] of hashes.entries()) sealed.set(hash, 9n, Uint8Array.of(i));
  expect(hashes.map((hash) => sealed.get(hash, 9n))).toEqual(hashes.map((_, i) => Uint8Array.of(i)));
});
