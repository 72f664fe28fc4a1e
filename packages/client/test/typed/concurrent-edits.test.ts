/** Edits that look alike, or that go on in a conflict, lose nothing: the merge does not guess what a writer meant (I905, I906). */
import { afterAll, describe, expect, test } from "vitest";
import { openFake } from "../../src/testing.js";

/** Tests reach into documents of any shape. */
type Value = ReturnType<typeof JSON.parse>;
type Change = (value: Value) => unknown;

const kv = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());
await kv.configure("edits", { merge: { "/stock": "sum", "/text": "text" } });
const documents = kv.documents<Value>("edits");
let keys = 0;

/** A document, and two forms that were opened on its first value. Each saves with the context of its last answer. */
async function opened(first: Value) {
  const key = `k${keys++}`;
  await documents.put(key, first);
  const get = async () => (await documents.get(key))!;
  async function form() {
    let { value, context } = await get();
    return async (change: Change): Promise<void> => {
      change((value = structuredClone(value)));
      ({ context } = await documents.put(key, value, { context }));
    };
  }
  const update = (change: Change) => documents.update(key, (value) => (change(value), value));
  const shown = async (): Promise<[Value, Record<string, Value[]>]> => {
    const { value, questions } = await get();
    return [value, Object.fromEntries(questions.map((each) => [each.path, each.candidates.map(({ value }) => value)]))];
  };
  return { key, get, form, ada: await form(), bob: await form(), update, shown };
}

describe("content that looks alike", () => {
  test("50 sales of five articles at each of two tills are 100", async () => {
    const { ada, bob, shown } = await opened({ sales: [] });
    const sale = (at: number) => ({ article: ["pen", "ink", "cup", "map", "hat"][at % 5] });
    for (let at = 0; at < 50; at++) {
      await ada(({ sales }) => sales.push(sale(at)));
      await bob(({ sales }) => sales.push(sale(at * 2 + 1)));
    }
    expect(await shown()).toEqual([{ sales: expect.objectContaining({ length: 100 }) }, {}]);
  });

  test.each([
    ["Ada\npizza\npaid\n", "Bob\npizza\nunpaid\n"],
    ["function a() {\n  return 1;\n}\n", "function b() {\n  return 2;\n}\n"],
  ])("the blocks %j and %j stay whole", async (one, other) => {
    const { ada, bob, shown } = await opened({ text: "top\n" });
    await ada((value) => (value.text += one));
    await bob((value) => (value.text += other));
    expect(await shown()).toEqual([{ text: `top\n${one}${other}` }, {}]);
  });

  test("names in equal lines stay in their lines", async () => {
    const { ada, bob, shown } = await opened({ text: "free\n".repeat(8) });
    const booking =
      (name: string, lines: number[]): Change =>
      (value) =>
        (value.text = value.text
          .split("\n")
          .map((line: string, at: number) => (lines.includes(at + 1) ? name : line))
          .join("\n"));
    await ada(booking("Ada", [2, 6]));
    await bob(booking("Bob", [4, 8]));
    expect(await shown()).toEqual([{ text: "free\nAda\nfree\nBob\n".repeat(2) }, {}]);
  });
});

