/** Each user's save counts once, also if a server shares its read, or if that read found nothing (I2651, I2652). */
import { afterAll, describe, expect, test } from "vitest";
import { openFake } from "../../src/testing.js";

const kv = await openFake({ timeout: 60_000 });
afterAll(() => kv.close());

test("I2652: two users vote with JSON copies of one read, and one of them sends the vote twice", async () => {
  const polls = kv.documents<{ votes: number }>("polls", { merge: { "/votes": "sum" } });
  const saved = await polls.put("k", { votes: 0 });
  const shared = await polls.get("k");
  const [ada, bob, cy, dee] = JSON.parse(JSON.stringify([shared, shared, saved, saved]));
  for (const base of [ada, bob, ada, cy, dee, shared, shared]) await polls.put("k", { votes: 1 }, { base });
  expect(await polls.get("k")).toMatchObject({ value: { votes: 5 }, questions: [] });
});

describe("I2651: a save after a read that found nothing", () => {
  const initial = { credit: 100, lines: [] as string[] };
  const tabs = kv.documents("tabs", { merge: { "/credit": "sum" }, initial });
  const beer = { credit: 70, lines: ["beer"] };

  test.each([
    ["one after the other", async (save: () => Promise<unknown>) => [await save(), await save()]],
    ["at once", (save: () => Promise<unknown>) => Promise.all([save(), save()])],
  ])("is a conflict with itself if it is sent twice, %s", async (name, twice) => {
    for (const value of [beer, { ...beer, credit: 100 }, { ...beer, lines: [] }]) {
      const key = name + JSON.stringify(value);
      await twice(() => tabs.put(key, value, { base: undefined }));
      expect(await tabs.get(key)).toMatchObject({ value, questions: [{ path: "" }] });
      const next = await tabs.update(key, (tab) => ({ ...tab, credit: tab.credit - 1 }));
      expect(next).toMatchObject({ value: { ...value, credit: value.credit - 1 }, questions: [{ path: "" }] });
      expect(await tabs.decide(key, { "": beer })).toMatchObject({ value: beer, questions: [] });
    }
  });

  test("adds up with a different one, and with an equal one that has a name", async () => {
    await tabs.put("several", beer, { base: undefined });
    await tabs.put("several", beer, { base: undefined, idempotencyKey: "bob" });
    await tabs.put("several", { credit: 95, lines: ["tea"] }, { base: undefined });
    const value = { credit: 35, lines: ["beer", "beer", "tea"] };
    expect(await tabs.get("several")).toMatchObject({ value, questions: [] });
  });

  test("is no conflict if a resend makes no difference", async () => {
    const names = kv.documents("names");
    for (let times = 0; times < 2; times++) await names.put("k", { name: "Ada" }, { base: undefined });
    expect(await names.get("k")).toMatchObject({ value: { name: "Ada" }, questions: [] });
  });
});
