/** A touch with the context of a read stores the merge of exactly those versions as one (I2654). */
import { expect, test } from "vitest";
import type { BucketChange } from "../../../src/node/api/api.js";
import { valued, versionsOf } from "../../../src/versions/key-state.js";
import type { Got, PutCommand } from "../../../src/wire/messages.js";
import { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";

const NAMES = ["n1", "n2", "n3"];

function raced(sides: readonly object[], settings: BucketChange = {}, first: Partial<PutCommand> = {}) {
  const cluster = TestCluster.of(3);
  cluster.wait((done) => cluster.node("n1").setBucketConfig("b", { merge: { "/n": "sum" }, ...settings }, done));
  cluster.timeline.run(5_000);
  const read = (via = "n1"): Got => valueOf(cluster.get(via, "k"));
  const json = { contentType: "application/json" };
  const save = (value: object, { context, body }: Got): unknown =>
    valueOf(
      cluster.put("n1", "k", JSON.stringify(value), { ...json, context, document: { action: "put", read: body } }),
    );
  valueOf(cluster.put("n1", "k", '{"n":10,"log":[]}', { ...json, ...first, document: { action: "put" } }));
  const start = read();
  for (const side of sides) save({ n: 10, log: [], ...side }, start);
  cluster.timeline.run(50);
  const writeBack = ({ context }: Got, via = "n1"): unknown =>
    valueOf(cluster.put(via, "k", "", { ...json, context, w: "one", document: { action: "touch", r: "one" } }));
  const versions = () => versionsOf(cluster.stateOf(cluster.get("n1", "k", { r: "all" })));
  const values = (): unknown[] => versions().map(({ value }) => JSON.parse(new TextDecoder().decode(value)));
  const apart = (write: () => void): void => {
    const pairs = NAMES.flatMap((a, at) => NAMES.slice(0, at).map((b) => [a, b] as const));
    for (const [a, b] of pairs) cluster.cut(a, b);
    write();
    for (const [a, b] of pairs) cluster.heal(a, b);
    cluster.timeline.run(20_000);
  };
  return { cluster, start, read, save, writeBack, versions, values, apart };
}

const SALES = [
  { n: 9, log: ["pen"] },
  { n: 8, log: ["ink"] },
];
const SOLD = { n: 7, log: ["pen", "ink"] };

test("it keeps the expiry, and a late save still merges with it", () => {
  const { start, read, save, writeBack, versions, values } = raced(SALES, {}, { ttlSeconds: 600 });
  const expiry = versions()[0]?.expiresAtMs;
  writeBack(read());
  expect([values(), versions()[0]?.expiresAtMs]).toEqual([[SOLD], expiry]);
  save({ n: 6, log: [] }, start);
  writeBack(read());
  expect(values()).toEqual([{ ...SOLD, n: 3 }]);
});

test("those of all members during a partition count once, and leave one version", () => {
  const { read, writeBack, values, apart } = raced(SALES);
  const both = read();
  apart(() => NAMES.forEach((via) => writeBack(both, via)));
  expect(values()).toEqual([SOLD]);
});

test("a concurrent delete wins", () => {
  const { cluster, read, writeBack, apart } = raced(SALES);
  const both = read();
  apart(() => [writeBack(both), cluster.put("n2", "k", undefined, { context: both.context, w: "one" })]);
  expect(valued(cluster.stateOf(cluster.get("n1", "k", { r: "all" })))).toEqual([]);
});

test("it does nothing if the key has a version that its caller has not seen", () => {
  const { start, read, save, writeBack, values } = raced(SALES);
  const both = read();
  save({ n: 1, log: [] }, start);
  writeBack(both);
  expect(values()).toHaveLength(3);
});

test.each<[string, object[], BucketChange]>([
  ["a conflict", [{ a: 1 }, { a: 2 }], {}],
  ["a merge that the bucket's schema rejects", SALES, { schema: { properties: { n: { minimum: 8 } } } }],
])("it leaves %s", (_, sides, settings) => {
  const { read, writeBack } = raced(sides, settings);
  const before = read();
  writeBack(before);
  expect(read().body).toEqual(before.body);
});
