// tier: more
/** A document expires as a whole (I917), what has expired stays out of a new one (I918), and edits keep the expiry (I919). */
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { showDocument } from "../../../src/merging/read/document.js";
import { KVORUM_PATCH_TYPE } from "../../../src/merging/values/patch.js";
import type { BucketChange, ConflictViews } from "../../../src/node/api/api.js";
import { creationStamp } from "../../../src/versions/creation-stamp.js";
import { valueStamp } from "../../../src/versions/sibling.js";
import type { Got, PutCommand } from "../../../src/wire/messages.js";
import type { DocumentWrite } from "../../../src/wire/put-messages.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";
import { Sites } from "../links/sites.js";
import { ONE_MORE, split } from "../patching.js";
import { Follower } from "../watch/follower.js";

const contentType = "application/json";

/** Each of its three members owns the key, and one is enough for a request. */
class Document {
  readonly cluster = TestCluster.of(3);

  constructor(settings: BucketChange = {}) {
    this.cluster.wait((done) => this.cluster.node("n1").setBucketConfig("b", settings, done));
  }

  /** Over HTTP: the owner must find the versions of `from` itself. */
  put(value: unknown, from?: Got, more: Partial<PutCommand> = {}, via = "n1"): Got {
    return this.write({ action: "put" }, value, { ...(from && { context: from.context }), ...more }, via);
  }

  /** Returns what a client holds after the write. */
  write(document: DocumentWrite | undefined, value: unknown, more: Partial<PutCommand> = {}, via = "n1"): Got {
    const done = this.cluster.put(via, "k", JSON.stringify(value), { contentType, document, w: "one", ...more });
    if (!done.ok) throw new Error(done.failure.detail);
    this.wait(0.1);
    return { ...this.got(via), context: done.value.context };
  }

  got(via = "n1"): Got {
    const got = this.cluster.get(via, "k", { r: "one" });
    if (!got.ok) throw new Error(got.failure.detail);
    return got.value;
  }

  read(via = "n1") {
    const { siblings } = this.cluster.stateOf({ ok: true, value: this.got(via) });
    const shown = showDocument(siblings, {}, testPrimitives);
    const questions = shown?.questions.map(({ path, candidates }) => [path, ...candidates.map(({ value }) => value)]);
    const expires = Math.max(...siblings.map(({ expiresAtMs = Infinity }) => expiresAtMs));
    return shown && { value: shown.value, questions, expires };
  }

  wait(seconds: number): void {
    this.cluster.timeline.run(1_000 * seconds);
  }

  cut(): void {
    split(this.cluster, ["n3"], "cut");
    this.wait(10);
  }

  heal(): void {
    split(this.cluster, ["n3"], "heal");
    this.cluster.timeline.until(() => this.cluster.get("n1", "k", { r: "all", sloppy: false }).ok, 20_000, "all", 200);
    this.wait(0.5);
  }
}

const ORDER = { paid: 0, items: 1 };
const PAID = { paid: 5, items: 1 };
const MORE = { paid: 0, items: 2 };
const BOTH = { paid: 5, items: 2 };

