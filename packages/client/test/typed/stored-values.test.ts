/** I2860 to I2863: every kind of write through a schema stores what a read shows, or is refused with the field's path. */
// oxlint-disable typescript/no-explicit-any -- each case has a shape of its own
import { randomUUID } from "node:crypto";
import { afterAll, describe, expect, test } from "vitest";
import { json, resolvers } from "@kvorum/client";
import { openFake } from "@kvorum/client/testing";
import * as v from "valibot";
import { z } from "zod";
import { rejection } from "./support.js";

const kv = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());

const resolve = resolvers.threeWay();
const kinds = {
  documents: (schema?: any): any => kv.documents("documents", { schema }),
  bucket: (schema?: any): any => kv.bucket("bucket", { codec: json(schema), resolve }),
  consistent: (schema?: any): any => kv.consistentBucket("consistent", { codec: json(schema) }),
};
type Kind = keyof typeof kinds;
for (const name of ["documents", "bucket"]) await kv.configure(name, { merge: { "/tags": "set", "/n": "sum" } });

let count = 0;
async function holding(kind: Kind, schema: unknown, value?: unknown) {
  const key = `k${count++}`;
  if (value !== undefined) await kinds[kind]().put(key, value);
  const model = kinds[kind](schema);
  return {
    model,
    key,
    stored: async () => (await kinds[kind]().get(key))?.value,
    shown: async () => (await model.get(key))?.value,
  };
}
const refusedAt = (path: string, text: string) => ({
  code: "bad-value",
  effect: "none",
  issues: [{ path, message: expect.stringContaining(text) }],
});

const tidy = z.string().trim().toLowerCase();
const cents = z.number().transform((n) => n * 100);
const user = z.object({
  email: tidy.optional(),
  tags: z.array(tidy).optional(),
  home: z.object({ city: tidy, zip: z.string().default("?") }).optional(),
  todos: z.array(z.object({ id: z.string(), text: tidy })).optional(),
  price: cents.optional(),
});
const renamed = z
  .object({ full_name: z.string().optional(), email: tidy })
  .transform(({ full_name: name, email }) => ({ name, email }));

describe.each<[Kind, string]>([
  ["documents", "alone"],
  ["documents", "with an idempotency key"],
  ["consistent", "alone"],
  ["consistent", "with an idempotency key"],
  ["bucket", "alone"],
])("a patch in %s, %s,", (kind, how) => {
  const optionsOf = (key: string) => (how === "alone" ? {} : { idempotencyKey: key });
  const tagged = (element: z.ZodType, least = 0) => z.object({ tags: z.array(element).min(least) });
  const sorted = z.object({ tags: z.array(tidy).transform((all) => [...new Set(all)].sort()) });

  // oxfmt-ignore
  test.each<[string, unknown, object | undefined, object, object]>([
    ["tidies a field, and no other", user, { tags: ["A"], by: 1 }, { email: " Ada@X " }, { tags: ["A"], by: 1, email: "ada@x" }],
    ["tidies a new document", user, undefined, { set: { "/email": " Ada@X " } }, { email: "ada@x" }],
    ["tidies a field of an element", user, { todos: [{ id: "a", text: "x" }] }, { set: { "/todos/id=a/text": "Y" } }, { todos: [{ id: "a", text: "y" }] }],
    ["keeps the input of a transform", user, {}, { email: "A", price: 2 }, { email: "a", price: 2 }],
    ["sets the stored name of a renamed field", renamed, { email: "a" }, { full_name: "Ada", email: "B" }, { full_name: "Ada", email: "b" }],
    ["keeps the unknown fields of an object that it replaces", user, { home: { city: "a", by: 1 } }, { set: { "/home": { city: "B", by: 2, isAdmin: true } } }, { home: { city: "b", zip: "?", by: 1 } }],
    ["keeps those of elements", user, { todos: [{ id: "a", text: "x", by: 1 }] }, { todos: [{ id: "b", text: "y" }, { id: "a", text: "z" }] }, { todos: [{ id: "b", text: "y" }, { id: "a", text: "z", by: 1 }] }],
    ["removes an unknown field", user, { by: 1 }, { by: null }, {}],
    ["adds a tidied element once", user, { tags: ["vip"] }, { add: { "/tags": ["VIP", "New"] } }, { tags: ["vip", "new"] }],
    ["adds to a list that the schema sorts", sorted, { tags: ["b"] }, { add: { "/tags": ["A", "B"] } }, { tags: ["b", "a"] }],
    ["does not add what is stored in another spelling", user, { tags: ["VIP"] }, { add: { "/tags": ["vip"] } }, { tags: ["VIP"] }],
    ["removes an element by any spelling", user, { tags: ["vip", "OLD", "X"] }, { remove: { "/tags": ["VIP", "old"] } }, { tags: ["X"] }],
    ["removes one from a list with a least length", tagged(tidy, 2), { tags: ["a", "b", "c"] }, { remove: { "/tags": ["B"] } }, { tags: ["a", "c"] }],
    ["removes an element that has unknown fields", tagged(z.object({ a: z.number() })), { tags: [{ a: 1, by: 1 }] }, { remove: { "/tags": [{ a: 1 }] } }, { tags: [] }],
    ["does not remove a fallback", tagged(z.enum(["red"]).catch("red")), { tags: ["red"] }, { remove: { "/tags": ["blue"] } }, { tags: ["red"] }],
    ["counts in a list that it sets", user, {}, { set: { "/tags": ["a"], "/email": "B" }, add: { "/tags": ["C"] } }, { tags: ["a", "c"], email: "b" }],
  ])("%s", async (_, schema, value, patch, expected) => {
    const { model, key, stored, shown } = await holding(kind, schema, value);
    const result = await model.patch(key, patch, optionsOf(key));
    expect(await stored()).toEqual(expected);
    expect(result.value).toEqual(await shown());
  });

  test.each<[object, string]>([
    [{ email: "b", isAdmin: true }, "/isAdmin"],
    [{ home: { city: "b", isAdmin: true } }, "/home/isAdmin"],
    [{ isAdmin: {} }, "/isAdmin"],
    [{ by: { a: null } }, "/by"],
    [{ set: { "/by": 2 } }, "/by"],
    [{ increment: { "/n": 1 } }, "/n"],
  ])("never sets an unknown field: %j", async (patch, path) => {
    const { model, key, stored } = await holding(kind, user, { by: 1 });
    for (const mergePatch of "set" in patch || "increment" in patch ? [false] : [false, true])
      expect(await rejection(model.patch(key, patch, { ...optionsOf(key), mergePatch }))).toMatchObject(
        refusedAt(path, "no such field"),
      );
    expect(await stored()).toEqual({ by: 1 });
  });

  test("stores a null that the schema makes, or says how to", async () => {
    const schema = z.object({ note: z.union([z.null(), z.string().transform((text) => text || null)]) });
    const { model, key, stored } = await holding(kind, schema, { note: "a" });
    const error = await rejection(model.patch(key, { note: "" }, optionsOf(key)));
    if (how !== "alone" || kind === "bucket") {
      expect(error).toMatchObject(refusedAt("/note", "assign it with set"));
      await model.patch(key, { set: { "/note": "" } }, optionsOf(key));
    }
    expect(await stored()).toEqual({ note: null });
  });
});

