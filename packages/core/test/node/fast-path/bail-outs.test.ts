/** The writes that the fast path must leave to the general one (I130). */
import { expect, it } from "vitest";
import type { OperationTag } from "../../../src/wire/messages.js";
import { valueOf } from "../consensus/register-cluster.js";
import { scene } from "../scenes.js";
import { ownState } from "../wiretap.js";

/** The first attempt of one client's write with this number. */
const numbered = (count: number): OperationTag => ({
  id: new Uint8Array(16).fill(7).fill(count, 15),
  check: BigInt(count),
  maybeRetry: false,
});

it("a first attempt that arrives again creates no version, and does not undo a later write", () => {
  const { cluster, a, own } = scene(3, {}, { conflicts: "lww" });
  const put = (count: number) => valueOf(cluster.put(a, "k", `v${count}`, { operation: numbered(count) }));
  put(1);
  const once = ownState(cluster, a);
  put(1);
  expect(ownState(cluster, a)).toEqual(once);
  for (const count of [2, 3, 1]) put(count);
  expect(own(a)).toEqual(["v3"]);
});

it("a write keeps the earlier write of its client, unless it asks to replace it", () => {
  const { cluster, a, own } = scene();
  for (const count of [1, 2]) valueOf(cluster.put(a, "k", `v${count}`, { operation: numbered(count) }));
  expect(own(a)).toEqual(["v1", "v2"]);
});

it("a write that replaces its client's earlier one also replaces what it has read at other owners", () => {
  const { cluster, a, b, without, replace } = scene();
  valueOf(cluster.put(a, "k", "mine", { operation: numbered(1), w: "all" }));
  const context = without(a, () => replace(b, "theirs"));
  valueOf(cluster.put(a, "k", "new", { operation: numbered(2), replacesOwn: true, context }));
  expect(cluster.values(b, "k", { r: "all" })).toEqual(["new"]);
});

it("a last write covers the versions that its client has read at other owners, and all siblings of its coordinator", () => {
  const { cluster, a, b, without, replace } = scene();
  const vectorAt = (name: string) => cluster.stateOf(cluster.get(name, "k", { local: true })).vector;
  for (const name of [a, b]) valueOf(cluster.put(name, "k", name, { w: "all" }));
  cluster.wait((done) => cluster.node(a).setBucketConfig("b", { conflicts: "lww" }, done));
  const ofSiblings = vectorAt(a);
  valueOf(cluster.put(a, "k", "one", { w: "all" }));
  expect(vectorAt(a).dominates(ofSiblings)).toBe(true);

  const context = without(a, () => replace(b, "theirs"));
  const theirs = vectorAt(b);
  without(b, () => valueOf(cluster.put(a, "k", "new", { context })));
  expect(vectorAt(a).dominates(theirs)).toBe(true);
});
