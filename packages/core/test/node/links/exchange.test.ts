/** States cross a link in both directions (I645, I646, I647, I651). */
import { expect, test } from "vitest";
import { Sites } from "./sites.js";

test("a first copy, then writes on both sides of a cut, while a member of each site is down", () => {
  const sites = new Sites();
  const hq = sites.found("hq", 4);
  const shop = sites.found("shop", 3, {}, 128);
  for (let at = 0; at < 20; at++) hq.put("n1", `k${at}`, "old");
  sites.link("shop", "hq");
  sites.wait("shop", "hq");
  expect(sites.status("shop", "hq")).toMatchObject({ state: "live", keysReceived: 20, keysSent: 0 });

  sites.isCut = true;
  const vias = [sites.status("hq", "shop").via, sites.status("shop", "hq").via];
  for (const [at, site] of [hq, shop].entries()) {
    site.put("n1", "k0", `new ${at}`, { context: site.contextOf("n1", "k0") });
    site.put("n1", `k${at + 1}`, undefined, { context: site.contextOf("n1", `k${at + 1}`) });
    site.kill(vias[at]);
  }
  sites.timeline.run(20_000);
  expect(sites.status("shop", "hq").state).toBe("offline");
  sites.isCut = false;
  sites.wait("shop", "hq");
  for (const name of ["hq", "shop"]) {
    const values = [0, 1, 2, 3].map((at) => sites.site(name).values(sites.node(name).self, `k${at}`).sort());
    expect(values).toEqual([["new 0", "new 1"], [], [], ["old"]]);
  }
});

test("the bytes that cross follow the changed keys, also after a restart", () => {
  const sites = new Sites();
  const hq = sites.found("hq");
  const till = sites.found("till", 1);
  for (let at = 0; at < 1_200; at++) hq.put("n1", `k${at}`, "x".repeat(1_000));
  sites.link("till", "hq");
  sites.wait("till", "hq");
  expect(sites.bytes).toBeLessThan(1_200 * 1_300);
  sites.timeline.run(5_000);

  sites.bytes = 0;
  sites.timeline.run(60_000);
  expect(sites.bytes).toBeLessThan(60 * 40);

  sites.bytes = 0;
  till.stop("n1");
  hq.put("n1", "new", "x".repeat(1_000));
  till.start("n1");
  till.settle();
  sites.wait("till", "hq");
  expect(till.values("n1", "new")).toHaveLength(1);
  expect(sites.bytes).toBeLessThan(4_000);
});
