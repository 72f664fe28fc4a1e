/** How codecs write, check and refuse values, and how they report what a schema finds wrong. */
import { runInNewContext } from "node:vm";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { bytes, json, msgpack, resolvers, text, ValidationError, type Codec, type StoredForm } from "@kvorum/client";
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { z } from "zod";
import { encoded } from "../../src/calls/values.js";
import { fake, rejection } from "./support.js";

describe("a codec", () => {
  const user = z.object({ name: z.string().min(1), age: z.int().default(0) });

  test("with a schema checks values before they are written, and adds defaults", async () => {
    const users = (await fake()).bucket("users", { codec: json(user), resolve: resolvers.lww() });
    const error = await rejection(users.put("u", { name: "", age: 1 }));
    expect(error).toBeInstanceOf(ValidationError);
    expect(error).toMatchObject({ code: "bad-value", effect: "none", message: expect.stringContaining("name") });
    expect(await users.get("u")).toBeUndefined();
    await users.put("u", { name: "Ada" } as z.output<typeof user>);
    expect((await users.get("u"))?.value).toEqual({ name: "Ada", age: 0 });
  });

  test("with a schema checks values that are read, and a function can convert old ones first", async () => {
    const kv = await fake();
    await kv.bucket("users", { codec: json<unknown>() }).put("u", { fullName: "Ada" });
    const strict = kv.bucket("users", { codec: json(user), resolve: resolvers.lww() });
    expect(await rejection(strict.get("u"))).toMatchObject({
      code: "bad-value",
      message: expect.stringMatching(/users\/u.*name/),
    });
    const migrating = kv.bucket("users", {
      codec: json(user, { migrate: (old) => ({ name: (old as { fullName: string }).fullName }) }),
      resolve: resolvers.lww(),
    });
    expect((await migrating.get("u"))?.value).toEqual({ name: "Ada", age: 0 });
    await migrating.update("u", (known) => known ?? { name: "?", age: 0 });
    expect((await strict.get("u"))?.value).toEqual({ name: "Ada", age: 0 });
  });

  test("accepts a schema that checks asynchronously", async () => {
    const slow = user.refine(async ({ name }) => Promise.resolve(name !== "nobody"));
    const users = (await fake()).bucket("users", { codec: json(slow), resolve: resolvers.lww() });
    await users.put("u", { name: "Ada", age: 36 });
    expect((await users.get("u"))?.value).toEqual({ name: "Ada", age: 36 });
    expect(await rejection(users.put("u", { name: "nobody", age: 1 }))).toMatchObject({ code: "bad-value" });
  });

  test("accepts any Standard Schema, also if it is a function", async () => {
    const even = Object.assign(() => {}, {
      "~standard": {
        version: 1,
        vendor: "mine",
        validate: (value: unknown) =>
          typeof value === "number" && value % 2 === 0
            ? { value }
            : { issues: [{ message: "not even", path: ["deep", { key: "er" }] }] },
      },
    } as const satisfies StandardSchemaV1<number>);
    const numbers = (await fake()).bucket("numbers", { codec: json(even), resolve: resolvers.max() });
    await numbers.put("k", 2);
    expect((await numbers.get("k"))?.value).toBe(2);
    const message = "numbers/k: it was not written: deep.er: not even";
    expect(await rejection(numbers.put("k", 3))).toMatchObject({ code: "bad-value", message });
    expect(() => json({} as typeof even)).toThrow(/Standard Schema/);
  });

  test("with a schema lists the issues of a refused write by JSON Pointer, as the cluster does", async () => {
    const kv = await fake();
    const schema = z.object({ counts: z.record(z.string(), z.int().min(0, "negative")) });
    const carts = kv.documents("carts", { schema });
    const stock = kv.consistentBucket("stock", { schema });
    const value = { counts: { "a/b": -1 } };
    for (const write of [
      () => carts.put("k", value),
      () => carts.patch("k", value),
      () => carts.update("k", () => value),
      () => stock.put("k", value),
      () => stock.patch("k", value),
      () => kv.transaction((tx) => tx.put(stock, "k", value)),
    ]) {
      expect((await rejection(write())).issues).toEqual([{ path: "/counts/a~1b", message: "negative" }]);
    }
  });

  test("for bytes returns them unchanged, and copies what it gets", async () => {
    const blobs = (await fake()).bucket("blobs", { codec: bytes("image/png"), resolve: resolvers.lww() });
    const given = new Uint8Array([0, 255, 1]);
    const writing = blobs.put("k", given);
    given.fill(7);
    await writing;
    const [sibling] = (await blobs.getSiblings("k"))?.siblings ?? [];
    expect(sibling).toMatchObject({ value: new Uint8Array([0, 255, 1]), contentType: "image/png" });
  });

  test("for msgpack supports dates and bytes, with and without a schema", async () => {
    const schema = z.object({ at: z.date(), raw: z.instanceof(Uint8Array) });
    const events = (await fake()).bucket("events", { codec: msgpack(schema), resolve: resolvers.lww() });
    const event = { at: new Date(1_700_000_000_123), raw: new Uint8Array([1, 2, 3]) };
    await events.put("k", event);
    const read = (await events.get("k"))?.value;
    expect(read?.at).toEqual(event.at);
    expect([...(read?.raw ?? [])]).toEqual([1, 2, 3]);
  });

  test.each([
    ["json of undefined", json<unknown>(), undefined],
    ["json of a function", json<unknown>(), () => 1],
    ["json of a bigint", json<unknown>(), 1n],
    ["half a character", text(), "\ud800"],
    ["a number as text", text(), 5],
    ["text as bytes", bytes(), "x"],
    ["msgpack of undefined", msgpack<unknown>(), undefined],
  ])("refuses %s before anything is sent", async (_, codec, value) => {
    const kv = await fake();
    const bucket = kv.bucket("b", { codec: codec as ReturnType<typeof json<unknown>> });
    expect(await rejection(bucket.put("k", value))).toMatchObject({ code: "bad-value", effect: "none" });
    expect(await bucket.get("k")).toBeUndefined();
  });

  test("reports a value that another codec wrote, which can still be read as bytes", async () => {
    const kv = await fake();
    await kv.bucket("b", { codec: bytes() }).put("k", new Uint8Array([0xff]));
    for (const codec of [json<unknown>(), text()]) {
      const error = await rejection(kv.bucket("b", { codec: codec as ReturnType<typeof text> }).get("k"));
      expect(error).toMatchObject({ code: "bad-value", message: expect.stringContaining("application/octet-stream") });
    }
    expect((await kv.bucket("b", { codec: bytes() }).get("k"))?.siblings[0]?.value).toEqual(new Uint8Array([0xff]));
  });
});

