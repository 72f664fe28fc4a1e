/** I1190 to I1192: every write starts from the value that a read shows, also if a schema has migrated it or added defaults. */
// oxlint-disable typescript/no-explicit-any -- each case has a shape of its own
import { afterAll, describe, expect, test } from "vitest";
import { json, resolvers, text } from "@kvorum/client";
import { openFake } from "@kvorum/client/testing";
import { z } from "zod";
import { rejection } from "./support.js";

const kv = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());

const resolve = resolvers.threeWay();
const codecOf = ({ schema, migrate }: any) => (schema ? json(schema, { migrate }) : json());
const kinds = {
  documents: (name: string, model: any = {}): any => kv.documents(name, model),
  bucket: (name: string, model: any = {}): any => kv.bucket(name, { codec: codecOf(model), resolve }),
  consistent: (name: string, model: any = {}): any => kv.consistentBucket(name, { codec: codecOf(model) }),
};
type Kind = keyof typeof kinds;
const MERGING = ["documents", "bucket"] as const;
const ALL = [...MERGING, "consistent"] as const;

const sums = { "/count": "sum", "/qty": "sum", "/credits": "sum", "/lines/*/n": "sum", "/stock/*": "sum" } as const;
const merge = { ...sums, "/roles": "set" } as const;
const indexes = { archived: { paths: ["/archived"] } };
for (const kind of MERGING) await kv.configure(kind, { merge, indexes });
await kv.configure("consistent", { consistency: "consistent", indexes });

const MILK = { title: "milk", count: 5 };
const renamed = {
  schema: z.object({ name: z.string(), qty: z.number(), note: z.string().optional() }),
  migrate: ({ title, count, ...rest }: any) => ({ ...rest, name: title, qty: count }),
};
const adding = (fields: object) => ({ schema: z.object({ title: z.string(), count: z.number(), ...fields }) });
const credits = adding({ credits: z.number().default(100) });
const roles = adding({ roles: z.array(z.string()).default(["reader"]) });

let count = 0;
async function holding(kind: Kind, model: object, value: unknown = MILK) {
  const v1 = kinds[kind](kind);
  const v2 = kinds[kind](kind, model);
  const key = `k${count++}`;
  await v1.put(key, value);
  /** Reads now, and saves when it is called. */
  const form = async (handle = v2) => {
    const { value: seen, context } = await handle.get(key);
    return (change: object = {}) => handle.put(key, { ...seen, ...change }, { context });
  };
  const shown = async () => {
    const { value: now, questions = [] } = await v2.get(key);
    expect(questions).toEqual([]);
    return now;
  };
  /** All forms are opened before the first is saved. */
  const saved = async (...changes: object[]) => {
    const forms = await Promise.all(changes.map(() => form()));
    for (const [at, save] of forms.entries()) await save(changes[at]);
    return shown();
  };
  return { v1, v2, key, form, shown, saved, stored: async () => (await v1.get(key))?.value };
}

