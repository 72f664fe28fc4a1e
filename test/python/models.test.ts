// tier: more
/** What one language writes through a seeded model, the other reads through the equal one: Zod and Pydantic (I2805). */
import * as fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { z } from "zod";
import { connect, json } from "../../packages/client/src/index.js";
import { count } from "../../packages/core/test/counts.js";
import { useCluster } from "../support/cluster.js";
import { startSteps } from "./tools.js";

const cluster = useCluster({ count: 1 });

type Value = Record<string, unknown>;

/** A model in no language. clients/python/tests/peer.py makes the Pydantic model of it. */
type Shape =
  | { readonly is: keyof typeof LEAVES }
  | { readonly is: "nullable" | "list" | "pair"; readonly of: Shape }
  | { readonly is: "tag"; readonly tag: string }
  | { readonly is: "union"; readonly members: readonly [ObjectShape, ObjectShape] }
  | ObjectShape;

interface ObjectShape {
  readonly is: "object";
  readonly fields: Record<string, Shape>;
  readonly defaults: Value;
}

const words = fc.constantFrom(" Ada@X ", "bob", 'É "😀"/~', "");
const moments = fc
  .date({ min: new Date(0), max: new Date("2100-01-01"), noInvalidDate: true })
  .map((date) => date.toISOString());

/** The schema of each type, and its inputs as JSON. */
const LEAVES = {
  lower: [z.string().trim().toLowerCase(), words],
  integer: [z.int(), fc.maxSafeInteger()],
  number: [z.number(), fc.constantFrom(0.1, -2, 1e21, 5e-324, 150000.02)],
  boolean: [z.boolean(), fc.boolean()],
  moment: [z.iso.datetime(), moments],
  coercedMoment: [z.coerce.date(), moments],
  day: [z.iso.date(), moments.map((moment) => moment.slice(0, 10))],
  uuid: [z.uuid(), fc.uuid({ version: 4 })],
  decimal: [z.string().regex(/^-?\d+(\.\d+)?$/), fc.constantFrom("12.50", "-3", "0.1234567890123456789012")],
  secret: [z.string(), words],
  color: [z.enum(["red", "blue"]), fc.constantFrom("red", "blue")],
} as const;

function shapes(depth: number): fc.Arbitrary<Shape> {
  const leaves = fc.constantFrom(...Object.keys(LEAVES)).map((is) => ({ is }) as Shape);
  if (depth === 0) return leaves;
  const member = (tag: string) => objects(depth - 1, { tag: { is: "tag", tag } });
  return fc.oneof(
    { arbitrary: leaves, weight: 4 },
    { arbitrary: fc.record({ is: fc.constantFrom("nullable", "list", "pair"), of: shapes(depth - 1) }), weight: 2 },
    objects(depth - 1),
    fc.record({ is: fc.constant("union"), members: fc.tuple(member("a"), member("b")) }),
  );
}

function objects(depth: number, fixed: Record<string, Shape> = {}): fc.Arbitrary<ObjectShape> {
  return fc.array(shapes(depth), { minLength: 1, maxLength: 3 }).chain((drawn) => {
    const fields = Object.fromEntries(drawn.map((shape, at) => [`f${at}`, shape]));
    return inputsOfFields(fields, []).map((defaults) => ({ is: "object", fields: { ...fields, ...fixed }, defaults }));
  });
}

function inputsOfFields(fields: Record<string, Shape>, requiredKeys: string[]): fc.Arbitrary<Value> {
  const each = Object.fromEntries(Object.entries(fields).map(([name, shape]) => [name, inputsOf(shape)]));
  return fc.record(each, { requiredKeys, noNullPrototype: true });
}

function inputsOf(shape: Shape): fc.Arbitrary<unknown> {
  switch (shape.is) {
    case "nullable":
      return fc.option(inputsOf(shape.of));
    case "list":
      return fc.array(inputsOf(shape.of), { maxLength: 2 });
    case "pair":
      return fc.tuple(fc.nat(9), inputsOf(shape.of));
    case "tag":
      return fc.constant(shape.tag);
    case "union":
      return fc.oneof(...shape.members.map(inputsOf));
    case "object":
      return inputsOfFields(
        shape.fields,
        Object.keys(shape.fields).filter((name) => !(name in shape.defaults)),
      );
    default:
      return LEAVES[shape.is][1];
  }
}

