/** I638, I639: copied versions merge as their originals, and ask where their history is missing. */
import { expect, test } from "vitest";
import { copiesOf } from "../../src/merging/copies/copies.js";
import { versionsForReaders } from "../../src/merging/copies/for-readers.js";
import { hashOf, historiesOf, type Exported } from "../../src/merging/copies/history.js";
import { mergeVersions } from "../../src/merging/read/merge.js";
import { recordChanges } from "../../src/merging/write/recording.js";
import type { MergeRules } from "../../src/merging/values/rules.js";
import { EMPTY_CONTEXT } from "../../src/versions/context.js";
import { merge } from "../../src/versions/merge.js";
import { compareAge } from "../../src/versions/sibling.js";
import { count } from "../counts.js";
import { bytesOf, forked, hashing, Key, mergeText, NOTHING_READ, plainText, Raw, textOf } from "./support.js";

const RULES: MergeRules = { "/n": "sum", "/tags": "set", "/text": "text", "/at": "newest" };
const oldestFirst = (key: Key) => key.state.siblings.toSorted(compareAge);

function exported(key: Key): Exported[] {
  const histories = historiesOf(oldestFirst(key), hashing);
  return oldestFirst(key).map(({ value, contentType }, at) => ({ value, contentType, history: histories[at] }));
}

function imported(given: readonly Exported[], key = new Key(RULES), keepsOthers = false): Key {
  const { vector, stamp } = keepsOthers ? EMPTY_CONTEXT : key.read().context;
  copiesOf(given, { vector: key.state.vector, versions: key.state.siblings, keepsOthers }, hashing).forEach(
    ({ past, changes }, at) => {
      const { value, contentType } = given[at] as Exported;
      const read = { versions: [], context: { vector: vector.union(past), stamp } };
      Object.assign(key.put(new Raw(textOf(value), contentType), read, { plain: true }).versions[0]!, { changes });
    },
  );
  return key;
}

function reading(key: Key, rules = key.rules) {
  const merge = mergeVersions(versionsForReaders(oldestFirst(key), hashing), rules, { ...hashing, mergeText });
  const open = merge.open.map((path) => ({ ...path, candidates: path.candidates.map(({ value }) => value) }));
  return { value: merge.value, open, ancestor: merge.ancestor() };
}

const stock = () =>
  forked({ n: 1000, old: 1 }, [{ n: 1001 }, { n: 1001, old: 1 }, { n: 1001, old: 1 }], { rules: RULES });

function randomKey(seed: number): Key {
  let state = seed * 7919;
  const below = (n: number) => (state = (state * 48271) % 0x7fffffff) % n;
  const start = { n: 10, tags: ["a"], text: "line 1\nline 2\nline 3", token: "t-0", list: [{ id: 1 }, { id: 2 }] };
  const edits = [
    (v: typeof start) => ({ n: v.n + 1 + below(3) }),
    (v: typeof start) => ({ tags: below(2) ? v.tags.slice(1) : [...new Set([...v.tags, `tag-${below(4)}`])] }),
    (v: typeof start) => ({
      text: v.text
        .split("\n")
        .with(below(3), `line ${below(1000)}`)
        .join("\n"),
    }),
    (v: typeof start) => ({ list: below(2) ? v.list.toReversed() : [...v.list.slice(1), { id: 3 + below(1e6) }] }),
    () => ({ token: below(4) ? `t-${below(100)}` : undefined }),
    () => ({ at: below(100) }),
    () =>
      Object.fromEntries(
        Array.from({ length: 60 }, (_, at) => [`f${at}`, seed % 4 === 0 && below(3) ? below(2) : undefined]),
      ),
  ];
  const key = new Key(seed % 3 === 0 ? {} : RULES);
  const reads = [key.put(start)];
  for (let left = 2 + below(12); left > 0; left--) {
    const read = below(15) === 0 ? NOTHING_READ : reads[below(reads.length)]!;
    const { draft = start } = read.versions.length
      ? mergeVersions(read.versions, key.rules, { ...hashing, mergeText })
      : {};
    const value = { ...(draft as object), ...edits[below(edits.length)]!(draft as typeof start) };
    const own = key.put(value, read, { node: 1 + below(3), plain: below(8) === 0 });
    reads.push(below(3) === 0 ? key.read() : own);
  }
  return key;
}

