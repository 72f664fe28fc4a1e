/** Updates of documents that start from a remembered value (I900). */
import { expect, test } from "vitest";
import type { Got, PutCommand } from "../../../src/wire/messages.js";
import { TestCluster } from "../cluster.js";
import { holdBack } from "../wiretap.js";

const RETRY = { operation: { id: new Uint8Array(16), check: 2n ** 60n, maybeRetry: true } };
const FIRST = { operation: { ...RETRY.operation, maybeRetry: false } };

function written(more: Partial<PutCommand> = {}) {
  const cluster = TestCluster.of(4);
  const [home, second, third] = cluster.owners("k") as [string, string, string];
  const write = (via: string, value: string, each: Partial<PutCommand>) => {
    const done = cluster.put(via, "k", value, { contentType: "application/json", ...each });
    if (!done.ok) return { said: done.failure.code };
    const { after, declined = "done" } = done.value;
    return { said: declined, after: after as Got, shows: after && valuesOf(after) };
  };
  const valuesOf = (got: Got) =>
    cluster
      .stateOf({ ok: true, value: got })
      .siblings.flatMap((each) => (each.deleted ? [] : cluster.text(each.value)));
  const put = (via: string, value: string, each = {}) => write(via, value, { document: { action: "put" }, ...each });
  const last = put(home, "1", more).after as Got;
  const update = (via: string, each: Partial<PutCommand> = FIRST, isRemembered = true) =>
    write(via, "2", { context: last.context, document: { action: "update", read: last.body, isRemembered }, ...each });
  return { cluster, home, second, third, last, put, update };
}

test("a current value is taken through any member, and a stale one is answered with the state", () => {
  for (const via of ["n1", "n2", "n3", "n4"]) {
    const { cluster, update } = written();
    expect(update(via)).toMatchObject({ said: "done", shows: ["2"] });
    expect(update(via, RETRY)).toMatchObject({ said: "done", shows: ["2"] });
    expect(update(via, {})).toMatchObject({ said: "stale", shows: ["2"] });
    expect(cluster.values(via, "k")).toEqual(["2"]);
  }
});

test("a value that was deleted, was reaped or has expired is stale", () => {
  const deleted = written();
  deleted.cluster.put(deleted.second, "k", undefined, { context: deleted.last.context });
  expect(deleted.update(deleted.home)).toMatchObject({ said: "stale", shows: [] });
  deleted.cluster.timeline.run(120_000);
  expect(deleted.update(deleted.home)).toMatchObject({ said: "stale", after: { body: { length: 0 } } });

  const expired = written({ ttlSeconds: 1 });
  expired.cluster.timeline.run(1_100);
  expect(expired.update(expired.home)).toMatchObject({ said: "stale", shows: [] });
});

test("a write that the home has missed is found, also for an update that needs only one copy", () => {
  const { cluster, home, second, put, update } = written();
  const others = ["n1", "n2", "n3", "n4"].filter((name) => name !== home);
  for (const name of others) cluster.cut(home, name);
  put(second, "5", { sloppy: false });
  expect(cluster.values(home, "k", { local: true })).toEqual(["1"]);
  for (const name of others) cluster.heal(home, name);
  expect(update(home, { ...FIRST, w: "one" })).toMatchObject({ said: "stale", shows: ["5"] });
});

test("only the home takes it, and only as a first attempt", () => {
  const { cluster, home, second, update } = written();
  expect(update(home, RETRY)).toMatchObject({ said: "unconfirmed", shows: ["1"] });
  cluster.kill(home);
  cluster.timeline.run(10_000);
  expect(update(second)).toMatchObject({ said: "stale", shows: ["1"] });
  expect(update(second, RETRY, false)).toMatchObject({ said: "done", shows: ["2"] });
});

test("a retry runs again only if the home cannot have taken it", () => {
  const atHome = written();
  atHome.cluster.put(atHome.second, "k", "5", { context: atHome.last.context });
  expect(atHome.update(atHome.home, RETRY)).toMatchObject({ said: "stale", shows: ["5"] });

  const goneOn = written();
  goneOn.put(goneOn.home, "5");
  goneOn.cluster.kill(goneOn.home);
  expect(goneOn.update(goneOn.second, RETRY)).toMatchObject({ said: "stale", shows: ["5"] });

  const passedOver = written();
  passedOver.cluster.kill(passedOver.home);
  passedOver.put(passedOver.second, "5");
  expect(passedOver.update(passedOver.second, RETRY)).toMatchObject({ said: "unconfirmed", shows: ["5"] });
});

test("a retry does not run again while an owner has not said whether it knows the first attempt", () => {
  const { cluster, home, second, third, last, update } = written();
  cluster.put(second, "k", "5", { context: last.context });
  for (const name of [second, third]) holdBack(cluster, name, ["find-receipts"]);
  expect(update(home, RETRY)).toMatchObject({ said: "unconfirmed", shows: ["5"] });
});

test("a retry that claims to remember a deleted value is not applied", () => {
  const { cluster, home, last, update } = written();
  cluster.put(home, "k", undefined, { context: last.context });
  const context = cluster.contextOf(home, "k");
  expect(update(home, { ...RETRY, context })).toMatchObject({ said: "unconfirmed", shows: [] });
});

test("no other write can claim a remembered value", () => {
  const { home, update } = written();
  expect(update(home, { document: { action: "put", isRemembered: true } }).said).toBe("bad-parameter");
});