test("a put tidies each field that it can, and stores no unknown one, beside transforms", async () => {
  const sized = z.object({ email: tidy, size: z.string().transform((text) => text.length) });
  for (const [schema, value] of [
    [sized, { size: "abc" }],
    [z.union([z.null(), sized, z.object({ other: z.number() })]), { size: "abc" }],
    [renamed, { full_name: "Ada" }],
  ] as const) {
    const { model, key, stored } = await holding("consistent", schema);
    await model.put(key, { ...value, email: " A ", isAdmin: true });
    expect(await stored()).toEqual({ ...value, email: "a" });
  }
});

test("an edit that must replace a whole object keeps its unknown fields", async () => {
  const schema = z.object({ at: z.object({ x: z.number(), y: z.number() }).catch({ x: 0, y: 0 }) });
  const { model, key, stored } = await holding("consistent", schema, { at: { x: "?", y: 0, by: 1 } });
  await model.update(key, () => ({ at: { x: 0, y: 1 } }));
  expect(await stored()).toEqual({ at: { x: 0, y: 1, by: 1 } });
});

test("a decision stores a new value as the schema shows it", async () => {
  const { model, key, stored } = await holding("documents", user, { email: "a" });
  await kv.injectConflict(kinds.documents(), key, [{ email: "b" }, { email: "c" }]);
  await model.decide(key, { "/email": " D " });
  expect(await stored()).toEqual({ email: "d" });
});

/** Each kind of write, as a function that sets `fields` in the stored value. */
const writes: Record<string, (model: any, key: string, fields: object) => Promise<unknown>> = {
  put: (model, key, fields) => model.put(key, fields),
  update: (model, key, fields) => model.update(key, (old: object) => ({ ...old, ...fields })),
  patch: (model, key, fields) => model.patch(key, fields),
  "patch in two steps": (model, key, fields) => model.patch(key, fields, { idempotencyKey: randomUUID() }),
};

class Decimal {
  readonly #text: string;
  constructor(text: string) {
    this.#text = text;
  }
  toJSON(): string {
    return this.#text;
  }
}
class Opaque {
  readonly #text: string;
  constructor(text: string) {
    this.#text = text;
  }
  reveal(): string {
    return this.#text;
  }
}
class Secret extends Opaque {
  toJSON(): string {
    return "***";
  }
}

