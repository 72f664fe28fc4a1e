/** A write takes effect once, also if its retry comes to an owner that has missed the first attempt (I13, I954). */
import { showStoredStates } from "../cluster.js";
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import { patchTypeFor } from "../../../src/merging/values/patch.js";
import { operationsOf } from "../../../src/versions/retries.js";
import { touchOf } from "../../../src/versions/touch.js";
import type { MessageOf, OperationTag, PutCommand, PutDone } from "../../../src/wire/messages.js";
import { codeOf, valueOf } from "../consensus/register-cluster.js";
import { scene } from "../scenes.js";
import { addressed, begun, holdBack, intercept, ownState, send, store } from "../wiretap.js";

type Scene = ReturnType<typeof scene>;

const named = (name: number, maybeRetry = false, check = 2n ** 60n): { operation: OperationTag } => ({
  operation: { id: new Uint8Array(16).fill(name), check, maybeRetry },
});
const FIRST = named(1);
const RETRY = named(1, true);
const PATCH = '{"title":"a"}';
const AS_PATCH = { contentType: patchTypeFor(PATCH), patch: { r: undefined } };
const WRITES: [string, Partial<PutCommand>][] = [
  ["put", { contentType: "application/json" }],
  ["patch", AS_PATCH],
];

const stateAt = ({ cluster }: Scene, name: string) => cluster.stateOf(cluster.get(name, "k", { local: true }));

function receiptsAt({ cluster }: Scene, name: string, { operation } = FIRST): MessageOf<"receipts-reply"> {
  const question = { kind: "find-receipts", id: cluster.id("b", "k"), of: "dot", ids: [operation.id] } as const;
  return send(cluster, name, question)() as MessageOf<"receipts-reply">;
}

describe.each(WRITES)("the retry of a %s", (_, how) => {
  it.each([0, 2])("creates no dot at an owner that has missed it and %i later writes", (later) => {
    const missed = scene(3, {}, { conflicts: "lww" });
    const { cluster, a, c, without, replace } = missed;
    without(c, () => {
      valueOf(cluster.put(a, "k", PATCH, { ...how, ...FIRST }));
      for (let at = 0; at < later; at++) replace(a, "{}", { contentType: "application/json", ...named(2 + at) });
    });
    const { vector } = stateAt(missed, a);
    valueOf(cluster.put(c, "k", PATCH, { ...how, ...RETRY }));
    expect(stateAt(missed, c).vector.equals(vector)).toBe(true);
  });

  it("waits for the owners that have answered its read, although they are slow to search their journals", () => {
    const missed = scene(3, {}, { conflicts: "lww" });
    const { cluster, a, b, c, without, replace } = missed;
    without(c, () => {
      valueOf(cluster.put(a, "k", PATCH, { ...how, ...FIRST }));
      for (const name of [2, 3]) replace(a, "{}", { contentType: "application/json", ...named(name) });
    });
    for (const name of [a, b])
      cluster.timeline.after(limits.fallbackAfterMs + 100, holdBack(cluster, name, ["find-receipts"]));
    const { vector } = stateAt(missed, a);
    valueOf(cluster.put(c, "k", PATCH, { ...how, ...RETRY }));
    expect(stateAt(missed, c).vector.equals(vector)).toBe(true);
  });

  it("is acknowledged only when the first attempt's version is on enough disks", () => {
    const { cluster, a, b, c, own } = scene();
    for (const name of [b, c]) cluster.member(name).storage.full = true;
    expect(cluster.put(a, "k", PATCH, { ...how, ...FIRST })).toMatchObject({ failure: { effect: "unknown" } });
    for (const name of [b, c]) cluster.member(name).storage.full = false;
    valueOf(cluster.put(a, "k", PATCH, { ...how, ...RETRY, w: "all" }));
    expect([b, c].map(own)).toEqual([[PATCH], [PATCH]]);
  });

  it("fails, if it is strict, while the owners do not say whether they know its first attempt", () => {
    const { cluster, a, b, c, replace, own } = scene();
    replace(a, "{}", { contentType: "application/json", w: "all" });
    for (const name of [b, c]) holdBack(cluster, name, ["find-receipts"]);
    const retry = cluster.put(a, "k", PATCH, { ...how, ...RETRY, sloppy: false });
    expect(retry).toMatchObject({ failure: { code: "quorum-not-met", effect: "unknown" } });
    expect(own(a)).toEqual(["{}"]);
  });

  it("is refused if its idempotency key was used for another write, which its coordinator has or has missed", () => {
    const { cluster, a, c, without } = scene();
    without(c, () => valueOf(cluster.put(a, "k", PATCH, { ...how, ...FIRST })));
    const other = (name: string, maybeRetry: boolean) =>
      codeOf(cluster.put(name, "k", '{"title":"b"}', { ...how, ...named(1, maybeRetry, 2n ** 61n) }));
    expect([other(a, false), other(c, true)]).toEqual(["idempotency-mismatch", "idempotency-mismatch"]);
    expect(cluster.values(a, "k", { r: "all" })).toEqual([PATCH]);
  });
});

