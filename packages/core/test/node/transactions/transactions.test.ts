// tier: more
/** Transactions on nodes in virtual time (I370 to I378). The simulator adds faults at random. */
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import { Rng } from "../../../src/base/rng.js";
import type { Operation } from "../../../src/base/transaction.js";
import type { KeyPage } from "../../../src/node/api/api.js";
import type { Transacted } from "../../../src/wire/messages.js";
import { count } from "../../counts.js";
import { valueOf } from "../consensus/register-cluster.js";
import { Bank, committed, get, put, valuesOf } from "./bank.js";

const failureOf = (outcome: Outcome<unknown>): string =>
  outcome.ok ? "" : `${outcome.failure.code}: ${outcome.failure.detail}`;
const keys = (many: number): string[] => Array.from({ length: many }, (_, at) => `k${at}`);

describe("on a healthy cluster", () => {
  test("all operations take effect, in several buckets, and a put's version is the one that readers get", () => {
    const bank = new Bank();
    committed(bank.run("n1", [put("old", 1)]));
    const operations: Operation[] = [
      put("x", 1),
      put("y", 2, { bucket: "other" }),
      { op: "delete", bucket: "a", key: "old" },
      get("none"),
    ];
    const { results } = committed(bank.run("n2", operations));
    expect(results.slice(2)).toEqual([{}, {}]);
    // Once while the intents are there, and once after they are resolved.
    for (const afterMs of [0, 1_000]) {
      bank.cluster.timeline.run(afterMs);
      const read = bank.run("n3", [get("x"), { ...get("y"), bucket: "other" }, get("old")]);
      expect(valuesOf(read)).toEqual(["1", "2", undefined]);
      expect(committed(read).results.map(({ version }) => version)).toEqual([
        results[0]?.version,
        results[1]?.version,
        undefined,
      ]);
    }
  });

  test("each condition that fails is named, and nothing is written", () => {
    const bank = new Bank();
    const [x] = committed(
      bank.run(
        "n1",
        keys(50).map((key) => put(key, 1)),
      ),
    ).results;
    const operations = keys(50).map((key, at) =>
      put(key, 2, at === 0 ? { ifVersion: x?.version } : at % 20 === 9 ? { ifAbsent: true } : { ifVersion: "*" }),
    );
    const more = [
      put("new", 2, { ifVersion: "*" }),
      { op: "check", bucket: "a", key: "none", ifVersion: "junk" } as const,
    ];
    expect(bank.run("n2", [...operations, ...more])).toMatchObject({
      value: { failed: [9, 29, 49, 50, 51], results: [] },
    });
    expect(valuesOf(bank.run("n3", [get("k0"), get("k1"), get("new")]))).toEqual(["1", "1", undefined]);
  });

  test("a retry through any node gets the first answer, also a refusal, and another request is a mismatch (I373)", () => {
    const bank = new Bank();
    committed(bank.run("n1", [put("x", "before")]));
    const granted = [get("x"), put("y", 1, { ifAbsent: true })];
    const refused = [put("x", 2, { ifAbsent: true })];
    const first = [bank.run("n1", granted, "granted"), bank.run("n1", refused, "refused")];
    committed(bank.run("n1", [{ op: "delete", bucket: "a", key: "x" }, put("y", "later")]));
    bank.cluster.timeline.run(60_000);
    expect([bank.run("n2", granted, "granted"), bank.run("n3", refused, "refused")]).toEqual(first);
    expect(failureOf(bank.run("n3", [put("z", 1)], "granted"))).toMatch(/^idempotency-mismatch/);
    expect(valuesOf(bank.run("n2", [get("x"), get("y"), get("z")]))).toEqual([undefined, "later", undefined]);
  });

  test("copies of one request at all nodes at once commit once, without aborting each other (I373)", () => {
    const bank = new Bank();
    const outcomes: Outcome<Transacted>[] = [];
    for (const name of ["n1", "n2", "n3", "n1", "n2", "n3"])
      bank.begin(
        name,
        keys(5).map((key) => put(key, 1, { ifAbsent: true })),
        (outcome) => outcomes.push(outcome),
        "once",
      );
    bank.cluster.timeline.until(() => outcomes.length === 6, 5_000, "all answers");
    for (const outcome of outcomes) expect(committed(outcome)).toEqual(committed(outcomes[0] as Outcome<Transacted>));
    expect([bank.total("committed"), bank.total("wounds")]).toEqual([1, 0]);
  });

  test("a value expires after its TTL", () => {
    const bank = new Bank();
    committed(bank.run("n1", [put("x", 1, { ttlSeconds: 2 }), put("y", 1)]));
    bank.cluster.timeline.run(2_100);
    expect(bank.run("n2", [put("x", 2, { ifAbsent: true }), put("y", 2, { ifAbsent: true })])).toMatchObject({
      value: { failed: [1] },
    });
  });

  test("no condition fails on a value that has expired under the intent of a client that is gone", () => {
    const bank = new Bank();
    const { cluster } = bank;
    const puts = keys(2).map((key) => put(key, 1, { ttlSeconds: 2 }));
    committed(bank.run("n1", puts));
    cluster.timeline.run(1_800);
    const operations = keys(2).map(get);
    const reserve = { kind: "transact", operations, idempotencyKey: "gone", reservation: "make" } as const;
    committed(cluster.wait((done) => cluster.node("n1").transact(reserve, { via: "client", timeoutMs: 1_000 }, done)));
    expect(bank.run("n2", [put("k0", 2, { ifAbsent: true })])).toMatchObject({ value: { failed: [0] } });
    cluster.timeline.run(400);
    committed(bank.run("n2", [put("k0", 2, { ifAbsent: true })]));
    expect(valuesOf(bank.run("n3", operations))).toEqual(["2", undefined]);
  });

  test("a bucket that is deleted right after the answer keeps none of the writes (I372)", () => {
    const bank = new Bank();
    const { cluster } = bank;
    // So many that some intents are resolved while the members hear of the deletion.
    const puts = keys(100).map((key) => put(key, 1));
    committed(bank.run("n1", puts));
    valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node("n2").deleteBucket("a", done)));
    cluster.timeline.run(1_000);
    const change = { consistency: "consistent" } as const;
    valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").setBucketConfig("a", change, done)));
    expect(valuesOf(bank.run("n3", keys(100).map(get))).filter(Boolean)).toEqual([]);
  });

  test("a value has the same timestamp before and after its intent is resolved, by a claim or the background (I372)", () => {
    for (const isClaimed of [true, false]) {
      const bank = new Bank(5);
      const { cluster } = bank;
      const { id } = cluster.node("n1").keyOf("a", "x");
      const owners = cluster.node("n1").place(id).preferenceList;
      const [owner] = owners as [string];
      const coordinator = [...cluster.members.keys()].find((name) => !owners.includes(name)) as string;
      const stamp = (): number | undefined => cluster.stateOf(cluster.get(owner, "x", { id })).siblings[0]?.stamp;
      committed(bank.run(owner, [put("x", 1)]));
      cluster.timeline.run(1_000);
      const old = stamp() as number;
      cluster.wait<true>((done) =>
        bank.begin(coordinator, [put("x", 2)], (outcome) => {
          committed(outcome);
          // This loses the message that would resolve the intent.
          for (const name of owners) cluster.cut(coordinator, name);
          cluster.kill(coordinator);
          done(true);
        }),
      );
      const shown = stamp();
      expect(shown).toBeGreaterThan(old);
      if (isClaimed) committed(bank.run(owner, [get("x")], "claims"));
      cluster.timeline.run(10_000);
      expect(stamp()).toBe(shown);
    }
  });

  test("bad input names the operation and the cause (I378)", () => {
    const bank = new Bank(1);
    const refusal = (...operations: Operation[]): string => failureOf(bank.run("n1", operations));
    const large = (key: string, bytes = limits.valueBytesMax): Operation =>
      put(key, "", { value: new Uint8Array(bytes) });
    expect(refusal()).toBe("bad-parameter: a transaction has 1-100 operations, not 0");
    expect(refusal(...keys(101).map(get))).toBe("bad-parameter: a transaction has 1-100 operations, not 101");
    expect(refusal(get("x"), put("x", 1))).toMatch(/^bad-parameter: operation 1: operation 0 has the same key/);
    expect(refusal(get("x"), put("x", 1, { sort: "" }))).toMatch(/operation 1: the bucket \S+ is not ordered/);
    expect(refusal(get("x"), get(""))).toMatch(/^bad-parameter: operation 1: the key is empty/);
    expect(refusal({ ...get("x"), op: "check" })).toMatch(/operation 0: a check needs a condition/);
    expect(refusal({ ...get("x"), op: "put" })).toMatch(/operation 0: a put needs a value/);
    expect(refusal(put("x", 1, { ifAbsent: true, ifVersion: "*" }))).toMatch(/operation 0: a key cannot both/);
    expect(refusal(put("x", 1), put("x", 1, { bucket: "plain" }))).toMatch(
      /^kind-fixed: operation 1: the bucket plain is not consistent/,
    );
    expect(refusal(put("x", 1, { bucket: "_kvorum" }))).toMatch(/^forbidden: operation 0/);
    expect(refusal(large("x", limits.valueBytesMax + 1))).toMatch(/^too-large: operation 0/);
    expect(refusal(...keys(5).map((key) => large(key)))).toMatch(/^too-large: the values of the transaction/);
    committed(
      bank.run(
        "n1",
        keys(4).map((key) => large(key)),
      ),
    );
    committed(bank.run("n1", [put("k4", 1)]));
    expect(refusal(...keys(5).map(get))).toMatch(/^too-large: the values that the transaction reads/);
    expect(refusal(...keys(5).map(get), put("x", 1))).toMatch(/^too-large: the values that the transaction reads/);
    expect(valuesOf(bank.run("n1", [get("x")]))).toEqual([undefined]);
  });
});