describe("I917: a document reads the same until it expires as a whole", () => {
  test.each([
    { name: "the bucket's TTL", first: {}, second: {}, lasts: 12 },
    { name: "two TTLs", first: { ttlSeconds: 10 }, second: { ttlSeconds: 13 }, lasts: 20 },
    { name: "a shorter TTL of the later edit", first: { ttlSeconds: 20 }, second: { ttlSeconds: 2 }, lasts: 20 },
    { name: "a text type", first: { contentType: "text/plain" }, second: { ttlSeconds: 13 }, lasts: 20 },
  ])("with $name", ({ first, second, lasts }) => {
    const document = new Document({ ttl: 12 });
    const read = document.put(ORDER);
    document.put(PAID, read, first);
    document.wait(7);
    document.put(MORE, read, second);
    const merged = document.read();
    expect(merged).toMatchObject({ value: BOTH, questions: [] });
    document.wait(lasts - 8);
    for (const member of ["n1", "n2", "n3"]) expect(document.read(member)).toEqual(merged);
    document.wait(2);
    expect(document.read()).toBeUndefined();
  });

  test.each(["paths", "off"] as const)("with its candidates, also in the inbox, where changes are %s", (changes) => {
    const document = new Document({ changes });
    const { cluster } = document;
    const read = document.put({ title: "old" });
    document.put({ title: "a" }, read, { ttlSeconds: 5 });
    document.put({ title: "b" }, read, { ttlSeconds: 0 });
    const { context } = document.got();
    document.wait(10);
    expect(document.read()).toEqual({ value: { title: "b" }, questions: [["/title", "a", "b"]], expires: Infinity });
    const inbox = cluster.wait<Outcome<ConflictViews>>((done) =>
      cluster.node("n1").listConflicts({ limit: 10, merges: false }, 2_000, done),
    );
    expect(inbox).toMatchObject({ value: { total: 1, conflicts: [{ key: "k" }] } });
    expect(cluster.node("n2").stats()).toMatchObject({ liveKeys: 1, conflicts: 1 });
    document.write({ action: "decide" }, [["/title", "a"]], { context });
    expect(document.read()).toEqual({ value: { title: "a" }, questions: [], expires: Infinity });
  });

  test("while one writer goes on from its own saves", () => {
    const document = new Document();
    const read = document.put(ORDER);
    document.put(PAID, read, { ttlSeconds: 5 });
    let own = document.put(MORE, read, { ttlSeconds: 8 });
    for (const items of [3, 4, 5]) {
      document.wait(6);
      own = document.put({ paid: 0, items }, own, { ttlSeconds: 8 });
      expect(document.read()).toMatchObject({ value: { paid: 5, items }, questions: [] });
    }
    document.put({ paid: 6, items: 5 }, document.got());
    expect(document.read()).toMatchObject({ value: { paid: 6, items: 5 }, questions: [] });
  });

  test("an edit that has expired on its side of a split returns, if the other side has kept the document", () => {
    const document = new Document({ ttl: 30 });
    const read = document.put(ORDER);
    document.cut();
    document.put(PAID, read, {}, "n3");
    document.write({ action: "touch" }, "", { ttlSeconds: 3_000 });
    // Longer than it takes to reap an expired value.
    document.wait(700);
    expect(document.read("n3")).toBeUndefined();
    document.put(MORE, document.got());
    document.heal();
    for (const member of ["n1", "n3"]) expect(document.read(member)).toMatchObject({ value: BOTH, questions: [] });
  });

  test.each([
    { editor: "till", renewer: "hq" },
    { editor: "hq", renewer: "till" },
  ])("so does one of $editor, over a chain of links", ({ editor, renewer }) => {
    const sites = new Sites();
    for (const name of ["hq", "shop", "till"]) sites.found(name, 1, { reapIntervalMs: 1_000, gossipIntervalMs: 500 });
    const write = (site: string, action: "put" | "touch", value: unknown, more: Partial<PutCommand>): void =>
      expect(
        sites.site(site).put("n1", "k", JSON.stringify(value), { contentType, document: { action }, ...more }).ok,
      ).toBe(true);
    write("hq", "put", ORDER, { ttlSeconds: 60 });
    for (const [caller, to] of [
      ["shop", "hq"],
      ["till", "shop"],
    ] as const) {
      sites.link(caller, to, { keepDeletesMs: 8_000 });
      sites.wait(caller, to);
    }
    const till = sites.site("till");
    const atTill = (): void =>
      editor === "till"
        ? write("till", "put", PAID, { context: till.contextOf("n1", "k") })
        : write("till", "touch", "", { ttlSeconds: 0 });
    atTill();
    till.stop("n1");
    if (renewer === "hq") write("hq", "touch", "", { ttlSeconds: 0 });
    else write("hq", "put", PAID, { context: sites.site("hq").contextOf("n1", "k") });
    sites.timeline.run(200_000);
    till.start("n1");
    till.settle();
    sites.wait("till", "shop");
    sites.timeline.run(20_000);
    for (const site of sites.all.values()) {
      const { siblings } = site.stateOf(site.get("n1", "k"));
      expect(showDocument(siblings, {}, testPrimitives)).toMatchObject({ value: PAID, questions: [] });
    }
  });

  test("a watcher hears of one expiry", () => {
    const document = new Document();
    const read = document.put(ORDER);
    document.put(PAID, read, { ttlSeconds: 10 });
    document.put(MORE, read, { ttlSeconds: 30 });
    const follower = new Follower(document.cluster, "n2");
    follower.drain();
    document.wait(12);
    expect(follower.drain()).toEqual([]);
    document.wait(20);
    expect(follower.drain()).toEqual(["k="]);
  });

  test("a reader of the newest version still learns that this one has expired", () => {
    const document = new Document();
    const read = document.put(ORDER);
    document.put(PAID, read);
    document.put(MORE, read, { ttlSeconds: 5 });
    document.wait(6);
    const got = document.got();
    const { siblings } = document.cluster.stateOf({ ok: true, value: got });
    expect(siblings).toHaveLength(2);
    expect(got.expiredStamp).toBeGreaterThan(Math.max(...siblings.map(valueStamp)));
  });
});

