/**
 * The provided resolvers obey the laws of merging, which `checkResolver` tests; and this function finds resolvers that
 * break them.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { counter, json, resolvers, Undecided, union, type Counter, type Resolver } from "@kvorum/client";
import { checkResolver, ResolverLawError, siblingsOf } from "@kvorum/client/testing";
import { fake, rejection } from "./support.js";

const names = fc.array(fc.constantFrom("a", "b", "c", "__proto__"), { maxLength: 4 });
const tallies = fc.dictionary(fc.constantFrom("p", "q", "__proto__"), fc.nat(9), { maxKeys: 3 });
const counters: fc.Arbitrary<Counter> = fc.record({ up: tallies, down: tallies });

describe("checkResolver accepts", () => {
  test("union, of values and by a key of each value", async () => {
    await checkResolver(resolvers.union<string>(), names);
    const items = fc.array(fc.record({ id: fc.nat(3), name: fc.constantFrom("x", "y") }), { maxLength: 4 });
    await checkResolver(
      resolvers.union<{ id: number; name: string }>(({ id }) => id),
      items,
    );
  });

  test("max, of numbers, dates and by a field", async () => {
    await checkResolver(resolvers.max<number>(), fc.integer());
    await checkResolver(resolvers.max<Date>(), fc.date({ noInvalidDate: true }));
    const stocks = fc.record({ count: fc.nat(3), note: fc.constantFrom("x", "y") });
    await checkResolver(
      resolvers.max<{ count: number; note: string }>(({ count }) => count),
      stocks,
    );
  });

  test("the counter", async () => {
    await checkResolver(resolvers.counter(), counters);
  });

  test("last write wins, and manual", async () => {
    await checkResolver<string>(resolvers.lww(), fc.string());
    await checkResolver<string>(resolvers.manual(), ["a", "b"]);
  });

  test("merge and fields, if their functions obey the laws", async () => {
    const cart = fc.record({ items: names });
    await checkResolver(
      resolvers.merge<{ items: string[] }>((a, b) => ({ items: union(a.items, b.items) })),
      cart,
    );
    const document = fc.record({ likes: fc.nat(5), tags: names }, { requiredKeys: [] });
    const rules = { likes: Math.max, tags: (a: string[], b: string[]) => union(a, b) };
    await checkResolver(resolvers.fields<{ likes?: number; tags?: string[] }>({ rules }), document);
    await checkResolver(resolvers.fields<Record<string, number>>({ otherwise: "refuse" }), tallies);
  });

  test("a resolver after all combinations of a few samples, or some combinations of many", async () => {
    expect((await checkResolver(resolvers.max<number>(), [1, 2, 3])).cases).toBe(27);
    const many = Array.from({ length: 50 }, (_, i) => i);
    expect(await checkResolver(resolvers.max<number>(), many, { cases: 70 })).toEqual({
      cases: 70,
      laws: ["total", "deterministic", "commutative", "idempotent", "associative"],
    });
  });
});

describe("checkResolver reports", () => {
  let calls = 0;
  const wrong: readonly [string, Resolver<number>][] = [
    ["commutative", resolvers.merge((a) => a)],
    ["associative", resolvers.merge((a, b) => Math.round((a + b) / 2))],
    ["idempotent", resolvers.merge((a, b) => a + b)],
    ["deterministic", () => calls++],
    ["total", () => undefined as unknown as number],
    ["total", (siblings) => JSON.parse(`{${siblings.length}`) as number],
    ["total", async () => 1] as unknown as [string, Resolver<number>],
  ];

  test.each(wrong)("a resolver that is not %s", async (law, resolver) => {
    for (const from of [[0, 1, 4, 10], fc.nat(20)]) {
      const error = (await rejection(checkResolver(resolver, from))) as ResolverLawError;
      expect(error).toBeInstanceOf(ResolverLawError);
      expect(error.law).toBe(law);
      expect(error.message).toContain(error.counterExample);
      expect(error.counterExample).toMatch(/\d/);
    }
  });

  test("a resolver that changes its input", async () => {
    const sorting: Resolver<number[]> = (siblings) => siblings.flatMap(({ value }) => value.sort((a, b) => a - b));
    expect(await rejection(checkResolver(sorting, [[2, 1], [3]]))).toMatchObject({ law: "total" });
  });

  test("a counterexample that is as small as possible", async () => {
    const error = (await rejection(
      checkResolver(
        resolvers.merge<number>((a, b) => a + b),
        fc.nat(),
      ),
    )) as ResolverLawError;
    expect(error.counterExample).toContain("1 twice gives 2, and that twice gives 4");
  });

  test("that the result of `fields` by newest value can depend on the order of merging", async () => {
    const documents = [{ x: 1 }, { x: 2, y: 1 }, { y: 2 }];
    const error = await rejection(checkResolver(resolvers.fields<{ x?: number; y?: number }>(), documents));
    expect(error).toMatchObject({ law: "associative" });
  });
});

describe("the result of", () => {
  test("fields: has the fields of both sides, and the newest value if both sides changed one", () => {
    // Ordered by time: the third, the first, the second.
    const siblings = siblingsOf<Record<string, unknown>>(
      { title: "first", a: 1, same: [1, { x: 2 }] },
      { title: "second", b: 2, same: [1, { x: 2 }] },
      { title: "third", a: 3, same: [1, { x: 2 }] },
    );
    expect(resolvers.fields()(siblings)).toEqual({ title: "second", a: 1, b: 2, same: [1, { x: 2 }] });
  });

  test("fields: uses the rule for a field, or throws an error that names the fields without one", () => {
    const first = { likes: 3, title: "x" };
    const second = { likes: 5, title: "y" };
    const rules = { likes: Math.max };
    expect(resolvers.fields({ rules })(siblingsOf(first, second))).toEqual({ likes: 5, title: "y" });
    const careful = resolvers.fields({ rules, otherwise: "refuse" });
    expect(() => careful(siblingsOf(first, second))).toThrow(new Undecided('the siblings differ in field "title"'));
    expect(() => careful(siblingsOf(first, { ...second, title: "x" }))).not.toThrow();
    expect(() => resolvers.fields()(siblingsOf<object>([1], [2]))).toThrow(/JSON objects/);
  });

  test("fields: may contain fields called __proto__ and constructor", () => {
    const strange = JSON.parse('{"__proto__": {"x": 1}, "constructor": 1}') as object;
    const merged = resolvers.fields()(siblingsOf<object>(strange, { y: 2 }));
    expect(JSON.stringify(merged)).toBe('{"__proto__":{"x":1},"constructor":1,"y":2}');
    expect(({} as { x?: number }).x).toBeUndefined();
  });

  test("counter: counts up and down, and adds concurrent counts", () => {
    const base = counter.add(undefined, 5, "p");
    const left = counter.add(base, 2, "p");
    const right = counter.add(base, -4, "__proto__");
    expect(counter.value(counter.merge(left, right))).toBe(3);
    expect(counter.value(undefined)).toBe(0);
    expect(() => counter.add(base, 0.5)).toThrow(RangeError);
    const merged = resolvers.counter()(siblingsOf(left, right));
    expect(counter.value(JSON.parse(JSON.stringify(merged)) as Counter)).toBe(3);
  });

  test("union: is the same list in any order of merging", () => {
    expect(union([3, 1], [2, 1])).toEqual([1, 2, 3]);
    expect(union([{ a: 1, b: 2 }], [{ b: 2, a: 1 }])).toHaveLength(1);
  });
});

describe("a resolver that rearranges its list", () => {
  type Mutable = { value: { n: number }; timestamp: number }[];

  /** The older sibling expires, and the newer one does not. */
  async function twoSiblings() {
    const bucket = (await fake()).bucket("b", { codec: json<{ n: number }>() });
    await bucket.put("k", { n: 1 }, { context: null, ttl: 60 });
    await bucket.put("k", { n: 2 }, { context: null });
    return bucket;
  }

  test.each<[string, (siblings: Mutable) => unknown]>([
    ["sorts", (siblings) => siblings.sort((a, b) => b.value.n - a.value.n)[0]?.value],
    ["shortens", (siblings) => siblings.pop()?.value],
  ])("writes back the value and expiry that it chose, if it %s it", async (_, resolve) => {
    const bucket = await twoSiblings();
    await bucket.get("k", { resolve: resolve as never, writeBack: true });
    const siblings = (await bucket.getSiblings("k"))?.siblings;
    expect(siblings?.map(({ value, expires }) => [value, expires])).toEqual([[{ n: 2 }, undefined]]);
  });

  test.each([
    ["lww", resolvers.lww()],
    ["fields", resolvers.fields()],
  ])("may pass it on to %s, in another order or with other timestamps", async (_, resolve) => {
    const siblings = (await (await twoSiblings()).getSiblings("k"))?.siblings as unknown as Mutable;
    siblings.reverse();
    expect(resolve(siblings as never)).toEqual({ n: 2 });
    expect(resolve(siblings.map((each) => ({ ...each, timestamp: 10 - each.value.n })) as never)).toEqual({ n: 1 });
  });
});
