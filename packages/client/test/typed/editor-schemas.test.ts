/** I1521: an editor keeps what its user has entered, whatever the schema makes of it. */
// oxlint-disable typescript/no-explicit-any -- each case has a shape of its own
import { afterAll, expect, onTestFinished, test } from "vitest";
import { openFake } from "@kvorum/client/testing";
import { z } from "zod";

const kv = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());

const PATIENCE = { timeout: 30_000, interval: 2 };
const raw: any = kv.documents("notes");

let count = 0;
async function editing(fields: object, stored: object, transform = (value: any) => value) {
  const key = `k${count++}`;
  await raw.put(key, { ...stored, seen: 0 });
  const notes: any = kv.documents("notes", { schema: z.object({ ...fields, seen: z.number() }).transform(transform) });
  const editor = notes.edit(key, { delay: "1m" });
  onTestFinished(() => editor.close());
  await expect.poll(() => editor.status, PATIENCE).toBe("saved");
  /** Another user writes, and the editor gets that. */
  const other = async (change: (old: any) => object = () => ({})) => {
    const { value } = await raw.update(key, (old: any) => ({ ...old, ...change(old), seen: old.seen + 1 }));
    await expect.poll(() => editor.value.seen, PATIENCE).toBe(value.seen);
  };
  const enter = (change: object) => editor.set({ ...editor.value, ...change });
  return { editor, enter, other, stored: async () => (await raw.get(key)).value };
}

test("a space stays through a save and through the changes of others, and the schema's output is stored", async () => {
  const { editor, enter, other, stored } = await editing({ title: z.string().trim() }, { title: "" });
  for (const [at, typed] of "Buy more milk ".split("").entries()) {
    enter({ title: editor.value.title + typed });
    if (at % 2 === 0) await other();
    await editor.flush();
    await other();
  }
  expect([editor.value.title, editor.stored.value.title]).toEqual(["Buy more milk ", "Buy more milk"]);
  expect([(await stored()).title, editor.status]).toEqual(["Buy more milk", "saved"]);
});

test("another user's change of that field replaces the input", async () => {
  const { editor, enter, other } = await editing({ title: z.string().trim() }, { title: "" });
  enter({ title: "Buy " });
  await editor.flush();
  await other(() => ({ title: "Sell" }));
  expect(editor.value.title).toBe("Sell");
});

test("a space and a new line stay at the end of a text while another user changes its first line", async () => {
  await kv.configure("notes", { merge: { "/text": "text" } });
  const { editor, enter, other, stored } = await editing({ text: z.string().trim() }, { text: "0\n\nBuy" });
  for (const [at, typed] of [" ", "milk", "\n", "and", " ", "tea"].entries()) {
    enter({ text: editor.value.text + typed });
    if (at < 3) await editor.flush();
    await other((old) => ({ text: old.text.replace(/^\d/, at + 1) }));
  }
  await editor.flush();
  expect((await stored()).text).toBe("6\n\nBuy milk\nand tea");
});

test("the input stays in its card while another user moves that", async () => {
  const card = z.object({ id: z.string(), text: z.string().trim() });
  const cards = ["a", "b"].map((id) => ({ id, text: id }));
  const { editor, enter, other } = await editing({ cards: z.array(card) }, { cards });
  enter({ cards: editor.value.cards.with(0, { id: "a", text: "Buy " }) });
  await editor.flush();
  await other((old) => ({ cards: [{ id: "c", text: "c" }, ...old.cards.toReversed()] }));
  expect(editor.value.cards.map(({ text }: any) => text)).toEqual(["c", "b", "Buy "]);
});

test.each<[string, unknown, unknown, unknown, unknown]>([
  ["a number that is not complete", z.coerce.number(), 0, "1.", 1],
  ["capitals", z.string().toLowerCase(), "", "Ada@", "ada@"],
  ["a row that is still empty", z.array(z.string()).transform((rows) => rows.filter(Boolean)), ["a"], ["a", ""], ["a"]],
  ["the order of rows", z.array(z.string()).transform((rows) => rows.toSorted()), ["b"], ["b", "a"], ["a", "b"]],
])("%s stays", async (_, field, first, input, output) => {
  const { editor, enter, other } = await editing({ field }, { field: first });
  enter({ field: input });
  await editor.flush();
  await other();
  expect([editor.value.field, editor.stored.value.field]).toEqual([input, output]);
});

test("a converted field is not converted again when unsaved changes move on to another user's", async () => {
  const price = z.number().transform((euros) => euros * 100);
  const { editor, enter, other, stored } = await editing({ title: z.string(), price }, { title: "", price: 2 });
  enter({ title: "Tea" });
  await other();
  expect(editor.value.price).toBe(200);
  await editor.flush();
  expect(await stored()).toEqual({ title: "Tea", price: 2, seen: 1 });
});

test("a renamed field's unsaved change moves on to another user's", async () => {
  const renamed = ({ title, ...rest }: any) => ({ ...rest, label: title });
  const { editor, enter, other, stored } = await editing({ title: z.string() }, { title: "" }, renamed);
  enter({ label: "Tea" });
  await other();
  await editor.flush();
  expect(await stored()).toEqual({ title: "Tea", seen: 1 });
});
