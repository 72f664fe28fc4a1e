/** I1190, I1522: what a schema adds to the elements of a stored list is no change of the writer who stores it. */
// oxlint-disable typescript/no-explicit-any -- each case has a shape of its own
import { randomUUID } from "node:crypto";
import { afterAll, describe, expect, test } from "vitest";
import { json, resolvers } from "@kvorum/client";
import { openFake } from "@kvorum/client/testing";
import { z } from "zod";

const kv = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());

const merge = { "/options/*/votes": "sum" } as const;
await kv.configure("polls", { merge });
await kv.configure("lists", {});
const resolve = resolvers.threeWay();
const kinds = {
  documents: (name: string, model: any = {}): any => kv.documents(name, model),
  bucket: (name: string, { schema, migrate }: any = {}): any =>
    kv.bucket(name, { codec: schema ? json(schema, { migrate }) : json(), resolve }),
};

const POLL = { title: "Lunch", options: ["soup", "rice", "figs"].map((text) => ({ text, votes: 0 })) };
const pollOf = (fields: object) =>
  z.object({ title: z.string(), options: z.array(z.object({ text: z.string(), votes: z.number(), ...fields })) });
const givingIds = (idOf: (option: any) => string) => ({
  schema: pollOf({ id: z.string() }),
  migrate: (old: any) => ({ ...old, options: old.options.map((each: any) => ({ id: idOf(each), ...each })) }),
});
const migrated = givingIds(({ text }) => text);
const drawnIds = { schema: pollOf({ id: z.string().default(() => randomUUID()) }) };
const drawnTags = { schema: pollOf({ tag: z.string().default(() => randomUUID()) }) };

type Change = (poll: any) => any;
const ofOptions = (change: (options: any[]) => any[]) => (poll: any) => ({ ...poll, options: change(poll.options) });
const vote = (text: string) =>
  ofOptions((options) => options.map((each) => (each.text === text ? { ...each, votes: each.votes + 1 } : each)));
const remove = (text: string) => ofOptions((options) => options.filter((each) => each.text !== text));
const add = ofOptions((options) => [...options, { text: "tea", votes: 0 }]);
const retitle: Change = (poll) => ({ ...poll, title: "Dinner" });
const summary = ({ title, options }: any) =>
  `${title}: ${options.map((each: any) => each.text + each.votes).join(" ")}`;

let count = 0;
async function holding(kind: keyof typeof kinds, model: object, { name = "polls", poll = POLL as object } = {}) {
  const v1 = kinds[kind](name);
  const v2 = kinds[kind](name, model);
  const key = `k${count++}`;
  await v1.put(key, poll);
  /** Reads now, and saves when it is called. */
  const form = async (handle = v2) => {
    const { value, context } = await handle.get(key);
    return (change: Change) => handle.put(key, change(value), { context });
  };
  const read = async () => {
    const { value, questions = [] } = await v2.get(key);
    return { value, summary: summary(value), conflicts: questions.map(({ path }: any) => path), questions };
  };
  /** All forms are opened before the first is saved. */
  const saved = async (...changes: Change[]) => {
    const forms = await Promise.all(changes.map(() => form()));
    for (const [at, save] of forms.entries()) await save(changes[at]!);
    return read();
  };
  return { v1, v2, key, form, read, saved };
}

