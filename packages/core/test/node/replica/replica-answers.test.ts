/** What a replica tells a coordinator about its copy, and which states it accepts (I17, I59, I233). */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { RecordWrite } from "../../../src/ports/storage.js";
import { decodeRecord, RecordEncoder, type LocalRecord } from "../../../src/replication/record.js";
import type { Got, Message } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { valueOf } from "../consensus/register-cluster.js";
import { scene } from "../scenes.js";
import { addressed, begun, holdBack, ownState, reassign, restartEmpty, send, store } from "../wiretap.js";

function isRefusal(answer: Message): boolean {
  return answer.kind === "stores-said" ? answer.statuses[0] === "refused" : answer.kind === "fenced";
}

describe("a replica", () => {
  it.each(["fetch", "digest"] as const)("refuses a %s if the assignment changes while its disk reads", (kind) => {
    const { cluster, a, partition, replace } = scene();
    replace(a, "v", { w: "all" });
    cluster.member(a).storage.readDelayMs = 100;
    const answer = send(cluster, a, { kind, ...addressed(cluster, a) });
    reassign(cluster, [a], partition);
    expect(answer().kind).toBe("fenced");
  });

  it("neither stores nor confirms a state that was sent by another assignment, or of a key that it does not own", () => {
    const { cluster, a, b, d, without, replace, own } = scene(4);
    without(a, () => replace(b, "v"));
    const given = { ...addressed(cluster, a), body: ownState(cluster, b) };
    for (const [name, epoch] of [[a, given.epoch + 1] as const, [d, given.epoch] as const]) {
      expect(isRefusal(send(cluster, name, { kind: "store", ...given, epoch, complete: false }, b)())).toBe(true);
      expect(isRefusal(send(cluster, name, { kind: "stores", states: [{ ...given, epoch }] }, b)())).toBe(true);
      expect(own(name)).toEqual([]);
    }
  });

  it("does not report a key as absent that it does not own", () => {
    const { cluster, d } = scene(4);
    const answer = send(cluster, d, { kind: "digests", keys: [addressed(cluster, d)] })();
    expect(answer).toMatchObject({ digests: [{ status: "unknown" }] });
  });

  it("refuses a state that cannot be decoded, or is of another kind than its key", () => {
    const { cluster, a, replace, own } = scene();
    replace(a, "v", { w: "all" });
    const body = ownState(cluster, a);
    expect(store(cluster, a, body.subarray(0, 9))).toMatchObject({ status: "refused" });
    expect(store(cluster, a, body, cluster.node(a).keyOf("b", "k", "consistent").id)).toMatchObject({
      status: "refused",
    });
    expect(own(a)).toEqual(["v"]);
  });

  it.each([false, true])("does not confirm a state as a fallback if it keeps no hint; hints are on: %s", (hints) => {
    const { cluster, a, d, replace } = scene(4, { hints });
    replace(a, "v");
    // As when its queue of hints is full.
    if (hints) cluster.node(d).hints.take = () => undefined;
    const instance = cluster.node(d).membership.memberTable.instanceOf(a) as number;
    const id = cluster.id("b", "k");
    const hint = { kind: "store-hint", id, body: ownState(cluster, a), name: a, instance } as const;
    expect(send(cluster, d, hint)()).toMatchObject({ status: "refused" });
  });

  it("hides a tombstone that is about to be removed, until a member turns out to have the deleted value still", () => {
    const { cluster, a, replace } = scene();
    replace(a, "v", { w: "all" });
    const deleted = ownState(cluster, a);
    replace(a, undefined, { w: "all" });
    const tombstone = ownState(cluster, a);
    const { storage } = cluster.member(a);
    const stored = storage.disk.record(cluster.place("k")) as RecordWrite & { value: Uint8Array };
    const record = decodeRecord(testPrimitives, stored.hash, stored.value) as LocalRecord;
    const value = new RecordEncoder(testPrimitives).encode(stored.hash, { ...record, reaped: true });
    storage.apply({ records: [{ ...stored, value }] }, () => {});
    const answerAfter = (body: Uint8Array): Message => {
      store(cluster, a, body);
      return send(cluster, a, { kind: "fetch", ...addressed(cluster, a) })();
    };
    expect([tombstone, deleted].map(answerAfter)).toMatchObject([{ status: "absent" }, { status: "state" }]);
  });

  it("does not lose a write that arrives while its disk reads the key for a merge", () => {
    const { cluster, a, b, without, replace, own } = scene();
    const context = replace(a, "old", { w: "all" });
    without(a, () => valueOf(cluster.put(b, "k", "other")));
    const other = { kind: "store", ...addressed(cluster, a), body: ownState(cluster, b), complete: false } as const;
    const { storage } = cluster.member(a);
    const get = storage.get.bind(storage);
    storage.get = (key, done) => get(key, (outcome) => cluster.timeline.after(20, () => done(outcome)));
    const merged = send(cluster, a, other);
    valueOf(cluster.put(a, "k", "new", { context }));
    merged();
    expect(own(a)).toEqual(["new", "other"]);
  });
});

