// tier: more
/** A range or a scan misses no acknowledged item, and shows no removed one, whatever an owner lacks (I410, I414). */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { idPrefixOf, type KeyKind } from "../../../src/base/key-id.js";
import { tableBucket } from "../../../src/base/names.js";
import type { ItemPage } from "../../../src/node/api/ranges.js";
import { spanOfPart } from "../../../src/ordering/item-positions.js";
import { unpack } from "../../../src/ordering/owner-page.js";
import { COPYING } from "../../../src/ring/assignment.js";
import { testPrimitives } from "../../primitives.js";
import { codeOf, valueOf } from "../consensus/register-cluster.js";
import {
  addressed,
  begun,
  freezeAssignments,
  holdBack,
  intercept,
  reassign,
  restartEmpty,
  send,
  store,
} from "../wiretap.js";
import { Shelf, UNREPAIRED } from "./shelf.js";

function withItem(kind: KeyKind = "plain", members = 3) {
  const shelf = new Shelf(kind, { ...UNREPAIRED, members });
  const { cluster } = shelf;
  freezeAssignments(cluster);
  shelf.write("n1", "k", kind === "ordered" ? "s" : undefined, "v");
  cluster.timeline.run(50);
  const { partition } = shelf.keyOf("k");
  /** Asks the member for its page of the item's partition. The returned function waits for the refusal, or for what the page says of the item. */
  const askPage = (name: string, { epochsAhead = 0, asKind = kind, bucket = "b" } = {}) => {
    const epoch = cluster.node(name).placement(partition).epoch + epochsAhead;
    const prefix = idPrefixOf(testPrimitives, bucket, "", asKind);
    const parts = [{ partition, epoch, withStates: true }];
    const answer = send(cluster, name, { kind: "range", ...spanOfPart(0, 1), limit: 9, bytesMax: 999, prefix, parts });
    return () => {
      const said = answer();
      const [part] = said.kind === "range-said" ? said.parts : [];
      return part?.status === "ok" ? unpack(part, []).entries[0]?.holding : part?.status;
    };
  };
  return { shelf, cluster, partition, askPage };
}

describe("an owner gives no page", () => {
  it("for another assignment, also if that changes while its disk reads", () => {
    const { cluster, partition, askPage } = withItem();
    expect([-1, 0, 1].map((epochsAhead) => askPage("n2", { epochsAhead })())).toEqual(["fenced", "value", "fenced"]);
    cluster.member("n2").storage.readDelayMs = 100;
    const status = askPage("n2");
    reassign(cluster, ["n2"], partition);
    expect(status()).toBe("fenced");
  });

  it.each(["plain", "consistent"] as const)("while it is still copying the partition: %s", (kind) => {
    const { cluster, askPage } = withItem(kind);
    restartEmpty(cluster, "n2");
    expect(askPage("n2")()).toBe("unknown");
  });

  it("after it has lost the partition", () => {
    const { cluster, partition, askPage } = withItem();
    reassign(cluster, ["n2"], partition, { to: ["n1", "n3"] });
    expect(askPage("n2")()).toBe("unknown");
  });

  it("of a deleted table, whose items it may have removed already", () => {
    const { cluster, askPage } = withItem();
    const { tableBuckets } = cluster.node("n1");
    const bucket = tableBucket("orders", "0123456789ab");
    const table = { bucket, settings: {}, definition: "AA==", revision: 1 };
    valueOf(cluster.wait<Outcome<unknown>>((done) => tableBuckets.define(table, done)));
    expect(askPage("n1", { bucket })()).toBeUndefined();
    valueOf(cluster.wait<Outcome<unknown>>((done) => tableBuckets.drop(bucket, tableBuckets.revisionAfter(1), done)));
    expect(askPage("n1", { bucket })()).toBe("unknown");
  });

  it.each(["consistent", "ordered"] as const)(
    "to a member that takes a bucket of the kind %s for a plain one",
    (kind) => {
      expect(withItem(kind).askPage("n2", { asKind: "plain" })()).toBe("unknown");
    },
  );
});

describe.each([0, 1])(
  "I343: an owner whose disk reads in %i ms leaves a register to a read of its own",
  (readDelayMs) => {
    function withRegister() {
      const written = withItem("consistent");
      written.cluster.member("n2").storage.readDelayMs = readDelayMs;
      expect(written.askPage("n2")()).toBe("value");
      return { ...written, id: written.shelf.keyOf("k").id };
    }

    it("while its vote is not on disk", () => {
      const { shelf, cluster, askPage } = withRegister();
      cluster.member("n2").storage.flushMs = 200;
      shelf.write("n1", "k", undefined, "new");
      cluster.timeline.run(20);
      expect(askPage("n2")()).toBe("doubt");
    });

    it("if it has got the state as a copy, and has not voted for it", () => {
      const { shelf, cluster, id, askPage } = withRegister();
      cluster.cut("n1", "n2");
      shelf.write("n1", "k", undefined, "new");
      const { body } = send(cluster, "n3", { kind: "fetch", ...addressed(cluster, "n3", id) })() as {
        body: Uint8Array;
      };
      store(cluster, "n2", body, id);
      expect(askPage("n2")()).toBe("doubt");
    });

    it("if it has voted under an earlier assignment", () => {
      const { cluster, partition, askPage } = withRegister();
      reassign(cluster, ["n2"], partition);
      expect(askPage("n2")()).toBe("doubt");
    });

    it("while the partition changes owners", () => {
      const { shelf, cluster, partition, askPage } = withRegister();
      const all = ["n1", "n2", "n3"];
      reassign(cluster, all, partition, { from: all, to: ["n1", "n2"], phase: COPYING });
      shelf.write("n1", "k", undefined, "new");
      cluster.timeline.run(20);
      expect(askPage("n2")()).toBe("doubt");
    });
  },
);