it.each([...WRITES, ["retry", { contentType: "application/json", ...RETRY }] as (typeof WRITES)[number]])(
  "a %s does not make its coordinator's damaged record count again",
  (_, how) => {
    const { cluster, a, b, c } = scene();
    valueOf(cluster.put(b, "k", "{}", { contentType: "application/json", w: "all", ...FIRST }));
    cluster.member(a).storage.damage(cluster.place("k"));
    // The repair of the record would make it count.
    intercept(cluster, a, (message, deliver) =>
      deliver(message.kind === "store" ? { ...message, complete: false } : message),
    );
    holdBack(cluster, a, ["fetched"], c);
    cluster.put(a, "k", "{}", { ...how, ...(how.patch && { patch: { r: 1 } }) });
    expect(send(cluster, a, { kind: "fetch", ...addressed(cluster, a) })()).toMatchObject({ status: "unknown" });
  },
);

it("a first attempt that arrives again undoes no later write, also if its deduplication record is only on disk", () => {
  const { cluster, a, own } = scene(1, { journalMemoryBytes: 200_000 }, { conflicts: "lww" });
  const attempt = (name: number) => valueOf(cluster.put(a, "k", `v${name}`, named(name)));
  for (let name = 1; name <= 250; name++) attempt(name);
  cluster.stop(a);
  cluster.restart(a);
  cluster.settle();
  cluster.member(a).storage.readDelayMs = 1;
  for (const name of [1, 100, 200, 220]) attempt(name);
  expect(own(a)).toEqual(["v250"]);
});

it("a retry whose first attempt was lost replaces no value that its client has not seen", () => {
  const { cluster, a, replace, own } = scene();
  replace(a, "theirs", { w: "all" });
  valueOf(cluster.put(a, "k", "mine", RETRY));
  expect(own(a)).toEqual(["mine", "theirs"]);
});

it("a retry of a patch keeps a write that its coordinator has accepted during the search for the first attempt", () => {
  const { cluster, a, replace, own } = scene();
  const json = { contentType: "application/json", w: "all" } as const;
  replace(a, '{"n":1}', json);
  const release = holdBack(cluster, a, ["receipts-reply"]);
  const retry = begun<Outcome<PutDone>>(cluster, (done) =>
    cluster.begin(a, "k", PATCH, done, { ...AS_PATCH, ...RETRY }),
  );
  cluster.timeline.run(10);
  replace(a, '{"n":2}', json);
  release();
  valueOf(retry());
  expect(own(a)).toEqual(['{"n":2,"title":"a"}']);
});

it("a touch that has found nothing succeeds without effect when it arrives again, although the key has a value then", () => {
  const { cluster, all, a, replace, own } = scene();
  const context = replace(a, "session", { w: "all" });
  const touch = touchOf(cluster.stateOf(cluster.get(a, "k")).siblings);
  // As after a delete whose tombstone has been removed.
  for (const name of all)
    cluster.member(name).storage.apply({ records: [{ ...cluster.place("k"), value: undefined }] }, () => {});
  const attempt = () => valueOf(cluster.put(a, "k", "session", { context, touch, ttlSeconds: 60, ...FIRST })).context;
  attempt();
  replace(a, "new", { w: "all" });
  expect([attempt(), own(a)]).toEqual([context, ["new"]]);
});

