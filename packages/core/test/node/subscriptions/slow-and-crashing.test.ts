// tier: more
/** Neither a slow handler nor a key that crashes its worker stops a subscription. */
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { LeasedChange } from "../../../src/wire/subscription-messages.js";
import { valueOf } from "../consensus/register-cluster.js";
import { clusterWith, Worker } from "./worker.js";

const tickets = (changes: readonly LeasedChange[]): string[] => changes.map(({ ticket }) => ticket);

/** Handles each response in `ms` without a report, until none comes. `meanwhile` runs during the first. */
function slowly(worker: Worker, ms: number, meanwhile = () => {}): string[] {
  const handled: string[] = [];
  for (let said = worker.work({ limit: 1 }); handled.length < 8;) {
    const { changes, restart } = said;
    if (changes.length === 0 && restart === undefined) break;
    if (handled.push(restart ? "!" : worker.text(changes[0])) === 1) meanwhile();
    worker.cluster.timeline.run(ms);
    said = worker.work({ done: restart ? [restart.ticket] : tickets(changes), limit: 1 });
  }
  return handled;
}

// After 15 s, the report goes to another leader than the one that has issued its ticket.
describe.each([11_000, 30_000])("I2750: a report after %i ms", (ms) => {
  test.each([{}, { consistency: "consistent" } as const])("finishes a value, a delete and an expiry: %j", (kind) => {
    const { cluster, put } = clusterWith(kind);
    const worker = new Worker(cluster).open();
    put("k", "1");
    expect(slowly(worker, ms)).toEqual(["k=1"]);
    put("k", undefined);
    expect(slowly(worker, ms)).toEqual(["k="]);
    put("k", "2", { ttlSeconds: 5 });
    expect(slowly(worker, ms)).toEqual(["k=2", "k="]);
    expect(worker.status()).toMatchObject({ backlog: 0, failing: 0 });
  });

  test("repeats a key that has changed meanwhile, but only once", () => {
    const { cluster, put } = clusterWith();
    const worker = new Worker(cluster).open();
    put("k", "1");
    expect(slowly(worker, ms, () => put("k", "2"))).toEqual(["k=1", "k=2"]);
  });

  test("confirms the notice that the subscription starts over", () => {
    const { cluster, put } = clusterWith();
    const worker = new Worker(cluster).open();
    valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").deleteBucket("b", done)));
    cluster.timeline.run(5_000);
    put("k", "1");
    expect([...slowly(worker, ms), ...slowly(worker, ms)]).toEqual(["!", "k=1"]);
  });
});

describe("I2750: a late report does not finish", () => {
  test("a key whose handler a still later one may have overwritten", () => {
    const { cluster, put } = clusterWith();
    const worker = new Worker(cluster).open();
    const [older, newer] = ["1", "2"].map((value) => {
      put("k", value);
      const { changes } = worker.work();
      expect(changes.map((each) => worker.text(each))).toEqual([`k=${value}`]);
      cluster.timeline.run(11_000);
      return tickets(changes);
    });
    worker.work({ done: older, limit: 0 });
    cluster.timeline.run(1_000);
    worker.work({ done: newer, limit: 0 });
    expect(new Set(worker.drain())).toEqual(new Set(["k=2"]));
  });

  test("a key of a subscription that was created again", () => {
    const { cluster, put } = clusterWith();
    put("k", "1");
    const worker = new Worker(cluster).open();
    const done = tickets(worker.work().changes);
    valueOf(worker.send({ kind: "delete-subscription" }));
    worker.open().work({ done, limit: 0 });
    expect(worker.drain()).toEqual(["k=1"]);
  });
});

test("a late report of a failure shows its error", () => {
  const { cluster, put } = clusterWith();
  const worker = new Worker(cluster).open();
  put("k", "1");
  const [{ ticket }] = worker.work().changes;
  cluster.timeline.run(11_000);
  worker.work({ failed: [{ ticket, problem: "timed out" }], limit: 0 });
  cluster.timeline.run(1_500);
  expect(worker.status().failingKeys).toMatchObject([{ problem: "the handler has failed: timed out" }]);
});

describe("I2751: a key that crashes its worker is listed, and comes last", () => {
  /** Runs a worker until it gets a bad key, and then lets 17 s pass. Returns the keys that it has reported. */
  function life(worker: Worker, limit: number): string[] {
    const reported: string[] = [];
    let { changes } = worker.work({ limit, waitMs: 5_000 });
    while (changes.length > 0 && !changes.some(({ key }) => key.startsWith("bad"))) {
      reported.push(...changes.map(({ key }) => key));
      ({ changes } = worker.work({ done: tickets(changes), limit, waitMs: 5_000 }));
    }
    worker.cluster.timeline.run(17_000);
    return reported;
  }

  function withKeys(bad: number, good: number, members = 3) {
    const { cluster, put } = clusterWith({}, members);
    const worker = new Worker(cluster).open();
    for (let at = 0; at < bad; at++) put(`bad${at}`, "1");
    for (let at = 0; at < good; at++) put(`k${at}`, "1");
    return { cluster, put, worker };
  }

  test.each([
    { bad: 1, good: 10, limit: 1, lives: 2 },
    { bad: 1, good: 10, limit: 100, lives: 3 },
    { bad: 1, good: 60, limit: 100, lives: 4 },
    { bad: 12, good: 10, limit: 1, lives: 13 },
  ])("%j", ({ bad, good, limit, lives }) => {
    const { worker } = withKeys(bad, good, 4);
    expect(Array.from({ length: lives }, () => life(worker, limit)).flat()).toHaveLength(good);
    const { failing, backlog, failingKeys } = worker.status();
    expect([failing, backlog]).toEqual([bad, bad]);
    expect(failingKeys[0]).toMatchObject({ key: "bad0", problem: "its worker has stopped reporting" });
  });

  test("also after a restart of all members", () => {
    const { cluster, worker } = withKeys(1, 10);
    expect(life(worker, 1)).toEqual([]);
    for (const name of cluster.members.keys()) cluster.cutPower(name);
    for (const name of ["n1", "n2", "n3"]) cluster.restart(name);
    cluster.settle();
    expect(life(worker, 1)).toHaveLength(10);
    expect(worker.status().failingKeys).toMatchObject([{ key: "bad0", failures: 2 }]);
  });

  test("but it does not wait for ever behind other keys", () => {
    const { cluster, put, worker } = withKeys(1, 1);
    life(worker, 1);
    const seen: string[] = [];
    for (let at = 1, done: string[] = []; at <= 15; at++) {
      put(`k${at}`, "1");
      cluster.timeline.run(1_000);
      const { changes } = worker.work({ done, limit: 1 });
      seen.push(...changes.map(({ key }) => key));
      done = tickets(changes);
    }
    expect(seen.indexOf("bad0")).toBeGreaterThan(5);
  });
});
