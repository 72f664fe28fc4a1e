/** With declared indexes, `find` takes only their names. */
import { expectTypeOf, test } from "vitest";
import { z } from "zod";
import {
  json,
  type ConsistentBucket,
  type DocumentCollection,
  type Documents,
  type IndexSettings,
} from "@kvorum/client";
import { openFake } from "@kvorum/client/testing";

const schema = z.object({ n: z.number().default(0) });
type Item = z.output<typeof schema>;
const indexes = { a: { paths: ["/n"] }, b: { paths: ["/n"], local: true } };

test("each way to open a bucket infers the names", async () => {
  await using kv = await openFake();
  const initial = { n: 1 };
  expectTypeOf(kv.documents("d", { indexes }).find).parameter(0).toEqualTypeOf<"a" | "b">();
  expectTypeOf(kv.documents("d", { initial, indexes }).find).parameter(0).toEqualTypeOf<"a" | "b">();
  expectTypeOf(kv.documents("d", { schema, indexes }).find).parameter(0).toEqualTypeOf<"a" | "b">();
  expectTypeOf(kv.documents("d", { schema, initial: {}, indexes }).find)
    .parameter(0)
    .toEqualTypeOf<"a" | "b">();
  expectTypeOf(kv.consistentBucket("c", { schema, indexes }).find).parameter(0).toEqualTypeOf<"a" | "b">();
  expectTypeOf(kv.consistentBucket("c", { codec: json(), indexes }).find)
    .parameter(0)
    .toEqualTypeOf<"a" | "b">();
});

test("collections have the names of their buckets", async () => {
  await using kv = await openFake();
  const documents = kv.documents("d", { schema, indexes }).collection("k");
  const consistent = kv.consistentBucket("c", { schema, indexes }).collection("k");
  expectTypeOf(documents.find).parameter(0).toEqualTypeOf<"a" | "b">();
  expectTypeOf(consistent.find).parameter(0).toEqualTypeOf<"a" | "b">();
  expectTypeOf(documents).toExtend<DocumentCollection<Item>>();
});

test("programs that declare none, name type arguments or pass buckets around still compile", async () => {
  await using kv = await openFake();
  expectTypeOf(kv.documents("d", { schema }).find).parameter(0).toEqualTypeOf<string>();
  expectTypeOf(kv.documents("d").find).parameter(0).toEqualTypeOf<string>();
  expectTypeOf(kv.consistentBucket("c", { schema }).find).parameter(0).toEqualTypeOf<string>();
  expectTypeOf(kv.documents<Item>("d", { indexes }).find).parameter(0).toEqualTypeOf<string>();
  expectTypeOf(kv.documents<Item>("d", { initial: { n: 1 }, indexes })).toEqualTypeOf<Documents<Item, never>>();
  expectTypeOf(kv.documents("d", { indexes: indexes as IndexSettings }).find)
    .parameter(0)
    .toEqualTypeOf<string>();
  const documents: Documents<Item> = kv.documents("d", { schema, indexes, merge: { "/n": "sum" } });
  const consistent = kv.consistentBucket("c", { schema, indexes: { a: indexes.a } });
  const passed: ConsistentBucket<Item> = consistent;
  await kv.transaction(async (tx) => tx.put(consistent, documents.name, (await tx.get(consistent, passed.name)) ?? {}));
});