it("a merge drops the second version of a replaced write, if it meets the first version", () => {
  const { cluster, a, c, without, replace, own } = scene();
  const withFirst = without(c, () => {
    valueOf(cluster.put(c, "k", "v1", { ...FIRST, w: 1 }));
    replace(a, "v1", FIRST);
    const state = ownState(cluster, a);
    for (const name of [2, 3]) replace(a, `v${name}`, named(name));
    return state;
  });
  for (const state of [ownState(cluster, a), withFirst]) store(cluster, c, state);
  expect(own(c)).toEqual(["v3"]);
});

it("an idempotency key stays taken by a write whose outcome is unknown", () => {
  const { cluster, a, without } = scene();
  without(a, () => expect(cluster.put(a, "k", "v", RETRY)).toMatchObject({ failure: { effect: "unknown" } }));
  expect(codeOf(cluster.put(a, "other key", "v", named(1, true, 7n)))).toBe("idempotency-mismatch");
});

it("a write names the write that it replaces, also if only one other owner has that, and answers last", () => {
  showStoredStates();
  const missed = scene();
  const { cluster, a, b, without } = missed;
  const { context } = without(b, () => valueOf(cluster.put(b, "k", "first", { ...FIRST, w: 1 })));
  const release = holdBack(cluster, a, ["fetched"], b);
  const put = begun<Outcome<PutDone>>(cluster, (done) => cluster.begin(a, "k", "second", done, { context }));
  cluster.timeline.run(20);
  release();
  valueOf(put());
  expect(operationsOf(stateAt(missed, a)).map(({ operation }) => operation.id)).toContainEqual(FIRST.operation.id);
});

it("a coordinator that gets one of its own dots back, which it had lost, uses none of its later dots again", () => {
  const { cluster, a, b, c, without, replace } = scene();
  replace(a, "v1", { w: "all" });
  const { storage } = cluster.member(a);
  const early = storage.disk.record(cluster.place("k"));
  replace(a, "v2", { w: "all" });
  without(c, () => replace(a, "v3"));
  storage.apply({ records: early && [early] }, () => {});
  store(cluster, a, ownState(cluster, c));
  without(b, () => replace(a, "other"));
  const [one, other] = cluster.stateOf(cluster.get(c, "k", { r: "all" })).siblings;
  expect(other?.dot).toBeDefined();
  expect(other?.dot).not.toEqual(one?.dot);
});

describe("a refused write", () => {
  const IF_ABSENT = { ifAbsent: true, ...FIRST };

  it("is refused again when the key has gone, also by an owner that has missed the refusal", () => {
    const { cluster, all, a, c, without, replace } = scene();
    replace(a, "v", { w: "all" });
    without(c, () => expect(codeOf(cluster.put(a, "k", "mine", IF_ABSENT))).toBe("exists"));
    // As after a delete whose tombstone has been removed.
    for (const name of all)
      cluster.member(name).storage.apply({ records: [{ ...cluster.place("k"), value: undefined }] }, () => {});
    expect(codeOf(cluster.put(c, "k", "mine", { ...IF_ABSENT, ...RETRY }))).toBe("exists");
  });

  it("is answered only when enough owners have the refusal on disk", () => {
    const { cluster, a, b, c, replace } = scene();
    replace(a, "v", { w: "all" });
    cluster.member(b).storage.full = true;
    const release = holdBack(cluster, c, ["store-excerpt"]);
    const codes: string[] = [];
    cluster.begin(a, "k", "mine", (outcome) => codes.push(codeOf(outcome)), IF_ABSENT);
    cluster.timeline.run(100);
    expect(codes).toEqual([]);
    release();
    cluster.timeline.run(20);
    expect(codes).toEqual(["exists"]);
  });
});

