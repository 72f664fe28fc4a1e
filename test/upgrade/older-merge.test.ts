// tier: more
/** The real client of 0.4.0 merges for itself, and meets no new fault beside today's (I927). */
import { randomUUID } from "node:crypto";
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import { useRelease } from "./releases.js";

/** Tests reach into documents of any shape. */
type Value = ReturnType<typeof JSON.parse>;
type Change = (value: Value) => unknown;

const release = useRelease("4c1a4222");
const cluster = useCluster({ count: 1 });
let clients: today.Kvorum[] = [];
let current: today.Documents<Value>;
let old: today.Documents<Value>;

beforeAll(async () => {
  const earlier = (await import(/* @vite-ignore */ pathToFileURL(release.client).href)) as typeof today;
  const peers = [cluster().node(0).peer];
  clients = await Promise.all([today, earlier].map((each) => each.connect(peers, { timeout: 60_000 })));
  await clients[0]!.configure("notes", { merge: { "/body": "text" } });
  current = clients[0]!.documents("notes");
  old = clients[1]!.documents("notes");
});
afterAll(() => Promise.all(clients.map((kv) => kv.close())));

const START = { todos: [{ text: "t1" }, { text: "t2" }, { text: "t3" }], body: "l1\nl2\n", n: 0 };
const changed = (value: Value, change: Change): Value => (change((value = structuredClone(value))), value);
const noting =
  (at: number, note: string): Change =>
  (value) =>
    (value.todos.at(at)[note.toUpperCase()] = note);
const adding =
  (text: string): Change =>
  (value) =>
    value.todos.push({ text });
const commenting =
  (text: string): Change =>
  (value) =>
    (value.comments ??= []).push(text);
const typing =
  (line: string, word: string): Change =>
  (value) =>
    (value.body = value.body.replace(line, `$& ${word}`));
const tracesIn = (value: unknown): string[] =>
  JSON.stringify(value)
    ?.replaceAll("\\n", " ")
    .match(/\b[a-z]\d\b/g) ?? [];

/** Each writer saves its changes one by one, from one read and without seeing the others. */
async function diverged(writers: Change[][]): Promise<string> {
  const key = randomUUID();
  const start = await current.put(key, START);
  for (const changes of writers) {
    let value = START;
    let { context } = start;
    for (const change of changes) ({ context } = await current.put(key, (value = changed(value, change)), { context }));
  }
  return key;
}

/** All traces of the value and of its conflicts. None may be shown twice. */
async function tracesOf(documents: today.Documents<Value>, key: string): Promise<string[]> {
  const { value, questions } = (await documents.get(key))!;
  expect(tracesIn(value)).toEqual([...new Set(tracesIn(value))]);
  const candidates = questions.flatMap((question) => question.candidates.map((candidate) => candidate.value));
  return [...new Set(tracesIn([value, candidates]))].toSorted();
}

describe.each<[string, Change[][]]>([
  ["an element that was changed beside an append", [[adding("a1")], [noting(2, "b1"), noting(2, "b2")]]],
  ["a move beside an append", [[({ todos }) => todos.unshift(todos.pop())], [adding("b1")]]],
  ["a list that was made twice", [[commenting("a1")], [commenting("b1"), commenting("b2")]]],
  [
    "neighbouring elements that two have changed",
    [
      [noting(1, "a1"), noting(2, "a2")],
      [noting(1, "b1"), adding("b2")],
    ],
  ],
  ["a line that two have changed", [[typing("l1", "a1")], [typing("l1", "b1"), typing("l2", "b2")]]],
])("after %s", (_, writers) => {
  it.each<[string, Change]>([
    ["appends", (value) => [adding("c1"), commenting("c2")].map((change) => change(value))],
    ["changes an element", noting(2, "c1")],
    ["types on", typing("l1", "c1")],
    ["changes another field", (value) => value.n++],
  ])("nothing is lost or doubled when it %s", async (_name, change) => {
    const key = await diverged(writers);
    const before = await tracesOf(current, key);
    const written = await old.update(key, (value) => changed(value, change));
    const all: string[] = [...new Set([...before, ...tracesIn(written.value)])].toSorted();
    expect([await tracesOf(current, key), await tracesOf(old, key)]).toEqual([all, all]);
    await current.update(key, (value) => changed(value, adding("d1")));
    expect(await tracesOf(current, key)).toEqual([...all, "d1"].toSorted());
  });

  it("its decisions close all that it was asked", async () => {
    const key = await diverged(writers);
    const { questions, context } = (await old.get(key))!;
    const answers = Object.fromEntries(questions.map(({ path, candidates }) => [path, candidates[0]!.value]));
    if (questions.length > 0) await old.decide(key, answers, { context });
    const theirs = (await old.get(key))!;
    const ours = (await current.get(key))!;
    expect([theirs.questions, ours.questions, theirs.value]).toEqual([[], [], ours.value]);
    for (const [path, value] of Object.entries(answers)) expect(ours.value[path.slice(1)]).toEqual(value);
  });
});

describe("a member of 0.4.0", () => {
  const older = useCluster({ count: 1, prefix: "older", program: release.program });

  it("takes the writes of today's client, and a delete does not take them for touches", async () => {
    const kv = await today.connect([older().node(0).peer], { timeout: 60_000 });
    onTestFinished(() => kv.close());
    const notes = kv.documents<Value>("notes");
    await notes.put("k", { n: 0 });
    const { context } = await notes.update("k", ({ n }) => ({ n: n + 1 }));
    await notes.update("k", ({ n }) => ({ n: n + 1 }));
    await notes.delete("k", { context });
    expect((await notes.get("k"))?.value).toEqual({ n: 2 });
  });
});
