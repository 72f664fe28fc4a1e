/** A find misses no acknowledged document: only members that have all entries of a partition count for it (I417, I575). */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { KeyKind } from "../../../src/base/key-id.js";
import type { FoundPage } from "../../../src/node/api/bucket-indexes.js";
import type { KeyCandidates } from "../../../src/node/api/ranges.js";
import { covers } from "../../../src/node/indexes/own-indexes.js";
import { groupOfHash } from "../../../src/ordering/item-positions.js";
import { spanUnder } from "../../../src/ordering/span.js";
import { COPYING, SWITCHING } from "../../../src/ring/assignment.js";
import type { MessageOf } from "../../../src/wire/messages.js";
import { codeOf, valueOf } from "../consensus/register-cluster.js";
import { BY_PARTS, Shelf, UNREPAIRED } from "../ranges/shelf.js";
import { begun, freezeAssignments, holdBack, intercept, reassign, restartEmpty, send } from "../wiretap.js";
import { Library } from "./library.js";

type Said = MessageOf<"candidates-said">;

const RED = { index: "parts", equal: ["red"] };
/** No item has this index key, so only the check of the coverage can refuse the query. */
const BLUE = { index: "parts", equal: ["blue"] };

/** `a`, `b` and `c` own the one item, and `d` does not. */
function indexed(kind: KeyKind = "ordered", members = 3) {
  const shelf = new Shelf(kind, { ...UNREPAIRED, members });
  const { cluster } = shelf;
  shelf.indexes = [BY_PARTS];
  freezeAssignments(cluster);
  shelf.write("n1", "k", "s", "red,1");
  const all = [...cluster.members.keys()];
  for (const name of all) shelf.read([name], { ...RED, ...(kind === "ordered" && { r: "all" }) });
  cluster.timeline.run(500);
  const { partition, hash } = shelf.keyOf("k");
  const owners = shelf.ownersOf("k");
  const [a, b, c] = owners as [string, string, string];
  const d = all.find((name) => !owners.includes(name)) as string;
  /** The returned function waits for the member's candidates. */
  const ask = (name: string, asWitness = false) => {
    const span = { ...spanUnder(Uint8Array.of(0)), to: Uint8Array.of(255) };
    const group = asWitness ? groupOfHash(hash) : undefined;
    return send(cluster, name, {
      kind: "candidates",
      ...span,
      limit: 9,
      bucket: "b",
      index: "parts",
      group,
    }) as () => Said;
  };
  return { shelf, cluster, all, a, b, c, d, partition, ask };
}

describe("a member does not cover a partition", () => {
  it("that it is still copying", () => {
    const { cluster, b, partition, ask } = indexed();
    expect(covers(ask(b)(), partition)).toBe(1);
    restartEmpty(cluster, b);
    ask(b)();
    expect(ask(b)().covered).toEqual(new Uint8Array(8));
  });

  it("whose reads have switched to other owners, also if they do so while its disk reads", () => {
    const { cluster, a, b, c, partition, ask } = indexed();
    cluster.member(a).storage.readDelayMs = 100;
    const during = ask(a);
    reassign(cluster, [a], partition, { from: [a, b, c], to: [b, c], phase: SWITCHING });
    expect([during(), ask(a)()].map((said) => covers(said, partition))).toEqual([0, 0]);
  });

  it("whose reads have come to it only while its disk was reading", () => {
    const { cluster, a, b, c, partition, ask } = indexed();
    reassign(cluster, [a], partition, { from: [b, c], to: [a, b, c], phase: COPYING });
    cluster.member(a).storage.readDelayMs = 100;
    const during = ask(a);
    reassign(cluster, [a], partition, { to: [a, b, c] });
    expect([during(), ask(a)()].map((said) => covers(said, partition))).toEqual([0, 1]);
  });
});

describe("a query of an index", () => {
  it("does not count a former owner that has not heard of the change", () => {
    const { shelf, cluster, a, b, partition } = indexed();
    reassign(cluster, [a], partition, { to: [a, b] });
    cluster.kill(b);
    expect(codeOf(shelf.page(a, BLUE))).toBe("quorum-not-met");
  });

  it("fails if a partition has no owner that is up, unless it asks to skip such partitions", () => {
    const { shelf, cluster, a, b, c, d } = indexed("ordered", 4);
    expect(shelf.read([d], { ...RED, skipsUnreached: true })).toEqual(shelf.rows);
    for (const name of [a, b, c]) cluster.kill(name);
    cluster.timeline.run(15_000);
    const codes = [{}, { orFewer: true }, { skipsUnreached: true }].map((how) =>
      codeOf(shelf.page(d, { ...RED, ...how })),
    );
    expect(codes).toEqual(["quorum-not-met", "quorum-not-met", "ok"]);
  });

  it("fails if it asks for more replicas than the cluster has", () => {
    const { shelf } = indexed("ordered", 2);
    expect(codeOf(shelf.page("n1", { ...BLUE, r: 3 }))).toBe("quorum-not-met");
  });

  it("returns no document twice, nor in place of one that has gone since the members named it", () => {
    const library = new Library("plain", UNREPAIRED);
    const { cluster } = library;
    valueOf(library.configure({ indexes: { byN: { paths: ["/n"] } } }));
    const keys = ["a", "b", "c", "d", "e", "f"];
    for (const key of keys) library.save(key, { n: 1 }, { w: "all" });
    library.found({ index: "byN", r: "all" });
    const release = holdBack(cluster, "n1", ["candidates-said"]);
    const page = begun<Outcome<FoundPage>>(cluster, (done) =>
      cluster
        .node("n1")
        .find({ bucket: "b", index: "byN", equal: [1], limit: 9 }, { via: "client", timeoutMs: 5_000 }, done),
    );
    cluster.timeline.run(5);
    for (const key of ["a", "c"]) library.save(key, undefined, { w: "all" });
    library.save("e", { n: 2 }, { w: "all" });
    release();
    expect(valueOf(page()).items.map(({ key }) => key)).toEqual(["b", "d", "f"]);
  });
});