test("a copy reads and exports as its original: in a new key, over the original, and over a copy", () => {
  for (let seed = 1; seed <= count(40, 5_000); seed++) {
    const key = randomKey(seed);
    if (key.state.siblings.length < 2) continue;
    const about = (each: Key) => [
      reading(each, RULES),
      reading(each, {}),
      exported(each).map(({ history }) => history?.join()),
    ];
    const given = exported(key);
    const original = about(key);
    for (const target of [new Key(), key, key])
      expect(about(imported(given, target)), `seed ${seed}`).toEqual(original);
  }
});

test("the same concurrent edits of a copy and of its original merge alike", () => {
  for (let seed = 1; seed <= count(20, 5_000); seed++) {
    const key = randomKey(seed);
    if (key.state.siblings.length < 2) continue;
    const copy = imported(exported(key), randomKey(seed));
    const draft = key.merge().draft as { n: number };
    for (const each of [key, copy])
      each.race([
        { ...draft, n: draft.n + 1, token: "t-a" },
        { ...draft, n: draft.n + 2, token: "t-b", f1: undefined },
      ]);
    expect(copy.result(), `seed ${seed}`).toEqual(key.result());
  }
});

test("texts and other bytes, edited or created", () => {
  for (const of of [plainText, (source: string) => new Raw(source, "image/png")]) {
    const created = new Key();
    created.race([of("a"), of("b")]);
    for (const key of [created, forked(of("a 1\nb 1"), [of("a 2\nb 1"), of("a 1\nb 2")])])
      expect(reading(imported(exported(key), stock()))).toEqual(reading(key));
  }
});

test("later edits of a copy merge, also one that has read the key before the import", () => {
  const key = stock();
  const stale = key.read();
  imported(exported(key), key).race([{ n: 1004, a: 1 }, { n: 1005 }]);
  expect(key.result()).toEqual({ n: 1006, a: 1 });
  key.put({ n: 1013, b: 1 }, stale, { node: 2 });
  expect(key.result()).toEqual({ n: 1016, a: 1, b: 1 });
});

test("an increment that was applied twice still counts once", () => {
  const key = new Key(RULES);
  const read = key.put({ n: 10 });
  for (const name of ["retried!", "retried!", "another!"]) {
    const version = key.put({ n: 11 }, read).versions[0]!;
    Object.assign(version, {
      changes: recordChanges(read.versions, version, RULES, { ...hashing, receipt: bytesOf(name) }),
    });
  }
  expect(imported(exported(key)).result()).toEqual({ n: 12 });
});

/** A write with a deduplication record, as each write of a document has. */
function named(key: Key, name: string, value: object, read = key.read(), node = 1) {
  const written = { value: bytesOf(JSON.stringify(value)), contentType: "application/json" };
  const changes = recordChanges(read.versions, written, key.rules, { ...hashing, receipt: bytesOf(name.padEnd(8)) });
  return key.store({ ...written, changes }, read.context, node);
}

/** The key, and the export of its two siblings. */
function backedUp(start: object, ada: object, bob: object): [Key, Exported[]] {
  const key = new Key(RULES);
  const read = named(key, "start", start);
  named(key, "ada", ada, read);
  named(key, "bob", bob, read, 2);
  return [key, exported(key)];
}

test("I1173: after each restore, a save that has read the key before it adds only its own increment", () => {
  const [key, backup] = backedUp({ n: 10 }, { n: 11 }, { n: 12 });
  for (const round of [1, 2, 3]) {
    named(key, `set ${round}`, { n: 50 });
    const read = key.read();
    named(imported(backup, key), `save ${round}`, { n: 49 }, read);
    expect(key.result(), `restore ${round}`).toEqual({ n: 12 });
  }
});