describe("a replica whose record was damaged", () => {
  it("does not count again after an ordinary write, because it may have had others", () => {
    const { cluster, a, b, c, replace } = scene();
    replace(a, "v", { w: "all" });
    const fetched = () => send(cluster, a, { kind: "fetch", ...addressed(cluster, a) })();
    expect(fetched()).not.toHaveProperty("isDamaged");
    const body = ownState(cluster, b);
    cluster.kill(c);
    cluster.member(a).storage.damage(cluster.place("k"));
    expect(store(cluster, a, body)).toMatchObject({ status: "durable" });
    expect(fetched()).toMatchObject({ status: "unknown", isDamaged: true });
  });

  it("does not count again for a register after a read repair, because a round may count on its lost vote", () => {
    const { cluster, a, b, c } = scene(3, {}, { consistency: "consistent" });
    const { id, hash, partition } = cluster.node(a).keyOf("b", "k");
    valueOf(cluster.put(a, "", "v", { id }));
    cluster.timeline.run(50);
    const asked = addressed(cluster, a, id);
    const { body } = send(cluster, b, { kind: "fetch", ...asked })() as { body: Uint8Array };
    for (const name of [b, c]) cluster.kill(name);
    cluster.member(a).storage.damage({ partition, hash, key: id });
    expect(send(cluster, a, { kind: "store", ...asked, body, complete: true })()).toMatchObject({ status: "durable" });
    expect(send(cluster, a, { kind: "fetch", ...asked })()).toMatchObject({ status: "unknown" });
  });

  it("does not claim that it lacks only that record, while it is still copying the partition", () => {
    const { cluster, a, b, replace } = scene();
    replace(a, "v", { w: "all" });
    restartEmpty(cluster, b);
    store(cluster, b, ownState(cluster, a));
    cluster.member(b).storage.damage(cluster.place("k"));
    const answer = send(cluster, b, { kind: "fetch", ...addressed(cluster, b) })();
    expect(answer).toMatchObject({ status: "unknown" });
    expect(answer).not.toHaveProperty("isDamaged");
  });
});

describe("a value of a deleted bucket", () => {
  function written() {
    const written = scene();
    const { cluster, a, replace } = written;
    replace(a, "v", { w: "all" });
    const deleteBucket = () =>
      valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node(a).deleteBucket("b", done)));
    return { ...written, deleteBucket };
  }

  it("is not read while it is still on the disks", () => {
    const { cluster, all, a, own, deleteBucket } = written();
    for (const name of all) {
      const { storage } = cluster.member(name);
      const apply = storage.apply.bind(storage);
      storage.apply = (batch, done) => {
        if (batch.records?.some(({ value }) => value === undefined) !== true) apply(batch, done);
      };
    }
    deleteBucket();
    expect(cluster.member(a).storage.disk.record(cluster.place("k"))).toBeDefined();
    expect([cluster.values(a, "k"), own(a)]).toEqual([[], []]);
  });

  it("is not returned by a read whose replicas had answered before the deletion", () => {
    const { cluster, a, shown, deleteBucket } = written();
    const release = holdBack(cluster, a, ["digested"]);
    const read = begun<Outcome<Got>>(cluster, (done) => cluster.beginGet(a, "k", done, { explain: true }));
    deleteBucket();
    release();
    expect(shown(read())).toEqual([]);
  });

  it("does not come back with a state that arrives late", () => {
    const { cluster, a, own, deleteBucket } = written();
    const body = ownState(cluster, a);
    deleteBucket();
    cluster.timeline.run(5_000);
    store(cluster, a, body);
    expect(own(a)).toEqual([]);
    expect(cluster.member(a).storage.disk.record(cluster.place("k"))).toBeUndefined();
  });
});

describe("a replica's hash trees describe its disk, so that anti-entropy sees what it lacks,", () => {
  type Scene = ReturnType<typeof scene>;

  it.each<[string, (scene: Scene) => void]>([
    [
      "after votes",
      ({ cluster, a }) => {
        cluster.wait((done) => cluster.node(a).setBucketConfig("b", { consistency: "consistent" }, done));
        for (const value of ["1", "2"]) valueOf(cluster.put(a, "", value, { id: cluster.node(a).keyOf("b", "k").id }));
      },
    ],
    [
      "after a record was removed",
      ({ cluster, a, replace }) => {
        replace(a, "v", { w: "all" });
        cluster.wait((done) => cluster.node(a).deleteBucket("b", done));
      },
    ],
    [
      "after a full disk has taken a write back",
      ({ cluster, a, b, replace }) => {
        cluster.member(a).storage.full = true;
        replace(b, "v");
        cluster.timeline.run(10);
        cluster.member(a).storage.full = false;
      },
    ],
    [
      "after a write has replaced a damaged record",
      ({ cluster, a, b, replace }) => {
        replace(b, "old", { w: "all" });
        cluster.member(a).storage.damage(cluster.place("k"));
        replace(b, "new", { w: "all" });
      },
    ],
  ])("%s", (_, change) => {
    const changed = scene();
    const { cluster, a } = changed;
    cluster.timeline.run(1_000);
    change(changed);
    cluster.timeline.run(5_000);
    const before = cluster.node(a).digests();
    cluster.kill(a);
    cluster.restart(a);
    cluster.timeline.run(3_000);
    expect(cluster.node(a).digests()).toEqual(before);
  });
});
