/** The one memory of contexts: what it forgets in a flood of large reads, and what still holds then. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { json, resolvers } from "@kvorum/client";
import { openFake, type FakeKvorum } from "@kvorum/client/testing";
import { sharedLimits } from "@kvorum/core/client";
import { recall } from "../../src/values/merging/memory.js";
import { collect, fake } from "./support.js";

interface Stock {
  readonly n: number;
  readonly note?: string;
}

const LARGE = "x".repeat(1_000_000);
const floodKeys = Array.from({ length: 4 + sharedLimits.clientMemoryBytes / 2 / LARGE.length }, (_, n) => `k${n}`);
const sell = (stock?: Stock): Stock => ({ ...stock, n: (stock?.n ?? 0) - 1 });

let kv: FakeKvorum;
beforeAll(async () => {
  kv = await openFake();
  await kv.configure("stock", { merge: { "/n": "sum" } });
  for (const key of floodKeys) await kv.bucket("flood", { codec: json<string>() }).put(key, LARGE, { timeout: 60_000 });
}, 120_000);
afterAll(() => kv.close());

const stores = () => ({
  bucket: kv.bucket("stock", { codec: json<Stock>(), resolve: resolvers.threeWay(), timeout: 120_000 }),
  documents: kv.documents<Stock>("stock", { timeout: 120_000 }),
});

/** Reads more than the memory keeps of reads, and checks that an earlier read is forgotten. */
async function flood(): Promise<void> {
  const large = kv.bucket("flood", { codec: json<string>(), timeout: 60_000 });
  await large.put("small", "x");
  const probe = (await large.get("small"))?.context;
  expect(recall(probe, "state")).toBeDefined();
  for (const key of floodKeys) await large.get(key);
  expect(recall(probe, "state")).toBeUndefined();
}

test("a flood of reads costs no update, save or own write its change, and raises no conflict", async () => {
  const { bucket, documents } = stores();
  let endFlood = (): void => {};
  const flooded = new Promise<void>((resolve) => (endFlood = resolve));
  const afterwards: (() => Promise<unknown>)[] = [];
  for (const [kind, store] of Object.entries({ bucket, documents })) {
    // An update whose change waits, while another writer replaces what it has read.
    const { context: first } = await store.put(`${kind} update`, { n: 10 });
    await new Promise<void>((hasRead) => {
      const update = store.update(`${kind} update`, (old) => (hasRead(), flooded.then(() => sell(old))));
      afterwards.push(() => update);
    });
    await store.put(`${kind} update`, { n: 9 }, { context: first });

    // A form that is saved after the flood. Another client wrote its value, so only the read tells that.
    await kv.bucket("stock", { codec: json<Stock>() }).put(`${kind} form`, { n: 10 });
    const { context: read } = (await store.get(`${kind} form`))!;
    await store.update(`${kind} form`, sell);
    afterwards.push(() => store.put(`${kind} form`, { n: 9 }, { context: read }));

    // The same with the context of a write, and both changes after the flood.
    const { context } = await store.put(`${kind} written`, { n: 10 });
    afterwards.push(() => store.update(`${kind} written`, sell));
    afterwards.push(() => store.put(`${kind} written`, { n: 9 }, { context }));
  }
  await documents.put("draft", { n: 12 });
  const [, draft] = await Promise.all([1, 2, 3].map(() => documents.update("draft", sell)));
  afterwards.push(() => documents.put("draft", sell(draft?.value), { context: draft?.context }));
  await bucket.put("own", { n: 1 });
  afterwards.push(() => bucket.put("own", { n: 8 }));
  // Its state is forgotten, so the update reads.
  await kv.bucket("stock", { codec: json<Stock>() }).put("seen", { n: 9 });
  await documents.get("seen");
  afterwards.push(() => documents.update("seen", sell));

  await flood();
  endFlood();
  for (const step of afterwards) await step();
  const all = (await collect(documents.entries())).map(({ key, value, questions }) => [key, value.n, questions]);
  expect(all).toHaveLength(9);
  expect(all).toEqual(all.map(([key]) => [key, 8, []]));
}, 120_000);

test("clients of two clusters with the same keys and the same history keep their own values", async () => {
  const sides = await Promise.all(
    [10, 20].map(async (n) => {
      const client = await fake();
      await client.configure("stock", { merge: { "/n": "sum" } });
      const documents = client.documents<Stock>("stock");
      await documents.put("k", { n });
      return { documents, form: (await documents.get("k"))! };
    }),
  );
  for (const { documents } of sides) await documents.update("k", sell);
  for (const { documents, form } of sides) await documents.put("k", sell(form.value), { context: form.context });
  const found = await Promise.all(sides.map(({ documents }) => documents.get("k")));
  expect(found).toMatchObject([8, 18].map((n) => ({ value: { n }, questions: [] })));
});
