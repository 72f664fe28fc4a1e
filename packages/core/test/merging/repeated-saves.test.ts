/** The response to a repeated save covers only one version of an open conflict. The next save must keep the others (I622). */
import { expect, it } from "vitest";
import { compareAge } from "../../src/versions/sibling.js";
import { DocumentKey } from "./document-key.js";
import type { Read } from "./support.js";

function withConflict(): DocumentKey {
  const key = new DocumentKey();
  key.edit("put", { title: "a", list: [] });
  const read = key.read();
  for (const title of ["b", "c"]) key.edit("put", { title, list: [] }, { read });
  return key;
}

function asRepeated({ versions }: Read): Read {
  const own = versions.toSorted(compareAge).at(-1)!;
  return { versions: [own], context: { vector: own.clock, stamp: own.stamp } };
}

function expectKept(key: DocumentKey, list: string[]): void {
  const { value, questions } = key.show();
  expect(value).toEqual({ title: "c", list });
  expect(questions).toMatchObject([{ path: "/title", candidates: [{ value: "b" }, { value: "c" }] }]);
}

it("also if another user has saved from the same read", () => {
  const key = withConflict();
  const read = key.read();
  key.edit("put", { title: "c", list: ["bob"] }, { read });
  const saved = key.edit("put", { title: "c", list: ["ada"] }, { read }) as Read;
  key.edit("put", { title: "c", list: ["ada", "more"] }, { read: asRepeated(saved) });
  expectKept(key, ["bob", "ada", "more"]);
});

it("also at an owner that has only the state which the client sends along", () => {
  const key = withConflict();
  const before = key.state;
  const saved = key.edit("put", { title: "c", list: ["ada"] }, { read: key.read() }) as Read;
  key.state = before;
  key.edit("put", { title: "c", list: ["ada", "more"] }, { read: asRepeated(saved), sent: saved.versions, node: 2 });
  expectKept(key, ["ada", "more"]);
});
