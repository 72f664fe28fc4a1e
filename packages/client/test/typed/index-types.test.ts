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

/** Has the type of the names that `find` takes. */
const nameIn = <B extends { find(index: never): unknown }>(_bucket: B) => "" as Parameters<B["find"]>[0];

test("each way to open a bucket infers the names", async () => {
  await using kv = await openFake();
  const initial = { n: 1 };
  expectTypeOf(nameIn(kv.documents("d", { indexes }))).toEqualTypeOf<"a" | "b">();
  expectTypeOf(nameIn(kv.documents("d", { initial, indexes }))).toEqualTypeOf<"a" | "b">();
  expectTypeOf(nameIn(kv.documents("d", { schema, indexes }))).toEqualTypeOf<"a" | "b">();
  expectTypeOf(nameIn(kv.documents("d", { schema, initial: {}, indexes }))).toEqualTypeOf<"a" | "b">();
  expectTypeOf(nameIn(kv.consistentBucket("c", { schema, indexes }))).toEqualTypeOf<"a" | "b">();
  expectTypeOf(nameIn(kv.consistentBucket("c", { codec: json(), indexes }))).toEqualTypeOf<"a" | "b">();
});

test("collections have the names of their buckets", async () => {
  await using kv = await openFake();
  const documents = kv.documents("d", { schema, indexes }).collection("k");
  const consistent = kv.consistentBucket("c", { schema, indexes }).collection("k");
  expectTypeOf(nameIn(documents)).toEqualTypeOf<"a" | "b">();
  expectTypeOf(nameIn(consistent)).toEqualTypeOf<"a" | "b">();
  expectTypeOf(documents).toExtend<DocumentCollection<Item>>();
});

test("programs that declare none, name type arguments or pass buckets around still compile", async () => {
  await using kv = await openFake();
  expectTypeOf(nameIn(kv.documents("d", { schema }))).toEqualTypeOf<string>();
  expectTypeOf(nameIn(kv.documents("d"))).toEqualTypeOf<string>();
  expectTypeOf(nameIn(kv.consistentBucket("c", { schema }))).toEqualTypeOf<string>();
  expectTypeOf(nameIn(kv.documents<Item>("d", { indexes }))).toEqualTypeOf<string>();
  expectTypeOf(kv.documents<Item>("d", { initial: { n: 1 }, indexes })).toEqualTypeOf<Documents<Item, never>>();
  expectTypeOf(nameIn(kv.documents("d", { indexes: indexes as IndexSettings }))).toEqualTypeOf<string>();
  const documents: Documents<Item> = kv.documents("d", { schema, indexes, merge: { "/n": "sum" } });
  const consistent = kv.consistentBucket("c", { schema, indexes: { a: indexes.a } });
  const passed: ConsistentBucket<Item> = consistent;
  await kv.transaction(async (tx) => tx.put(consistent, documents.name, (await tx.get(consistent, passed.name)) ?? {}));
});
