/** Short histories in which an edit was lost, doubled or put in another place (I905, I906). */
import { expect, it } from "vitest";
import { showDocument } from "../../src/merging/read/document.js";
import { withReleases } from "../../src/merging/record/release-0.2.js";
import { hasChangesOfRival } from "../../src/merging/values/containment.js";
import { RulesAt } from "../../src/merging/values/rules.js";
import { DocumentKey } from "./document-key.js";
import { meet, sites } from "./sites.js";
import { hashing, textOf, type Read } from "./support.js";

it("a line stays before the disputed one that it was typed before, when the rivals are carried on", () => {
  const [a, b, c] = sites({ text: "one\ntwo\n", n: 0 }, { "/text": "text" });
  a.save({ text: "two\n" });
  c.save({ text: "ONE\ntwo\n" }).save({ text: "title\nONE\ntwo\n" });
  a.learn(c).save({ n: 1 });
  b.save({ text: "one\nTWO\n" });
  expect(meet(a, b, c).questions).toEqual({ "/text": ["title\nTWO\n", "title\nONE\nTWO\n"] });
});

it("a conflict inside an element stays when a write repeats that element's id", () => {
  const [a, b] = sites({ lines: [{ sku: "pen", qty: 1 }] });
  meet(
    a.update(({ lines }) => (lines[0].qty = 2)),
    b.update(({ lines }) => (lines[0].qty = 3)),
  );
  const second = { sku: "pen", qty: 9 };
  a.update(({ lines }) => lines.push(second));
  expect(a.questions).toEqual({ "/lines": [2, 3].map((qty) => [{ sku: "pen", qty }, second]) });
});

it("an edit of one element keeps a concurrent append, although an id repeats among the other elements", () => {
  const line = (sku: string, qty: number) => ({ sku, qty, note: "x".repeat(400) });
  const [a, b] = sites({ lines: [line("pen", 1), line("pen", 2), line("ink", 1)] });
  a.update(({ lines }) => (lines[2].qty = 5));
  b.update(({ lines }) => lines.push(line("cup", 1)));
  const { value, questions } = meet(a, b);
  expect([value.lines.map(({ sku, qty }) => `${qty} ${sku}`), questions]).toEqual([
    ["1 pen", "2 pen", "5 ink", "1 cup"],
    {},
  ]);
});

it("two writers that each remove another line with one sku are in conflict, also beside a list whose ids repeat", () => {
  const order = (...notes: string[]) => ({ lines: notes.map((note) => ({ sku: note[0], note })) });
  const [a, b, c] = sites(order("f0"));
  a.save(order("f0", "z1", "z2"));
  c.learn(b.save(order("f0", "p1")).save(order("f0", "p1", "p2")));
  meet(a, b.save(order("f0", "p1")), c.save(order("f0", "p2")));
  expect(a.questions).toEqual({ "/lines": ["p1", "p2"].map((note) => order("f0", "z1", "z2", note).lines) });
});

it("a text has the changes of a rival that has only removed a word if it lacks that word too", () => {
  const hasChanges = (written: string) => hasChangesOfRival(["do not ship", "do ship", written], RulesAt.root({}));
  expect(["do not ship today", "do ship today"].map(hasChanges)).toEqual([false, true]);
});

it("the oldest conflicting lines lose no word when they are joined", () => {
  const key = new DocumentKey({ "/text": "text" });
  const read = key.edit("put", { text: "meet\n", n: 0 }) as Read;
  const days = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun", "never"];
  for (const day of days) key.edit("put", { text: `meet ${day}\n`, n: 0 }, { read });
  key.edit("put", { ...(key.show().value as object), n: 1 }, { read: key.read() });
  const lines = key.show().questions[0]!.candidates.map(({ value }) => value as string);
  expect(lines.length).toBeLessThan(days.length);
  expect(days.filter((day) => !lines.join().includes(day))).toEqual([]);
});

it("a save after a retry beside a conflict keeps the elements that others have appended", () => {
  const key = new DocumentKey();
  const first = key.edit("put", { title: "a", list: ["book"] }) as Read;
  for (const title of ["b", "c"]) key.edit("put", { title, list: ["book"] }, { read: first });
  const disputed = key.read();
  const { versions, context } = key.edit("put", { title: "c", list: ["book", "pen"] }, { read: disputed }) as Read;
  // A retry is answered with the context of the write's own version, without the one that carries the rival.
  const own = versions.find(({ value }) => JSON.parse(textOf(value)).title === "c")!;
  const read = { versions: [own], context: { vector: own.clock, stamp: context.stamp } };
  key.edit("put", { title: "c", list: ["book", "pen", "ink"] }, { read });
  key.edit("put", { title: "c", list: ["book", "cup"] }, { read: disputed, node: 2 });
  const { value, questions } = key.show();
  expect((value as { list: string[] }).list.toSorted()).toEqual(["book", "cup", "ink", "pen"]);
  expect(questions.map(({ path }) => path)).toEqual(["/title"]);
});

it("such a save keeps its change record when other writes have carried the conflict on since the retry", () => {
  const key = new DocumentKey({ "/n": "sum" });
  const first = key.edit("put", { title: "a", n: 0 }) as Read;
  for (const title of ["b", "c"]) key.edit("put", { title, n: 0 }, { read: first });
  const { versions: sent, context } = key.edit("put", { title: "c", n: 1 }, { read: key.read() }) as Read;
  const own = sent.find(({ value }) => JSON.parse(textOf(value)).n === 1)!;
  for (const [node, n] of [11, 21, 31].entries()) key.edit("put", { title: "c", n }, { read: key.read(), node });
  const read = { versions: [own], context: { vector: own.clock, stamp: context.stamp } };
  key.edit("put", { title: "c", n: 2 }, { read, sent });
  expect(key.state.siblings.filter(({ changes }) => changes === undefined)).toEqual([]);
  const { value, questions } = key.show();
  expect([value, questions.map(({ path }) => path)]).toEqual([{ title: "c", n: 32 }, ["/title"]]);
});

it("I902: counters that two writers have created under release 0.2 add up, also after writes without a record", () => {
  const [a, b] = sites(undefined, { "/n": "sum" }, "off");
  const { state, rules } = meet(a.replace({ n: 1 }).save({ n: 2 }), b.replace({ n: 1 }).save({ n: 3 }));
  const shown = showDocument(withReleases(state.siblings, { certainFrom: 0, until: Infinity }), rules, hashing);
  expect([shown?.value, shown?.questions]).toEqual([{ n: 5 }, []]);
});

it.each([false, true])(
  "I622: a forgotten read ends no conflict of a list that has repeated an id, late: %s",
  (isLate) => {
    const list = (...notes: string[]) => ({ list: notes.map((note) => ({ id: note[0], note })) });
    const [a, b] = sites(list("a0", "b0"));
    meet(
      a.save(list("a1", "b0")),
      b
        .save(list("b0"))
        .save(list("b0", "c0"))
        .save(list("b0", "c0", "c1")),
    );
    const read = a.save(list("b0", "c0")).read();
    if (isLate) a.save(list("b1", "c0"));
    a.edit("put", list("b0", "c0", "d0"), { read, isForgotten: true });
    expect(a.value).toEqual(list("b0", "c0", "d0"));
    expect(a.questions["/list"]).toContainEqual(list("a1", isLate ? "b1" : "b0", "c0").list);
  },
);
