/** What operators can do with links and linked buckets (I663). */
import { expect, test, vi } from "vitest";
import { tableBucket } from "../../../src/base/names.js";
import { sourcesAfter, sourcesThrough } from "../../../src/links/sources.js";
import { Sites } from "./sites.js";

const said = (outcome): string => (outcome.ok ? "ok" : `${outcome.failure.code}: ${outcome.failure.detail}`);

function world(...names: string[]) {
  const sites = new Sites();
  for (const name of names) sites.found(name, 1);
  const ask = (at: string, call) => said(sites.site(at).wait((done) => call(sites.node(at), done)));
  const set = (at: string, change, bucket = "b") => ask(at, (node, done) => node.setBucketConfig(bucket, change, done));
  return { sites, ask, set, config: (at: string, bucket = "b") => sites.node(at).bucketConfig(bucket) };
}

test("a linked bucket keeps its kind and mode, and its caller follows the inviting site", () => {
  const { sites, ask, set, config } = world("hq", "till");
  set("hq", { ordered: true, r: 1, merge: { "/a": "sum", "/b": "set" } });
  sites.link("till", "hq");
  expect(config("till")).toEqual({ ...config("hq"), r: "quorum" });
  for (const at of ["hq", "till"]) {
    for (const change of [{ conflicts: "lww" }, { ordered: false }, { consistency: "consistent" }])
      expect(set(at, change)).toMatch(/^bucket-linked/);
    expect(ask(at, (node, done) => node.deleteBucket("b", done))).toMatch(/^bucket-linked/);
    expect(
      set(at, { ...config(at), w: 1, ttl: 0, consistency: "available", merge: { "/b": "set", "/a": "sum" } }),
    ).toBe("ok");
  }
  expect(set("till", { ttl: 5 })).toMatch(/^bucket-linked.*change "ttl" at that site/);
  sites.wait("till", "hq");
  ask("till", (node, done) => node.linkAdmin.remove("hq", done));
  expect(ask("till", (node, done) => node.deleteBucket("b", done))).toBe("ok");
});

test("a caller that is offline configures itself, and adopting waits until it destroys no siblings", () => {
  const { sites, set, config } = world("hq", "till");
  const till = sites.site("till");
  set("hq", { conflicts: "lww" });
  sites.isCut = true;
  sites.add("till", "hq", sites.invite("hq", "till"), { buckets: ["b"] });
  expect(set("till", { ttl: 3_600 })).toBe("ok");
  for (const value of ["x", "y"]) till.put("n1", "k", value);
  sites.isCut = false;
  sites.timeline.run(20_000);
  expect(sites.status("till", "hq")).toMatchObject({
    state: "blocked",
    reason: expect.stringContaining("resolve them"),
  });
  expect(till.values("n1", "k")).toEqual(["x", "y"]);
  till.put("n1", "k", "z", { context: till.contextOf("n1", "k") });
  sites.wait("till", "hq");
  expect(config("till")).toEqual(config("hq"));
});

test("settings travel along a chain, and stop where it is closed to a ring", () => {
  const { sites, set, config } = world("a", "b", "c");
  sites.link("b", "a");
  sites.link("c", "b");
  expect(said(sites.add("a", "c", sites.invite("c", "a"), { merge: true }))).toBe("ok");
  for (const ttl of [100, 200]) expect(set("a", { ttl })).toBe("ok");
  sites.timeline.run(15_000);
  expect(["a", "b", "c"].map((at) => config(at).ttl)).toEqual([200, 200, 200]);
  sites.bytes = 0;
  sites.timeline.run(10_000);
  expect(sites.bytes).toBeLessThan(1_500);
  sites.wait("a", "c");
});

test("of sites that close a ring at once, one keeps its settings", () => {
  const clusters = ["c", "a", "d", "b"];
  let all = clusters.map(() => "");
  for (let step = 0; step < 20; step++) {
    const told = all.map((sources, at) => sourcesThrough(sources, clusters[at]));
    all = all.map((sources, at) => sourcesAfter(sources, told.at(at - 1)!, clusters[at]));
    if (step > 8) expect(all.map((sources) => sources === "")).toEqual([false, true, false, false]);
  }
});

