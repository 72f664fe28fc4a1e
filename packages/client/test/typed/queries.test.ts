/** Queries, bulk changes and unique values through the client, as a help desk uses them. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { z } from "zod";
import { openFake } from "../../src/testing.js";

let kv: Awaited<ReturnType<typeof openFake>>;
beforeAll(async () => void (kv = await openFake({ timeout: 60_000 })));
afterAll(() => kv.close());

let buckets = 0;
const keysOf = async (results: AsyncIterable<{ key: string; sort?: string | undefined }>) =>
  (await Array.fromAsync(results)).map(({ key, sort }) => sort ?? key);
const sorted = async (results: Parameters<typeof keysOf>[0]) => (await keysOf(results)).sort();

const TICKETS = {
  t1: { subject: "Printer jams", status: "open", created: 1, minutes: 0.1, tags: ["vip"], customer: { city: "Rome" } },
  t2: { subject: "Café is cold", status: "pending", created: 2, minutes: 0.2, tags: [], customer: { city: "Oslo" } },
  t3: {
    subject: "Print a jam label",
    status: "closed",
    created: 3,
    minutes: 5,
    tags: ["vip"],
    customer: { city: "Rome" },
  },
  t4: { subject: "Lost badge", status: "open", created: 4, tags: ["new"], customer: { city: "Rome" } },
};
const INDEXES = { byStatus: { paths: ["/status", "/created"] }, byWord: { words: ["/subject"] } };

const unmerged = (options) => ({ ...options, merge: undefined });
const ways = {
  documents: (name, options) => kv.documents(name, options),
  "a consistent bucket": (name, options) => kv.consistentBucket(name, unmerged(options)),
  "a collection of documents": (name, options) => kv.documents(name, inCollection(options)).collection("acme"),
  "a consistent collection": (name, options) =>
    kv.consistentBucket(name, inCollection(unmerged(options))).collection("acme"),
};

function inCollection({ indexes = {}, ...options }) {
  const local = Object.entries<object>(indexes).map(([name, index]) => [name, { ...index, local: true }]);
  return { ...options, ordered: true, indexes: Object.fromEntries(local) };
}

describe.each(Object.entries(ways))("in %s", (way, open) => {
  async function filled(
    values: object = TICKETS,
    options: object = { indexes: INDEXES, merge: { "/minutes": "sum" } },
  ) {
    const name = `desk${++buckets}`;
    const tickets = open(name, options);
    for (const [key, value] of Object.entries(values)) await tickets.put(key, value);
    await tickets.indexes({ wait: "1m" });
    return tickets;
  }
  const reopened = (options: object) => open(`desk${buckets}`, options);

  test("finds, sorts, pages, searches, chooses fields and counts", async () => {
    const tickets = await filled();
    const where = { status: { $in: ["open", "pending"] } };
    const [first, second] = await tickets.find({ where, orderBy: ["-created"], limit: 2 }).toArray();
    expect([first?.value, second?.value]).toEqual([TICKETS.t4, TICKETS.t2]);
    expect(await keysOf(tickets.find({ where, orderBy: ["-created"], cursor: second!.cursor }))).toEqual(["t1"]);
    expect(
      await keysOf(tickets.find({ where: { ...where, "customer.city": "Rome", tags: { $all: ["vip"] } } })),
    ).toEqual(["t1"]);
    expect(await sorted(tickets.find({ search: "PRINT jam" }))).toEqual(["t1", "t3"]);
    expect(await keysOf(tickets.find({ search: "cafe", where }))).toEqual(["t2"]);
    expect(await keysOf(tickets.find("byStatus", { equal: ["open"], where: { created: { $gt: 1 } } }))).toEqual(["t4"]);
    const [chosen] = await tickets
      .find({ where: { status: "closed" }, fields: ["subject", "customer.city"] })
      .toArray();
    expect(chosen).toMatchObject({ value: { subject: TICKETS.t3.subject, customer: { city: "Rome" } } });
    expect(
      Object.keys(chosen!)
        .filter((name) => name !== "sort")
        .sort(),
    ).toEqual(["cursor", "key", "value"]);
    expect([await tickets.count({ where }), await tickets.count({ where, limit: 2 }), await tickets.count()]).toEqual([
      3, 2, 4,
    ]);
    expect(await tickets.count({ where, groupBy: ["status"], sum: ["minutes"] })).toEqual([
      { group: { status: "open" }, count: 2, sum: { minutes: 0.1 } },
      { group: { status: "pending" }, count: 1, sum: { minutes: 0.2 } },
    ]);
    expect(await tickets.count({ where, sum: ["minutes"] })).toEqual([{ group: {}, count: 3, sum: { minutes: 0.3 } }]);
    expect(await tickets.explain({ where, orderBy: ["created"] })).toMatchObject({
      index: "byStatus",
      sortsInMemory: false,
      filter: null,
    });
  });

  test("a whole bucket needs an index, and a collection does not", async () => {
    const tickets = await filled();
    const where = { "customer.city": "Oslo" };
    const found = keysOf(tickets.find({ where }));
    if (way.includes("collection")) expect(await found).toEqual(["t2"]);
    else
      await expect(found).rejects.toMatchObject({
        code: "needs-index",
        message: expect.stringContaining('{"paths":["/customer/city"]}'),
      });
    expect(await keysOf(tickets.find({ where, scan: true }))).toEqual(["t2"]);
    expect(await keysOf(tickets.find({ where, prefix: "t" }))).toEqual(["t2"]);
    expect(await tickets.explain({ where })).toMatchObject({
      index: null,
      suggestedIndex: { paths: ["/customer/city"] },
    });
  });

  test("I2915: patches and deletes the matches, and a repeat counts nothing twice", async () => {
    const tickets = await filled();
    const progress: unknown[] = [];
    const options = { idempotencyKey: "bill", onProgress: (each: unknown) => progress.push(each) };
    const bill = () => tickets.patchWhere({ where: { status: "open" } }, { increment: { "/minutes": 1 } }, options);
    expect(await bill()).toEqual({ examined: 2, matched: 2, changed: 2 });
    expect(await bill()).toEqual({ examined: 2, matched: 2, changed: 0 });
    expect(progress).toHaveLength(2);
    expect((await tickets.get("t1"))?.value).toMatchObject({ minutes: 1.1 });
    await expect(tickets.patchWhere({ where: { status: "closed" } }, { status: "x" }, options)).rejects.toMatchObject({
      code: "idempotency-mismatch",
    });
    expect(
      await tickets.patchWhere({ where: { status: { $in: ["open", "pending"] } } }, { status: "pending" }),
    ).toMatchObject({ changed: 2 });
    await expect(tickets.deleteWhere({})).rejects.toThrow(/all: true/);
    await expect(tickets.deleteWhere({ where: undefined })).rejects.toThrow(/all: true/);
    expect(await tickets.deleteWhere({ where: { status: "pending" } }, { dryRun: true })).toMatchObject({
      matched: 3,
      changed: 0,
    });
    expect(await tickets.deleteWhere({ where: { status: "pending" } }, { purge: true })).toMatchObject({
      matched: 3,
      changed: 3,
    });
    expect(await keysOf(tickets.find())).toEqual(["t3"]);
    expect(await tickets.deleteWhere({ prefix: "t" })).toEqual({ examined: 1, matched: 1, changed: 1 });
  });

  test("an item that a patch does not fit stops no other, and is named", async () => {
    const tickets = await filled({ a: { from: 1 }, b: { from: 2, to: 3 }, c: {} }, {});
    const error = await tickets.patchWhere({ all: true }, { rename: { "/from": "/to" } }).catch((each) => each);
    expect(error).toMatchObject({
      code: "unpatchable",
      effect: "unknown",
      message: expect.stringContaining("1 of 3 items failed"),
    });
    expect(error.failures.map(({ key, sort }) => sort ?? key)).toEqual(["b"]);
    expect((await tickets.getMany(["a", "b", "c"])).map((each) => each.found.value)).toEqual([
      { to: 1 },
      { from: 2, to: 3 },
      {},
    ]);
  });

  test("I2912: a constant default counts in filters and groups, and an order needs the backfill", async () => {
    const options = { indexes: { byStatus: { paths: ["/status"] } } };
    await filled({ a: { n: 1 }, b: { n: 2, status: "closed" }, c: { n: 3, status: "open" } }, options);
    const tickets = reopened({ ...options, schema: z.object({ n: z.number(), status: z.string().default("open") }) });
    expect(await sorted(tickets.find({ where: { status: "open" } }))).toEqual(["a", "c"]);
    expect(await sorted(tickets.find("byStatus", { equal: ["open"] }))).toEqual(["a", "c"]);
    expect(await tickets.count({ where: { status: null } })).toBe(0);
    expect(await tickets.count({ where: { status: { $ne: "open" } }, scan: true })).toBe(1);
    expect((await tickets.count({ groupBy: ["status"] })).map(({ count }) => count)).toEqual([1, 2]);
    await expect(keysOf(tickets.find({ orderBy: ["status"] }))).rejects.toThrow(/backfill/);
    expect(await tickets.backfill()).toEqual({ examined: 3, matched: 1, changed: 1 });
    expect(await tickets.backfill()).toEqual({ examined: 3, matched: 0, changed: 0 });
    expect(await keysOf(tickets.find({ orderBy: ["status"] }))).toEqual(["b", "a", "c"]);
  });

  test("I2912: during a migration, a query fails instead of contradicting the model", async () => {
    const options = { indexes: { byOwner: { paths: ["/owner"] } } };
    const old = Object.fromEntries(
      Array.from({ length: 20 }, (_, at) => [`old${at}`, { assignee: at < 5 ? null : "ada" }]),
    );
    await filled({ ...old, new: { owner: "bob" } }, options);
    const migrate = ({ assignee }) => ({ owner: assignee });
    const tickets = reopened({ ...options, schema: z.object({ owner: z.string().nullable() }), migrate });
    for (const owner of [null, "ada"]) {
      await expect(tickets.count({ where: { owner } })).rejects.toThrow(/backfill/);
      await expect(tickets.count("byOwner", { equal: [owner] })).rejects.toThrow(/backfill/);
      await expect(tickets.deleteWhere({ where: { owner } })).rejects.toThrow(/backfill/);
    }
    expect(await tickets.backfill()).toEqual({ examined: 21, matched: 20, changed: 20 });
    expect(await tickets.count({ where: { owner: null } })).toBe(5);
    expect(await tickets.deleteWhere({ where: { owner: "ada" } })).toMatchObject({ matched: 15, changed: 15 });
  });

  test("a bulk patch goes through the schema, and a rename comes before its defaults", async () => {
    const options = { indexes: { byOwner: { paths: ["/owner"] } }, merge: { "/credits": "sum" } };
    await filled({ a: { assignee: "ada" }, b: { assignee: "bob", credits: 0 }, c: {} }, options);
    const schema = z.object({
      owner: z.string().toLowerCase().default("nobody"),
      credits: z.number().min(0).default(10),
    });
    const tickets = reopened({ ...options, schema });
    const values = async () =>
      (await tickets.getMany(["a", "b", "c"])).map((each) => Object.values(each.found.value).join());
    expect((await tickets.patch("a", { rename: { "/assignee": "/owner" } })).value).toMatchObject({ owner: "ada" });
    await tickets.patchWhere({ all: true }, { rename: { "/assignee": "/owner" } });
    await expect(tickets.patchWhere({ all: true }, { increment: { "/credits": -1 } })).rejects.toMatchObject({
      code: "bad-value",
      failures: [{}],
    });
    expect(await tickets.patchWhere({ where: { owner: "nobody" } }, { owner: "EVE" })).toMatchObject({ changed: 1 });
    expect(await values()).toEqual(["ada,9", "bob,0", "eve,9"]);
    expect(await tickets.count({ where: { owner: "eve" } })).toBe(1);
  });
});

test.each([
  [{ where: { owner: undefined } }, /where.owner is undefined/],
  [{ where: { n: { $in: [1, NaN] } } }, /where.n.\$in\[1\] is NaN/],
  [{ where: { subject: /jam/ } }, /regular expression/],
  [{ where: { tags: { $in: new Set() } } }, /is a Set/],
  [{ where: { n: { $between: [1, 2] } } }, /unknown operator/],
  [{ status: "open" }, /conditions belong in where/],
  [{ sort: ["n"] }, /did you mean orderBy/],
  [{ search: "jam" }, /search needs an index/],
])("refuses the query %o", async (query, message) => {
  await expect(keysOf(kv.documents("refusals").find({ scan: true, ...query } as never))).rejects.toThrow(message);
});

test("a schema refuses a filter that takes an array for its element, also without types", async () => {
  const tagged = kv.documents("tagged", { schema: z.object({ at: z.date(), tags: z.array(z.string()).optional() }) });
  await tagged.put("a", { at: new Date(0), tags: ["vip"] });
  await expect(tagged.count({ where: { tags: "vip" }, scan: true })).rejects.toThrow("$all");
  await expect(tagged.deleteWhere({ where: { tags: { $ne: "vip" } }, scan: true })).rejects.toThrow("$all");
  expect(await tagged.count({ where: { tags: ["vip"] }, scan: true })).toBe(1);
});

test("a filter compares dates as they are stored, large integers exactly, and takes users' text as text", async () => {
  const schema = z.object({ at: z.coerce.date(), id: z.bigint(), note: z.string() });
  const rows = kv.documents("exact", { schema, indexes: { byId: { paths: ["/id"] } } });
  for (const at of [1, 2])
    await rows.put(`r${at}`, { at: new Date(at * 1e12), id: 2n ** 60n + BigInt(at), note: `{"$ne":${at}}` });
  expect(await keysOf(rows.find({ where: { id: 2n ** 60n + 2n } }))).toEqual(["r2"]);
  expect(await keysOf(rows.find({ where: { at: { $lt: new Date(1.5e12) } }, scan: true }))).toEqual(["r1"]);
  expect(await keysOf(rows.find({ where: { note: '{"$ne":1}' }, scan: true }))).toEqual(["r1"]);
  expect(await rows.count({ sum: ["id"] })).toEqual([{ group: {}, count: 2, sum: { id: 2n ** 61n + 3n } }]);
});

test("a live query follows its matches", async () => {
  const tickets = kv.documents<{ status: string }>("live", { indexes: { byStatus: { paths: ["/status"] } } });
  const counts: unknown[] = [];
  for await (const { value } of tickets.live(() => tickets.count({ where: { status: "open" } }))) {
    if (counts.push(value) === 2) break;
    await tickets.put("a", { status: "open" });
  }
  expect(counts).toEqual([0, 1]);
});

test("a bucket has up to 32 indexes", async () => {
  const indexes = (length: number) =>
    Object.fromEntries(Array.from({ length }, (_, at) => [`byField${at}`, { paths: [`/field${at}`, "/created"] }]));
  for (const length of [12, 32])
    expect(await kv.documents("many", { indexes: indexes(length) }).indexes({ wait: "1m" })).toHaveLength(length);
  await expect(kv.documents("many", { indexes: { more: { paths: ["/x"] } } }).indexes()).rejects.toThrow(/32/);
});

describe("I2911: a unique index", () => {
  const indexes = { byEmail: { paths: ["/email"], unique: true } };
  const usersOf = (name = `users${++buckets}`) => kv.consistentBucket(name, { indexes });
  const TAKEN = { code: "not-unique", effect: "none", message: expect.stringContaining("byEmail") };

  test("lets one of many concurrent writers win, and refuses every kind of write", async () => {
    const users = usersOf();
    const outcomes = await users.putMany(
      Array.from({ length: 8 }, (_, at) => ({ key: `u${at}`, value: { email: "a" } })),
    );
    expect(outcomes.filter(({ ok }) => ok)).toHaveLength(1);
    await users.put("other", { email: "b" });
    await expect(users.patch("other", { email: "a" })).rejects.toMatchObject(TAKEN);
    await expect(users.update("other", () => ({ email: "a" }))).rejects.toMatchObject(TAKEN);
    await expect(users.patchWhere({ where: { email: "b" } }, { email: "a" })).rejects.toMatchObject(TAKEN);
    await expect(kv.transaction((tx) => tx.put(users, "other", { email: "a" }))).rejects.toMatchObject(TAKEN);
    await expect(
      kv.transaction((tx) => ["x", "y"].forEach((key) => tx.put(users, key, { email: "c" }))),
    ).rejects.toMatchObject(TAKEN);
    await expect(users.put("other", { email: ["a"] })).rejects.toMatchObject({ code: "bad-value" });
    for (const [at, value] of [{}, {}, { email: null }, { email: null }, { email: "c" }].entries())
      await users.put(`free${at}`, value);
  });

  test("frees a value with its item, and lets a transaction swap two", async () => {
    const users = usersOf();
    await users.putMany(["a", "b"].map((key) => ({ key, value: { email: key } })));
    await kv.transaction((tx) => {
      tx.put(users, "a", { email: "b" });
      tx.put(users, "b", { email: "a" });
    });
    await users.delete("a");
    await users.put("c", { email: "b" }, { expires: Date.now() + 50 });
    await expect.poll(() => users.get("c"), { timeout: 60_000 }).toBeUndefined();
    await users.put("d", { email: "b" });
    await kv.deleteBucket(users.name);
    await users.put("e", { email: "b" });
    await expect(users.put("f", { email: "b" })).rejects.toMatchObject(TAKEN);
  });

  test("tells long values apart, and is local to each collection", async () => {
    const users = usersOf();
    for (const end of ["1", "2"]) await users.put(end, { email: "x".repeat(600) + end });
    await expect(users.put("3", { email: `${"x".repeat(600)}2` })).rejects.toMatchObject(TAKEN);
    const teams = kv.consistentBucket("teams", inCollection({ indexes }));
    for (const key of ["one", "two"]) await teams.collection(key).put("ada", { email: "a" });
    await expect(teams.collection("one").put("bob", { email: "a" })).rejects.toMatchObject(TAKEN);
  });

  test("is not ready while two items from before have one value", async () => {
    await kv.consistentBucket("before").putMany(["a", "b"].map((key) => ({ key, value: { email: "same" } })));
    const users = usersOf("before");
    await expect(users.indexes({ wait: "1m" })).rejects.toMatchObject({
      code: "not-unique",
      message: expect.stringMatching(/before\/a.* and .*before\/b/),
    });
    await expect(users.put("c", { email: "same" })).rejects.toMatchObject(TAKEN);
    await users.patch("b", { email: "other" });
    expect(await users.indexes({ wait: "1m" })).toMatchObject([{ name: "byEmail", unique: true, ready: true }]);
  });

  test("is refused for documents, and where the bucket has it without unique", async () => {
    expect(() => kv.documents("loose", { indexes })).toThrow(/consistentBucket/);
    await expect(kv.configure("loose", { indexes })).rejects.toThrow(/consistent bucket/);
    await kv.configure("plainly", { consistency: "consistent", indexes: { byEmail: { paths: ["/email"] } } });
    await expect(usersOf("plainly").put("a", { email: "a" })).rejects.toThrow(/declared/);
  });
});