function schemaOf(shape: Shape): z.ZodType {
  switch (shape.is) {
    case "nullable":
      return schemaOf(shape.of).nullable();
    case "list":
      return z.array(schemaOf(shape.of));
    case "pair":
      return z.tuple([z.int(), schemaOf(shape.of)]);
    case "tag":
      return z.literal(shape.tag);
    case "union":
      return z.discriminatedUnion("tag", shape.members.map(schemaOf) as never);
    case "object": {
      const fieldOf = (name: string, schema: z.ZodType): z.ZodType =>
        name in shape.defaults ? schema.prefault(shape.defaults[name]) : schema;
      const fields = Object.entries(shape.fields).map(([name, each]) => [name, fieldOf(name, schemaOf(each))]);
      return z.object(Object.fromEntries(fields));
    }
    default:
      return LEAVES[shape.is][0];
  }
}

/** A value as JSON, with each moment in one form: Python leaves out a fraction of zero, and has six digits. */
const comparable = (value: unknown): unknown =>
  JSON.parse(JSON.stringify(value), (_, part: unknown) =>
    typeof part === "string" && /^[\d-]{10}T.*Z$/.test(part) ? new Date(part).toISOString() : part,
  );

const languages = fc.constantFrom("typescript", "python");
const stories = objects(2).chain((shape) => {
  const edits = fc.constantFrom(...Object.entries(shape.fields)).chain(([field, inner]) =>
    fc.record({
      by: languages,
      way: fc.constantFrom("update", "save", "patch"),
      field: fc.constant(field),
      input: inputsOf(inner),
    }),
  );
  return fc.record({
    shape: fc.constant(shape),
    isConsistent: fc.boolean(),
    creator: languages,
    first: inputsOf(shape) as fc.Arbitrary<Value>,
    edits: fc.array(edits, { minLength: 4, maxLength: 4 }),
  });
});

it("I2805: each language reads what the other has written through the equal model, and keeps unknown fields", async () => {
  const node = cluster().node(0);
  const kv = await connect([node.peer], { timeout: 60_000 });
  const python = await startSteps("peer.py", [node.http.url]);
  onTestFinished(async () => void (await Promise.all([kv.close(), python.close()])));

  for (const [at, story] of (await fc.sample(stories, { seed: 1, numRuns: count(40, 600) })).entries()) {
    const { shape, isConsistent, creator, first, edits } = story;
    const key = `k${at}`;
    const about = JSON.stringify(story);
    const schema = schemaOf(shape) as z.ZodType<Value, Value>;
    const documents = kv.documents("documents", { schema });
    const consistent = kv.consistentBucket("consistent", { schema });
    const values = isConsistent ? consistent : documents;
    const raw = isConsistent
      ? kv.consistentBucket("consistent", { codec: json<Value>() })
      : kv.documents<Value>("documents");
    await python.step("open", values.name, isConsistent, shape);

    const edit = async (way: string, field: string, input: unknown): Promise<unknown> => {
      if (way === "patch") return values.patch(key, { set: { [`/${field}`]: input } });
      if (way === "update") return values.update(key, (old) => ({ ...old, [field]: input }));
      if (isConsistent) {
        const read = await consistent.get(key);
        return consistent.put(key, { ...read?.value, [field]: input }, { ifVersion: read?.version });
      }
      const base = await documents.get(key);
      return documents.put(key, { ...base?.value, [field]: input }, { base });
    };
    const expectRead = async (written: Value): Promise<void> => {
      const reads = [(await values.get(key))?.value, await python.step("read", key)];
      const output = comparable(schema.parse(written));
      expect(reads.map(comparable), about).toEqual([output, output]);
    };

    await (creator === "python" ? python.step("put", key, first) : values.put(key, first));
    await expectRead(first);
    await raw.patch(key, { unknown: at });
    const written = { ...first };
    for (const { by, way, field, input } of edits) {
      await (by === "python" ? python.step("edit", key, way, field, input) : edit(way, field, input));
      written[field] = input;
      await expectRead(written);
      expect((await raw.get(key))?.value["unknown"], about).toBe(at);
    }
  }
});
