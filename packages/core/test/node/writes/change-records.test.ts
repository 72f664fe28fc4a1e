/** A version's change record is made by its writer or its coordinator (I280), and goes wherever the version goes (I278). */
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import { recordChanges } from "../../../src/merging/write/recording.js";
import type { BucketChange } from "../../../src/node/api/api.js";
import { CURRENT_CONTEXT } from "../../../src/versions/context-token.js";
import type { Sibling } from "../../../src/versions/sibling.js";
import { NO_CHANGES } from "../../../src/wire/put-messages.js";
import type { PutCommand } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

const JSON_TO_ALL = { contentType: "application/json", w: "all" } as const;
const RECORD = Uint8Array.of(1, 2, 3);
const FIRST = '{"status":"new"}';
const PAID = '{"status":"paid"}';
const NOTED = '{"status":"new","note":"x"}';

function versionsAt(cluster: TestCluster, name: string, key: string): readonly Sibling[] {
  return cluster.stateOf(cluster.get(name, key, { local: true })).siblings;
}

function configure(cluster: TestCluster, change: BucketChange): void {
  expect(cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").setBucketConfig("b", change, done)).ok).toBe(true);
  cluster.timeline.run(500);
}

/** Reads the key. The returned function writes with that context, and returns the new version's record and the one that is due. */
function reader(cluster: TestCluster, key: string) {
  const read = cluster.stateOf(cluster.get("n1", key)).siblings;
  const context = cluster.contextOf("n1", key);
  return (name: string, value: string, more: Partial<PutCommand> = {}) => {
    expect(cluster.put(name, key, value, { ...JSON_TO_ALL, context, ...more })).toMatchObject({ ok: true });
    const written = versionsAt(cluster, "n2", key).find((each) => cluster.text(each.value) === value) as Sibling;
    const { merge = {}, changes } = cluster.node(name).bucketConfig("b");
    return { made: written.changes, due: recordChanges(read, written, merge, { ...testPrimitives, changes }) };
  };
}

function created(cluster: TestCluster, key: string, more: Partial<PutCommand> = {}): ReturnType<typeof reader> {
  cluster.put("n1", key, FIRST, { ...JSON_TO_ALL, ...more });
  return reader(cluster, key);
}

function expectRecord({ made, due }: ReturnType<ReturnType<typeof reader>>): void {
  expect(due).toBeDefined();
  expect(made).toEqual(due);
}

describe("the coordinator", () => {
  test("makes the record of a plain write, also if others have replaced what its writer had read", () => {
    const cluster = TestCluster.of(3);
    configure(cluster, { merge: { "/n": "sum" }, changes: "values" });
    const write = created(cluster, "k");
    expectRecord(write("n1", PAID));
    for (let n = 0; n < 20; n++) expectRecord(reader(cluster, "k")("n2", `{"status":"paid","n":${n}}`));
    expectRecord(write("n3", NOTED));

    const afterBoth = reader(cluster, "k");
    expectRecord(afterBoth("n1", '{"status":"sent"}'));
    expectRecord(afterBoth("n2", '{"status":"lost"}'));
  });

  test("does not claim to know the change if it does not know what the writer had read", () => {
    const cluster = TestCluster.of(3);
    const write = created(cluster, "k");
    write("n1", PAID);
    cluster.kill("n3");
    cluster.restart("n3");
    cluster.settle();
    const { made, due } = write("n3", NOTED);
    expect(made).not.toEqual(due);

    const late = created(cluster, "brief", { ttlSeconds: 1 });
    cluster.timeline.run(1_100);
    expect(late("n1", PAID).made).toBeUndefined();
  });

  test("makes none for other writes, and keeps none in buckets without records", () => {
    const cluster = TestCluster.of(3);
    const others: Partial<PutCommand>[] = [
      { contentType: "application/octet-stream" },
      { context: new Uint8Array() },
      { context: CURRENT_CONTEXT, changes: RECORD },
      { changes: NO_CHANGES },
    ];
    for (const [at, more] of others.entries())
      expect(created(cluster, `k${at}`)("n1", PAID, more).made).toBeUndefined();
    expect(created(cluster, "brought")("n1", PAID, { changes: RECORD }).made).toEqual(RECORD);

    for (const change of [{ changes: "off" }, { changes: "paths", conflicts: "lww" }] as const) {
      configure(cluster, change);
      expect(created(cluster, `a ${change.changes}`)("n1", PAID).made).toBeUndefined();
      expect(created(cluster, `b ${change.changes}`)("n1", PAID, { changes: RECORD }).made).toBeUndefined();
      expect(cluster.get("n2", "k0")).toMatchObject({ value: { merging: '{"changes":"off"}' } });
    }
  });
});

test.each([
  ["hints", { antiEntropy: false, readRepair: false }],
  ["anti-entropy", { hints: false, readRepair: false }],
])("a record reaches an owner that was down by %s, and a new owner, and outlasts a power cut", (_, settings) => {
  const cluster = TestCluster.of(3, 1, settings);
  const write = created(cluster, "k");
  cluster.kill("n3");
  write("n1", PAID, { changes: RECORD, w: 2 });
  cluster.restart("n3");
  cluster.timeline.until(() => cluster.member("n3").node?.ready() === true, 60_000, "n3 is ready", 100);
  for (let left = 600; left > 0 && versionsAt(cluster, "n3", "k")[0]?.changes === undefined; left--)
    cluster.timeline.run(1_000);
  cluster.start("n4");
  cluster.settle();
  cluster.leave("n2");
  for (const name of cluster.members.keys()) cluster.cutPower(name);
  for (const name of [...cluster.members.keys()]) cluster.restart(name);
  cluster.settle();
  for (const name of cluster.members.keys())
    expect(versionsAt(cluster, name, "k")).toMatchObject([{ changes: RECORD }]);
});

test("attempts of one write are one version, whatever their records", () => {
  const cluster = TestCluster.of(3);
  cluster.put("n1", "k", FIRST, JSON_TO_ALL);
  const write = { ...JSON_TO_ALL, context: cluster.contextOf("n1", "k"), w: 1 };
  const attempt = (name: string, number: number, changes: Uint8Array): void => {
    const command = cluster.putCommand("k", PAID, { ...write, changes });
    const operation = cluster.node(name).operationOf("order 7", command, number);
    expect(cluster.put(name, "k", PAID, { ...command, operation })).toMatchObject({ ok: true });
  };
  for (const name of ["n1", "n2"]) cluster.cut(name, "n3");
  attempt("n1", 1, RECORD);
  attempt("n2", 2, Uint8Array.of(9));
  attempt("n3", 1, NO_CHANGES);
  for (const name of ["n1", "n2"]) cluster.heal(name, "n3");
  cluster.settle();
  expect(cluster.stateOf(cluster.get("n1", "k", { r: "all" })).siblings).toHaveLength(2);
  expect(cluster.values("n1", "k", { r: "all" })).toEqual([PAID]);
});

test("records count towards the size of siblings, but not towards that of a value", () => {
  const cluster = TestCluster.of(1, 1, { valueBytesMax: 1_000, siblingsBytesMax: 1_000 });
  const put = (key: string, bytes: number, recordBytes: number): string | undefined => {
    const outcome = cluster.put("n1", key, "x".repeat(bytes), { changes: new Uint8Array(recordBytes) });
    return outcome.ok ? undefined : outcome.failure.code;
  };
  expect([put("a", 1_000, 500), put("a", 1_000, 500)]).toEqual([undefined, undefined]);
  expect([put("b", 10, 500), put("b", 10, 500), put("b", 10, 500)]).toEqual([
    undefined,
    undefined,
    "too-many-siblings",
  ]);
  expect(put("c", 10, limits.changesBytesBeyondValue + 11)).toBe("too-large");
});

test("each read brings the bucket's rules, through any member, and other settings leave them as they are", () => {
  const cluster = TestCluster.of(4);
  const expectTold = (merging: string | undefined): void => {
    for (const name of cluster.members.keys()) {
      const got = cluster.get(name, "k");
      expect(got.ok && got.value.merging).toBe(merging);
    }
  };
  expectTold(undefined);
  configure(cluster, { merge: { "/stock": "sum" } });
  configure(cluster, { changes: "values" });
  configure(cluster, { w: "all" });
  cluster.put("n1", "k", FIRST);
  expectTold('{"merge":{"/stock":"sum"},"changes":"values"}');
  configure(cluster, { merge: null, changes: "paths" });
  expectTold(undefined);
  expect(cluster.node("n2").bucketConfig("b")).toEqual({ n: 3, r: "quorum", w: "all", conflicts: "siblings" });
});