describe("deduplication records", () => {
  it("are reported for the write that was asked for, and as incomplete by a member that may lack some", () => {
    const written = scene(4);
    const { cluster, a, b, d } = written;
    valueOf(cluster.put(a, "k", "v", { ...FIRST, w: "all" }));
    expect([FIRST, named(2)].map((name) => receiptsAt(written, a, name).receipts.length)).toEqual([1, 0]);
    cluster.member(b).storage.damage(cluster.place("k"));
    const isComplete = (name: string): boolean =>
      (receiptsAt(written, name).horizon?.ageMs ?? Infinity) > limits.operationMemoryMs;
    expect([a, b, d].map(isComplete)).toEqual([true, false, false]);
  });

  it("remove the second version of a replaced write when they reach its owner", () => {
    const { cluster, a, c, partition, without, replace, own } = scene();
    without(c, () => {
      for (const name of [1, 2, 3]) replace(a, `v${name}`, named(name));
      valueOf(cluster.put(c, "k", "v1", { ...FIRST, w: 1 }));
    });
    store(cluster, c, ownState(cluster, a));
    expect(own(c)).toEqual(["v1", "v3"]);
    const excerpt = send(cluster, a, { kind: "pull-excerpt", partition, after: 0 })() as MessageOf<"excerpt-reply">;
    const copyTo = (partition: number) => send(cluster, c, { ...excerpt, kind: "store-excerpt", partition })();
    expect(copyTo((partition + 1) % 64)).toMatchObject({ status: "refused" });
    expect(copyTo(partition)).toMatchObject({ status: "durable" });
    expect(own(c)).toEqual(["v3"]);
  });

  it("reach an owner before the state that a fallback hands over", () => {
    const away = scene(4, { hints: true });
    const { cluster, a, b, c, d, without, replace, own } = away;
    let isRefusing = true;
    let refused = 0;
    intercept(cluster, d, (message, deliver) => {
      if (!isRefusing || message.kind !== "stored") return deliver(message);
      refused++;
      deliver({ ...message, status: "refused" });
    });
    without(d, () => {
      // A fallback's versions carry the last few records themselves.
      for (let name = 1; name <= 80; name++) replace(d, `v${name}`, { ...named(name), w: 1, sloppy: true });
    });
    cluster.timeline.until(() => refused > 0, 30_000, "a refusal", 250);
    expect([a, b, c].flatMap(own)).toEqual([]);
    isRefusing = false;
    cluster.timeline.until(() => own(a).length > 0, 30_000, "the handoff", 250);
    expect(receiptsAt(away, a).receipts).toHaveLength(1);
  });

  it("must have reached a member on a new disk before it counts for a partition", () => {
    const { cluster, a, b, c, partition, replace } = scene();
    replace(a, "v", { ...FIRST, w: "all" });
    cluster.kill(b);
    cluster.timeline.run(15_000);
    let isSilent = true;
    for (const name of [a, c])
      intercept(cluster, name, (message, deliver) => (isSilent && message.kind === "pull-excerpt") || deliver(message));
    const { address } = cluster.member(b);
    cluster.members.set(b, cluster.launchAs(b, address, cluster.emptyStorage(), [cluster.member(a).address]));
    cluster.timeline.run(12_000);
    expect(cluster.node(b).isSyncing(partition)).toBe(true);
    isSilent = false;
    cluster.timeline.until(() => !cluster.node(b).isSyncing(partition), 60_000, "the copy", 100);
  });
});

describe("a write whose coordinator was paused after its arrival", () => {
  it.each([
    ["its bucket was deleted meanwhile", 3_000, true],
    ["the pause was longer than clocks may differ", limits.clockSkewMaxMs + 1_000, false],
  ])("takes no effect if %s", (_, pauseMs, isDeleted) => {
    const { cluster, a, b, replace, own } = scene();
    replace(a, "old", { w: "all" });
    const command = cluster.putCommand("k", "late");
    const request = cluster.node(a).request(command.id, { via: "client", timeoutMs: 30_000 });
    const wake = cluster.pause(a);
    if (isDeleted) cluster.node(b).deleteBucket("b", () => {});
    cluster.timeline.run(pauseMs);
    wake();
    cluster.timeline.run(500);
    expect(cluster.wait((done) => cluster.node(a).put(request, command, done))).toMatchObject({
      failure: { effect: "none" },
    });
    expect(own(a)).not.toContain("late");
  });
});