describe("a scan", () => {
  it("goes on with the new owners if the replicas know a newer assignment", () => {
    const { shelf, cluster, partition } = withItem();
    reassign(cluster, ["n2", "n3"], partition, { to: ["n2", "n3"] });
    shelf.write("n2", "k", undefined, "new");
    expect(shelf.read(["n1"], {})).toEqual(shelf.rows);
  });

  it("that would be content with fewer owners still asks a quorum while it can", () => {
    const { shelf, cluster } = withItem();
    cluster.cut("n1", "n2");
    shelf.write("n2", "missed", undefined, "v");
    cluster.heal("n1", "n2");
    expect(shelf.read(["n1"], { orFewer: true })).toHaveLength(2);
  });

  it("that would be content with fewer owners fails if a partition has none", () => {
    const { shelf, cluster } = withItem("plain", 4);
    const owners = shelf.ownersOf("k");
    for (const name of owners) cluster.kill(name);
    const other = [...cluster.members.keys()].find((name) => !owners.includes(name)) as string;
    expect(
      codeOf(shelf.page(other, { orFewer: true, segment: { index: shelf.keyOf("k").partition, total: 64 } })),
    ).toBe("quorum-not-met");
  });

  it("of a consistent bucket is never content with fewer owners", () => {
    const { shelf, cluster } = withItem("consistent");
    for (const name of ["n2", "n3"]) cluster.kill(name);
    expect(codeOf(shelf.page("n1", { orFewer: true }))).toBe("quorum-not-met");
  });

  it("does not count a page that ends before it begins", () => {
    const { shelf, cluster } = withItem();
    cluster.kill("n3");
    const nothing = new Uint8Array();
    const unsound = { status: "ok", entries: nothing, states: nothing, cut: nothing } as const;
    intercept(cluster, "n1", (message, deliver) =>
      deliver(message.kind === "range-said" ? { ...message, parts: message.parts.map(() => unsound) } : message),
    );
    expect(codeOf(shelf.page("n1", {}, 200))).toBe("quorum-not-met");
  });

  it("shows no item of a bucket that was deleted while the owners' pages were on their way", () => {
    const { shelf, cluster, partition } = withItem();
    const release = holdBack(cluster, "n1", ["range-said"]);
    const segment = { index: partition, total: 64 };
    const page = begun<Outcome<ItemPage>>(cluster, (done) => shelf.begin("n1", { segment }, done));
    cluster.timeline.run(10);
    valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").deleteBucket("b", done)));
    release();
    expect(valueOf(page()).items).toEqual([]);
  });

  it("shows no expired sibling of an item", () => {
    const { shelf, cluster } = withItem();
    valueOf(cluster.put("n1", "k", "brief", { ttlSeconds: 1, w: "all" }));
    cluster.timeline.run(1_100);
    const [item] = valueOf(shelf.page("n1", {})).items;
    expect(item?.state.siblings.map(({ value }) => cluster.text(value))).not.toContain("brief");
  });

  it.each(["plain", "ordered"] as const)("by a frequent prefix shows all its items and no others: %s", (kind) => {
    const shelf = new Shelf(kind, { members: 1 });
    for (let at = 0; at < 240; at++)
      shelf.write("n1", `${"abc"[at % 3]}${at}`, kind === "plain" ? undefined : "s", "v");
    const keysOf = (rows: readonly { key: string }[]): string[] => rows.map(({ key }) => key).sort();
    expect(keysOf(shelf.read(["n1"], { prefix: "b" }))).toEqual(keysOf(shelf.rows.filter(({ key }) => key[0] === "b")));
  });

  it.each(["", "k"])("misses no item if a read of the sorted index fails; prefix %j", (prefix) => {
    const { shelf, cluster } = withItem("plain", 1);
    const { storage } = cluster.member("n1");
    const range = storage.range.bind(storage);
    storage.range = (_span, _limit, done) => {
      storage.range = range;
      done(undefined);
    };
    expect(shelf.read(["n1"], { prefix })).toEqual(shelf.rows);
  });
});

it("a list has a key although the only reachable owner of its live item lists another item, whose delete it has missed", () => {
  const { shelf } = withItem("ordered");
  const [a, b, c] = shelf.ownersOf("k") as [string, string, string];
  shelf.without(b, () => shelf.write(a, "k", "t", "v"));
  shelf.without(c, () => shelf.write(a, "k", "s", undefined));
  shelf.without(a, () => expect(shelf.list([c], {})).toEqual(["k"]));
});
