/** What must compile in a transaction, and what must not. The functions are never called. */
import { expectTypeOf, test } from "vitest";
import { z } from "zod";
import { json, text, type Kvorum } from "../../src/index.js";

test("values have the types of their buckets' codecs", () => {
  const work = (kv: Kvorum): Promise<number | undefined> => {
    const counts = kv.consistentBucket("counts", { codec: json<number>() });
    return kv.transaction(async (tx) => {
      // @ts-expect-error: not a number
      tx.put(counts, "k", "one");
      // @ts-expect-error: an available bucket
      tx.delete(kv.bucket("notes", { codec: text() }), "k");
      return tx.get(counts, "k");
    });
  };
  expectTypeOf(work).toBeFunction();
});

test("a read has the schema's output type, and a write takes its input type", () => {
  const work = (kv: Kvorum): Promise<void> => {
    const orders = kv.consistentBucket("orders", { schema: z.object({ paid: z.boolean().default(false) }) });
    return kv.transaction(async (tx) => {
      expectTypeOf(await tx.get(orders, "k")).toEqualTypeOf<{ paid: boolean } | undefined>();
      expectTypeOf(await tx.get(orders.collection("ada"), "k")).toEqualTypeOf<{ paid: boolean } | undefined>();
      tx.put(orders.collection("ada"), "k", {});
      tx.delete(orders.collection("ada"), "k");
      // @ts-expect-error: a collection of documents
      await tx.get(kv.documents("notes").collection("ada"), "k");
    });
  };
  expectTypeOf(work).toBeFunction();
});
