/** The edits of a missing document start from `initial`, which is the ancestor of concurrent creations (I926). */
import { afterAll, describe, expect, test } from "vitest";
import { z } from "zod";
import type { Documents } from "../../src/index.js";
import { openFake } from "../../src/testing.js";

interface Flight {
  seats: number;
  names?: string[];
}

const kv = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());
await kv.configure("flights", { merge: { "/seats": "sum" }, ordered: true });
const initial = { seats: 100 };
const schema = z.object({ seats: z.number().min(0) });
const flights = kv.documents<Flight>("flights", { initial });
const book = ({ seats }: Flight): Flight => ({ seats: seats - 1 });
const BOOK = { increment: { "/seats": -1 } };
const refusal = (code: string, words: string): unknown =>
  expect.objectContaining({ code, effect: "none", message: expect.stringContaining(words) });

test("only updates and patches of a missing key start from it", async () => {
  expect(await flights.get("a")).toBeUndefined();
  expect(await flights.touch("a", 60)).toBeUndefined();
  expect((await flights.update("a", book)).value).toEqual({ seats: 99 });
  expect((await flights.update("a", book, { initial: { seats: 7 } })).value).toEqual({ seats: 98 });
  expect((await flights.update("b", book, { initial: { seats: 7 } })).value).toEqual({ seats: 6 });
  expect((await flights.patch("c", BOOK)).value).toEqual({ seats: 99 });
  expect((await flights.patch("c", BOOK)).value).toEqual({ seats: 98 });
  expect((await flights.patch("d", { names: ["Ada"] })).value).toEqual({ seats: 100, names: ["Ada"] });
  await flights.put("e", { seats: 5 });
  expect((await flights.get("e"))?.value).toEqual({ seats: 5 });
  expect((await kv.documents<number | null>("others").update("null", (n) => n, { initial: null })).value).toBeNull();
});

test("each call gets its own copy of what was given", async () => {
  const given = { names: ["crew"] };
  const lists = kv.documents("lists", { initial: given });
  given.names.push("late");
  for (const key of ["a", "b"]) {
    const { value } = await lists.update(key, (list) => (list.names.push(key), list));
    expect(value).toEqual({ names: ["crew", key] });
  }
  expect(given).toEqual({ names: ["crew", "late"] });
});

test("a schema fills it in anew for each document, and checks a patch of it", async () => {
  let drawn = 0;
  const withId = schema.extend({ id: z.number().default(() => ++drawn) });
  const checked = kv.documents("flights", { schema: withId, initial: { seats: 1 } as z.infer<typeof withId> });
  const first = await checked.update("f", (each) => each);
  const second = await checked.patch("g", BOOK);
  expect([first.value.seats, second.value.seats]).toEqual([1, 0]);
  expect(first.value.id).not.toBe(second.value.id);
  expect((await checked.get("f"))?.value).toEqual(first.value);
  const two = { increment: { "/seats": -2 } };
  for (const options of [{}, { idempotencyKey: "two" }])
    await expect(checked.patch("h", two, options)).rejects.toEqual(refusal("bad-value", "seats"));
  expect(await checked.get("h")).toBeUndefined();
  expect((await checked.patch("h", BOOK, { idempotencyKey: "one" })).value.seats).toBe(0);
});

test("a bad one is refused by its name, also while the key has a value", async () => {
  const bad = refusal("bad-value", "initial is not a valid document");
  const circle: Record<string, unknown> = {};
  circle["self"] = circle;
  await flights.put("i", initial);
  for (const each of [() => initial, { seats: NaN }, new Map([[1, 2]]), Promise.resolve(initial), circle]) {
    expect(() => kv.documents<unknown>("flights", { initial: each })).toThrow(bad);
    await expect(kv.documents("flights").update("i", () => 1, { initial: each })).rejects.toEqual(bad);
  }
  expect(() => kv.documents("flights", { schema, initial: { seats: -1 } })).toThrow("seats");
  const slow = kv.documents("flights", { schema: schema.refine(async ({ seats }) => seats < 10), initial });
  await expect(slow.update("j", book)).rejects.toEqual(bad);
  await expect(slow.patch("j", BOOK)).rejects.toEqual(bad);
  const large = kv.documents("others", { initial: "x".repeat(2 ** 20) });
  await expect(large.update("large", () => "")).rejects.toEqual(refusal("too-large", "initial"));
  await expect(flights.patch("j", [1] as never)).rejects.toMatchObject({ code: "bad-parameter" });
  expect(await flights.get("j")).toBeUndefined();
});

describe.each(["missing", "deleted"])("concurrent creations of a %s key count from it", (state) => {
  const ways: Record<string, Documents<Flight, never>> = {
    plain: flights,
    session: kv.session().documents<Flight>("flights", { initial }),
    schema: kv.documents("flights", { schema, initial }),
  };

  /** The first attempt has an unknown outcome, so its retry is merged with the patch that has come between. */
  async function overtaken(key: string): Promise<(flight: Flight) => Promise<Flight>> {
    if (state === "deleted") await flights.put(key, { seats: 3 }).then(() => flights.delete(key));
    let runs = 0;
    return async (flight) => {
      expect(++runs).toBe(1);
      await flights.patch(key, BOOK);
      kv.injectFailure({ operation: "put", key, how: "quorum-not-met" });
      return book(flight);
    };
  }

  async function expectMerged(key: string, seats: number): Promise<void> {
    expect(await flights.get(key)).toMatchObject({ value: { seats }, questions: [] });
    expect((await flights.update(key, book)).value).toEqual({ seats: seats - 1 });
  }

  test.each(Object.entries(ways))("%s", async (name, documents) => {
    const key = `${state} ${name}`;
    await documents.update(key, await overtaken(key));
    await expectMerged(key, 98);
  });

  test("in a collection, with the option of one update", async () => {
    const key = `${state} collection`;
    await kv
      .documents<Flight>("flights")
      .collection(key)
      .update("", await overtaken(key), { initial });
    await expectMerged(key, 98);
  });

  test("in a write that several updates share", async () => {
    const key = `${state} shared`;
    const failing = (): never => {
      throw new Error("sold out");
    };
    const first = await overtaken(key);
    // The first update occupies the line, so that the others wait for one round.
    await Promise.allSettled([
      flights.update(key, failing),
      flights.update(key, failing, { initial: { seats: 1 } }),
      flights.update(key, first),
      flights.update(key, book, { initial: { seats: 2 } }),
      flights.update(key, book),
    ]);
    await expectMerged(key, 96);
  });
});