describe("I918: a version keeps its own expiry", () => {
  test("beside a document that was created after it", () => {
    const document = new Document({ ttl: 30 });
    const read = document.put(ORDER);
    document.cut();
    document.put({ ...ORDER, note: "old" }, read, {}, "n3");
    document.wait(30);
    document.put({ paid: 1 });
    document.heal();
    expect(document.read()).toMatchObject({ questions: [] });
    expect(document.read()?.value).toEqual({ paid: 1 });
  });

  test("because edits, a full record and receipts leave the time of that creation readable", () => {
    const document = new Document({ merge: { "/n": "sum", "/text": "text" } });
    const { cluster } = document;
    const versions = () => cluster.stateOf(cluster.get("n1", "k")).siblings;
    const many = (n: number) => Object.fromEntries(Array.from({ length: 400 }, (_, at) => [`f${at}`, at % 2 || n]));
    document.put({ n: 0, list: [1], text: "a\n", ...many(0) });
    const [created] = versions();
    const increment = { contentType: KVORUM_PATCH_TYPE, document: { action: "patch" } } as const;
    const operation = cluster.node("n1").operationOf("once", cluster.putCommand("k", ONE_MORE, increment));
    for (const write of [
      () => document.put({ n: 0, list: [1, 2], text: "a\nb\n", ...many(0) }, document.got(), {}, "n2"),
      () => document.put({ n: 0, list: [1, 2], text: "a\nb\n", ...many(7) }, document.got()),
      () => cluster.put("n1", "k", ONE_MORE, { ...increment, operation }),
    ]) {
      write();
      expect(versions().map(creationStamp)).toEqual([created?.stamp]);
    }
  });

  test.each([
    { name: "was put without a read", value: PAID, isEdit: false, type: contentType },
    { name: "is text", value: "paid", isEdit: true, type: "text/plain" },
  ])("if it $name", ({ value, isEdit, type }) => {
    const document = new Document();
    const { context } = document.put(ORDER);
    document.write(undefined, value, { ttlSeconds: 5, contentType: type, ...(isEdit && { context }) });
    document.write(undefined, MORE, { context });
    document.wait(6);
    expect(document.cluster.values("n1", "k")).toEqual([JSON.stringify(MORE)]);
  });
});

describe("I919: an edit keeps the expiry", () => {
  test.each([
    { name: "a permanent document in a bucket with a TTL", bucket: { ttl: 12 }, ttlSeconds: 0 },
    { name: "an expiring document in a bucket without", bucket: {}, ttlSeconds: 60 },
  ])("of $name", ({ bucket, ttlSeconds }) => {
    const document = new Document(bucket);
    const read = document.put(ORDER, undefined, { ttlSeconds });
    const { expires } = document.read()!;
    document.put(PAID, read);
    expect(document.read()?.expires).toBe(expires);
    document.write({ action: "update" }, BOTH, { context: document.got().context });
    expect(document.read()).toEqual({ value: BOTH, questions: [], expires });
  });

  test.each([
    { before: 5, touched: 60 },
    { before: 0, touched: 60 },
    { before: 5, touched: 0 },
  ])("that a touch has changed from $before to $touched since its read", ({ before, touched }) => {
    const document = new Document({ ttl: 600 });
    const read = document.put(ORDER, undefined, { ttlSeconds: before });
    document.put(MORE, read);
    document.write({ action: "touch" }, "", { ttlSeconds: touched });
    const { expires } = document.read()!;
    document.wait(10);
    document.put(PAID, read);
    expect(document.read()).toEqual({ value: BOTH, questions: [], expires });
  });

  test("that its read has shown, at an owner that has missed the touch", () => {
    const document = new Document();
    document.put(ORDER, undefined, { ttlSeconds: 100 });
    document.cut();
    const { context, body } = document.write({ action: "touch" }, "", { ttlSeconds: 500 });
    document.write({ action: "put", read: body }, PAID, { context }, "n3");
    expect(document.read("n3")?.expires).toBe(document.read("n1")?.expires);
  });

  test("of a document that was deleted since its read", () => {
    const document = new Document({ ttl: 12 });
    const { context, body } = document.put(ORDER, undefined, { ttlSeconds: 0 });
    document.cluster.put("n1", "k", undefined, { context });
    document.write({ action: "put", read: body }, PAID, { context });
    expect(document.read()).toMatchObject({ value: PAID, expires: Infinity });
  });

  test.each([
    { name: "a put without a context", seconds: 0, hasRead: false },
    { name: "a save after the expiry", seconds: 6, hasRead: true },
  ])("but $name gets the bucket's TTL", ({ seconds, hasRead }) => {
    const document = new Document({ ttl: 60 });
    const { context, body } = document.put(ORDER, undefined, { ttlSeconds: 5 });
    const { expires } = document.read()!;
    document.wait(seconds);
    document.write({ action: "put", ...(hasRead && { read: body }) }, PAID, hasRead ? { context } : {});
    expect(document.read()).toMatchObject({ value: PAID });
    expect(Math.round((document.read()!.expires - expires) / 1_000)).toBe(55 + seconds);
  });

  test("and a save after the expiry does not make it permanent", () => {
    const document = new Document({});
    const { context, body } = document.put(ORDER, undefined, { ttlSeconds: 5 });
    const { expires } = document.read()!;
    document.wait(6);
    document.write({ action: "put", read: body }, PAID, { context });
    expect(Math.round((document.read()!.expires - expires) / 1_000)).toBe(6);
  });
});
