/** Links hold tombstones and expired values, cheaply, and let them go in the end (I648, I661). */
import { expect, test, vi } from "vitest";
import { Sites } from "./sites.js";

const QUICK = { reapIntervalMs: 1_000, gossipIntervalMs: 500 };
const KEEP = { keepDeletesMs: 8_000 };

function deadAt(sites: Sites, name: string): number {
  return [...sites.site(name).members.values()].reduce((sum, { node }) => sum + node!.cluster().tombstones.count, 0);
}

test("in a chain, only the neighbour of an absent site holds dead records; then all reap them, once", () => {
  const sites = new Sites();
  const { timeline } = sites;
  const hq = sites.found("hq", 1, QUICK);
  sites.found("shop", 3, QUICK);
  const till = sites.found("till", 1, QUICK);
  for (const key of ["deleted", "expired"]) hq.put("n1", key, "old");
  sites.link("shop", "hq", KEEP);
  sites.wait("shop", "hq");
  sites.link("till", "shop", KEEP);
  sites.wait("till", "shop");
  till.stop("n1");
  hq.put("n1", "deleted", undefined, { context: hq.contextOf("n1", "deleted") });
  hq.put("n1", "expired", "brief", { context: hq.contextOf("n1", "expired"), ttlSeconds: 1 });
  timeline.until(() => hq.node("n1").cluster().tombstones.reaped === 2, 200_000, "reaped at hq", 1_000);
  timeline.run(30_000);
  expect(deadAt(sites, "shop")).toBe(6);
  const { oldest } = sites.node("shop").cluster().tombstones;
  expect(oldest).toMatchObject({ key: "deleted", why: expect.stringContaining("the link till holds it") });
  expect(sites.node("shop").stats().oldestTombstoneMs).toBe(0);

  till.start("n1");
  till.settle();
  sites.wait("till", "shop");
  timeline.until(() => deadAt(sites, "shop") + deadAt(sites, "till") === 0, 200_000, "reaped", 1_000);
  timeline.run(20_000);
  for (const site of sites.all.values()) {
    expect([site.values("n1", "deleted"), site.values("n1", "expired")]).toEqual([[], []]);
    expect(site.node("n1").cluster().tombstones).toMatchObject({ count: 0, reaped: 2 });
  }
}, 60_000);

test.each(["returns", "is removed"])(
  "many held tombstones cost no reads, and go when the link %s",
  (how) => {
    const sites = new Sites();
    const { timeline } = sites;
    const hq = sites.found("hq", 1, { ...QUICK, reapIntervalMs: 100 });
    sites.found("till", 1, QUICK);
    sites.link("till", "hq", KEEP);
    sites.wait("till", "hq");
    sites.isCut = true;
    const bury = (id: Uint8Array) => {
      const { context } = hq.put("n1", "", "v", { id }).value;
      hq.put("n1", "", undefined, { id, context });
    };
    for (let at = 0; at < 500; at++) bury(hq.id("b", `k${at}`));
    bury(hq.id("other", "k"));
    timeline.until(() => hq.node("n1").cluster().tombstones.reaped === 1, 60_000, "the other bucket is reaped", 500);
    timeline.run(20_000);

    const { disk } = hq.member("n1").storage;
    const reads = vi.spyOn(disk, "record");
    const ranges = vi.spyOn(disk.order, "take");
    const passes = 100;
    timeline.run(passes * 100);
    expect(reads.mock.calls.length).toBeLessThan(10);
    expect(ranges.mock.results.flatMap(({ value }) => value).length).toBeLessThan((passes * 500) / 10);
    expect(hq.node("n1").cluster().tombstones).toMatchObject({ count: 500, oldest: { key: "k0" } });

    if (how === "returns") sites.isCut = false;
    else hq.wait((done) => hq.node("n1").linkAdmin.remove("till", done));
    timeline.until(() => deadAt(sites, "hq") === 0, 90_000, "reaped", 500);
  },
  60_000,
);
