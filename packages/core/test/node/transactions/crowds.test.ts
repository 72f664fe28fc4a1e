// tier: more
/** Many transactions and writes at the same keys, in virtual time (I491). */
import { expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { Operation } from "../../../src/base/transaction.js";
import { hasIntent } from "../../../src/consensus/register.js";
import type { ReadOutcome } from "../../../src/ports/storage.js";
import { bodyIn } from "../../../src/replication/record.js";
import type { Transact, Transacted } from "../../../src/wire/messages.js";
import { Bank, committed, get, put, valuesOf } from "./bank.js";

type Done = (outcome: Outcome<Transacted>) => void;
const both = [put("x", 1), put("y", 1)];
const codeOf = (outcome: Outcome<unknown>) => (outcome.ok ? "ok" : outcome.failure.code);

class Crowd extends Bank {
  send(name: string, command: Omit<Transact, "kind">, done: Done, timeoutMs = 5_000): void {
    this.cluster.node(name).transact({ kind: "transact", ...command }, { via: "client", timeoutMs }, done);
  }

  reserve(name: string, idempotencyKey: string, done: Done): void {
    this.send(name, { operations: [get("x")], idempotencyKey, reservation: "make" }, done);
  }

  use(name: string, idempotencyKey: string, operation: Operation, done: Done): void {
    this.send(name, { operations: [operation], idempotencyKey, reservation: "use" }, done);
  }

  hasIntent(key: string): boolean {
    const { id, hash, partition } = this.cluster.node("n1").keyOf("a", key);
    const { storage } = this.cluster.member("n1");
    const read = this.cluster.wait<ReadOutcome>((done) => storage.get({ key: id, hash, partition }, done));
    return read.kind === "found" && hasIntent(bodyIn(read.value));
  }

  /** Begins so many requests at once. Returns their outcomes in the order of their ends, and the time of the last. */
  all<T = Outcome<Transacted>>(many: number, begin: (at: number, done: (outcome: T) => void) => void) {
    const { timeline } = this.cluster;
    const outcomes = [] as T[];
    const begunMs = timeline.nowMs;
    for (let at = 0; at < many; at++) begin(at, (outcome) => outcomes.push(outcome));
    timeline.until(() => outcomes.length === many, 60_000, "all answers");
    return { outcomes, ms: timeline.nowMs - begunMs };
  }
}

test.each([3, 4])("64 transactions on two keys through %i members hardly abort each other", (members) => {
  const crowd = new Crowd(members);
  const { outcomes } = crowd.all(64, (at, done) => crowd.begin(`n${1 + (at % members)}`, both, done));
  outcomes.forEach(committed);
  expect(crowd.total("wounds") + crowd.total("takeovers")).toBeLessThan(20);
  expect(crowd.total("waits")).toBeLessThan(6 * 64);
});

test("reservations at one member are served in order, and each one's commit wins, also behind refusals", () => {
  const crowd = new Crowd();
  committed(crowd.run("n1", [put("x", 0)]));
  for (let at = 0; at < 10; at++) crowd.begin("n1", [{ ...get("x"), op: "check", ifAbsent: true }], () => {});
  const { outcomes } = crowd.all(40, (at, done) =>
    crowd.reserve("n1", `r${at}`, (read) => {
      expect(valuesOf(read)).toEqual([String(at)]);
      crowd.use("n1", `r${at}`, put("x", at + 1, { ifVersion: committed(read).results[0]?.version }), done);
    }),
  );
  outcomes.forEach(committed);
});

test("a contended transaction spends no round on keys that have no intent of its own", () => {
  const crowd = new Crowd();
  const { cluster } = crowd;
  const roundsSoFar = () => ["n1", "n2", "n3"].reduce((sum, n) => sum + cluster.node(n).stats().consensus.rounds, 0);
  const roundsOf = (command: Omit<Transact, "kind">) => {
    const before = roundsSoFar();
    cluster.wait((done) => crowd.send("n1", command, done));
    cluster.timeline.run(300);
    return roundsSoFar() - before;
  };
  // Begin, claim, decide, resolve, finish.
  expect(roundsOf({ operations: [put("x", 0)] })).toBe(5);
  // Begin, decide. The claim stores nothing.
  expect(roundsOf({ operations: [put("x", 1, { ifAbsent: true })] })).toBe(2);
  expect(roundsOf({ operations: [get("x")], idempotencyKey: "r", reservation: "make" })).toBe(2);
  // One more ends the reservation.
  expect(roundsOf({ operations: [put("x", 1)], idempotencyKey: "r", reservation: "use" })).toBe(6);
});

test.each([
  ["refused", put("y", 2, { ifAbsent: true })],
  ["committed", put("y", 2)],
])("a %s transaction leaves no intent, nor one of its reservation at a key that it does not name", (_, operation) => {
  const crowd = new Crowd();
  const { cluster } = crowd;
  committed(crowd.run("n1", both));
  const send = (operations: Operation[], reservation: "make" | "use") =>
    cluster.wait((done) => crowd.send("n1", { operations, idempotencyKey: "r", reservation }, done));
  committed(send([get("x"), get("y")], "make"));
  send([operation, put("z", 2)], "use");
  cluster.timeline.run(300);
  for (const key of ["x", "y", "z"]) expect(crowd.hasIntent(key), key).toBe(false);
});

test("transactions whose conditions fail do not go through the line one by one", () => {
  const [refused, granted] = ["*", undefined].map((ifVersion) => {
    const crowd = new Crowd();
    return crowd.all(64, (_, done) => crowd.begin("n1", [put("x", 1, { ifVersion })], done)).ms;
  });
  expect(refused).toBeLessThan(granted! / 3);
});

test("a single write, and a transaction through another member, get past a long line", () => {
  const crowd = new Crowd();
  let ended = 0;
  for (let at = 0; at < 150; at++) crowd.begin(`n${1 + (at % 2)}`, both, () => ended++);
  crowd.cluster.timeline.run(100);
  const { outcomes } = crowd.all<Outcome<unknown>>(2, (at, done) =>
    at === 0 ? crowd.write("n3", "x", "single", done) : crowd.begin("n3", both, done),
  );
  expect(outcomes.map(codeOf)).toEqual(["ok", "ok"]);
  expect(ended).toBeLessThan(40);
});

test("in a long line a retry gets its first answer, at once if there is one, and a new transaction a conflict (I373)", () => {
  const crowd = new Crowd();
  const first = crowd.run("n2", both, "paid");
  for (let at = 0; at < 150; at++) crowd.begin("n1", both, () => {});
  const send = (idempotencyKey: string) =>
    crowd.all(1, (_, done) => crowd.send("n1", { operations: both, idempotencyKey }, done, 700));
  const { outcomes, ms } = send("paid");
  expect([outcomes, ms < 100]).toEqual([[first], true]);
  crowd.cluster.timeline.after(50, () => crowd.begin("n2", both, committed, "delayed"));
  send("delayed").outcomes.forEach(committed);
  expect(send("new").outcomes).toMatchObject([{ failure: { code: "transaction-conflict", effect: "none" } }]);
});

test("a line of slow reservations holds up no other transaction, no remade reservation, and no stop", () => {
  const crowd = new Crowd();
  const { cluster } = crowd;
  const codes: string[] = [];
  const useLater =
    (name: string): Done =>
    (read) => {
      codes.push(codeOf(read));
      if (read.ok) cluster.timeline.after(200, () => crowd.use("n1", name, put("x", name), () => {}));
    };
  for (let at = 0; at < 20; at++) crowd.reserve("n1", `r${at}`, useLater(`r${at}`));
  cluster.timeline.run(100);
  committed(crowd.run("n1", both));
  const remade = { operations: [get("x")], idempotencyKey: "again", reservation: "remake" } as const;
  committed(cluster.wait((done) => crowd.send("n1", remade, done)));
  expect(codes.length).toBeLessThan(5);
  cluster.stop("n1");
  expect(codes.filter((code) => code === "stopping").length).toBeGreaterThan(15);
});

test("a reservation that is given up while it claims its keys does not keep them", () => {
  const crowd = new Crowd();
  committed(crowd.run("n1", both));
  crowd.reserve("n1", "aborted", () => {});
  crowd.use("n1", "aborted", { ...get("x"), op: "check", ifAbsent: true }, () => {});
  crowd.cluster.timeline.run(100);
  expect(crowd.all(1, (_, done) => crowd.begin("n2", both, done)).ms).toBeLessThan(100);
});

test("a retry keeps its place in a line that lasts longer than its requests", () => {
  const crowd = new Crowd();
  const again = (): void => crowd.begin("n1", both, again);
  for (let at = 0; at < 60; at++) again();
  const codes: string[] = [];
  const command = { operations: both, idempotencyKey: "patient" };
  while (codes.length < 20 && codes.at(-1) !== "ok")
    codes.push(codeOf(crowd.cluster.wait((done) => crowd.send("n1", command, done, 300))));
  expect([codes[0], codes.at(-1)]).toEqual(["transaction-conflict", "ok"]);
});

test.each([300, 5_000])("without a majority, all in a line are told that within their %i ms", (timeoutMs) => {
  const crowd = new Crowd();
  for (const name of ["n2", "n3"]) crowd.cluster.cut("n1", name);
  const { outcomes, ms } = crowd.all(20, (_, done) => crowd.send("n1", { operations: both }, done, timeoutMs));
  expect(new Set(outcomes.map(codeOf))).toEqual(new Set(["quorum-not-met"]));
  expect(ms).toBeLessThan(timeoutMs + 50);
});

test("a client that is gone holds a line up for a second, and those that have given up not at all", () => {
  const crowd = new Crowd();
  committed(crowd.run("n1", both));
  committed(crowd.cluster.wait((done) => crowd.reserve("n1", "gone", done)));
  const { outcomes } = crowd.all(5, (at, done) => {
    crowd.reserve("n1", `r${at}`, done);
    crowd.use("n1", `r${at}`, { ...get("x"), op: "check", ifAbsent: true }, () => {});
  });
  expect(new Set(outcomes.map(codeOf))).toEqual(new Set(["transaction-conflict"]));
  const after = crowd.all(3, (_, done) => crowd.begin("n1", both, done));
  after.outcomes.forEach(committed);
  expect(after.ms).toBeLessThan(1_300);
});

test("a transaction that has waited a second for its key is not taken for dead when it has it", () => {
  const crowd = new Crowd();
  committed(crowd.cluster.wait((done) => crowd.reserve("n1", "gone", done)));
  committed(crowd.cluster.wait((done) => crowd.reserve("n2", "alive", done)));
  crowd.write("n3", "x", "single", () => {});
  crowd.cluster.timeline.run(300);
  committed(crowd.cluster.wait((done) => crowd.use("n2", "alive", put("x", 1, { ifAbsent: true }), done)));
});

test("a write that names a replaced version is refused without waiting for an intent, and one that names the present waits", () => {
  const crowd = new Crowd();
  const { cluster } = crowd;
  const versions = [1, 2].map((value) => committed(crowd.run("n1", [put("x", value)])).results[0]?.version as string);
  committed(cluster.wait((done) => crowd.reserve("n1", "gone", done)));
  const { id } = cluster.node("n2").keyOf("a", "x");
  const ends = versions.map((version) =>
    crowd.all<Outcome<unknown>>(1, (_, done) => cluster.begin("n2", "x", "3", done, { id, ifMatch: [version] })),
  );
  expect(ends.map(({ outcomes, ms }) => [...outcomes.map(codeOf), ms > 500])).toEqual([
    ["condition-failed", false],
    ["ok", true],
  ]);
});
