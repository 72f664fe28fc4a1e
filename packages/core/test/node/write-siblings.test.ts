/** Several versions as one write, through a member that is no owner, while an owner is down (I605). */
import { expect, test } from "vitest";
import type { Outcome } from "../../src/base/failure.js";
import { WRITE_SIBLINGS, type Siblings } from "../../src/node/updates/functions/write-siblings.js";
import { compareAge } from "../../src/index.js";
import { TestCluster } from "./cluster.js";

test("siblings are stored with their fields, all or none, and once", () => {
  const cluster = TestCluster.of(4, 1, { siblingsMax: 3 });
  const id = cluster.id("b", "k");
  const owners = cluster.node("n1").place(id).preferenceList;
  const other = [...cluster.members.keys()].find((name) => !owners.includes(name)) as string;
  const node = cluster.node(other);
  cluster.kill(owners[0] as string);
  cluster.timeline.run(10_000);
  const state = () => cluster.stateOf(cluster.get(other, "k"));
  const write = (name: bigint, argument: Siblings, ageMs?: number) => {
    const request = node.request(id, { via: "http", timeoutMs: 2_000 });
    const operation = { function: WRITE_SIBLINGS, argument, name: { id: name, check: 1 } };
    const outcome = cluster.wait<Outcome<unknown>>((done) => node.functions.run(request, operation, ageMs, done));
    return outcome.ok ? "ok" : outcome.failure.code;
  };
  const a = { value: cluster.bytes("a"), contentType: "text/plain", writer: "ada", history: Uint8Array.of(1, 2) };
  const b = { value: cluster.bytes("b"), expiresAtMs: 4_000_000_000_000 };
  cluster.put(other, "k", "old");
  const first = { versions: [a, b, { value: undefined }], keepsOthers: false, expected: state().vector };
  expect(write(1n, first)).toBe("ok");
  const written = state();
  expect(written.siblings.toSorted(compareAge)).toMatchObject([
    { contentType: "text/plain", origin: { writer: "ada" } },
    { expiresAtMs: b.expiresAtMs },
    { deleted: true },
  ]);
  expect(write(1n, first, 1_000)).toBe("ok");
  expect(write(2n, first)).toBe("condition-failed");
  expect(write(3n, { versions: [a, b], keepsOthers: true })).toBe("too-many-siblings");
  expect(write(4n, { versions: [a, { ...b, expiresAtMs: 0 }], keepsOthers: false })).toBe("bad-parameter");
  expect(state()).toEqual(written);
  expect(write(5n, { versions: [{ ...a, ttlSeconds: 1 }, b], keepsOthers: false })).toBe("ok");
  cluster.timeline.run(1_100);
  expect(cluster.values(other, "k")).toEqual(["b"]);
});