test("add refuses what can never work, and stores nothing", () => {
  const { sites, set, config } = world("hq", "till", "other");
  const add = (bucket: string) =>
    said(sites.add("till", "hq", sites.invite("hq", bucket, { buckets: ["a", bucket] }), { merge: true }));
  set("hq", { ttl: 60 }, "a");
  set("hq", { ordered: true });
  sites.site("till").put("n1", "k", "v");
  expect(add("b")).toMatch(/^link-refused.*ordered only at the inviting site, and has keys/);
  set("till", { ordered: true }, "c");
  expect(add("c")).toMatch(/^link-refused.*ordered only at the calling site/);
  set("till", { consistency: "consistent" }, "d");
  expect(add("d")).toMatch(/^link-refused.*is consistent/);
  set("hq", { conflicts: "lww" }, "e");
  sites.link("other", "till", { buckets: ["e"] });
  sites.wait("other", "till");
  expect(add("e")).toMatch(/^link-refused.*would break its link other/);
  expect(said(sites.add("hq", "hq", sites.invite("hq", "self")))).toMatch(/^link-refused.*same cluster/);
  expect([sites.status("till", "hq"), sites.status("hq", "hq"), config("till", "a").ttl]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);

  const table = { bucket: tableBucket("orders", "0123456789ab"), settings: {}, definition: "AA==", revision: 1 };
  sites.site("hq").wait((done) => sites.node("hq").tableBuckets.define(table, done));
  for (const name of ["orders", table.bucket]) expect(() => add(name)).toThrow("tables can't be linked");
  sites.node("hq").stop(() => {});
  expect(() => add("f")).toThrow(/stop/);
});

test("a token serves one cluster, and renewing or revoking it ends the connection", () => {
  const { sites, ask } = world("hq", "till", "other");
  const expectCut = (key: string): void => {
    sites.site("hq").put("n1", key, "v");
    sites.timeline.run(5_000);
    expect([sites.status("till", "hq").state, sites.site("till").values("n1", key)]).toEqual(["blocked", []]);
  };
  sites.link("till", "hq");
  sites.wait("till", "hq");
  const token = sites.invite("hq", "till");
  expectCut("renewed");
  sites.add("till", "hq", token);
  sites.wait("till", "hq");
  expect(sites.site("till").values("n1", "renewed")).toEqual(["v"]);
  for (const merge of [false, true])
    expect(said(sites.add("other", "hq", token, { merge }))).toMatch(/^link-refused: another cluster/);
  expect(sites.status("hq", "till").state).toBe("live");
  ask("hq", (node, done) => node.linkAdmin.remove("till", done));
  expectCut("revoked");
});

test("the caller of a removed link calls less and less often", () => {
  const { sites, ask } = world("hq", "till");
  sites.link("till", "hq");
  sites.wait("till", "hq");
  ask("hq", (node, done) => node.linkAdmin.remove("till", done));
  const dial = vi.spyOn(sites, "dial");
  sites.timeline.run(60_000);
  expect(dial.mock.calls.length).toBeLessThan(8);
  sites.timeline.run(600_000);
  expect(dial.mock.calls.length).toBeLessThan(12);
  expect(sites.status("till", "hq")).toMatchObject({ state: "blocked" });
});

test("add calls again after a broken connection, but not after a refusal", () => {
  const { sites } = world("hq", "till");
  const token = sites.invite("hq", "till");
  const dial = vi.spyOn(sites, "dial");
  expect(said(sites.add("till", "hq", token.replace(/..$/, "ff")))).toMatch(/^link-refused: the token is refused/);
  expect(dial).toHaveBeenCalledTimes(1);
  dial.mockImplementationOnce((_, listener) => {
    sites.timeline.after(5_000, () => listener.closed("the connection has broken"));
    return { send() {}, close() {} };
  });
  expect(said(sites.add("till", "hq", token))).toBe("ok");
  sites.wait("till", "hq");
});

test("after many refusals, repeating the same add calls at once", () => {
  const { sites } = world("hq", "till");
  const token = sites.invite("hq", "till");
  const refusing = vi.spyOn(sites.node("hq").links, "admit").mockReturnValue(undefined);
  sites.add("till", "hq", token, { buckets: ["b"] });
  sites.timeline.run(50_000);
  refusing.mockRestore();
  sites.timeline.run(5_000);
  expect(sites.status("till", "hq").state).toBe("blocked");
  sites.add("till", "hq", token, { buckets: ["b"] });
  sites.timeline.run(5_000);
  expect(sites.status("till", "hq").state).toBe("live");
});

test("members that add one link at once make it once, while another is down", () => {
  const { sites } = world("hq");
  const shop = sites.found("shop", 4);
  const token = sites.invite("hq", "shop");
  const answers = [] as string[];
  shop.kill("n4");
  for (const name of ["n1", "n1", "n2", "n3"])
    shop.node(name).linkAdmin.add("hq", { to: "hq", token }, (outcome) => answers.push(said(outcome)));
  sites.timeline.until(() => answers.length === 4, 60_000, "the answers", 10);
  expect(answers).toEqual(["ok", "ok", "ok", "ok"]);
  sites.wait("shop", "hq");
  expect(shop.node("n2").links.list()).toHaveLength(1);
});
