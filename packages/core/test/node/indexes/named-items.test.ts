/** A find reads its candidates together. The tests count messages, reads of single keys, and virtual time. */
import { afterEach, expect, test, vi } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { Coordinator } from "../../../src/node/requests/coordinator.js";
import { Calls } from "../../../src/node/rpc/calls.js";
import { valueOf } from "../consensus/register-cluster.js";
import { UNREPAIRED } from "../ranges/shelf.js";
import { Library } from "./library.js";

afterEach(() => vi.restoreAllMocks());

const keys = (count: number): string[] => Array.from({ length: count }, (_, n) => `k${n}`);

function filled(count: number, note: string, ...options: ConstructorParameters<typeof Library>): Library {
  const library = new Library(...options);
  valueOf(library.configure({ indexes: { byN: { paths: ["/n"] } } }));
  keys(count).forEach((key, n) => library.save(named(library, key), { n, note }));
  library.cluster.timeline.run(1_000);
  return library;
}
const named = ({ kind }: Library, key: string) => (kind.includes("ordered") ? { key, sort: "s" } : key);

/** One page, with the members that were asked for items, and the number of candidates that were read alone. */
function costOf(library: Library, limit: number, by = "n1") {
  const asks = vi.spyOn(Calls.prototype, "ask");
  const gets = vi.spyOn(Coordinator.prototype, "get");
  const { items } = valueOf(library.findPage({ index: "byN", limit }, by));
  const asked = asks.mock.calls.filter(([, { kind }]) => kind === "items").map(([callee]) => callee.address);
  const alone = gets.mock.calls.length;
  for (const spy of [asks, gets]) spy.mockRestore();
  return { found: items.map(({ key }) => key), asked, alone };
}

test.each([
  ["plain", 9, 20],
  ["consistent", 5, 100],
  ["ordered", 4, 20],
] as const)("I1390: a page costs one message to each member: %s, %i members", (kind, members, limit) => {
  const { found, asked, alone } = costOf(filled(120, "", kind, { members }), limit);
  expect([found, alone]).toEqual([keys(limit), 0]);
  expect(asked.length).toBeGreaterThan(1);
  expect(asked).toEqual([...new Set(asked)]);
});

test("I1390: an owner that has missed a write decides nothing", () => {
  const library = filled(4, "old", "plain", UNREPAIRED);
  const { cluster } = library;
  cluster.kill("n1");
  library.save("k1", { n: 1, note: "new" }, {}, "n2");
  library.save("k2", undefined, {}, "n2");
  cluster.restart("n1");
  cluster.settle();
  expect(library.find({ index: "byN" }).map(({ key, value }) => [key, value])).toEqual([
    ["k0", { n: 0, note: "old" }],
    ["k1", { n: 1, note: "new" }],
    ["k3", { n: 3, note: "old" }],
  ]);
});

test("a member that is silent delays a page only once", () => {
  const library = filled(20, "", "plain");
  const { cluster } = library;
  cluster.pause("n2");
  const beganMs = cluster.timeline.nowMs;
  expect(costOf(library, 20)).toMatchObject({ found: keys(20), alone: 0 });
  expect(cluster.timeline.nowMs - beganMs).toBeLessThan(1.5 * limits.fallbackAfterMs);
});

test("documents that do not fit into the answers are read alone, and keep their order", () => {
  const { found, alone } = costOf(filled(8, "x".repeat(300_000), "plain"), 8);
  expect([found, alone]).toEqual([keys(8), 4]);
});