describe("when the coordinator dies", () => {
  /** Kills n1 so many milliseconds into a transaction that changes x and creates y. */
  function killedAfter(ms: number): { bank: Bank; operations: Operation[]; isAnswered: boolean } {
    const bank = new Bank();
    const [x] = committed(bank.run("n2", [put("x", "old"), get("y")])).results;
    bank.cluster.timeline.run(100);
    const operations = [put("x", "new", { ifVersion: x?.version }), put("y", "new", { ifAbsent: true })];
    let isAnswered = false;
    bank.begin("n1", operations, () => (isAnswered = true), "key");
    bank.cluster.timeline.run(ms);
    bank.cluster.kill("n1");
    return { bank, operations, isAnswered };
  }
  const moments = Array.from({ length: count(6, 40) }, (_, at) => (at * 30) / count(6, 30));

  test("at any moment, readers and lists see all or nothing, and a writer gets through within two seconds (I372, I374)", () => {
    const seen = new Set<string>();
    for (const ms of moments) {
      const { bank, isAnswered } = killedAfter(ms);
      const { cluster } = bank;
      const diedAtMs = cluster.timeline.nowMs;
      const values = valuesOf(bank.run("n2", [get("x"), get("y")])).join();
      expect(isAnswered ? ["new,new"] : ["old,", "new,new"]).toContain(values);
      const page = cluster.wait<Outcome<KeyPage>>((done) =>
        cluster.node("n3").listKeys({ bucket: "a", prefix: "", limit: 9 }, 5_000, done),
      );
      expect(page.ok && page.value.keys.toSorted()).toEqual(values === "old," ? ["x"] : ["x", "y"]);
      expect(cluster.wait((done) => bank.write("n3", "x", "single", done))).toMatchObject({ ok: true });
      expect(cluster.timeline.nowMs - diedAtMs).toBeLessThan(2_000);
      expect(valuesOf(bank.run("n2", [get("x"), get("y")]))).toEqual(["single", values === "old," ? undefined : "new"]);
      seen.add(`${values} ${bank.total("takeovers")}`);
    }
    expect([...seen]).toEqual(expect.arrayContaining(["old, 1", "new,new 0"]));
  });

  test("a retry at another node commits it, and is never refused because of the first attempt (I373)", () => {
    for (const ms of moments) {
      const { bank, operations } = killedAfter(ms);
      const { results } = committed(bank.run("n2", operations, "key"));
      expect(committed(bank.run("n3", [get("x"), get("y")])).results).toMatchObject(results);
    }
  });

  test("the background finishes a transaction that no request meets (I374)", () => {
    const takeovers = moments.slice(0, count(3, 40)).map((ms) => {
      const { bank } = killedAfter(ms);
      bank.cluster.timeline.run(10_000);
      const before = bank.total("takeovers");
      committed(bank.run("n2", [put("x", 1), put("y", 1)]));
      expect([bank.total("waits"), bank.total("takeovers")]).toEqual([0, before]);
      return before;
    });
    expect(Math.max(...takeovers)).toBeGreaterThan(0);
  });
});