describe("a codec of plain JavaScript", () => {
  const passing = {
    contentType: "x/y",
    encode: (value: unknown) => value,
    decode: (stored: Uint8Array) => [...stored],
  };

  /** Each way to write a value, with a read of its key. */
  async function writers(given: object) {
    const kv = await fake();
    const codec = given as Codec<unknown>;
    const available = kv.bucket("available", { codec, resolve: ([first]) => first?.value });
    const consistent = kv.consistentBucket("consistent", { codec });
    return [
      { write: (value: unknown) => available.put("put", value), read: () => available.get("put") },
      { write: (value: unknown) => available.update("update", () => value), read: () => available.get("update") },
      { write: (value: unknown) => consistent.put("put", value), read: () => consistent.get("put") },
      { write: (value: unknown) => consistent.update("update", () => value), read: () => consistent.get("update") },
      {
        write: (value: unknown) => kv.transaction((tx) => tx.put(consistent, "tx", value)),
        read: () => consistent.get("tx"),
      },
    ];
  }

  test.each([
    ["a string", "ada"],
    ["undefined", undefined],
    ["an ArrayBuffer", new ArrayBuffer(2)],
    ["a promise of an ArrayBuffer", Promise.resolve(new ArrayBuffer(2))],
    ["numbers that are no bytes", new Uint16Array([1000])],
    ["an array of text", ["a"]],
  ])("that gives %s writes nothing", async (_, wrong) => {
    const encode = (value: unknown): unknown => (value === "right" ? Uint8Array.of(7) : wrong);
    for (const { write, read } of await writers({ ...passing, encode })) {
      await write("right");
      expect(await rejection(write(["wrong"]))).toMatchObject({
        code: "bad-value",
        effect: "none",
        message: expect.stringContaining("must return a Uint8Array"),
      });
      expect((await read())?.value).toEqual([7]);
    }
  });

  test.each([
    ["an array", [1, 255]],
    ["an Int8Array", Int8Array.of(1, -1)],
    ["a Uint8Array of another realm", runInNewContext("Uint8Array.of(1, 255)") as unknown],
  ])("may give its bytes as %s", async (_, value) => {
    for (const { write, read } of await writers(passing)) {
      await write(value);
      expect((await read())?.value).toEqual([1, 255]);
    }
  });

  test.each<[string, (encode: (value: number) => Uint8Array) => object]>([
    ["at once", (encode) => ({ ...passing, encode })],
    ["in a promise", (encode) => ({ ...passing, encode: (value: number) => Promise.resolve(encode(value)) })],
    ["in a copy of bytes()", (encode) => ({ ...bytes(), decode: passing.decode, encode })],
  ])("may use the memory again that it has given %s", async (_, codecOf) => {
    const memory = Buffer.alloc(1);
    const encode = (value: number): Uint8Array => {
      setImmediate(() => memory.fill(0));
      return memory.fill(value);
    };
    for (const { write, read } of await writers(codecOf(encode))) {
      await write(7);
      expect((await read())?.value).toEqual([7]);
    }
  });

  test("may use the same memory for all values of a batch or a transaction", async () => {
    const kv = await fake();
    const memory = Buffer.alloc(1);
    const codec: Codec<number[]> = { ...passing, encode: ([value = 0]) => memory.fill(value) };
    const entries = [1, 2, 3].map((value) => ({ key: `k${value}`, value: [value] }));
    const many = kv.bucket("many", { codec, resolve: resolvers.lww() });
    const registers = kv.consistentBucket("registers", { codec });
    await many.putMany(entries);
    await kv.transaction((tx) => entries.forEach(({ key, value }) => tx.put(registers, key, value)));
    for (const bucket of [many, registers])
      for (const { key, value } of entries) expect((await bucket.get(key))?.value).toEqual(value);
  });

  test("has its bytes copied, unlike those of this client", () => {
    const from = vi.spyOn(Buffer, "from");
    onTestFinished(() => from.mockRestore());
    const isCopied = (codec: object, value: unknown): boolean => {
      from.mockClear();
      void encoded(codec as Codec<unknown>, value, undefined);
      return from.mock.calls.some(([given]) => given instanceof Uint8Array);
    };
    for (const codec of [json(), json(z.string()), msgpack(), text()]) expect(isCopied(codec, "a")).toBe(false);
    expect([bytes(), passing].map((codec) => isCopied(codec, Uint8Array.of(1)))).toEqual([false, true]);
  });

  test("may name no content type, and then writes plain bytes", async () => {
    const codec = { encode: passing.encode, decode: (_: Uint8Array, form: StoredForm) => form.contentType };
    for (const { write, read } of await writers(codec)) {
      await write(Uint8Array.of(1));
      expect((await read())?.value).toBe("application/octet-stream");
    }
  });

  test.each([
    ["too long", "x".repeat(256)],
    ["no text", 5],
  ])("gets no consistent bucket if its content type is %s", async (_, contentType) => {
    const kv = await fake();
    expect(() => kv.consistentBucket("b", { codec: bytes(contentType as string) })).toThrow(
      /the codec of the bucket b: .*content type/,
    );
  });
});

