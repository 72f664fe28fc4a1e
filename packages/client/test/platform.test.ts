/** What pages get for `#platform` gives the same results as what Node.js gets (I1030). */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import * as node from "../src/base/platform/node.js";
import * as web from "../src/base/platform/web.js";

/** Not at the start of its buffer, as most bytes of a frame. */
const anyBytes = fc.uint8Array({ maxLength: 300, size: "max" }).map((bytes) => Uint8Array.of(7, ...bytes).subarray(1));

test("both have the same exports", () => {
  expect(Object.keys(web).toSorted()).toEqual(Object.keys(node).toSorted());
});

test("the hashes are the same, so that a page finds the keys and the idempotency keys of a server", async () => {
  const ofNode = await node.loadHash64();
  const ofWeb = await web.loadHash64();
  await fc.assert(
    fc.property(anyBytes, fc.option(fc.bigInt(0n, 2n ** 64n - 1n), { nil: undefined }), (bytes, seed) => {
      expect(ofWeb(bytes, seed)).toBe(ofNode(bytes, seed));
      expect(web.sha256(bytes)).toEqual(node.sha256(bytes));
      expect(web.hmacSha256(`é${seed}`, bytes.join())).toEqual(node.hmacSha256(`é${seed}`, bytes.join()));
      expect(web.sha256(bytes, 16)).toEqual(node.sha256(bytes, 16));
    }),
    { numRuns: 300 },
  );
});

test("bytes and texts are converted alike, also a context that was cut", async () => {
  await fc.assert(
    fc.property(anyBytes, fc.nat(400), fc.string({ unit: "binary" }), (bytes, length, text) => {
      expect([web.base64url(bytes), web.hex(bytes)]).toEqual([node.base64url(bytes), node.hex(bytes)]);
      const cut = node.base64url(bytes).slice(0, length);
      expect(web.fromBase64url(cut)).toEqual(node.fromBase64url(cut));
      expect(web.utf8(`${text}\ud800`)).toEqual(node.utf8(`${text}\ud800`));
    }),
  );
});

test("a page takes values for equal only if Node.js does, and a copy for equal to its original", async () => {
  const kinds = { withBigInt: true, withDate: true, withMap: true, withSet: true, withTypedArray: true, maxDepth: 2 };
  const alike = [0, -0, "0", 0n, [0], { 0: 0 }, [], {}, null, undefined, /a/, /b/, new URL("a:a"), new URL("a:b")];
  const holders = [0, 1].flatMap((n) => [
    new Date(n),
    new Set([n]),
    new Map([[0, n]]),
    Uint8Array.of(n),
    Int8Array.of(n),
  ]);
  const values = [...alike, ...holders];
  for (const a of values) for (const b of values) expect(web.isDeepStrictEqual([a], [b])).toBe(Object.is(a, b));
  await fc.assert(fc.property(fc.anything(kinds), (value) => web.isDeepStrictEqual(value, structuredClone(value))));
  const circle: unknown[] = [];
  circle.push(circle);
  expect(web.inFull(circle)).toBe("[[Circular 0]]");
});

test("a page's next turn comes after all promises that are ready", async () => {
  let steps = 0;
  const turn = new Promise((resolve) => web.nextTurn(() => resolve(steps)));
  for (; steps < 100; steps++) await Promise.resolve();
  expect(await turn).toBe(100);
});

test("a page's random names are UUIDs", () => {
  expect(web.randomUUID()).toMatch(/^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-8[\da-f]{3}-[\da-f]{12}$/);
});
