/** Results never depend on the plan (I2910), and the work of a query depends only on what it must read. */
import { describe, expect, it } from "vitest";
import { Rng } from "../../../src/base/rng.js";
import { valueOf } from "../consensus/register-cluster.js";
import { drawDocument, KEYS, type Pick, type Row } from "../indexes/plain-find.js";
import { keys, workOf, writeAll } from "../ranges/work.js";
import { Desk } from "./desk.js";
import { byNames, drawQuery, INDEXES, PHRASES, plainQuery } from "./plain-query.js";

const SEEDS = Number(process.env["KVORUM_SEEDS"] ?? 1);
const namesOf = (rows: readonly Partial<Row>[]): string[] => rows.map(({ key, sort }) => `${key} ${sort ?? ""}`);
const LOCAL = Object.fromEntries(
  Object.entries(INDEXES).map(([name, index]) => [`${name}Here`, { ...index, local: true }]),
);

describe.each(["plain", "ordered", "ordered-consistent"] as const)("I2910: in a %s bucket", (kind) => {
  it.each(Array.from({ length: SEEDS }, (_, at) => at + 1))(
    "random queries agree with a plain reference, seed %i",
    (seed) => {
      const rng = new Rng(seed).fork(kind);
      const pick: Pick = (choices) => rng.pick(choices);
      const desk = new Desk(kind, { members: 4, seed });
      const draw = () => ({ ...drawDocument(pick), text: pick(PHRASES) });
      for (let at = 0; at < 40; at++) {
        const names = kind === "plain" ? `${pick(KEYS)}-${at}` : { key: pick(KEYS), sort: `s${at}` };
        desk.save(names, draw());
        if (kind !== "ordered-consistent" && at % 4 === 0) desk.race(names, [draw(), draw()]);
      }
      const rows = desk.entries();
      let matched = 0;
      const compare = (rounds: number, through: string[]): void => {
        for (let round = 0; round < rounds; round++) {
          const query = drawQuery(pick);
          if (desk.cluster.node("n1").bucketConfig("b").indexes === undefined) query.search = undefined;
          const scope: { key?: string; prefix?: string } = pick([
            {},
            {},
            { prefix: "k1" },
            kind === "plain" ? {} : { key: "k1" },
          ]);
          const inScope = rows.filter(({ key }) => key.startsWith(scope.prefix ?? "") && key === (scope.key ?? key));
          const expected = plainQuery(inScope, query);
          const limit = pick([1, 3, 100]);
          const pages = desk.pages({ ...query, scan: true }, { ...scope, limit }, through);
          const found = pages.flatMap(({ items }) => items) as unknown as Row[];
          const about = JSON.stringify([query, scope, limit]);
          expect(namesOf(query.orderBy ? found : found.sort(byNames)), about).toEqual(namesOf(expected));
          expect(Math.max(...pages.map(({ items }) => items.length)), about).toBeLessThanOrEqual(limit);
          expect(desk.total("count", { ...query, scan: true }, { ...scope, action: "count" }, through), about).toBe(
            expected.length,
          );
          matched += expected.length;
        }
      };
      compare(20, ["n1", "n2", "n3", "n4"]);
      valueOf(desk.configure({ indexes: { ...INDEXES, ...(kind !== "plain" && LOCAL) } }));
      desk.untilBuilt();
      compare(80, ["n1", "n2", "n3", "n4"]);
      desk.without("n3", (others) => compare(20, others));
      expect(matched).toBeGreaterThan(200);
    },
  );
});

describe("the work of a query", () => {
  const filled = (items: number): Desk => {
    const desk = new Desk("plain");
    valueOf(desk.configure({ indexes: { byStatus: { paths: ["/status", "/created"] } } }));
    writeAll(desk, keys("k", items), '{"status":"open","created":1,"owner":"ada"}', {
      contentType: "application/json",
    });
    desk.untilBuilt();
    return desk;
  };

  it("stays the same for a page from an index with ten times the data, and grows tenfold for a scan", () => {
    const [small, large] = [filled(100), filled(1_000)].map((desk) => ({
      page: workOf(desk, () =>
        valueOf(
          desk.ask({ where: { status: { $in: ["open", "new"] }, owner: "ada" }, orderBy: ["-created"], limit: 20 }),
        ),
      ),
      scan: workOf(desk, () => desk.pages({ where: { owner: "bob" }, scan: true })),
    }));
    expect(large!.page.records).toBeLessThanOrEqual(1.2 * small!.page.records);
    expect(large!.page.entries).toBeLessThanOrEqual(1.2 * small!.page.entries);
    expect(large!.scan.records / small!.scan.records).toBeLessThan(12);
  });

  it.each([
    ["too deep", `{"where":${'{"$not":'.repeat(40)}{"a":1}${"}".repeat(40)}}`, /nested more than 16/],
    ["too wide", { where: { $or: Array.from({ length: 300 }, (_, a) => ({ a })) } }, /more than 256 conditions/],
    [
      "too long a list",
      { where: { a: { $in: Array.from({ length: 1_001 }, (_, at) => at) } } },
      /more than 1000 values/,
    ],
    ["too large", { where: { a: "x".repeat(70_000) } }, /more than 65536 bytes/],
    ["an unknown operator", { where: { a: { $regex: "x" } } }, /unknown operator "\$regex"/],
  ])("is none for a filter with %s", (_, body, detail) => {
    const desk = new Desk("plain", { members: 1 });
    const work = workOf(desk, () =>
      expect(desk.ask(body)).toMatchObject({
        failure: { code: "bad-parameter", detail: expect.stringMatching(detail) },
      }),
    );
    expect(work.records).toBe(0);
  });
});

it.each(["plain", "ordered-consistent"] as const)(
  "I2914: a bulk write in a %s bucket tests its filter again",
  (kind) => {
    const desk = new Desk(kind);
    const items = ["changed", "deleted", "same"].map((key) => (kind === "plain" ? { key } : { key, sort: "s" }));
    for (const item of items) desk.save(item, { status: "open" });
    const query = { where: { status: "open" }, scan: true };
    const listed = valueOf(desk.ask({ ...query, dryRun: true }, { action: "delete" })).summary;
    expect(listed["matched"]).toBe("3");
    desk.save(items[0], { status: "closed" });
    desk.save(items[1], undefined);
    const step = { ...query, items, run: JSON.parse(listed["run"]), patch: { seen: true } };
    expect(valueOf(desk.ask(step, { action: "patch" })).summary).toMatchObject({ matched: "1", changed: "1" });
    expect(Object.fromEntries(desk.entries().map(({ key, value }) => [key, value]))).toEqual({
      changed: { status: "closed" },
      same: { status: "open", seen: true },
    });
  },
);

it("32 indexes reach all members, survive a restart, and can be replaced by a few", () => {
  const desk = new Desk("plain");
  const indexes = Object.fromEntries(
    Array.from({ length: 32 }, (_, at) => [`by${at}`, { paths: [`/größe${at}`, `/${"x".repeat(150)}`] }]),
  );
  const indexesAt = (name: string) => desk.cluster.node(name).bucketConfig("b").indexes;
  valueOf(desk.configure({ indexes }));
  desk.without("n2", () => {});
  expect(["n1", "n2", "n3"].map(indexesAt)).toEqual([indexes, indexes, indexes]);
  valueOf(desk.configure({ indexes: { byA: { paths: ["/a"] } } }, "n3"));
  desk.cluster.settle();
  expect(["n1", "n2"].map(indexesAt)).toEqual([{ byA: { paths: ["/a"] } }, { byA: { paths: ["/a"] } }]);
});