describe.each(MERGING)("concurrent forms in %s", (kind) => {
  test("keep a renamed counter that neither touches", async () => {
    const { saved } = await holding(kind, renamed);
    expect(await saved({ note: "cold" }, { name: "tea" })).toEqual({ name: "tea", qty: 5, note: "cold" });
  });

  test("count each change of a renamed counter once, also in the next round", async () => {
    const { saved } = await holding(kind, renamed);
    expect(await saved({ qty: 4 }, {}, { qty: 7 })).toEqual({ name: "milk", qty: 6 });
    expect(await saved({ qty: 5 }, { qty: 5 })).toEqual({ name: "milk", qty: 4 });
  });

  test("count from a default", async () => {
    const { saved } = await holding(kind, credits);
    expect(await saved({ credits: 99 }, { title: "tea" }, { credits: 98 })).toMatchObject({ credits: 97 });
  });

  test("count from the defaults of elements, and of a whole object", async () => {
    const line = z.object({ id: z.string(), n: z.number().default(1) });
    const model = adding({ lines: z.array(line), stock: z.record(z.string(), z.number()).default({ a: 10, b: 10 }) });
    const { saved } = await holding(kind, model, { ...MILK, lines: [{ id: "x" }, { id: "y" }] });
    const lines = (x: number, y: number) => [
      { id: "x", n: x },
      { id: "y", n: y },
    ];
    expect(await saved({ lines: lines(2, 1), stock: { a: 9, b: 10 } }, {}, { lines: lines(3, 1) })).toMatchObject({
      lines: lines(4, 1),
      stock: { a: 9, b: 10 },
    });
  });

  test("count a converted counter once", async () => {
    const schema = z.object({ count: z.number(), unit: z.literal("ml") });
    const { saved } = await holding(kind, { schema, migrate: (old: any) => ({ count: old.count * 1000, unit: "ml" }) });
    expect(await saved({}, { count: 4900 }, {})).toEqual({ count: 4900, unit: "ml" });
  });

  test("merge their changes of a default set, list and object", async () => {
    const steps = z.array(z.string()).default(["open"]);
    const look = z.object({ font: z.string(), size: z.number() }).default({ font: "serif", size: 10 });
    const { saved } = await holding(kind, { schema: roles.schema.extend({ steps, look }) });
    const ada = { roles: [], steps: ["plan", "open"], look: { font: "mono", size: 10 } };
    const bob = { roles: ["reader", "writer"], steps: ["open", "close"], look: { font: "serif", size: 12 } };
    expect(await saved(ada, bob)).toMatchObject({
      roles: ["writer"],
      steps: ["plan", "open", "close"],
      look: { font: "mono", size: 12 },
    });
  });

  test("keep each element of a renamed list once, and a cleared field cleared", async () => {
    const schema = z.object({ todo: z.array(z.string()), memo: z.string().optional() });
    const migrate = ({ items, note }: any) => ({ todo: items, memo: note });
    const { saved } = await holding(kind, { schema, migrate }, { items: ["a", "b"], note: "hi" });
    const changes = [{ todo: ["a", "b", "c"], memo: undefined }, {}, { todo: ["b"] }];
    expect(await saved(...changes)).toEqual({ todo: ["b", "c"] });
  });

  test("do not undo the edits of a migrated field, however many", async () => {
    const { v2, key, form, shown } = await holding(kind, renamed);
    const save = await form();
    for (const name of ["tea", "rice", "salt", "figs"]) await v2.update(key, (old: any) => ({ ...old, name }));
    await save({ note: "late" });
    expect(await shown()).toEqual({ name: "figs", qty: 5, note: "late" });
  });

  test("of both versions keep all their changes, beside a default that one of them stores", async () => {
    const model = { schema: credits.schema.extend({ archived: z.boolean().default(false) }) };
    const { v1, form, shown } = await holding(kind, model);
    const old = await form(v1);
    const ada = await form();
    const bob = await form();
    await bob({ archived: true, credits: 90 });
    await old({ count: 7 });
    await ada({ title: "tea" });
    expect(await shown()).toEqual({ title: "tea", count: 7, credits: 90, archived: true });
  });

  test("count once if one of them comes back to a server that has not made its read", async () => {
    const { v2, key, shown } = await holding(kind, renamed, {});
    const elsewhere = kv.bucket(kind, { codec: { ...text(), contentType: "application/json" } });
    const { context } = await elsewhere.put(key, JSON.stringify(MILK), {
      context: (await elsewhere.get(key))?.context,
    });
    await v2.update(key, (old: any) => ({ ...old, qty: old.qty - 1 }));
    await v2.put(key, { name: "tea", qty: 3 }, { context });
    expect(await shown()).toEqual({ name: "tea", qty: 2 });
  });

  test("count the updates that share a write from the start of the first", async () => {
    const { v2, key, form, shown } = await holding(kind, renamed);
    const save = await form();
    await Promise.all([1, 2, 3].map(() => v2.update(key, (old: any) => ({ ...old, qty: old.qty + 1 }))));
    await save({ qty: 4 });
    expect((await shown()).qty).toBe(7);
  });

  test("count from the start of a patch", async () => {
    for (const options of [{}, { idempotencyKey: `once ${kind}` }]) {
      const { v2, key, form, shown } = await holding(kind, credits);
      const save = await form();
      await v2.patch(key, { increment: { "/credits": -1 } }, options);
      await save({ credits: 90 });
      expect((await shown()).credits).toBe(89);
    }
  });
});

