/** I1190, I1191, I1523: a write's result is what the next read shows, also with defaults that vary, and in what a patch creates. */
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
  bucket: (schema?: any): any => kv.bucket("bucket", { codec: schema ? json(schema) : json(), resolve }),
  consistent: (schema?: any): any => kv.consistentBucket("consistent", { codec: schema ? json(schema) : json() }),
};
type Kind = keyof typeof kinds;
const ALL = Object.keys(kinds) as Kind[];

const sums = ["/credits", "/visits", "/wallet/credits", "/members/*/credits"].map((path) => [path, "sum"]);
const merge = { ...Object.fromEntries(sums), "/roles": "set" };
const indexes = { archived: { paths: ["/archived"] } };
for (const kind of ["documents", "bucket"]) await kv.configure(kind, { merge, indexes });
await kv.configure("consistent", { consistency: "consistent", indexes });

let count = 0;
const named = (fields: object) => z.object({ name: z.string(), ...fields });
const code = z.string().default(() => randomUUID());
const credits = z.number().min(0).default(100);

describe.each(ALL)("a default that varies, in %s", (kind) => {
  const writes: Record<string, (users: any, key: string) => Promise<any>> = {
    update: (users, key) => users.update(key, (old: any) => ({ ...old, name: "Bob" })),
    patch: (users, key) => users.patch(key, { name: "Bob" }),
    backfill: (users, key) => users.patch(key, {}, { ifExists: true }),
    "patch with an idempotency key": (users, key) => users.patch(key, { name: "Bob" }, { idempotencyKey: key }),
    async put(users, key) {
      const { value, context, version } = await users.get(key);
      await users.put(key, { ...value, name: "Bob" }, version === undefined ? { context } : { ifVersion: version });
      return { value: { ...value, name: "Bob" } };
    },
  };

  test.each(Object.keys(writes))("is stored by a %s, as the program has seen it", async (write) => {
    let coin = 0;
    const users = kinds[kind](
      named({
        code,
        at: z.number().default(() => Date.now()),
        day: z.string().default(() => new Date().toISOString().slice(0, 10)),
        since: z.coerce.date().default(() => new Date()),
        created: z.date().default(() => new Date()),
        seldom: z.boolean().default(() => ++coin % 8 === 0),
        theme: z.string().default("light"),
      }),
    );
    const key = `k${count++}`;
    await kinds[kind]().put(key, { name: "Ada" });
    const { value } = await writes[write]!(users, key);
    expect((await users.get(key)).value).toEqual(value);
    const { theme, ...varying } = JSON.parse(JSON.stringify(value));
    expect([theme, (await kinds[kind]().get(key)).value]).toEqual(["light", varying]);
  });

  test("keeps the value that an update's function has used", async () => {
    const users = kinds[kind](named({ code }));
    const key = `k${count++}`;
    await kinds[kind]().put(key, { name: "Ada" });
    const { value } = await users.update(key, (old: any) => ({ ...old, name: `invited with ${old.code}` }));
    expect(value.name).toBe(`invited with ${(await users.get(key)).value.code}`);
  });

  test("is not stored if the schema computes it", async () => {
    const users = kinds[kind](named({}).transform((old) => ({ ...old, read: randomUUID() })));
    const key = `k${count++}`;
    await kinds[kind]().put(key, { name: "Ada" });
    await users.patch(key, { name: "Bob" });
    expect((await kinds[kind]().get(key)).value).toEqual({ name: "Bob" });
  });
});

test("three forms of one version keep the code that was stored first", async () => {
  const users = kinds.documents(named({ code, credits }));
  const key = `k${count++}`;
  await kinds.documents().put(key, { name: "Ada" });
  const forms = [await users.get(key), await users.get(key), await users.get(key)];
  for (const { value, context } of forms) {
    await users.put(key, { ...value, credits: value.credits - 1 }, { context });
    await new Promise((done) => setTimeout(done, 2));
  }
  expect(await users.get(key)).toMatchObject({ value: { credits: 97, code: forms[0].value.code }, questions: [] });
});

test("a value that a user enters replaces a default that another has stored", async () => {
  const users = kinds.documents(named({ code }));
  const key = `k${count++}`;
  await kinds.documents().put(key, { name: "Ada" });
  const { value, context } = await users.get(key);
  await users.patch(key, {});
  await users.put(key, { ...value, code: "mine" }, { context });
  expect(await users.get(key)).toMatchObject({ value: { code: "mine" }, questions: [] });
});

