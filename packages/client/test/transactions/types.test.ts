/** What must compile in a transaction, and what must not. The functions are never called. */
import { expectTypeOf, test } from "vitest";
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
