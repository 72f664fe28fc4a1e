/** Versions of a document that merge become one, unless the program's schema rejects their merge (I2654). */
import { afterAll, expect, test } from "vitest";
import { z } from "zod";
import { json, type Documents } from "../../src/index.js";
import { openFake } from "../../src/testing.js";

const kv = await openFake({ timeout: 60_000 });
afterAll(() => kv.close());

type Patient = { diagnosis?: string; views: number };
const patients = kv.documents<Patient>("patients");
const stored = async (bucket: string, key: string): Promise<unknown[] | undefined> =>
  (await kv.bucket(bucket, { codec: json() }).getSiblings(key))?.siblings.map(({ value }) => value);

test("a field that a stale form removes is gone when its save returns", async () => {
  await patients.put("form", { diagnosis: "flu", views: 0 });
  const base = await patients.get("form");
  await patients.patch("form", { views: 1 });
  const saved = await patients.put("form", { views: 0 }, { base });
  expect(await stored("patients", "form")).toEqual([{ views: 1 }]);
  await patients.put("form", { views: 0, diagnosis: "none" }, { base: saved });
  expect(await stored("patients", "form")).toEqual([{ views: 1, diagnosis: "none" }]);
});

test("two creations become one", async () => {
  for (const value of [{ a: 1 }, { b: 2 }]) await kv.documents("new").put("k", value, { base: undefined });
  expect(await stored("new", "k")).toEqual([{ a: 1, b: 2 }]);
});

test.each<[string, (documents: Documents<Patient>, key: string) => Promise<unknown>]>([
  ["get", (documents, key) => documents.get(key)],
  ["entries", (documents, key) => Array.fromAsync(documents.entries({ prefix: key }))],
])("versions that have met later become one after %s", async (key, read) => {
  const bucket = kv.bucket<Patient>("patients", { codec: json() });
  const ancestor = { diagnosis: "flu", views: 0 };
  await kv.injectConflict(bucket, key, [{ ...ancestor, views: 1 }, { views: 0 }], { ancestor });
  expect(await stored("patients", key)).toHaveLength(2);
  await read(patients, key);
  await expect.poll(() => stored("patients", key), { timeout: 60_000 }).toEqual([{ views: 1 }]);
});

test("versions stay if the schema rejects their merge", async () => {
  const schema = z.object({ from: z.number(), to: z.number() }).refine(({ from, to }) => from < to);
  const stays = kv.documents("stays", { schema });
  await stays.put("k", { from: 1, to: 9 });
  const one = await stays.get("k");
  const other = await stays.get("k");
  await stays.put("k", { from: 5, to: 9 }, { base: one });
  await stays.put("k", { from: 1, to: 4 }, { base: other });
  expect([(await stays.get("k"))?.value, (await stored("stays", "k"))?.length]).toEqual([{ from: 1, to: 4 }, 2]);
});
