/** Equal saves of two users are neither taken for one change, nor is one change made twice (I2653). */
import { describe, expect, it } from "vitest";
import { meet, sites } from "./sites.js";

describe("an array of counters", () => {
  const rules = { "/options/*": "sum" } as const;

  it.each([
    [{ options: [0, 0] }, [1, 0]],
    [{ options: [1, 0] }, [0, 0]],
    [{ options: [[0], [0]], other: 1 }, [[1], [0]]],
    [{}, [1, 0]],
  ])("%j is a conflict after two saves of %j", (first, options) => {
    const [a, b] = sites(first, Array.isArray(options[0]) ? { "/options/*/*": "sum" } : rules);
    expect(meet(a.save({ options }), b.save({ options })).questions).toEqual({ "/options": [options, options] });
    expect(Object.keys(a.save({ note: "" }).questions)).toEqual(["/options"]);
    meet(a, b);
    expect(meet(a.decide({ "/options": [2, 0] }), b.decide({ "/options": [2, 0] })).questions).toEqual({});
  });

  it("is no conflict if both create it with zeros, or if one save is stored twice", () => {
    const [a, b] = sites({}, rules);
    expect(meet(a.save({ options: [0, 0] }), b.save({ options: [0, 0] })).questions).toEqual({});
    const read = a.read();
    const receipt = new Uint8Array(8).fill(7);
    for (const node of [1, 2]) a.edit("put", { options: [1, 0] }, { read, node, receipt });
    expect([a.value, a.questions]).toEqual([{ options: [1, 0] }, {}]);
  });
});

describe("two users tick the first to-do, and the program moves it to the end", () => {
  const NOON = "2027-01-15T12:00:00Z";

  it.each<[string, (title: string, at: number) => unknown, (title: string, user: number) => unknown, number]>([
    ["a boolean", (title) => ({ title, done: false }), (title) => ({ title, done: true }), 0],
    ["a status", (title) => ({ title, status: "open" }), (title) => ({ title, status: "done" }), 0],
    ["a time", (title, at) => ({ title, at: NOON + at }), (title, user) => ({ title, at: `${NOON} ${user}` }), 1],
    ["a string", (title) => `[ ] ${title}`, (title) => `[x] ${title}`, 0],
  ])("with %s", (_, open, done, conflicts) => {
    const [milk, ...others] = ["milk", "tea", "jam", "rice"].map(open);
    const [a, b] = sites({ todos: [milk, ...others] });
    meet(a.save({ todos: [...others, done("milk", 1)] }), b.save({ todos: [...others, done("milk", 2)] }));
    expect([a.value.todos, Object.keys(a.questions).length]).toEqual([[...others, done("milk", 2)], conflicts]);
  });

  it("but the last messages of a chat are a queue, also if an author writes again", () => {
    const [first, ...others] = ["ada", "bob", "cy"].map((by) => ({ by, text: `hello from ${by}` }));
    const added = ["tea?", "bye"].map((text) => ({ by: "ada", text }));
    const [a, b] = sites({ chat: [first, ...others] });
    meet(a.save({ chat: [...others, added[0]] }), b.save({ chat: [...others, added[1]] }));
    expect([a.value.chat, a.questions]).toEqual([[...others, ...added], {}]);
  });
});