describe("what cannot be known stays a conflict:", () => {
  const conflicts = async ({ v1, key }: any) => (await v1.get(key)).questions.map(({ path }: any) => path);

  test("the older version changes a field while the newer one renames it", async () => {
    const held = await holding("documents", renamed);
    const old = await held.form(held.v1);
    const ada = await held.form();
    await ada();
    await old({ count: 7 });
    expect(await conflicts(held)).toEqual(["/count"]);
  });

  test("two versions count from different defaults", async () => {
    const held = await holding("documents", credits);
    const other = kinds.documents("documents", adding({ credits: z.number().default(50) }));
    const ada = await held.form();
    const bob = await held.form(other);
    await ada({ credits: 99 });
    await bob({ credits: 49 });
    expect(await conflicts(held)).toEqual(["/credits"]);
  });

  test("a field has a conflict when it is renamed", async () => {
    const held = await holding("documents", renamed);
    const ada = await held.form(held.v1);
    const bob = await held.form(held.v1);
    await ada({ title: "tea" });
    await bob({ title: "rice" });
    await held.v2.update(held.key, (old: any) => ({ ...old, qty: 4 }));
    const { value, questions } = await held.v2.get(held.key);
    expect(value).toEqual({ name: "rice", qty: 4 });
    expect(questions).toMatchObject([{ path: "/title", candidates: [{ value: "tea" }, { value: undefined }] }]);
    await held.v2.patch(held.key, { name: "tea" });
    expect(await conflicts(held)).toEqual(["/title"]);
    await held.v2.decide(held.key, { "/title": undefined });
    expect(await held.shown()).toEqual({ name: "tea", qty: 4 });
  });

  test("a conflict inside a renamed field must be resolved first", async () => {
    const schema = z.object({ place: z.object({ city: z.string() }) });
    const model = { schema, migrate: ({ address }: any) => ({ place: address }) };
    const held = await holding("documents", model, { address: { city: "Rome" } });
    const forms = [await held.form(held.v1), await held.form(held.v1)];
    for (const [at, save] of forms.entries()) await save({ address: { city: ["Oslo", "Bern"][at] } });
    const error = await rejection(held.v2.update(held.key, (old: any) => old));
    expect(error).toMatchObject({ effect: "none", message: expect.stringContaining('"/address/city": resolve') });
    await held.v2.decide(held.key, { "/address/city": "Oslo" });
    await held.v2.update(held.key, (old: any) => old);
    expect(await held.stored()).toEqual({ place: { city: "Oslo" } });
  });
});

test("two editors count from a default, and show each other's changes", async () => {
  const { v2, key, shown } = await holding("documents", credits);
  const editors = [v2.edit(key), v2.edit(key)];
  await expect.poll(() => editors.map(({ status }) => status), { timeout: 30_000 }).toEqual(["saved", "saved"]);
  editors.forEach((editor, at) => editor.set({ ...editor.value, credits: 99 - at }));
  await expect.poll(() => editors.map(({ value }) => value.credits), { timeout: 30_000 }).toEqual([97, 97]);
  await Promise.all(editors.map((editor) => editor.close()));
  expect((await shown()).credits).toBe(97);
});

describe.each(ALL)("a patch in %s", (kind) => {
  describe.each([
    ["alone", () => ({})],
    ["with an idempotency key", () => ({ idempotencyKey: `call ${count}` })],
  ])("%s", (_, optionsOf) => {
    test.each([
      ["increments a default", credits, { increment: { "/credits": -1 } }, { credits: 99 }],
      ["adds to a default", roles, { add: { "/roles": ["writer"] } }, { roles: ["reader", "writer"] }],
      ["removes from a default", roles, { remove: { "/roles": ["reader"] } }, { roles: [] }],
      ["increments a renamed field", renamed, { increment: { "/qty": 1 } }, { name: "milk", qty: 6 }],
      ["sets a renamed field", renamed, { name: "tea" }, { name: "tea", qty: 5 }],
      [
        "sets a field of a default",
        adding({ look: z.object({ font: z.string(), size: z.number() }).default({ font: "serif", size: 10 }) }),
        { look: { size: 12 } },
        { look: { font: "serif", size: 12 } },
      ],
    ])("%s", async (_, model, patch, expected) => {
      const { v2, key, shown } = await holding(kind, model);
      expect((await v2.patch(key, patch, optionsOf())).value).toMatchObject(expected);
      expect(await shown()).toMatchObject(expected);
    });

    test("starts a missing key from its defaults", async () => {
      const v2 = kinds[kind](kind, { schema: z.object({ credits: z.number().default(100) }) });
      const key = `k${count++}`;
      expect((await v2.patch(key, { increment: { "/credits": -1 } }, optionsOf())).value).toEqual({ credits: 99 });
    });

    test("says how to store a null that has removed a required field", async () => {
      const model = adding({ holder: z.string().nullable(), note: z.string().optional() });
      const { v2, key } = await holding(kind, model, { ...MILK, holder: "ada" });
      const refusal = async (patch: object) => String(await rejection(v2.patch(key, patch, optionsOf())));
      expect(await refusal({ holder: null })).toContain('to store null, patch with { set: { "/holder": null } }');
      expect(await refusal({ note: null, count: "many" })).not.toContain("to store null");
    });

    test("refuses a null that would bring a default back, and names both remedies", async () => {
      const model = adding({ keepDays: z.number().nullable().default(30) });
      const { v2, key, stored } = await holding(kind, model, { ...MILK, keepDays: 7 });
      const error = await rejection(v2.patch(key, { keepDays: null }, optionsOf()));
      expect(error).toMatchObject({ code: "bad-value", effect: "none" });
      expect(String(error)).toMatch(/set: \{ "\/keepDays": null \}.*mergePatch: true/);
      expect((await stored()).keepDays).toBe(7);
      expect((await v2.patch(key, { set: { "/keepDays": null } })).value.keepDays).toBeNull();
      expect((await v2.patch(key, { keepDays: null }, { mergePatch: true })).value.keepDays).toBe(30);
    });
  });

  test("lets an older version go on while a transform renames a field", async () => {
    const schema = adding({}).schema.transform(({ title, ...rest }) => ({ ...rest, name: title }));
    const { v2, key, stored } = await holding(kind, { schema });
    await v2.update(key, (old: object) => ({ ...old, name: "tea" }));
    expect(await stored()).toEqual({ ...MILK, title: "tea" });
  });

  test("refuses a field that the schema computes", async () => {
    const schema = z.object({ count: z.number() }).transform(({ count: qty }) => ({ qty }));
    const { v2, key, stored } = await holding(kind, { schema });
    expect(String(await rejection(v2.patch(key, { increment: { "/qty": 1 } })))).toContain("computes qty");
    expect(await stored()).toEqual(MILK);
  });
});