test("under contention every transfer, reader and single writer gets through, and each read has the whole sum (I376, I377)", () => {
  const bank = new Bank(4);
  const { timeline } = bank.cluster;
  const rng = new Rng(7);
  const accounts = keys(4);
  committed(
    bank.run(
      "n1",
      accounts.map((key) => put(key, 100)),
    ),
  );
  const endMs = timeline.nowMs + count(2_500, 30_000);
  const done = new Map<string, number>();
  let running = 0;
  const repeat = (name: string, step: (node: string, next: (isDone: boolean) => void) => void): void => {
    done.set(name, 0);
    running++;
    const next = (isDone: boolean): void => {
      done.set(name, (done.get(name) ?? 0) + Number(isDone));
      if (timeline.nowMs < endMs) timeline.after(rng.below(40), () => step(`n${1 + rng.below(4)}`, next));
      else running--;
    };
    next(false);
  };
  for (const client of keys(6)) {
    repeat(`transfer ${client}`, (node, next) => {
      const pair = rng.shuffle(accounts).slice(0, 2);
      bank.begin(node, pair.map(get), (read) => {
        const amounts = valuesOf(read).map(Number);
        const writes = pair.map((key, at) =>
          put(key, (amounts[at] as number) + 2 * at - 1, { ifVersion: committed(read).results[at]?.version }),
        );
        bank.begin(node, writes, (outcome) => {
          expect(failureOf(outcome)).toBe("");
          next(outcome.ok && outcome.value.failed.length === 0);
        });
      });
    });
  }
  for (const client of keys(2)) {
    repeat(`audit ${client}`, (node, next) =>
      bank.begin(node, [...accounts.map(get), get("note")], (read) => {
        expect(
          valuesOf(read)
            .slice(0, 4)
            .reduce((sum, value) => sum + Number(value), 0),
        ).toBe(400);
        next(true);
      }),
    );
  }
  repeat("single", (node, next) =>
    bank.write(node, "note", "text", (outcome) => {
      expect(failureOf(outcome)).toBe("");
      next(true);
    }),
  );
  timeline.until(() => running === 0, 60_000, "all clients");
  expect([...done].filter(([, times]) => times === 0)).toEqual([]);
  expect(bank.total("wounds")).toBeGreaterThan(0);
  expect(bank.total("conflicts")).toBe(0);
});

