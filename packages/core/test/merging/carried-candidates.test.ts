/** Carried candidates meet concurrent writes (I622). Random histories of applications have found most of these cases. */
import { expect, it } from "vitest";
import { mergeVersions, type MergeRules } from "../../src/checks.js";
import { DocumentKey } from "./document-key.js";
import { hashing, Raw, type Read } from "./support.js";

class Asking extends DocumentKey {
  readonly first: Read;
  /** What each of the racing writers knows. */
  readonly sides: Read[];

  constructor(first: object, racing: readonly object[], rules?: MergeRules) {
    super(rules);
    this.first = this.put(first);
    this.sides = this.race(racing);
  }

  save(fields: object, read = this.read()): Read {
    return this.edit("put", { ...(this.show(read).value as object), ...fields }, { read }) as Read;
  }

  get candidates(): unknown[][] {
    return this.show().questions.map(({ candidates }) => candidates.map(({ value }) => value));
  }
}

/** A capital letter is a todo that is done. */
const list = (ids: string): object => ({
  todos: ids.split("").map((id) => ({ id: id.toLowerCase(), done: id < "a" })),
});

it("does not take a carried object apart, whose clock covers a removal that it lacks", () => {
  const key = new Asking({ o: { a: 0 } }, [{ o: { a: 1 } }, {}]);
  key.save({ other: 1 });
  key.save({ o: { b: 2 } }, key.sides[1]);
  expect(key.candidates).toEqual([[{ a: 1 }, { b: 2 }]]);
});

it("does not add the increment of one candidate to another", () => {
  const key = new Asking({ n: 0 }, [{ n: 10 }, { n: 20 }]);
  key.save({ other: 1 });
  key.rules = { "/n": "sum" };
  key.save({ n: 11 }, key.sides[0]);
  expect(key.candidates).toEqual([[20, 11]]);
});

it("does not merge the lines of one candidate into another", () => {
  const key = new Asking({ t: "a\nb\nc" }, [{ t: "x\nb\nc" }, { t: "y\nb\nc" }], { "/t": "text" });
  key.save({ other: 1 });
  key.save({ t: "x\nb\nz" }, key.sides[0]);
  expect(key.result()).toEqual({ open: { "/t": "conflict" } });
});

it("does not offer decided candidates again when the decisions are carried too", () => {
  const key = new Asking({ t: 0 }, [{ t: 1 }, { t: 2 }]);
  const read = key.read();
  for (const t of [3, 4]) key.edit("decide", { "/t": t }, { read });
  key.save({ other: 1 });
  key.save({ stale: 1 }, read);
  expect(key.candidates).toEqual([[3, 4]]);
});

it("keeps a candidate that two writes carry beside different rivals", () => {
  const key = new Asking({ t: 0 }, [{ t: 1 }, { t: 2 }, { t: 3 }]);
  const [one, ...rivals] = key.sides as [Read, ...Read[]];
  for (const { versions, context } of rivals) {
    const vector = context.vector.union(one.context.vector);
    key.save({}, { versions: [...one.versions, ...versions], context: { ...context, vector } });
  }
  expect(key.candidates).toEqual([[1, 2, 3]]);
});

it("offers no further orders after concurrent additions", () => {
  const key = new Asking(list("abcde"), [list("cabde"), list("abdec")]);
  const read = key.read();
  for (const ids of ["abdecx", "yabdec"]) key.save(list(ids), read);
  expect(key.candidates).toMatchObject([{ length: 2 }]);
});

it("shows a move of an element that only the older candidate of an order has", () => {
  const key = new Asking(list("abc"), [list("bacx"), list("acb")]);
  key.save(list("xacb"));
  expect(key.show()).toMatchObject({ value: list("xacb"), questions: [{ path: "/todos" }] });
});

it("keeps two orders that differ only in an element whose removal is in question", () => {
  const key = new Asking(list("abcd"), [list("bcd"), list("bcad"), list("bcdA")]);
  const { candidates } = key;
  key.save({ other: 1 });
  expect([key.candidates, candidates.length]).toEqual([candidates, 2]);
});

it("leaves an element in its place when a decision keeps it", () => {
  const key = new Asking(list("abc"), [list("ABc"), list("c")]);
  key.edit("decide", [["/todos/id=a", { id: "a", done: true }]]);
  expect(key.show()).toMatchObject({ value: list("Ac"), questions: [{ path: "/todos/id=b" }] });
});

it("closes one of two questions that have more candidates than an entry has marks", () => {
  const key = new Asking(
    {},
    Array.from({ length: 18 }, (_, at) => ({ a: at, b: at })),
  );
  key.edit("decide", { "/a": "decided" });
  expect(key.show()).toMatchObject({ value: { a: "decided" }, questions: [{ path: "/b" }] });
});

it("does not ask again about a field of an object that was decided as a whole", () => {
  const key = new Asking({ o: { a: 0 } }, [{ o: { a: 1 } }, { o: { a: 2 } }]);
  const form = key.read();
  key.put({}, key.first);
  key.edit("decide", [["/o", { a: 1 }]]);
  key.save({ stale: 1 }, form);
  expect(key.result()).toEqual({ o: { a: 1 }, stale: 1 });
});

it("remembers the decision to keep an object after a merge with an edit of it", () => {
  const key = new Asking({ o: { a: 0 } }, [{}, { o: { a: 1 } }]);
  const form = key.read();
  key.edit("decide", [["/o", { a: 1 }]]);
  key.save({ o: { a: 1 } }, key.first);
  key.save({ other: 1 });
  key.save({ stale: 1 }, form);
  expect(key.candidates).toEqual([]);
});

it("stores nothing for the retry of an edit that is done", () => {
  const key = new Asking({ a: 0 }, [{ a: 1 }, { a: 2 }]);
  const before = key.state;
  key.edit("put", { a: 3 }, { attempt: "done" });
  expect(key.state).toBe(before);
});

it("does not take the site that has imported candidates for the site that has set them", () => {
  const key = new DocumentKey();
  key.put(new Raw("a", "image/png"));
  key.race([new Raw("b", "image/png"), new Raw("c", "image/png")]);
  const sitesOf = (): unknown => {
    const versions = key.state.siblings.map((each) => ({
      ...each,
      origin: { ...each.origin, context: false },
      sites: { [each.dot.actor.instance]: "hq" },
    }));
    return mergeVersions(versions, {}, hashing).open[0]?.candidates.map(({ site }) => site);
  };
  expect(sitesOf()).toEqual(["hq", "hq"]);
  key.replaceByCopy();
  expect(sitesOf()).toEqual([undefined, undefined]);
});
