/** A save whose read is forgotten, beside other writes of a list without ids (I1474). */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { count } from "../counts.js";
import { meet, sites, type Site } from "./sites.js";
import type { Read } from "./support.js";

/** Long enough that no record keeps them readable. A capital letter is an element that was edited. */
const listOf = (letters: string): { list: object[] } => ({
  list: Array.from(letters, (letter) => ({ text: `to-do number ${letter.toLowerCase()}, in full`, state: letter })),
});
const lettersOf = (list: unknown): string => (list as { state: string }[]).map(({ state }) => state).join("");
const shown = (site: Site): [string, string[] | undefined] => [
  lettersOf(site.value.list),
  site.questions["/list"]?.map(lettersOf),
];

function saveForgotten(site: Site, read: Read, letters: string): Site {
  site.edit("put", listOf(letters), { read, isForgotten: true, node: site.node });
  return site;
}

it("a save after a retry, whose version was merged into an open conflict meanwhile, widens that conflict to no other element", () => {
  const [a, b] = sites(listOf("ab"));
  a.save(listOf("axb")).save(listOf("axCy"));
  // The retry of the second save gets its context, but the owner of the third has never seen its version alone.
  const read = b.save(listOf("aB")).save(listOf("aBz")).read();
  a.learn(b).update(({ list }) => list.push(...listOf("w").list));
  expect(shown(a)).toEqual(["axByzw", ["axCyzw", "axByzw"]]);
  expect(shown(saveForgotten(a, read, "aB"))).toEqual(["axByw", ["axCyw", "axByw"]]);
});

it.each([
  ["an insertion", ["abcx", "yabcx"], "azbc", ["yazbcx", undefined]],
  ["an edit", ["abcx", "yabcx"], "aBc", ["yaBcx", undefined]],
  ["an element that another has edited", ["aBc", "aBcx"], "ab", ["abx", ["aBx", "abx"]]],
  ["an element that another has removed", ["ac", "acx"], "Abc", ["Abcx", ["cx", "Abcx"]]],
  ["a move of another writer", ["cab", "cabx"], "abcz", ["cabx", ["abcz", "cabx"]]],
])("%s", (_, writes, saved, result) => {
  const [site] = sites(listOf("abc"));
  const read = site.read();
  for (const letters of writes) site.save(listOf(letters));
  expect(shown(saveForgotten(site, read, saved))).toEqual(result);
});

it("every change is in the value or in a conflict", async () => {
  const edit = fc.record({ does: fc.constantFrom("add", "remove", "edit"), at: fc.nat(9) });
  const edits = (most: number) => fc.array(edit, { minLength: 1, maxLength: most });
  await fc.assert(
    fc.property(edits(3), edits(4), edits(3), edits(2), (before, later, apart, own) => {
      const fresh = Array.from("ghijklmnopqrstuvwxyz");
      const edited = (letters: string, { does, at }: (typeof own)[number]): string => {
        const all = Array.from(letters);
        const place = at % letters.length;
        if (does === "add" || all.length < 2) return all.toSpliced(place, 0, fresh.shift()!).join("");
        return all.toSpliced(place, 1, ...(does === "edit" ? [all[place]!.toUpperCase()] : [])).join("");
      };
      const play = (site: Site, steps: typeof own): string[] =>
        steps.map((step) => shown(site.save(listOf(edited(shown(site)[0], step))))[0]);
      const [a, b] = sites(listOf("abcdef"));
      const start = play(a, before).at(-1)!;
      const read = a.read();
      const results = [play(b.learn(a), apart).at(-1)!, play(a, later).at(-1)!, own.reduce(edited, start)];
      const [value, candidates = [value]] = shown(meet(saveForgotten(a, read, results[2]!), b));
      for (const result of results) {
        for (const added of Array.from(result).filter((letter) => !start.includes(letter)))
          expect(candidates.join()).toContain(added);
        for (const removed of Array.from(start).filter((letter) => !result.includes(letter)))
          expect(candidates.some((each) => !each.includes(removed))).toBe(true);
      }
      expect(new Set(value.toLowerCase()).size).toBe(value.length);
    }),
    { numRuns: count(100, 5_000), seed: 1 },
  );
});

describe("a forgotten save whose list equals that of a concurrent write is a conflict with it (I2710)", () => {
  const RULES = { "/options/*/votes": "sum" } as const;
  const pollOf = (votes: number): { options: object[] } => ({ options: [{ label: "pizza", votes }] });
  const forget = (site: Site, read: Read, value: object): unknown =>
    site.edit("put", value, { read, isForgotten: true, node: site.node });

  it("two votes", () => {
    const [site] = sites(pollOf(0), RULES);
    const read = site.read();
    forget(site.save(pollOf(1)), read, pollOf(1));
    expect(site.questions).toEqual({ "/options": [pollOf(1).options, pollOf(1).options] });
  });

  it("two votes whose reads are both forgotten", () => {
    const [site] = sites({ ...pollOf(0), title: "a" }, RULES);
    const read = site.read();
    forget(site.save({ note: "b" }), read, { ...pollOf(1), title: "a", note: "b" });
    forget(site.save({}), read, { ...pollOf(1), title: "a", note: "b" });
    expect(Object.keys(site.questions)).toEqual(["/options"]);
  });

  it("two votes, if the equal list is the merge of two other versions", () => {
    const votesOf = (pizza: number, salad: number): { options: object[] } => ({
      options: [...pollOf(pizza).options, { label: "salad", votes: salad }],
    });
    const [a, b] = sites(votesOf(0, 0), RULES);
    const read = a.read();
    meet(a.save(votesOf(1, 0)), b.save(votesOf(0, 1)));
    forget(a, read, votesOf(1, 1));
    expect(a.questions).toEqual({ "/options": [votesOf(1, 1).options, votesOf(1, 1).options] });
    expect(Object.keys(a.save({ note: "b" }).questions)).toEqual(["/options"]);
  });

  it("two additions to a nested list, of which one arrives later", () => {
    const tableOf = (...bill: string[]): object => ({ tables: [{ id: 1, bill }] });
    const [a, b] = sites(tableOf("tea"));
    const read = a.read();
    forget(a.save({ note: "b" }), read, { ...tableOf("tea", "beer"), note: "b" });
    b.save(tableOf("tea", "beer"));
    expect(Object.values(meet(a, b).questions)).toEqual([Array.from({ length: 2 }, () => ["tea", "beer"])]);
  });

  it("but not if its read had the other's change", () => {
    const [site] = sites({ ...pollOf(0), title: "a" }, RULES);
    const read = site.save(pollOf(1)).read();
    forget(site.save({ note: "b" }), read, { ...pollOf(1), title: "c", note: "b" });
    expect([site.value, site.questions]).toEqual([{ ...pollOf(1), title: "c", note: "b" }, {}]);
  });
});
