/** No way to edit a document ends a conflict that its writer has not looked at (I622, I2650). */
import { afterAll, expect, test } from "vitest";
import { z } from "zod";
import type { Document, Documents } from "../../src/index.js";
import { openFake } from "../../src/testing.js";

const kv = await openFake({ timeout: 60_000 });
afterAll(() => kv.close());

type Form = { x: number };
const valuesIn = (found: Pick<Document<unknown>, "questions"> | undefined): unknown[] =>
  found?.questions.flatMap(({ candidates }) => candidates.map(({ value }) => value)) ?? [];

async function race<T>(documents: Documents<T>, key: string, values: readonly T[]): Promise<void> {
  const reads = await Promise.all(values.map(() => documents.get(key)));
  for (const [at, base] of reads.entries()) await documents.put(key, values[at]!, { base });
}

const plain = kv.documents<Form>("plain");
const checked = kv.documents("checked", { schema: z.object({ x: z.number() }) });

test.each<[string, (documents: Documents<Form>, key: string) => Promise<unknown>]>([
  ["an update", (documents, key) => documents.update(key, (form) => ({ x: form!.x + 1 }))],
  ["a save", async (documents, key) => documents.put(key, { x: 151 }, { base: await documents.get(key) })],
  [
    "an editor",
    async (documents, key) => {
      const editor = documents.edit(key);
      await expect.poll(() => editor.value, { timeout: 60_000 }).toBeDefined();
      editor.set({ x: 151 });
      await editor.close();
    },
  ],
])("%s changes the shown value, and a patch that assigns the field resolves the conflict", async (key, edit) => {
  for (const documents of [plain, checked]) {
    await documents.put(key, { x: 100 });
    await race(documents, key, [{ x: 70 }, { x: 150 }]);
    await edit(documents, key);
    expect(valuesIn(await documents.get(key))).toEqual([70, 151]);
    expect(await documents.patch(key, { x: 151 })).toMatchObject({ value: { x: 151 }, questions: [] });
  }
});

test("a conflict that nobody resolves blocks no write", async () => {
  await plain.put("busy", { x: 0 });
  await race(
    plain,
    "busy",
    Array.from({ length: 110 }, (_, at) => ({ x: at + 1 })),
  );
  expect(valuesIn(await plain.update("busy", () => ({ x: 0 })))).toEqual([105, 106, 107, 108, 109, 0]);
});

test("a save of the version that a schema shows in place of an invalid merge keeps the other version", async () => {
  const schema = z.object({ from: z.number(), to: z.number(), note: z.string() }).refine(({ from, to }) => from < to);
  const stays = kv.documents("stays", { schema });
  await stays.put("k", { from: 1, to: 9, note: "" });
  await race(stays, "k", [
    { from: 5, to: 9, note: "nuts" },
    { from: 1, to: 4, note: "" },
  ]);
  const base = await stays.get("k");
  await stays.put("k", { ...base!.value, note: "paid" }, { base });
  expect(valuesIn(await stays.get("k"))).toMatchObject([
    { from: 5, note: "nuts" },
    { to: 4, note: "paid" },
  ]);
});
