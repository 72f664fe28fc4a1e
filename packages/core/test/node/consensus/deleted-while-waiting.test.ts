/** Writes that wait while their consistent bucket is deleted and created again (I233). */
import { expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { Bank, committed, get, put, valuesOf } from "../transactions/bank.js";
import { valueOf } from "./register-cluster.js";

const MEMBERS = ["n1", "n2", "n3"];
const REFUSED = { ok: false, failure: { code: "kind-fixed" } };

/** Holds the key `x` for a second. */
function reserve({ cluster }: Bank): void {
  const command = { kind: "transact", operations: [get("x")], idempotencyKey: "r", reservation: "make" } as const;
  committed(cluster.wait((done) => cluster.node("n1").transact(command, { via: "http", timeoutMs: 5_000 }, done)));
}

function replace({ cluster }: Bank, bucket: string, by = "n1"): void {
  const node = cluster.node(by);
  valueOf(cluster.wait<Outcome<unknown>>((done) => node.deleteBucket(bucket, done)));
  valueOf(cluster.wait<Outcome<unknown>>((done) => node.setBucketConfig(bucket, { consistency: "consistent" }, done)));
}

/** Begins the write, lets `meanwhile` happen while it waits, and returns its answer and the value of `x` afterwards. */
function after(bank: Bank, write: (done: (outcome: Outcome<unknown>) => void) => void, meanwhile: () => void) {
  let outcome: Outcome<unknown> | undefined;
  write((answer) => (outcome = answer));
  bank.cluster.timeline.run(50);
  expect(outcome).toBeUndefined();
  meanwhile();
  bank.cluster.timeline.run(6_000);
  return { outcome, value: valuesOf(bank.run("n2", [get("x")]))[0] };
}

test.each(MEMBERS)("a put through %s that waits behind an intent is refused", (member) => {
  const bank = new Bank();
  reserve(bank);
  const seen = after(
    bank,
    (done) => bank.write(member, "x", "late", done),
    () => replace(bank, "a"),
  );
  expect(seen).toMatchObject({ outcome: REFUSED, value: undefined });
  valueOf(bank.cluster.wait<Outcome<unknown>>((done) => bank.write(member, "x", "new", done)));
});

test("a transaction that waits behind an intent is refused, also in its other buckets", () => {
  const bank = new Bank();
  reserve(bank);
  const seen = after(
    bank,
    (done) => bank.begin("n2", [put("x", "late"), put("y", "late", { bucket: "other" })], done),
    () => replace(bank, "a"),
  );
  expect(seen).toMatchObject({ outcome: { failure: { code: "kind-fixed", effect: "none" } }, value: undefined });
  expect(valuesOf(bank.run("n3", [{ ...get("y"), bucket: "other" }]))).toEqual([undefined]);
});

test("the deletion of another bucket refuses neither", () => {
  for (const isSingle of [true, false]) {
    const bank = new Bank();
    reserve(bank);
    const seen = after(
      bank,
      (done) => (isSingle ? bank.write("n2", "x", "late", done) : bank.begin("n2", [put("x", "late")], done)),
      () => replace(bank, "other"),
    );
    expect(seen).toMatchObject({ outcome: { ok: true }, value: "late" });
  }
});

/** A bank in which `x` was written, with the member that proposes for it and another one. */
function written() {
  const bank = new Bank();
  const node = bank.cluster.node("n1");
  valueOf(bank.cluster.wait<Outcome<unknown>>((done) => bank.write("n1", "x", "old", done)));
  const [proposer, other] = node.place(node.keyOf("a", "x").id).preferenceList as [string, string];
  return { bank, proposer, other };
}

/** Keeps back the messages of this kind that a member gets, until the returned function is called. */
function holdBack({ cluster }: Bank, member: string, kind: string): () => void {
  const { dispatcher } = cluster.node(member);
  const receive = dispatcher.receive.bind(dispatcher);
  const held: Parameters<typeof receive>[] = [];
  dispatcher.receive = (...all) => (all[0].message.kind === kind ? void held.push(all) : receive(...all));
  return () => {
    dispatcher.receive = receive;
    for (const all of held) receive(...all);
  };
}

test("a put that waits for a failover is refused", () => {
  const { bank, proposer, other } = written();
  holdBack(bank, proposer, "propose");
  const seen = after(
    bank,
    (done) => bank.write(other, "x", "late", done),
    () => replace(bank, "a", other),
  );
  expect(seen).toMatchObject({ outcome: REFUSED, value: undefined });
});

test.each(["proposer", "other"] as const)("a put through the %s that waits behind a slow round is refused", (via) => {
  const { bank, ...members } = written();
  const voters = MEMBERS.filter((member) => member !== members.proposer);
  const releases = voters.map((member) => holdBack(bank, member, "accepts"));
  bank.write(members.proposer, "x", "slow", () => {});
  const seen = after(
    bank,
    (done) => bank.write(members[via], "x", "late", done),
    () => {
      replace(bank, "a");
      for (const release of releases) release();
    },
  );
  expect(seen).toMatchObject({ outcome: REFUSED, value: undefined });
});