describe("a list keeps its identities", () => {
  test("when an element is changed twice", async () => {
    const { ada, bob, update, shown } = await opened({ cart: [{ name: "book", qty: 1 }] });
    await ada(({ cart }) => cart.push({ name: "lamp", qty: 1 }));
    await bob(({ cart }) => cart[0].qty++);
    await update(({ cart }) => cart[0].qty++);
    const cart = [
      { name: "book", qty: 3 },
      { name: "lamp", qty: 1 },
    ];
    expect(await shown()).toEqual([{ cart }, {}]);
  });

  test("when it is a window of the last numbers", async () => {
    const { ada, bob, update, shown } = await opened({ last: [1, 2, 3, 4, 5] });
    const reading =
      (next: number): Change =>
      (value) =>
        (value.last = [...value.last, next].slice(-5));
    await ada(reading(60));
    await bob(reading(70));
    await update(reading(80));
    expect(await shown()).toEqual([{ last: [4, 5, 60, 70, 80] }, {}]);
  });

  test("when two writers make it at its first use", async () => {
    const { ada, bob, shown } = await opened({ posts: {} });
    for (const text of ["Nice", "Indeed"]) await ada(({ posts }) => (posts.p1 ??= []).push({ by: "Ada", text }));
    await bob(({ posts }) => (posts.p1 ??= []).push({ by: "Bob", text: "Wrnog" }));
    await bob(({ posts }) => (posts.p1[0].text = "Wrong"));
    const [{ posts }, questions] = await shown();
    expect([posts.p1.map(({ text }: Value) => text), questions]).toEqual([["Nice", "Indeed", "Wrong"], {}]);
  });

  test.each<[string, Change, number]>([
    ["appends", () => {}, 1],
    ["appends, and changes a quantity", ({ lines }) => (lines[1].qty = 5), 5],
  ])("when a sku appears a second time, and the other writer %s", async (_, more, qty) => {
    const line = (sku: string, qty = 1) => ({ sku, qty });
    const { ada, bob, update, shown } = await opened({ lines: [line("pen"), line("ink")] });
    await ada(({ lines }) => lines.push(line("cup")));
    await ada(more);
    await bob(({ lines }) => lines.push(line("pen", 2)));
    const lines = [line("pen"), line("ink", qty), line("cup"), line("pen", 2)];
    expect(await shown()).toEqual([{ lines }, {}]);
    await update((value) => value.lines.push(line("map")));
    expect(await shown()).toEqual([{ lines: [...lines, line("map")] }, {}]);
  });
});

describe("working on is no answer", () => {
  test("two people type at the end of a text, and a third adds a full stop", async () => {
    const { ada, bob, update, shown } = await opened({ text: "Minutes\n" });
    await ada((value) => (value.text += "Ada was late"));
    await bob((value) => (value.text += "Bob was early"));
    await update((value) => (value.text += "."));
    expect(await shown()).toEqual([{ text: "Minutes\nAda was late\nBob was early." }, {}]);
  });

  test("an offline till sells twice by get and put after a stocktake", async () => {
    const { key, ada: till, get, shown } = await opened({ stock: 100 });
    await documents.put(key, { stock: 500 });
    await till((value) => value.stock--);
    const { value, context } = await get();
    await documents.put(key, { stock: value.stock - 1 }, { context });
    expect(await shown()).toEqual([{ stock: 98 }, { "/stock": [499, 98] }]);
  });
});

describe.each([
  ["a line", "text", (words: string) => `Agenda\n${words}\n`],
  ["an element", "list", (words: string) => [{ note: "Agenda" }, { note: words }]],
])("a conflict about %s", (_, name, valueOf) => {
  const path = `/${name}`;
  const adas = valueOf("meet at noon");
  const bobs = valueOf("meet on Monday");
  const setting =
    (next: Value): Change =>
    (value) =>
      (value[name] = next);
  async function disputed() {
    const document = await opened({ [name]: valueOf("meet") });
    await document.ada(setting(adas));
    await document.bob(setting(bobs));
    expect((await document.shown())[1]).toEqual({ [path]: [adas, bobs] });
    return document;
  }
  type Disputed = Awaited<ReturnType<typeof disputed>>;
  const typedOn = valueOf("meet on Monday, please");
  const both = valueOf("meet on Monday at noon");

  test.each<[string, (document: Disputed) => Promise<unknown>]>([
    ["an update", ({ update }) => update(setting(typedOn))],
    ["a put with a context", async ({ form }) => await (await form())(setting(typedOn))],
    ["the next save of one of its writers", ({ bob }) => bob(setting(typedOn))],
  ])("stays after %s that types on", async (_, write) => {
    const document = await disputed();
    await write(document);
    expect(await document.shown()).toEqual([{ [name]: typedOn }, { [path]: [adas, typedOn] }]);
  });

  test.each<[string, (document: Disputed) => Promise<unknown>, Value]>([
    ["decide", ({ key }) => documents.decide(key, { [path]: bobs }), bobs],
    ["a put without a context", ({ key }) => documents.put(key, { [name]: typedOn }), typedOn],
    ["a patch that assigns it", ({ key }) => documents.patch(key, { set: { [path]: typedOn } }), typedOn],
    ["its removal", ({ update }) => update((value) => delete value[name]), undefined],
    ["the other candidate", ({ update }) => update(setting(adas)), adas],
    ["the changes of both", ({ update }) => update(setting(both)), both],
  ])("is closed by %s", async (_, write, result) => {
    const document = await disputed();
    await write(document);
    expect(await document.shown()).toEqual([{ [name]: result }, {}]);
  });
});