describe("a codec of a program's own making", () => {
  const plain = msgpack<object>();
  const wrapped = msgpack(z.object({ inner: z.looseObject({}) }));

  test.each<[string, object]>([
    ["has a method named check", { ...plain, check: () => true }],
    [
      "is a copy of one with a schema, for values of another shape",
      {
        ...wrapped,
        encode: (inner: never) => wrapped.encode({ inner }),
        decode: (stored: Uint8Array, form: StoredForm) => (wrapped.decode(stored, form) as { inner: object }).inner,
      },
    ],
  ])("merges fields if it %s", async (_, codec) => {
    const kv = await fake();
    const bucket = kv.bucket("b", { codec: codec as Codec<object>, resolve: resolvers.fields() });
    await kv.injectConflict(bucket, "k", [{ a: 1 }, { b: 2 }]);
    expect((await bucket.get("k"))?.value).toEqual({ a: 1, b: 2 });
  });

  test.each([
    ["hides", "refuse", (value: object) => value],
    ["shows", "newest", (value: object, sum: string) => ({ ...value, sum })],
  ] as const)("merges fields if it stores a checksum that it %s", async (_, otherwise, shown) => {
    const sumOf = (value: object) => Object.entries(value).map(String).sort().join();
    const codec: Codec<{ sum?: string }> = {
      contentType: "application/json",
      encode: ({ sum: _old, ...value }) => Buffer.from(JSON.stringify({ ...value, sum: sumOf(value) })),
      decode(stored) {
        const { sum, ...value } = JSON.parse(Buffer.from(stored).toString()) as { sum: string };
        if (sum !== sumOf(value)) throw new Error("the checksum is wrong");
        return shown(value, sum);
      },
    };
    const kv = await fake();
    const bucket = kv.bucket("b", { codec, resolve: resolvers.fields({ otherwise }) });
    await kv.injectConflict(bucket, "k", [{ a: 1 }, { b: 2 }] as object[]);
    expect((await bucket.get("k", { writeBack: true }))?.value).toMatchObject({ a: 1, b: 2 });
    expect((await bucket.getSiblings("k"))?.siblings).toMatchObject([{ value: { a: 1, b: 2 } }]);
  });

  test("may pass more arguments on to json(), as Array.map does", () => {
    const codec = json<number>();
    // oxlint-disable-next-line typescript/unbound-method -- as a program would
    expect([1, 2].map(codec.encode).map(String)).toEqual(["49", "50"]);
  });
});
