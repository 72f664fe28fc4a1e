/** Records of tokens: their encoding, and the laws of merging them (I157). */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { rights } from "../../src/access/rights.js";
import { encodeToken, mergeTokens, readToken, tokenProblem, type TokenRecord } from "../../src/access/token-record.js";
import { hashOfToken, isSameSecret, tokenIdOf, tokenText } from "../../src/access/token.js";
import { Reader } from "../../src/base/bytes.js";
import { testPrimitives } from "../primitives.js";

const id = "0123456789ab";
const time = fc.constantFrom(0, 1, 2, 1_700_000_000_000);
const withoutGrants: fc.Arbitrary<TokenRecord> = fc.record({
  id: fc.constant(id),
  kind: fc.constantFrom("access" as const, "join" as const),
  name: fc.constantFrom("a", "b"),
  hash: fc.uint8Array({ minLength: 16, maxLength: 16 }),
  rights: fc.subarray([...rights]),
  buckets: fc.subarray(["x", "y", "z*"]),
  createdAtMs: time,
  expiresAtMs: time,
  revokedAtMs: time,
  usedBy: fc.constantFrom(0, 1, 2),
});
const record = withoutGrants.chain((token) =>
  fc.constantFrom<TokenRecord>(token, { ...token, kind: "access", grants: true }),
);

it("a record comes back from its bytes", async () => {
  await fc.assert(
    fc.property(record, (token) => {
      const reader = new Reader(testPrimitives.text, encodeToken(testPrimitives, token), 1);
      expect(readToken(reader, id)).toEqual(token);
    }),
  );
});

it("merging is commutative, associative and idempotent, and never takes a revocation back", async () => {
  await fc.assert(
    fc.property(record, record, record, (a, b, c) => {
      expect(mergeTokens(a, b)).toEqual(mergeTokens(b, a));
      expect(mergeTokens(mergeTokens(a, b), c)).toEqual(mergeTokens(a, mergeTokens(b, c)));
      expect(mergeTokens(a, a)).toEqual(a);
      expect(mergeTokens(a, b).revokedAtMs > 0).toBe(a.revokedAtMs > 0 || b.revokedAtMs > 0);
    }),
  );
});

it("a record with invalid names is refused", () => {
  const valid: TokenRecord = {
    id,
    kind: "access",
    name: "shop",
    hash: new Uint8Array(16),
    rights: ["read"],
    buckets: ["carts"],
    createdAtMs: 1,
    expiresAtMs: 0,
    revokedAtMs: 0,
    usedBy: 0,
  };
  expect(tokenProblem(valid)).toBeUndefined();
  expect(tokenProblem({ ...valid, kind: "join", name: "*" })).toBeUndefined();
  for (const wrong of [{ id: "x" }, { name: "*" }, { name: "a/b" }, { buckets: ["a/b"] }, { buckets: ["\u0000"] }])
    expect(tokenProblem({ ...valid, ...wrong })).toBeDefined();
});

it("I540: only a record with a prefix or a grant key has a version that earlier releases pass on unread", async () => {
  await fc.assert(
    fc.property(record, (token) => {
      expect(encodeToken(testPrimitives, token)[0]).toBe(
        token.grants === true ? 3 : token.buckets.includes("z*") ? 2 : 1,
      );
    }),
  );
});

it("a token has an id and a secret of 160 bits, and only its whole text has its hash", () => {
  const text = tokenText(Uint8Array.from({ length: 26 }, (_, at) => at));
  expect([text, tokenIdOf(text)]).toEqual([`kvorum_000102030405${text.slice(19)}`, "000102030405"]);
  for (const other of ["", "kvorum_", text.slice(0, -1), `${text}0`, text.toUpperCase()])
    expect(tokenIdOf(other)).toBeUndefined();
  const hash = hashOfToken(testPrimitives, text);
  expect(isSameSecret(hash, hashOfToken(testPrimitives, text))).toBe(true);
  expect(isSameSecret(hash, hashOfToken(testPrimitives, `${text.slice(0, -1)}0`))).toBe(false);
});