describe.each(ALL)("an edit in %s", (kind) => {
  const model = adding({ archived: z.boolean().default(false), theme: z.string().default("light") });

  test.each<[string, (held: any) => Promise<unknown>]>([
    ["update", ({ v2, key }) => v2.update(key, (old: any) => ({ ...old, archived: false }))],
    ["patch", ({ v2, key }) => v2.patch(key, { count: 5 })],
    [
      "put",
      async ({ v2, key }) => {
        const { value, context, version } = await v2.get(key);
        return v2.put(key, value, version === undefined ? { context } : { ifVersion: version });
      },
    ],
  ])("stores the default of an indexed path, and no other: %s", async (_, edit) => {
    const held = await holding(kind, model);
    await edit(held);
    expect(await held.stored()).toEqual({ ...MILK, archived: false });
  });

  test("does not store what the schema computes for an indexed path", async () => {
    const schema = adding({}).schema.transform((old) => ({ ...old, archived: old.count === 0 }));
    const { v2, key, stored } = await holding(kind, { schema });
    await v2.update(key, (old: any) => ({ ...old, title: "tea" }));
    expect(await stored()).toEqual({ title: "tea", count: 5 });
  });
});

test("find has a document after an update that only confirms its default", async () => {
  const { v1, v2, key } = await holding("documents", adding({ archived: z.boolean().default(false) }));
  await v2.update(key, (old: any) => ({ ...old, archived: false }));
  // Without a schema, only a stored value is found.
  expect(await v1.find("archived", { equal: [false] }).toArray()).toContainEqual(expect.objectContaining({ key }));
});

test("a transaction, a batch and a patch with ifVersion start from the shown value", async () => {
  const model = { ...renamed, schema: renamed.schema.extend({ archived: z.boolean().default(false) }) };
  const [a, b, c] = await Promise.all([1, 2, 3].map(() => holding("consistent", model)));
  await kv.transaction(async (tx) => tx.put(a.v2, a.key, { ...((await tx.get(a.v2, a.key)) as object), qty: 6 }));
  const { value, version } = await b.v2.get(b.key);
  await b.v2.batch([{ op: "put", key: b.key, value: { ...value, qty: 6 }, ifVersion: version }]);
  const ifVersion = (await c.v2.get(c.key)).version;
  await c.v2.patch(c.key, { increment: { "/qty": 1 } }, { ifVersion });
  for (const { stored } of [a, b, c]) expect(await stored()).toEqual({ name: "milk", qty: 6, archived: false });
  expect(await rejection(c.v2.patch(c.key, { qty: 0 }, { ifVersion }))).toMatchObject({ code: "condition-failed" });
});
