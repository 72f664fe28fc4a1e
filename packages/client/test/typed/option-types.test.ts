/** Writes take a schema's input type and reads give its output type, in all three kinds of bucket (I992). */
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import { json, msgpack, resolvers } from "@kvorum/client";
import type {
  Bucket,
  Codec,
  Collection,
  ConsistentBucket,
  DocumentCollection,
  Documents,
  Kvorum,
} from "@kvorum/client";
import type { Document, DocumentsOptions, Listed, Siblings, Sorted, Versioned } from "@kvorum/client";
import { openFake } from "@kvorum/client/testing";

const schema = z.object({
  title: z.string(),
  done: z.boolean().default(false),
  state: z.enum(["new", "old"]).default("new"),
});
type Task = z.output<typeof schema>;
const input = { title: "Call" };
const output = { title: "Call", done: false, state: "new" };

test("every write takes a value without its defaults, and every result has them", async () => {
  await using kv = await openFake();
  const documents = kv.documents("d", { schema, ordered: true });
  const bucket = kv.bucket("b", { schema, ordered: true, resolve: resolvers.threeWay() });
  const consistent = kv.consistentBucket("c", { schema, ordered: true });
  const packed = kv.consistentBucket("m", { codec: msgpack(schema) });
  const coded = kv.bucket("j", { codec: json(schema), resolve: ([first]) => first?.value as Task });
  for (const each of [documents, bucket, consistent]) {
    await each.put("put", input);
    await each.putMany([{ key: "many", value: input }]);
    await each.collection("items").put("a", input);
  }
  await documents.batch([{ op: "put", key: "batch", value: input }]);
  await bucket.batch([{ op: "put", key: "batch", value: input }]);
  await consistent.batch([{ op: "put", key: "batch", value: input }]);
  const results = [
    await kv.transaction((tx) => {
      tx.put(consistent, "tx", input);
      tx.put(consistent.collection("items"), "tx", input);
      return tx.get(consistent, "tx");
    }),
  ];
  // The first round creates the keys, and the second edits them.
  for (let round = 0; round < 2; round++) {
    const updates = await Promise.all([
      documents.update("u", () => input),
      documents.collection("u").update("a", async () => ({ title: "Call", state: "new" })),
      bucket.update("u", () => input),
      bucket.update("u", () => input),
      bucket.collection("u").update("a", () => input),
      consistent.update("u", () => input),
      consistent.update("u", () => input),
      consistent.collection("u").update("a", () => input),
      packed.update("u", () => input),
      coded.update("u", () => input),
    ]);
    expectTypeOf(updates.map(({ value }) => value)).toEqualTypeOf<Task[]>();
    results.push(...updates.map(({ value }) => value));
  }
  results.push((await documents.update("first", (task) => task, { initial: input })).value);
  results.push((await kv.documents("d", { schema, initial: input }).update("second", (task) => task)).value);
  for (const each of [documents, bucket, consistent]) for await (const { value } of each.entries()) results.push(value);
  expect(results).toEqual(Array.from({ length: 1 + 20 + 2 + 8 + 6 + 8 }, () => output));
});

export function refused(kv: Kvorum): void {
  // @ts-expect-error: the title has no default
  void kv.documents("d", { schema }).put("k", { done: true });
  // @ts-expect-error: no such state
  void kv.consistentBucket("c", { schema }).put("k", { title: "", state: "lost" });
  // @ts-expect-error: no such field
  void kv.bucket("b", { schema }).put("k", { title: "", don: true });
  // @ts-expect-error: the title is a string
  void kv.transaction((tx) => tx.put(kv.consistentBucket("c", { schema }), "k", { title: 1 }));
  // @ts-expect-error: a schema that does not state its input still checks the types of writes
  void kv.documents("d", { schema: schema as z.ZodType<Task> }).put("k", 1);
  // @ts-expect-error: a consistent bucket has no resolver
  kv.consistentBucket("c", { schema, resolve: resolvers.lww() });
}

export function converted(kv: Kvorum): void {
  const lengths = kv.consistentBucket("c", { schema: z.object({ n: z.string().transform(({ length }) => length) }) });
  expectTypeOf(lengths.update("k", () => ({ n: "four" })))
    .resolves.toHaveProperty("value")
    .toEqualTypeOf<{ n: number }>();
}

/** Code for release 0.3 names only the output type. */
export function earlier(kv: Kvorum) {
  const codec: Codec<Task> = json(schema);
  const documents: Documents<Task> = kv.documents("d", { schema });
  const items: DocumentCollection<Task> = kv.documents("d", { schema }).collection("k");
  const bucket: Bucket<Task> = kv.bucket("b", { codec: json(schema), resolve: resolvers.lww() });
  const sorted: Collection<Task> = kv.bucket("b", { codec: json(schema), resolve: resolvers.lww() }).collection("k");
  const consistent: ConsistentBucket<Task> = kv.consistentBucket("c", { codec: json(schema) });
  const copy = async <T>(from: Documents<T>, value: T): Promise<T> => (await from.put("k", value), value);
  const opened = <S extends z.ZodType>(own: S) =>
    kv.documents<z.output<S>>("d", { schema: own as z.ZodType<z.output<S>> });
  const generic = <T>(own: z.ZodType<T>): Documents<T> => kv.documents("d", { schema: own });
  expectTypeOf(kv.documents<Task>("d", { schema })).toEqualTypeOf<Documents<Task>>();
  expectTypeOf(kv.bucket<Task>("b", { codec: json(schema), resolve: resolvers.lww() })).toEqualTypeOf<Bucket<Task>>();
  expectTypeOf(kv.consistentBucket<Task>("c", { codec: json(schema) })).toEqualTypeOf<ConsistentBucket<Task>>();
  expectTypeOf(copy(kv.documents("d", { schema }), schema.parse(input))).resolves.toEqualTypeOf<Task>();
  const entries: AsyncGenerator<Listed<Document<Task>>, void> = documents.entries();
  const range: AsyncGenerator<Sorted<Versioned<Task>>, void> = consistent.collection("k").range();
  const made: Sorted<Versioned<number>> = { sort: "a", value: 1, version: "1" };
  const options: DocumentsOptions<Task> = { schema };
  const save = <T>(to: ConsistentBucket<T>, value: T) => kv.transaction((tx) => tx.put(to, "k", value));
  return { entries, range, made, options, save, codec, documents, items, bucket, sorted, consistent, opened, generic };
}

export function inferred(kv: Kvorum): [ConsistentBucket<number>, Bucket<number>, Bucket<number, Siblings<number>>] {
  kv.bucket("b", {
    schema,
    resolve: ([first]) => (expectTypeOf(first?.value).toEqualTypeOf<Task | undefined>(), first?.value as Task),
  });
  kv.bucket("b", { schema, resolve: resolvers.merge((a) => (expectTypeOf(a).toEqualTypeOf<Task>(), a)) });
  return [
    kv.consistentBucket("c", { codec: json() }),
    kv.bucket("b", { codec: json(), resolve: resolvers.lww() }),
    kv.bucket("b", { codec: json() }),
  ];
}

export async function durations(kv: Kvorum): Promise<void> {
  await kv.configure("b", { ttl: "1h" }, { timeout: "2s" });
  await kv.documents("d", { ttl: "1h", timeout: "2s", hedge: "20ms" }).collection("k").touch("a", "1h");
  await kv.lock("l", { ttl: "30s", timeout: "1m" });
  expectTypeOf((await kv.configuration("b")).ttl).toEqualTypeOf<number | undefined>();
}