describe("an owner does not vouch for the candidates of a consistent key", () => {
  it("while it is still copying the partition", () => {
    const { cluster, b, ask } = indexed("ordered-consistent");
    expect(ask(b, true)().witness?.sum).toBeDefined();
    restartEmpty(cluster, b);
    ask(b)();
    expect(ask(b, true)().witness).toBeUndefined();
  });

  it("if it is no reader of the partition", () => {
    const { cluster, a, b, c, partition, ask } = indexed("ordered-consistent");
    reassign(cluster, [a], partition, { from: [a, b, c], to: [b, c], phase: SWITCHING });
    expect(ask(a, true)().witness).toBeUndefined();
  });

  it("if the assignment changes while its disk reads", () => {
    const { cluster, b, partition, ask } = indexed("ordered-consistent");
    cluster.member(b).storage.readDelayMs = 100;
    const said = ask(b, true);
    reassign(cluster, [b], partition);
    expect(said().witness).toBeUndefined();
  });

  it("if its disk refuses the flush that would make its entries durable", () => {
    const { cluster, b, ask } = indexed("ordered-consistent");
    cluster.member(b).storage.full = true;
    expect(ask(b, true)().witness).toBeUndefined();
  });

  it("if a full disk takes a vote back while the entries are read", () => {
    const { shelf, cluster, a, b, ask } = indexed("ordered-consistent");
    const { storage } = cluster.member(b);
    const range = storage.range.bind(storage);
    storage.range = (span, limit, done) =>
      range(span, limit, (found) => cluster.timeline.after(100, () => done(found)));
    const said = ask(b, true);
    storage.full = true;
    shelf.write(a, "k", "s", undefined);
    cluster.timeline.run(20);
    storage.full = false;
    expect(said().witness).toBeUndefined();
  });

  it("with a hash of its records, if these change while the entries are read", () => {
    const { shelf, cluster, a, b, ask } = indexed("ordered-consistent");
    const { storage } = cluster.member(b);
    const range = storage.range.bind(storage);
    storage.range = (span, limit, done) =>
      range(span, limit, (found) => cluster.timeline.after(100, () => done(found)));
    const said = ask(b, true);
    shelf.write(a, "k", "t", "red,2");
    expect(said().witness).toMatchObject({ sum: undefined });
  });
});

describe("the candidates of a consistent key", () => {
  function candidates({ cluster, d }: ReturnType<typeof indexed>): number | undefined {
    const query = { bucket: "b", key: "k", limit: 9, ...RED };
    const outcome = cluster.wait<Outcome<KeyCandidates | undefined>>((done) =>
      cluster.node(d).indexes.candidates(query, { via: "client", timeoutMs: 2_000 }, done),
    );
    return valueOf(outcome)?.names.length;
  }

  it.each<[string, (witness: NonNullable<Said["witness"]>, isFirst: boolean) => Said["witness"]]>([
    ["one of them does not vouch", (witness, isFirst) => (isFirst ? undefined : witness)],
    ["they have another assignment", ({ epoch, sum }) => ({ epoch: epoch + 1, sum })],
    ["their records differ", ({ epoch }, isFirst) => ({ epoch, sum: BigInt(isFirst) })],
    ["they have no hash of their records", ({ epoch }) => ({ epoch, sum: undefined })],
  ])("are not taken from two of three owners if %s", (_, change) => {
    const scene = indexed("ordered-consistent", 4);
    const { cluster, a, c, d } = scene;
    cluster.kill(c);
    expect(candidates(scene)).toBe(1);
    intercept(cluster, d, (message, deliver, from) =>
      deliver(
        message.kind === "candidates-said" && message.witness !== undefined
          ? { ...message, witness: change(message.witness, from === a) }
          : message,
      ),
    );
    expect(candidates(scene)).toBeUndefined();
  });

  it("are not taken while the partition changes owners", () => {
    const scene = indexed("ordered-consistent", 4);
    const { cluster, all, a, b, c, d, partition } = scene;
    reassign(cluster, all, partition, { from: [a, b, c], to: [a, b, d], phase: COPYING });
    expect(candidates(scene)).toBeUndefined();
  });
});