test("a stop does not wait for a whole timeout to finish a transaction whose keys lack a majority (I374)", () => {
  // With faster gossip the others would seem down at once, and n1 would not wait for them.
  const bank = new Bank(3, 1, { gossipIntervalMs: 1_000 });
  const { cluster } = bank;
  committed(bank.run("n1", [put("x", 1), put("y", 1)]));
  for (const other of ["n2", "n3"]) cluster.cut("n1", other);
  const beganMs = cluster.timeline.nowMs;
  cluster.stop("n1");
  expect(cluster.timeline.nowMs - beganMs).toBeLessThan(limits.requestTimeoutMs / 2);
  expect(valuesOf(bank.run("n2", [get("x"), get("y")]))).toEqual(["1", "1"]);
});

test("a retry that cannot reach its record is not told that nothing was written", () => {
  const bank = new Bank();
  const { cluster } = bank;
  const send = (operations: Operation[], idempotencyKey: string | undefined, maybeRetry: boolean): Outcome<unknown> =>
    cluster.wait((done) =>
      cluster
        .node("n3")
        .transact({ kind: "transact", operations, idempotencyKey }, { via: "http", timeoutMs: 500, maybeRetry }, done),
    );
  committed(bank.run("n1", [put("x", 1)], "paid"));
  for (const name of ["n1", "n2"]) cluster.cut("n3", name);
  expect(send([put("x", 1)], "paid", true)).toMatchObject({ failure: { effect: "unknown" } });
  expect(send([put("x", 1)], "first", false)).toMatchObject({ failure: { effect: "none" } });
  expect(send([put("x", 1)], undefined, true)).toMatchObject({ failure: { effect: "none" } });
  expect(send([get("x")], "read", true)).toMatchObject({ failure: { effect: "none" } });
});

