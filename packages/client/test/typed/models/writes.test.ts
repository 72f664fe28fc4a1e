// tier: more
/**
 * I2860, I2861: for random models, values and kinds of write, a write is refused without an effect, or a read shows the
 * model's output for it, an index finds that output, and unknown fields are neither lost nor set.
 */
// oxlint-disable typescript/no-explicit-any -- the models are built at run time
import * as fc from "fast-check";
import { afterAll, expect, test } from "vitest";
import { json, resolvers } from "@kvorum/client";
import { openFake } from "@kvorum/client/testing";
import { count } from "../../../../core/test/counts.js";
import { rejection } from "../support.js";
import { fields, leaves, libraries, valuesOf, type Field, type Fields } from "./shapes.js";

const kv = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());

const indexes = { byEmail: { paths: ["/email"] } };
for (const name of ["documents", "bucket"])
  await kv.configure(name, { indexes, ordered: true, merge: { "/tags": "set" } });
await kv.configure("consistent", { indexes, ordered: true, consistency: "consistent" });

const kinds = {
  documents: (schema: any): any => kv.documents("documents", { schema }),
  bucket: (schema: any): any => kv.bucket("bucket", { codec: json(schema), resolve: resolvers.threeWay() }),
  consistent: (schema: any): any => kv.consistentBucket("consistent", { codec: json(schema) }),
};
type Kind = keyof typeof kinds;

function mapLeaves(value: any, leaf: (value: any) => unknown): any {
  if (Array.isArray(value)) return value.map((each) => mapLeaves(each, leaf));
  if (typeof value !== "object" || value instanceof Date) return leaf(value);
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, mapLeaves(each, leaf)]));
}
/** A value as a client without a schema reads it. */
const asJson = (value: unknown) => mapLeaves(value, (each) => (each === 5n ? 5 : (each?.toJSON?.() ?? each)));
const unrandom = (value: unknown) => mapLeaves(value, (each) => (String(each).startsWith("random ") ? "random" : each));

interface Call {
  readonly model: any;
  readonly key: any;
  /** The top-level fields to set. */
  readonly set: Record<string, unknown>;
  /** The whole value, as the model's input. */
  readonly whole: object;
}
const based = ({ context, version }: any) => (version === undefined ? { context } : { ifVersion: version });
const pointers = (set: object) => Object.fromEntries(Object.entries(set).map(([name, each]) => [`/${name}`, each]));
let calls = 0;

/** `isEdit` says that the write starts from the output of a read. `only` is the one kind of bucket that has the write. */
const writes: Record<string, { isEdit?: true; only?: Kind; run: (call: Call) => Promise<unknown> }> = {
  put: { run: ({ model, key, whole }) => model.put(key, whole) },
  patch: { run: ({ model, key, set }) => model.patch(key, { set: pointers(set) }) },
  "patch in two steps": {
    run: ({ model, key, set }) => model.patch(key, { set: pointers(set) }, { idempotencyKey: `call ${calls}` }),
  },
  update: { isEdit: true, run: ({ model, key, set }) => model.update(key, (old: object) => ({ ...old, ...set })) },
  "put after a read": {
    isEdit: true,
    async run({ model, key, set }) {
      const found = await model.get(key);
      await model.put(key, { ...found.value, ...set }, based(found));
    },
  },
  batch: {
    isEdit: true,
    async run({ model, key, set }) {
      const found = await model.get(key);
      const [{ error }] = await model.batch([
        { op: "put", ...key, value: { ...found.value, ...set }, ...based(found) },
      ]);
      if (error) throw error;
    },
  },
  transaction: {
    isEdit: true,
    only: "consistent",
    run: ({ model, key, set }) =>
      kv.transaction(async (tx) => tx.put(model, key, { ...((await tx.get(model, key)) as object), ...set })),
  },
  editor: {
    isEdit: true,
    only: "documents",
    async run({ model, key, set }) {
      const editor = model.edit(key);
      await expect.poll(() => editor.status, { timeout: 30_000, interval: 2 }).toBe("saved");
      editor.set({ ...editor.value, ...set });
      await editor.flush().finally(() => editor.close().catch(() => {}));
    },
  },
};

const casesOf = (sharesNames: boolean) =>
  fields(2, sharesNames).chain((drawn) => {
    const all: Fields = { ...drawn, email: { kind: "text" } };
    const root: Field = { kind: "object", fields: all };
    return fc.record({
      root: fc.constant(root),
      old: valuesOf(root, { unknown: "kept" }),
      next: fc.oneof(valuesOf(root, {}), valuesOf(root, { isAdmin: true })),
      names: fc.subarray(Object.keys(drawn)),
      mistake: fc.constantFrom(...Array<object>(8).fill({}), { email: 5 }, { isAdmin: true }),
      write: fc.constantFrom(...Object.keys(writes), "patch"),
      kind: fc.constantFrom<Kind>("documents", "bucket", "consistent"),
      isItem: fc.boolean(),
    });
  });

