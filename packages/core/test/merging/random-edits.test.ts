/** Three sites edit a list, a text and a sum at random, and never look at questions. Each edit leaves a trace that can be found again. */
import { expect, it } from "vitest";
import { count } from "../counts.js";
import { meet, sites, type Site } from "./sites.js";

function dice(seed: number): (sides: number) => number {
  let state = seed * 2654435761 + 1;
  return (sides) => Math.floor(((state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32) * sides);
}

const itemsOf = (value: unknown): string[] =>
  typeof value === "string" ? value.split(/\r?\n/).filter((line) => line !== "") : ((value ?? []) as string[]);

/** What stands at the path, in the value or in a candidate. */
const everywhere = (site: Site, name: string): unknown[] => site.questions[`/${name}`] ?? [site.value[name]];

function play(seed: number, steps: number): void {
  const roll = dice(seed);
  const isCreatedApart = seed % 4 === 0;
  const first = { list: ["first"], text: "one\ntwo\nthree\n", n: 0 };
  const all = sites(isCreatedApart ? undefined : first, { "/text": "text", "/n": "sum" });
  const present = { list: new Set(itemsOf(first.list)), text: new Set(itemsOf(first.text)) };
  const told: string[] = [];
  let sold = 0;
  for (const site of isCreatedApart ? all : []) {
    site.replace({ list: ["first", site.name], text: `${first.text}${site.name}\n`, n: 0 });
    for (const traces of Object.values(present)) traces.add(site.name);
  }

  for (let step = 0; step < steps; step++) {
    const site = all[roll(3)]!;
    if (roll(seed % 2 === 0 ? 3 : 8) === 0) {
      const other = all[roll(3)]!;
      site.learn(other);
      told.push(
        `${site.name} learns from ${other.name}: ${JSON.stringify(site.value)} ${JSON.stringify(site.questions)}`,
      );
      continue;
    }
    const name = roll(2) === 0 ? "list" : "text";
    const next = structuredClone(site.value);
    const items = itemsOf(next[name]);
    const at = roll(2) === 0 ? items.length : roll(items.length + 1);
    const [gone, made] = [[0, 1], [0, 1], [1, 0], name === "text" ? [1, 1] : [0, 2]][roll(4)]!;
    const traces = Array.from({ length: made! }, (_, n) => `${site.name}${step}.${n}`);
    const candidates = everywhere(site, name).map(itemsOf);
    const [old] = items.splice(at, gone, ...traces);
    // To rewrite a disputed line is to decide about its rivals.
    const isDisputed =
      name === "text" && made === 1 && old !== undefined && !candidates.every((each) => each.includes(old));
    const end = roll(10) === 0 ? "\r\n" : "\n";
    next[name] = name === "list" ? items : items.map((line) => line + end).join("");
    next.n -= 1;
    sold++;
    site.update((value) => Object.assign(value, next));
    told.push(`${site.name} writes ${JSON.stringify(next[name])}: ${JSON.stringify(site.questions)}`);
    expect(site.value, `seed ${seed}\n${told.join("\n")}`).toEqual(next);

    for (const trace of traces) present[name].add(trace);
    if (old !== undefined) present[name].delete(old);
    const left = new Set(everywhere(site, name).flatMap(itemsOf));
    if (isDisputed) for (const rival of candidates.flat()) if (!left.has(rival)) present.text.delete(rival);
  }

  const site = meet(...all);
  const story = `seed ${seed}\n${told.join("\n")}\nat last ${JSON.stringify(site.value)} ${JSON.stringify(site.questions)}`;
  for (const [name, traces] of Object.entries(present)) {
    const found = new Set(everywhere(site, name).flatMap(itemsOf));
    expect(
      [...traces].filter((trace) => !found.has(trace)),
      story,
    ).toEqual([]);
  }
  expect(site.save({ last: true }).state.siblings.length, story).toBeLessThan(16);
  expect(site.value.n, story).toBe(-sold);
  if (isCreatedApart) return;
  expect([site.questions["/list"], site.value.list.toSorted()], story).toEqual([undefined, [...present.list].sort()]);
  expect(new Set(itemsOf(site.value.text)).size, story).toBe(itemsOf(site.value.text).length);
}

it("loses no trace that no user has removed", () => {
  for (let seed = 0; seed < count(40, 5_000); seed++) play(seed, 10 + (seed % 60));
});