test("tries to finish a transaction whose keys lack a majority do not count as takeovers", () => {
  const bank = new Bank(5);
  const { cluster } = bank;
  const writes = keys(20).map((key) => put(key, 1));
  // Killed at the answer, before they have resolved the intents.
  bank.begin("n1", writes, (outcome) => committed(outcome) && ["n4", "n5"].forEach((name) => cluster.kill(name)));
  cluster.timeline.run(1_000);
  for (let tries = 0; tries < 5; tries++) expect(failureOf(bank.run("n1", writes))).toMatch(/^quorum-not-met/);
  cluster.timeline.run(60_000);
  expect(bank.total("takeovers")).toBe(0);
  for (const name of ["n4", "n5"]) cluster.restart(name);
  cluster.settle();
  cluster.timeline.until(() => bank.total("takeovers") > 0, 60_000, "the takeovers", 100);
});

test.each([1, 2, 3])("35 transactions over ten keys in opposite orders all commit in time: seed %i (I376)", (seed) => {
  const bank = new Bank(3, seed);
  const failures: string[] = [];
  for (let at = 0; at < 35; at++) {
    const writes = keys(10).map((key) => put(key, at));
    const ordered = at % 2 === 0 ? writes : writes.toReversed();
    bank.begin(`n${1 + (at % 3)}`, ordered, (outcome) => failures.push(failureOf(outcome)));
  }
  bank.cluster.timeline.until(() => failures.length === 35, 60_000, "all answers");
  expect(failures.filter(Boolean)).toEqual([]);
});

test("with two of six members down, a transaction without an idempotency key needs only its key's owners (I553)", () => {
  const bank = new Bank(6);
  const node = bank.cluster.node("n1");
  const key = keys(100).find((each) => !node.place(node.keyOf("a", each).id).preferenceList.includes("n5")) as string;
  for (const name of ["n5", "n6"]) bank.cluster.kill(name);
  for (let at = 0; at < 40; at++) committed(bank.run(`n${1 + (at % 4)}`, [put(key, at)]));
  const refusals = keys(40).flatMap((name) => failureOf(bank.run("n1", [put(key, name)], name)) || []);
  expect(refusals.length).toBeGreaterThan(0);
  for (const refusal of refusals) expect(refusal).toContain("at the transaction's record");
});
