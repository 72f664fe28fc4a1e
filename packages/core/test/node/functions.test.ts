/** Functions on available keys, in a cluster with one member that does not own the key. */
import { expect, it } from "vitest";
import { fail, ok, type Outcome } from "../../src/base/failure.js";
import type { VersionsFunction } from "../../src/merging/write/versions-function.js";
import type { Ran } from "../../src/node/api/functions.js";
import { TestCluster } from "./cluster.js";
import { split } from "./patching.js";

/** Makes each word a sibling, and tells how many versions it has seen. */
const WORDS: VersionsFunction<string> = {
  name: "words",
  weightOf: () => 0,
  needs: (words) => (words === "blind" ? "nothing" : words === "lax" ? "one-replica" : "quorum"),
  run({ argument, versions, operation }) {
    if (argument === "no") return fail("condition-failed", "no");
    const made = argument.split(" ").map((word) => ({ value: cluster.bytes(word), operation }));
    return ok({ versions: made, result: Uint8Array.of(versions.length) });
  },
  write: (writer, words) => writer.string(words),
  read: (reader) => reader.string(),
};

const NAMES = ["n1", "n2", "n3", "n4"];
const cluster: TestCluster = TestCluster.of(4, 1, { valueBytesMax: 10 }, { functions: [WORDS] });
const strangerTo = (key: string): string => NAMES.find((name) => !cluster.owners(key).includes(name)) as string;
const valuesOf = (key: string): string[] => cluster.values("n1", key, { r: "all" }).sort();

function run(at: string, key: string, argument: string, id: number, isRetry = false): number | string | undefined {
  const node = cluster.node(at);
  const request = node.request(cluster.id("b", key), { via: "node", timeoutMs: 5_000 });
  const operation = { function: WORDS, argument, name: { id: BigInt(id), check: argument.length } };
  const ran = cluster.wait<Outcome<Ran>>((done) =>
    node.functions.run(request, operation, isRetry ? 1 : undefined, done),
  );
  return ran.ok ? ran.value.result[0] : ran.failure.code;
}

function alone(name: string, act: () => void): void {
  split(cluster, [name], "cut");
  act();
  split(cluster, [name], "heal");
  cluster.timeline.run(10_000);
}

it("I600: a function makes all its versions or none", () => {
  const at = strangerTo("all");
  expect([run(at, "all", "a b", 1), run(at, "all", "c d e", 2)]).toEqual([0, 2]);
  expect([run(at, "all", "f far-too-long", 3), run(at, "all", "no", 4)]).toEqual(["too-large", "condition-failed"]);
  expect(valuesOf("all")).toEqual(["c", "d", "e"]);
});

it("I601: a retry makes no version, also after a restart of all members", () => {
  ["a b", "c", "d", "e"].forEach((words, id) => run("n1", "once", words, id));
  for (const name of NAMES) cluster.kill(name);
  for (const name of NAMES) cluster.restart(name);
  cluster.settle();
  expect(NAMES.map((at) => run(at, "once", "a b", 0, true))).toEqual([1, 1, 1, 1]);
  expect(run("n1", "once", "other", 0, true)).toBe("idempotency-mismatch");
  expect(valuesOf("once")).toEqual(["e"]);
});

it("I601: a retry that cannot rule out its first attempt is counted, and its second dot goes", () => {
  const [one, other] = cluster.owners("twice") as [string, string];
  const before = cluster.node(one).stats().uncertainRetries;
  alone(one, () => {
    expect([run(other, "twice", "lax", 1), run(other, "twice", "later", 2)]).toEqual([0, 1]);
    expect([run(one, "twice", "lax", 1, true), run(one, "twice", "strict", 3)]).toEqual([0, "quorum-not-met"]);
  });
  expect([valuesOf("twice"), cluster.node(one).stats().uncertainRetries]).toEqual([["later"], before + 1]);
});

it("I470: a fallback that reaches no owner runs only what needs no stored value", () => {
  const at = strangerTo("far");
  alone(at, () => {
    cluster.timeline.run(10_000);
    expect([run(at, "far", "lax", 1), run(at, "far", "blind", 2)]).toEqual(["quorum-not-met", 0]);
  });
  expect(valuesOf("far")).toEqual(["blind"]);
});