describe.each(Object.entries(writes))("a %s", (name, write) => {
  const at = new Date(1_700_000_000_123);
  const toDate = z.codec(z.iso.datetime(), z.date(), {
    decode: (text) => new Date(text),
    encode: (date) => date.toJSON(),
  });

  // oxfmt-ignore
  test.each<[string, unknown, unknown, unknown]>([
    ["a Date", z.object({ x: z.date().optional() }), at, at.toJSON()],
    ["dates in Valibot", v.object({ x: v.optional(v.array(v.nullable(v.date()))) }), [at, null], [at.toJSON(), null]],
    ["a Date in a union", z.object({ x: z.union([z.object({ at: z.date() }), z.object({ n: z.number() })]).optional() }), { at }, { at: at.toJSON() }],
    ["a bigint in a union", z.object({ x: z.union([z.object({ n: z.bigint(), m: z.number() }), z.object({ s: z.string() })]).optional() }), { n: 5n, m: 5 }, { n: 5, m: 5 }],
    ["a bigint in a union of Valibot", v.object({ x: v.optional(v.union([v.object({ n: v.bigint(), m: v.number() }), v.object({ s: v.string() })])) }), { n: 5n, m: 5 }, { n: 5, m: 5 }],
    ["a Date of a codec", z.object({ x: toDate.optional() }), at, at.toJSON()],
    ["a small bigint", z.object({ x: z.bigint().optional() }), 5n, 5],
    ["a bigint that prints like a number", z.object({ x: z.bigint().optional() }), 9007199254740993000n, 9007199254740993000],
    ["a decimal", z.object({ x: z.string().transform((text) => new Decimal(text)).optional() }), new Decimal("1.10"), "1.10"],
  ])("writes %s", async (_, schema, x, expected) => {
    const { model, key, stored, shown } = await holding("consistent", schema, {});
    await write(model, key, { x });
    expect([await stored(), await shown()]).toEqual([{ x: expected }, { x }]);
  });

  test.each<[string, z.ZodType, unknown]>([
    ["Date", z.any(), at],
    ["Date", z.union([z.string(), z.date()]), at],
    ["bigint", z.unknown(), 5n],
    ["Decimal", z.instanceof(Decimal), new Decimal("1.10")],
  ])("refuses a %s that would not read back", async (type, field, x) => {
    const { model, key, stored } = await holding("consistent", z.object({ x: field.optional() }), {});
    expect(await rejection(write(model, key, { x }))).toMatchObject(refusedAt("/x", `the ${type} is stored as JSON`));
    expect(await stored()).toEqual({});
  });

  test("refuses a default that would be another at each read", async () => {
    const since = z.codec(z.number(), z.date(), { decode: (ms) => new Date(ms), encode: Number });
    const schema = z.object({ x: z.number(), since: since.default(() => new Date()) });
    const { model, key } = await holding("consistent", schema, { x: 1 });
    expect(await rejection(write(model, key, { x: 2 }))).toMatchObject(refusedAt("/since", "differs at each read"));
    await model.patch(key, { since: 5 });
    await write(model, key, { x: 2, ...(name === "put" && { since: 5 }) });
  });

  test.each([Secret, Opaque])("stores a secret, and never its mask: %O", async (Class) => {
    const schema = z.object({ n: z.number().optional(), token: z.string().transform((text) => new Class(text)) });
    const { model, key, stored } = await holding("consistent", schema, { token: "leaked" });
    expect(await rejection(write(model, key, { token: new Class("new") }))).toMatchObject({ code: "bad-value" });
    await model.update(key, (old: object) => ({ ...old, n: 1 }));
    expect(await stored()).toEqual({ token: "leaked", n: 1 });
    await write(model, key, { token: "new" });
    expect((await stored()).token).toBe("new");
  });
});

test("a time that another language has stored is read as a Date, and stays as it is", async () => {
  const value = { at: "2020-01-02T03:04:05.678901+00:00", n: 1 };
  const schema = z.object({ at: z.date(), n: z.number().max(2) });
  const { model, key, stored } = await holding("documents", schema, value);
  const { value: shown } = await model.update(key, (old: object) => ({ ...old, n: 2 }));
  expect([shown.at, await stored()]).toEqual([new Date("2020-01-02T03:04:05.678Z"), { ...value, n: 2 }]);
  for (const write of [writes["update"]!, writes["patch"]!])
    expect(await rejection(write(model, key, { n: 3 }))).toMatchObject(refusedAt("/n", "<=2"));
});

test("migrate does not conceal an invalid patch", async () => {
  const schema = z.object({ age: z.number() });
  const model: any = kv.documents("documents", { schema, migrate: () => ({ age: 0 }) });
  await model.put("migrating", { age: 5 });
  expect(await rejection(model.patch("migrating", { age: "old" }))).toMatchObject(refusedAt("/age", "number"));
});

test("a strict schema may compute a time", async () => {
  const schema = z.strictObject({ n: z.number() }).transform((old) => ({ ...old, readAt: Date.now() }));
  const { model, key, stored } = await holding("consistent", schema);
  await model.put(key, { n: 1 });
  await model.patch(key, { n: 2 });
  expect(await stored()).toEqual({ n: 2 });
});
