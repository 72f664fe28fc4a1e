/** The client's objects and values inside Vue's `ref` and `reactive` (I1320). */
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { reactive, readonly, ref } from "vue";
import { z } from "zod";
import { json, resolvers } from "@kvorum/client";
import { openFake, type FakeKvorum } from "@kvorum/client/testing";

let fake: FakeKvorum;
beforeAll(async () => {
  fake = await openFake();
  await fake.configure("lists", { ordered: true });
  await fake.configure("bank", { consistency: "consistent" });
}, 120_000);
afterAll(() => fake.close());

const inRef = <T>(value: T): T => ref(value).value as T;
const inState = <T>(value: T): T => reactive({ value }).value as T;
const inProps = <T>(value: T): T => readonly({ value }).value as T;

test.each([inRef, inState, inProps])("the client, its handles and their results work %o", async (kept) => {
  const kv = kept(fake);
  const key = kept.name;
  const handles = [
    kv.bucket("plain", { codec: json(), resolve: resolvers.lww() }),
    kv.documents("docs"),
    kv.consistentBucket("bank", { codec: json() }),
  ].map(kept);
  for (const handle of handles) {
    await handle.put(key, kept({ list: [1] }));
    expect(kept(await handle.get(key))).toMatchObject({ value: { list: [1] } });
  }

  const plain = kept(kv.bucket("plain", { codec: json() }));
  await plain.put(key, "concurrent");
  expect(kept(await plain.get(key))?.siblings.map(({ value }) => value)).toContain("concurrent");

  const items = kept(kv.documents("lists").collection(key));
  await items.put("a", { n: 1 });
  const results = kept(kept(kv.documents("lists")).live(() => items.get("a"), { key }));
  expect(kept((await results.next()).value)).toMatchObject({ value: { value: { n: 1 } } });
  await results.return();
  expect(await kept(items.range()).toArray()).toHaveLength(1);

  await kept(await kv.lock(key)).release();

  const editor = kept(kv.documents("docs").edit(key, { delay: 0 }));
  await vi.waitFor(() => expect(editor.status).toBe("saved"), { timeout: 30_000 });
  editor.set(kept({ list: [1, 2] }));
  await editor.close();
  expect((await kv.documents("docs").get(key))?.value).toEqual({ list: [1, 2] });
});

test("elements that a form has changed and moved keep the fields that its schema does not know", async () => {
  const stored = [
    { name: "a", secret: 1 },
    { name: "b", secret: 2 },
  ];
  await fake.documents("forms").put("k", { rows: stored });
  const forms = fake.documents("forms", { schema: z.object({ rows: z.array(z.object({ name: z.string() })) }) });
  const form = reactive((await forms.get("k"))!);
  const [a, b] = form.value.rows;
  a!.name = "x";
  b!.name = "y";
  await forms.put("k", { rows: [b!, a!] }, { context: form.context });
  expect((await fake.documents("forms").get("k"))?.value).toEqual({
    rows: [
      { name: "y", secret: 2 },
      { name: "x", secret: 1 },
    ],
  });
});
