/** A function on an eventually consistent key runs at an owner, and its retry is known as one there (I601). */
import { expect, it } from "vitest";
import { ok, type Outcome } from "../../../src/base/failure.js";
import type { VersionsFunction } from "../../../src/merging/write/versions-function.js";
import type { Ran } from "../../../src/node/api/functions.js";
import { TestCluster } from "../cluster.js";
import { codeOf, valueOf } from "../consensus/register-cluster.js";
import { intercept, send } from "../wiretap.js";

/** Writes a value, and tells which attempt it is. */
const WRITE: VersionsFunction<undefined> = {
  name: "write",
  weightOf: () => 0,
  run: ({ attempt }) => ok({ versions: [{ value: Uint8Array.of(1) }], result: new TextEncoder().encode(attempt) }),
  write: () => {},
  read: () => undefined,
};

function started() {
  const cluster = TestCluster.of(4, 1, {}, { functions: [WRITE] });
  const owners = cluster.owners("k");
  const stranger = [...cluster.members.keys()].find((name) => !owners.includes(name)) as string;
  const run = (at: string, id: bigint, ageMs?: number, via: "node" | "dynamodb" = "node"): Outcome<Ran> => {
    const node = cluster.node(at);
    const request = node.request(cluster.id("b", "k"), { via, timeoutMs: 5_000 });
    const operation = { function: WRITE, argument: undefined, name: { id, check: 1 } };
    return cluster.wait((done) => node.functions.run(request, operation, ageMs, done));
  };
  return { cluster, owners, stranger, run };
}

it("a function is told that it runs as a retry, also if only the member that forwards it has repeated it", () => {
  const { cluster, owners, stranger, run } = started();
  const attemptOf = (ran: Outcome<Ran>): string => cluster.text(valueOf(ran).result);
  expect([run(stranger, 1n), run(stranger, 2n, 1)].map(attemptOf)).toEqual(["first", "retry"]);
  let calls = 0;
  for (const name of owners)
    intercept(
      cluster,
      name,
      (message, deliver) => (message.kind === "run-function" && ++calls === 1) || deliver(message),
    );
  expect(attemptOf(run(stranger, 3n))).toBe("retry");
});

it("a member that is no owner does not run a function that another member has forwarded", () => {
  const { cluster, stranger } = started();
  const call = {
    kind: "run-function",
    id: cluster.id("b", "k"),
    name: WRITE.name,
    argument: new Uint8Array(),
  } as const;
  expect(send(cluster, stranger, { ...call, operation: undefined })().kind).toBe("fenced");
});

it("a function on siblings is refused in a bucket that has become consistent", () => {
  const { cluster, stranger, run } = started();
  cluster.wait((done) => cluster.node(stranger).setBucketConfig("b", { consistency: "consistent" }, done));
  expect(codeOf(run(stranger, 1n, undefined, "dynamodb"))).toBe("overloaded");
});
