/** The inbox on documents: what it shows of them, and decisions while programs go on writing (I641). */
import { answersOf, choiceOfPicks, labelled, nameOfRow, isQuestion, rowsOf, writeBack } from "@kvorum/core/checks";
import { afterAll, beforeAll, expect, test } from "vitest";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { conflict } from "../../../src/api/rest/conflicts/schemas.js";
import { serveRest, type Harness } from "./harness.js";

let api: Harness;
let close: () => Promise<void>;
beforeAll(async () => {
  const { node, primitives, close: stop } = await memoryNode();
  api = await serveRest({}, 0, { node, primitives });
  close = stop;
});
afterAll(async () => {
  await api.api.close();
  await close();
});

const headers = { "content-type": "application/json" };
const post = async (path: string, body: object) =>
  JSON.parse((await api.ask("POST", `/v1/${path}`, { headers, body: JSON.stringify(body) })).body.toString());
const show = async (key: string) =>
  JSON.parse((await api.ask("GET", `/v1/conflicts/b/${key}?reading=true`)).body.toString());
const questionsOf = async (key: string) => rowsOf((await show(key)).merge.root).filter(({ part }) => isQuestion(part));
const valueOf = async (key: string) => JSON.parse((await show(key)).reading.value);

async function race(key: string, base: object, ...changes: object[]): Promise<void> {
  const put = (value: object, more = {}) =>
    api.ask("PUT", `/v1/kv/b/${key}`, { headers: { ...headers, ...more }, body: JSON.stringify(value) });
  const context = (await put(base)).headers["kvorum-context"];
  for (const change of changes) await put({ ...base, ...change }, { "kvorum-context": context });
}

async function edit(key: string, change: object, shown?: Awaited<ReturnType<typeof show>>) {
  const { context, state, reading } = shown ?? (await show(key));
  const value = JSON.stringify({ ...JSON.parse(reading.value), ...change });
  return await post(`conflicts/b/${key}/resolve`, { context, state, value, document: true });
}

test.each([0, 1])("the answers of version %i hold, and so do all writes before and since", async (version) => {
  const key = `busy${version}`;
  await race(key, { title: "old", n: 0, long: "x".repeat(9_000) }, { title: "a" }, { title: "b" });
  await edit(key, { before: true });
  const shown = await show(key);
  expect(conflict.strict().parse(shown)).toMatchObject({ carried: true, reading: { questions: 1 } });
  const written = {};
  for (let n = 1; n <= 20; n++) await edit(key, Object.assign(written, { n, [`field${n}`]: n }));
  const { merge, siblings, context, state } = shown;
  const result = writeBack(siblings, choiceOfPicks(merge, answersOf(merge, version), siblings)!);
  expect(await post(`conflicts/b/${key}/resolve`, { context, state, ...result })).toMatchObject({ questions: 0 });
  expect(await valueOf(key)).toMatchObject({ ...written, before: true, title: "ab"[version] });
  expect(await edit(key, { n: 0 })).toMatchObject({ siblings: 1 });
});

test("a merge of versions that were replaced holds too, and a state must belong to its context", async () => {
  await race("late", { title: "old" }, { title: "a" }, { title: "b" });
  const { context, state } = await show("late");
  await edit("late", { n: 1 });
  const decide = (sent: string) => post("conflicts/b/late/resolve", { context, state: sent, merge: "prefer-newest" });
  for (const wrong of ["", "no state", state.slice(0, 40), (await show("late")).state])
    expect(await decide(wrong)).toMatchObject({ status: 400 });
  expect(await decide(state)).toMatchObject({ questions: 0 });
  expect(await valueOf("late")).toEqual({ title: "b", n: 1 });
});

test("an edit leaves the questions open, and can be undone unless another write stands beside it", async () => {
  await race("edited", { x: 0, y: 0 }, { x: 1, y: 1, z: 1 }, { x: 2, y: 2 });
  const { previews } = await post("buckets/b/previews", { keys: ["edited"] });
  expect(previews).toMatchObject([{ questions: 2, merged: { text: '{"x":2,"y":2,"z":1}' } }]);
  const undo = ({ resolution }) => post("conflicts/b/edited/undo", { resolution: resolution.id });
  const edited = await edit("edited", { x: 3 });
  expect(edited).toMatchObject({ questions: 2, newer: 0 });
  expect(await undo(edited)).toEqual({ siblings: 2 });
  const shown = await show("edited");
  await edit("edited", { other: true });
  expect(await undo(await edit("edited", { mine: true }, shown))).toMatchObject({ status: 409 });
  expect(await valueOf("edited")).toMatchObject({ other: true, mine: true, x: 2, y: 2 });
});

test("elements are named by title, name or text, and timestamps offer a rule", async () => {
  const list = (n: number) => [
    { id: "1a", title: "Milk\n\u202e<b>", updatedAt: n },
    { id: "2b", title: " ", name: "Tea", seats: n },
    { id: "3c", text: "Tea", format: `v${n}` },
    { id: "4d", text: "Jam" },
  ];
  const ordered = (n: number, places: number[]) => ({ todos: places.map((at) => list(n)[at]) });
  await race("named", ordered(0, [0, 2, 1, 3]), ordered(1, [2, 1, 0, 3]), ordered(2, [2, 1, 3, 0]));
  const rows = await questionsOf("named");
  expect(Object.fromEntries(rows.map((row) => [nameOfRow(row), row.part.rulePath]))).toStrictEqual({
    "todos › Milk <b> › updatedAt": "/todos/*/updatedAt",
    "todos › Tea › format": undefined,
    "todos › Tea (2) › seats": undefined,
    "todos › order": undefined,
  });
  const { part } = rows.at(-1)!;
  expect(labelled(part, part.values[1])).toBe('["Tea","Tea (2)","Jam","Milk <b>"]');
});

test("each order that is offered has the moves of the other elements", async () => {
  const cards = (ids: string) => ({ cards: Array.from(ids, (id) => ({ id })) });
  await race("dragged", cards("abcdefgh"), cards("cabdefgh"), cards("abcdeghf"), cards("abdecfgh"));
  const [{ part }] = await questionsOf("dragged");
  expect(part.values.map((ids) => JSON.parse(ids).join(""))).toEqual(["cabdeghf", "abdecghf", "abdecghf"]);
});

test("both editors of a removed card are offered the card with both edits", async () => {
  const cards = (x: number, y: number) => ({ cards: [{ id: "a", x, y }] });
  await race("removed", cards(0, 0), cards(1, 0), cards(0, 1), { cards: [] });
  const [{ part }] = await questionsOf("removed");
  expect(part.values.map((value) => value && JSON.parse(value))).toEqual([
    ...cards(1, 1).cards,
    ...cards(1, 1).cards,
    null,
  ]);
});