/**
 * Checks that the objects in `stored` have kept the unknown fields of those in `old`, and that its other parts are
 * stored as they are `shown`. An edit may leave a part in the `spellings` that were stored before.
 */
function expectStored(field: any, stored: any, shown: any, old: any, spellings: readonly unknown[]): void {
  if (stored === undefined) return;
  if (field.kind === "optional") return expectStored(field.of, stored, shown, old, spellings);
  if (field.kind === "list") {
    for (const [at, each] of stored.entries()) expectStored(field.of, each, shown[at], undefined, spellings);
  } else if (field.kind === "object" || field.kind === "union") {
    if (old !== undefined) expect(stored.unknown).toBe("kept");
    const all: Fields = field.fields ?? field.options.find(({ tag }: any) => tag.is === stored.tag);
    for (const [name, each] of Object.entries(all))
      expectStored(each, stored[name], shown[name], old?.tag === stored.tag ? old?.[name] : undefined, spellings);
  } else if ((leaves as any)[field.kind]?.isStoredAsShown === true && !spellings.includes(stored))
    expect(stored).toEqual(asJson(shown));
}

test.each(Object.entries(libraries))(
  "a write through %s stores what a read shows",
  async (library, build) => {
    // ArkType tells options apart by the type of any field that they share. If that is a date or a bigint, which JSON
    // stores as another type, a write may be refused.
    const cases = casesOf(library !== "ArkType");
    const outcomes = { written: 0, refused: 0 };
    const property = fc.asyncProperty(
      cases,
      async ({ root, old, next, names, mistake, write, isItem, ...drawn }: any) => {
        const { run, isEdit, only } = writes[write]!;
        const kind: Kind = only ?? drawn.kind;
        const schema = build(root);
        const model = kinds[kind](schema);
        const raw = kinds[kind](undefined);
        const key = { key: `k${calls++}`, ...(isItem && { sort: "s" }) };
        await raw.put(key, asJson(old));

        const chosen = [...names, "email"].filter((name) => next[name] !== undefined);
        const set = { ...Object.fromEntries(chosen.map((name) => [name, next[name]])), ...mistake };
        const whole = { ...old, ...set };
        const verdict: any = await schema["~standard"].validate(structuredClone(whole));
        const error: any = await rejection(
          run({ model, key, set: structuredClone(set), whole: structuredClone(whole) }),
        );
        const stored = (await raw.get(key)).value;
        outcomes[error === undefined ? "written" : "refused"]++;
        if (error !== undefined) {
          expect(error).toMatchObject({ code: "bad-value", effect: "none" });
          expect(stored).toEqual(asJson(old));
          const isConverted = isEdit === true && /converts \S+ at each read/.test(error.message);
          const setsUnknown = write !== "put" && error.issues?.[0].path.endsWith("/isAdmin") === true;
          return void expect(verdict.issues !== undefined || isConverted || setsUnknown, error.message).toBe(true);
        }

        expect(verdict.issues).toBeUndefined();
        const shown = (await model.get(key)).value;
        expect(unrandom(shown)).toEqual(unrandom(verdict.value));
        expect((await model.get(key)).value).toEqual(shown);
        expect(JSON.stringify(mapLeaves(stored, String))).not.toContain("isAdmin");
        const spellings: unknown[] = [];
        if (isEdit === true) mapLeaves(old, (each) => spellings.push(each));
        for (const name of new Set([...Object.keys(old), ...chosen])) {
          const field = root.fields[name];
          if (write === "put") expectStored(field ?? { kind: "text" }, stored[name], shown[name], undefined, []);
          else if (name in set) expectStored(field, stored[name], shown[name], old[name], spellings);
          else expect({ [name]: stored[name] }).toMatchObject({ [name]: asJson(old[name]) });
        }
        // An edit that sets the value which is shown already changes nothing, so the old spelling may stay.
        if (isEdit === true && old.email.trim().toLowerCase() === set.email) return;
        const finder = kind === "consistent" ? raw : kv.documents(kind);
        const found = await finder.find("byEmail", { equal: [shown.email] }).toArray();
        expect(found).toContainEqual(expect.objectContaining({ key: key.key }));
        await raw.delete(key);
      },
    );
    await fc.assert(property, { numRuns: count(40, 3000) });
    expect(outcomes.written).toBeGreaterThan(outcomes.refused);
  },
  count(120_000, 3_600_000),
);
