/** A save whose read no node remembers does not revert the work of others. */
import { expect, test } from "vitest";
import { showDocument } from "../../../src/merging/read/document.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

const MEMBERS = ["n1", "n2", "n3", "n4"];

test.each([
  ["a document", { action: "put" } as const],
  ["a plain value", undefined],
])("a form that saves %s shows its phone number, and the address that was edited three times", (_, document) => {
  const cluster = TestCluster.of(MEMBERS.length);
  const save = (value: object, context?: Uint8Array): void => {
    const more = { contentType: "application/json", document, ...(context && { context }) };
    expect(cluster.put("n1", "k", JSON.stringify(value), more).ok).toBe(true);
  };
  const shown = (): unknown => {
    const { value, questions } = showDocument(cluster.stateOf(cluster.get("n2", "k")).siblings, {}, testPrimitives)!;
    return [value, questions.map(({ path, candidates }) => [path, ...candidates.map((each) => each.value)])];
  };
  save({ phone: "111", city: "Rome" });
  const form = cluster.contextOf("n1", "k");
  for (const city of ["Paris", "Bern", "Oslo"]) save({ phone: "111", city }, cluster.contextOf("n1", "k"));
  cluster.timeline.run(1_000);
  for (const name of MEMBERS) cluster.restart(name);
  cluster.timeline.run(5_000);

  save({ phone: "222", city: "Rome" }, form);
  expect(shown()).toEqual([{ phone: "222", city: "Oslo" }, [["/city", "Rome", "Oslo"]]]);
  const patch = { contentType: "application/merge-patch+json", document: { action: "patch" } } as const;
  cluster.put("n3", "k", '{"phone":"333"}', patch);
  expect(shown()).toEqual([{ phone: "333", city: "Oslo" }, [["/city", "Rome", "Oslo"]]]);
});

test("I1722: a save is refused while no replica that responds has its read, and is stored once one has", () => {
  const cluster = TestCluster.of(3);
  const [first, ...others] = cluster.owners("k") as [string, string, string];
  const save = (node: string, value: object, more = {}) =>
    cluster.put(node, "k", JSON.stringify(value), {
      contentType: "application/json",
      document: { action: "put" },
      w: 1,
      ...more,
    });
  expect(save(first, { items: ["pen"] }, { w: 3 }).ok).toBe(true);
  for (const other of others) cluster.cut(first, other);
  cluster.timeline.run(15_000);
  expect(save(first, { items: ["pen", "ink"] }).ok).toBe(true);
  const got = cluster.get(first, "k", { r: 1 });
  const form = { context: got.ok ? got.value.context : undefined };

  expect(save(others[0], { items: ["ink"] }, form)).toMatchObject({
    failure: { code: "quorum-not-met", effect: "none" },
  });
  for (const other of others) cluster.heal(first, other);
  cluster.timeline.run(15_000);
  expect(save(others[0], { items: ["ink"] }, form).ok).toBe(true);
  expect(cluster.values(first, "k", { r: 3 })).toEqual(['{"items":["ink"]}']);
});
