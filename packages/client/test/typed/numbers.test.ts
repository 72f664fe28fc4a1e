/** I1738: a large integer is read exactly. I242: a number that a read has rounded is never written back. I243: an expiry in seconds is refused. */
import { describe, expect, test } from "vitest";
import { bytes, json, msgpack, resolvers, text, type Codec } from "@kvorum/client";
import { z } from "zod";
import { fake } from "./support.js";

type Fields = Record<string, unknown>;

async function holding<T = Fields>(versions: readonly string[], codec: Codec<T> = json<T>()) {
  const kv = await fake();
  const raw = kv.bucket("b", { codec: text() });
  for (const version of versions) await raw.put("k", version, { context: null });
  const stored = async (key = "k") => (await raw.getSiblings(key))?.siblings.map(({ value }) => value).toSorted();
  return { bucket: kv.bucket("b", { codec, resolve: resolvers.fields() as never }), stored };
}
const paid = <T>(order: T) => ({ ...order, status: "paid" });

describe("json()", () => {
  test.each(["1.000000000000000001", "1e400", "1e-400"])(
    "reads %s, and names it instead of writing it back",
    async (number) => {
      const { bucket, stored } = await holding([`{"n":${number}}`]);
      const { value, context } = (await bucket.get("k"))!;
      expect(value).toEqual({ n: Number(number) });
      await expect(bucket.update("k", paid)).rejects.toThrow(`the stored number ${number} was rounded`);
      await expect(bucket.put("k", paid(value), { context })).rejects.toThrow(number);
      await bucket.touch("k", 60);
      expect(await stored()).toEqual([`{"n":${number}}`]);
      await bucket.update("k", () => ({ n: "replaced" }));
      expect(await stored()).toEqual([`{"n":"replaced"}`]);
    },
  );

  test.each(["1234567890123456789", "-9007199254740993", "1152921504606846976"])(
    "I1738: keeps %s exact",
    async (id) => {
      const { bucket, stored } = await holding([`{"id":${id},"n":1}`]);
      const { value } = (await bucket.get("k"))!;
      expect(value).toEqual({ id: BigInt(id), n: 1 });
      await bucket.put("copy", [value] as never);
      await bucket.update("k", paid);
      expect([await stored(), await stored("copy")]).toEqual([
        [`{"id":${id},"n":1,"status":"paid"}`],
        [`[{"id":${id},"n":1}]`],
      ]);
      await expect(bucket.put("small", { id: 5n })).rejects.toThrow("bigint: true");
    },
  );

  test("I1738: a schema gets the exact integer, and one that wants a number is told the remedy", async () => {
    const kv = await fake();
    await kv.documents("b", { bigint: true }).put("k", { id: 1234567890123456789n, n: 1 });
    const read = async (id: z.ZodType) => (await kv.documents("b", { schema: z.object({ id }) }).get("k"))?.value.id;
    expect([await read(z.bigint()), await read(z.coerce.string())]).toEqual([
      1234567890123456789n,
      "1234567890123456789",
    ]);
    await expect(read(z.number())).rejects.toThrow(/id is an integer that a number would round.*z\.bigint\(\)/);
    const patched = await kv.documents("b").patch("k", { n: 2 });
    expect(patched.value).toEqual({ id: 1234567890123456789n, n: 2 });
  });

  test.each(["12345678901234.567891", "0.33333333333333333333", "0.12345678901234567"])(
    "keeps the digits of %s in an update",
    async (number) => {
      const { bucket, stored } = await holding([`{"n":${number},"s":"${Number(number)}"}`]);
      await bucket.update("k", paid);
      expect(await stored()).toEqual([`{"n":${number},"s":"${Number(number)}","status":"paid"}`]);
    },
  );

  test("writes ordinary numbers back, also doubles as other languages print them", async () => {
    const numbers = `[0.1,1e21,1.0,1.50,-0,1E+2,0.10000000000000001,4.9e-324,1.7976931348623157e308,0.30000000000000004,0.1000000000000000055511,9007199254740992,1000000000000000000]`;
    const { bucket, stored } = await holding([`{"n":${numbers},"id":" 1234567890123456789"}`]);
    await bucket.put("copy", (await bucket.update("k", paid)).value);
    for (const key of ["k", "copy"]) {
      expect(JSON.stringify(JSON.parse((await stored(key))![0]!).n)).toBe(JSON.stringify(JSON.parse(numbers)));
    }
  });

  test("keeps two ids apart in a merge", async () => {
    const versions = ["[4234567890123456788]", "[4234567890123456789]"];
    const { bucket, stored } = await holding<number[]>(versions);
    const merge = { resolve: resolvers.union<number>(), writeBack: true };
    await bucket.get("k", merge);
    expect(await stored()).toEqual(["[4234567890123456788,4234567890123456789]"]);
  });
});

describe("json({ bigint: true })", () => {
  test("keeps long integers through fields(), union() and update", async () => {
    const versions = [`{"ids":[5234567890123456788],"n":1}`, `{"ids":[5234567890123456789],"x":-9007199254740993}`];
    const { bucket, stored } = await holding(versions, json<Fields>({ bigint: true }));
    const ids = (a: unknown, b: unknown) => resolvers.union()([{ value: a }, { value: b }] as never);
    const { value } = await bucket.update("k", paid, { resolve: resolvers.fields<Fields>({ rules: { ids } }) });
    expect(value).toMatchObject({ n: 1, x: -9007199254740993n });
    expect(await stored()).toEqual([
      `{"ids":[5234567890123456788,5234567890123456789],"n":1,"x":-9007199254740993,"status":"paid"}`,
    ]);
  });

  test("gives a schema bigints where it wants them, also small ones", async () => {
    const schema = z.object({ ids: z.array(z.bigint()), count: z.number() });
    const { bucket } = await holding([], json(schema, { bigint: true }));
    const value = { ids: [5n, 2n ** 70n], count: 5 };
    await bucket.put("k", value);
    expect((await bucket.get("k"))?.value).toEqual(value);
  });
});

test("I1738: msgpack() keeps a large integer exact", async () => {
  const kv = await fake();
  const resolve = resolvers.fields<Fields>();
  const exact = kv.bucket("b", { codec: msgpack<Fields>({ bigint: true }), resolve });
  const value = { id: 6234567890123456789n, at: 1_700_000_000_000, date: new Date(5), raw: new Uint8Array([0xcf]) };
  await exact.put("k", value);
  const plain = kv.bucket("b", { codec: msgpack<Fields>(), resolve });
  expect((await plain.get("k"))?.value).toEqual(value);
  await plain.update("k", paid);
  expect((await exact.get("k"))?.value).toEqual(paid(value));
  await expect(exact.put("k", { id: 2n ** 64n })).rejects.toThrow("64 bits");
});

test("an expiry in seconds is refused, and the value stays", async () => {
  const bucket = (await fake()).bucket("b", { codec: bytes() });
  await bucket.put("k", new Uint8Array(1));
  for (const expires of [3600, 1_893_456_000, 1_893_456_000.5]) {
    await expect(bucket.put("k", new Uint8Array(2), { expires })).rejects.toThrow("looks like seconds");
  }
  expect((await bucket.getSiblings("k"))?.siblings).toMatchObject([{ value: { length: 1 } }]);
});