describe.each(["documents", "bucket"] as const)("in %s", (kind) => {
  test.each<[string, Change[], string]>([
    ["a vote and a title", [vote("soup"), retitle], "Dinner: soup1 rice0 figs0"],
    ["a title and a vote", [retitle, vote("soup")], "Dinner: soup1 rice0 figs0"],
    ["three votes", [vote("soup"), vote("soup"), vote("rice")], "Lunch: soup2 rice1 figs0"],
    ["a removal, a title and a vote", [remove("figs"), retitle, vote("rice")], "Dinner: soup0 rice1"],
  ])("a migration that gives ids keeps %s", async (_, changes, expected) => {
    expect(await (await holding(kind, migrated)).saved(...changes)).toMatchObject({ summary: expected, conflicts: [] });
  });

  test("a form that was opened before the migration counts after many later writes", async () => {
    const { v2, key, form, read } = await holding(kind, migrated);
    const save = await form();
    for (const text of ["soup", "soup", "rice", "soup"]) await v2.update(key, vote(text));
    await save(vote("soup"));
    expect(await read()).toMatchObject({ summary: "Lunch: soup4 rice1 figs0", conflicts: [] });
  });

  test("moves merge if a backfill has stored the ids before one of them", async () => {
    const { v2, key, form, read } = await holding(kind, migrated);
    const save = await form();
    await v2.patch(key, {});
    await v2.update(
      key,
      ofOptions(([soup, rice, figs]) => [figs, soup, rice]),
    );
    await save(ofOptions(([soup, rice, figs]) => [rice, figs, soup]));
    expect(await read()).toMatchObject({ summary: "Lunch: figs0 rice0 soup0", conflicts: [] });
  });

  test("elements that get an id beside their key are merged by it", async () => {
    const poll = ofOptions((options) => options.map((each) => ({ ...each, sku: each.text })))(POLL);
    const { saved } = await holding(kind, migrated, { poll });
    expect(await saved(vote("soup"), retitle, vote("soup"))).toMatchObject({ summary: "Dinner: soup2 rice0 figs0" });
  });

  test.each([
    ["ids of a migration", migrated, "polls"],
    ["random ids", drawnIds, "polls"],
    ["random tags", drawnTags, "lists"],
  ])("the older version's change of a list stays beside a write that only stores %s", async (_, model, name) => {
    for (const change of [add, remove("rice"), vote("figs")]) {
      const { v1, form, read } = await holding(kind, model, { name });
      const old = await form(v1);
      const ada = await form();
      await ada(retitle);
      await old(change);
      expect(await read()).toMatchObject({ summary: summary(retitle(change(POLL))), conflicts: [] });
    }
  });

  test("a derived list does not replace one that stems from a later change", async () => {
    const { v1, v2, key, form, read } = await holding(kind, drawnIds);
    const ada = await form();
    await v1.update(key, add);
    const bob = await form(v2);
    await ada(retitle);
    await bob((poll) => poll);
    expect(await read()).toMatchObject({ summary: "Dinner: soup0 rice0 figs0 tea0", conflicts: [] });
  });

  test("of random ids that no writer has used, the first stay", async () => {
    const { form, read } = await holding(kind, drawnIds);
    const forms = [await form(), await form(), await form()];
    await forms[0]!(retitle);
    const { value } = await read();
    await new Promise((done) => setTimeout(done, 2));
    for (const save of forms.slice(1)) await save((poll) => poll);
    expect(await read()).toMatchObject({ value, conflicts: [] });
  });

  test.each([[[retitle, vote("soup")]], [[vote("soup"), retitle]]])(
    "random ids keep a vote and a title",
    async (changes) => {
      const { saved } = await holding(kind, drawnIds);
      expect(await saved(...changes)).toMatchObject({ summary: "Dinner: soup1 rice0 figs0", conflicts: [] });
    },
  );

  test("random tags in a list without ids keep the changes of different elements, and then stay", async () => {
    const { saved, read } = await holding(kind, drawnTags, { name: "lists" });
    const first = await saved(vote("soup"), remove("figs"), retitle, add);
    expect(first).toMatchObject({ summary: "Dinner: soup1 rice0 tea0", conflicts: [] });
    expect((await read()).value).toEqual(first.value);
  });
});

describe("what cannot be matched is one conflict with both lists:", () => {
  const lists = ({ questions }: any) =>
    questions[0].candidates.map(({ value }: any) => summary({ title: "", options: value })).sort();

  test.each([
    ["a default", drawnIds],
    ["a migration", givingIds(() => randomUUID())],
  ])("two writers change a list to which %s gives random ids", async (_, model) => {
    const read = await (await holding("documents", model)).saved(vote("soup"), vote("rice"));
    expect(read.conflicts).toEqual(["/options"]);
    expect(lists(read)).toEqual([": soup0 rice1 figs0", ": soup1 rice0 figs0"]);
  });

  test("only some elements get random ids", async () => {
    const poll = ofOptions((options) => options.map((each, at) => (at < 2 ? { ...each, id: each.text } : each)))(POLL);
    const read = await (await holding("documents", drawnIds, { poll })).saved(vote("soup"), vote("rice"));
    expect(read.conflicts).toEqual(["/options"]);
    expect(lists(read)).toEqual([": soup0 rice1 figs0", ": soup1 rice0 figs0"]);
  });

  test("the older version removes an element while the newer one gives ids and votes", async () => {
    const { v1, form, read } = await holding("documents", migrated);
    const old = await form(v1);
    const ada = await form();
    await ada(vote("soup"));
    await old(remove("rice"));
    expect(lists(await read())).toEqual([": soup0 figs0", ": soup1 rice0 figs0"]);
  });

  test("the older version changes a list whose numbers the newer one converts", async () => {
    const model = {
      schema: pollOf({}).extend({ unit: z.literal("percent") }),
      migrate: (old: any) => ({
        ...old,
        unit: "percent",
        options: [{ text: "soup", votes: old.options[0].votes * 100 }],
      }),
    };
    const poll = { title: "Lunch", options: [{ text: "soup", votes: 1 }] };
    const { v1, form, read } = await holding("documents", model, { name: "lists", poll });
    const old = await form(v1);
    const ada = await form();
    await ada(retitle);
    await old(vote("soup"));
    expect(lists(await read())).toEqual([": soup100", ": soup2"]);
  });
});