test.each([
  [0, 1],
  [1, 0],
])("I1173: saves from before and between two restores count once, also if they are retried (%i, %i)", (...order) => {
  const [key, backup] = backedUp({ n: 10 }, { n: 11 }, { n: 12 });
  const reads = [key.read(), imported(backup, key).read()];
  imported(backup, key);
  for (const at of order) for (const node of [1, 3]) named(key, `save ${at}`, { n: 113 + at }, reads[at], node);
  expect(key.result()).toEqual({ n: 214 });
  named(key, "next", { n: 215 });
  expect(key.result()).toEqual({ n: 215 });
});

test("I1173: an increment counts once if its original arrives from another site after its copy", () => {
  const here = new Key(RULES);
  const read = here.put({ n: 10 });
  const there = Object.assign(new Key(RULES), { state: here.state });
  named(there, "ada", { n: 11 }, read, 2);
  named(there, "bob", { n: 12 }, read, 3);
  imported(exported(there), here).state = merge(here.state, there.state, "siblings");
  expect(here.result()).toEqual({ n: 13 });
});

test.each([
  ["removed", ["a"]],
  ["replaced", ["a", "x", "y"]],
])("I1173: a save that has read a list with %s elements does not take them out of a restored list", (_, spoiled) => {
  const [key, backup] = backedUp({ list: ["a"] }, { list: ["a", "b"] }, { list: ["a", "c"] });
  named(key, "script", { list: spoiled });
  const read = key.read();
  named(imported(backup, key), "save", { list: [...spoiled, "d"] }, read);
  expect(key.merge().open.map(({ candidates }) => candidates.map(({ value }) => value))).toEqual([
    [
      ["a", "b", "c"],
      [...spoiled, "d"],
    ],
  ]);
});

test("I1173: an element that such a save appends joins the restored list", () => {
  const [key, backup] = backedUp({ list: ["a"] }, { list: ["a", "b"] }, { list: ["a", "c"] });
  named(key, "script", { list: ["a", "b", "c", "junk"] });
  const read = key.read();
  named(imported(backup, key), "save", { list: ["a", "b", "c", "junk", "d"] }, read);
  expect((key.result() as { list: string[] }).list.toSorted()).toEqual(["a", "b", "c", "d"]);
});

test("a copy beside another copy, or beside its original, is not added to it", () => {
  const given = exported(stock());
  expect(imported(given, imported(given), true).result()).toEqual({ n: 1003 });
  expect(imported(given, stock(), true).result()).toMatchObject({ open: { "/n": expect.any(String) } });
});

test("without a fitting history, each difference is a question", () => {
  const [first, ...others] = exported(stock()) as [Exported, ...Exported[]];
  const history = first.history as Uint8Array;
  const changed = [
    { ...first, history: undefined },
    { ...first, value: bytesOf('{"n":5001}') },
    exported(forked({ n: 1 }, [{ n: 2 }, { n: 3 }]))[0]!,
    ...Array.from(history, (byte, at) => ({ ...first, history: history.with(at, byte ^ 1) })),
    ...Array.from(history, (_, at) => ({ ...first, history: history.subarray(0, at) })),
  ];
  for (const each of changed)
    expect(imported([each, ...others]).result()).toEqual({ open: { "/n": "unknown", "/old": "unknown" } });
});

test("a wrong history with a right hash replaces no version", () => {
  const [first, ...others] = exported(stock()) as [Exported, ...Exported[]];
  const body = first.history!.subarray(0, -8);
  body.forEach((byte, at) => {
    const wrong = body.with(at, byte ^ 3);
    const history = Uint8Array.of(...wrong, ...hashOf([{ ...first, history: wrong }], hashing));
    expect(
      imported([{ ...first, history }, ...others], stock(), true)
        .merge()
        .changed(),
    ).toHaveLength(6);
  });
});

test("a history has the ancestor of a conflict, and no other earlier value", () => {
  const key = forked({ password: "hunter2", pin: "4711" }, [{ password: "a" }, { password: "b" }]);
  expect(
    exported(key)
      .map(({ history }) => textOf(history))
      .join(),
  ).not.toContain("4711");
  expect(reading(imported(exported(key))).open[0]?.ancestor).toEqual({ value: "hunter2" });
});