test("documents that start from one initial value draw their own defaults", async () => {
  const users: any = kv.documents("documents", { schema: named({ code }), initial: { name: "" } });
  const keys = [0, 1, 2].map(() => `k${count++}`);
  const written = [
    await users.update(keys[0], (old: any) => old),
    await users.patch(keys[1], { name: "Ada" }),
    await users.patch(keys[2], { name: "Bob" }, { idempotencyKey: keys[2] }),
  ];
  expect(new Set(written.map(({ value }) => value.code)).size).toBe(3);
  for (const [at, key] of keys.entries()) expect((await users.get(key)).value).toEqual(written[at].value);
});

describe.each(ALL)("a patch in %s", (kind) => {
  describe.each([
    ["alone", () => ({})],
    ["with an idempotency key", () => ({ idempotencyKey: `call ${count}` })],
  ])("%s", (_, optionsOf) => {
    const member = named({ credits, code });
    const team = named({ members: z.record(z.string(), member) });
    const roles = z.array(z.string()).default(["reader", "guest"]);
    const spend = { set: { "/name": "Ada" }, increment: { "/credits": -1 } };

    test.each<[string, unknown, object | undefined, object, object]>([
      ["creates a document with a required field", named({ credits, code }), undefined, spend, { credits: 99 }],
      [
        "creates one in Valibot",
        v.object({ name: v.string(), credits: v.optional(v.number(), 100) }),
        undefined,
        spend,
        { credits: 99 },
      ],
      [
        "creates one with a counter that has no default",
        named({ credits: z.number().default(100), visits: z.number() }),
        undefined,
        { ...spend, increment: { "/credits": -1, "/visits": 1 } },
        { credits: 99, visits: 1 },
      ],
      [
        "creates one with a default set",
        named({ roles }),
        undefined,
        { set: { "/name": "Ada" }, add: { "/roles": ["writer"] }, remove: { "/roles": ["guest"] } },
        { roles: ["reader", "writer"] },
      ],
      [
        "creates one with a default object",
        named({ wallet: z.object({ credits: z.number(), unit: z.string() }).default({ credits: 100, unit: "EUR" }) }),
        undefined,
        { set: { "/name": "Ada" }, increment: { "/wallet/credits": -1 } },
        { wallet: { credits: 99, unit: "EUR" } },
      ],
      [
        "creates a member field by field",
        team,
        { name: "Team", members: {} },
        { set: { "/members/bob/name": "Bob" }, increment: { "/members/bob/credits": -1 } },
        { members: { bob: { name: "Bob", credits: 99 } } },
      ],
      [
        "sets a whole member, and counts in it",
        team,
        { name: "Team", members: {} },
        { set: { "/members/bob": { name: "Bob" } }, increment: { "/members/bob/credits": -1 } },
        { members: { bob: { name: "Bob", credits: 99 } } },
      ],
      [
        "sets a list whose elements get random ids",
        named({ cards: z.array(z.object({ id: code, text: z.string() })) }),
        { name: "Board", cards: [] },
        { cards: [{ text: "milk" }] },
        { cards: [{ text: "milk" }] },
      ],
    ])("%s", async (_, schema, stored, patch, expected) => {
      const users = kinds[kind](schema);
      const key = `k${count++}`;
      if (stored !== undefined) await kinds[kind]().put(key, stored);
      const options = optionsOf();
      const { value } = await users.patch(key, patch, options);
      expect(value).toMatchObject(expected);
      if ("idempotencyKey" in options) await users.patch(key, patch, options);
      expect((await users.get(key)).value).toEqual(value);
    });

    test("stores the default that an index needs in a document that it creates", async () => {
      const users = kinds[kind](named({ archived: z.boolean().default(false) }));
      const key = `k${count++}`;
      await users.patch(key, { name: "Ada" }, optionsOf());
      const finder = kind === "bucket" ? kv.documents(kind) : users;
      const found = await finder.find("archived", { equal: [false] }).toArray();
      expect(found).toContainEqual(expect.objectContaining({ key }));
    });

    test("with an initial value of its own is refused", async () => {
      const patch = { increment: { "/credits": -1 }, initial: { name: "Ada", credits: 5 } };
      expect(
        String(await rejection(kinds[kind](named({ credits })).patch(`k${count++}`, patch, optionsOf()))),
      ).toContain("no initial");
    });

    test("that lacks a required field creates nothing", async () => {
      const users = kinds[kind](named({ credits }));
      const key = `k${count++}`;
      const error = await rejection(users.patch(key, { increment: { "/credits": -1 } }, optionsOf()));
      expect(error).toMatchObject({ code: "bad-value", effect: "none", message: expect.stringContaining("name") });
      expect(await kinds[kind]().get(key)).toBeUndefined();
    });
  });
});
