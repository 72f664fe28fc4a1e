/** Links with a prefix, and read-only ones (I1070 to I1076). */
import { expect, test, vi } from "vitest";
import { idOf } from "../../../src/base/key-id.js";
import { FactStore } from "../../../src/node/membership/facts/fact-store.js";
import { testPrimitives } from "../../primitives.js";
import { ONE_MORE, patch } from "../patching.js";
import { bodyOf, MockSite, version } from "./mock-site.js";
import { Sites } from "./sites.js";

const SHOP7 = { prefix: "shop7/" };
const READ_ONLY = { readOnly: true };
const QUICK = { reapIntervalMs: 500, gossipIntervalMs: 1_000 };

function world(members = 1, settings = {}) {
  const sites = new Sites();
  sites.delayMs = 1;
  return { sites, hq: sites.found("hq", members, { ...QUICK, ...settings }), till: sites.found("till", 1, QUICK) };
}

/** The code and the text of a refusal. */
const why = (outcome): string => (outcome.ok ? "done" : `${outcome.failure.code}: ${outcome.failure.detail}`);

function invite(sites: Sites, at: string, name: string, more: object): string {
  const invitation = { buckets: ["b"], token: "kvorum_unused", ...more };
  return why(sites.site(at).wait((done) => sites.node(at).linkAdmin.invite(name, invitation, done)));
}

test("I1070: a caller hears neither the names nor the number of foreign keys, nor of the sites that write them", () => {
  const { sites, hq } = world();
  for (let at = 0; at < 600; at++) hq.put("n1", `shop77/${at}`, "v");
  hq.put("n1", "shop7/k", "v");
  sites.link("till", "hq", { prefix: "shop77/" });
  sites.wait("till", "hq");
  sites.site("till").stop("n1");
  const mock = new MockSite(sites, "shop7", SHOP7).call();
  sites.timeline.run(5_000);
  const all = (kind: string) => mock.heard.filter((each) => each.kind === kind);
  expect(all("offer").flatMap(({ keys }) => keys.map(({ id }) => hq.text(id)))).toEqual(["b/shop7/k"]);
  expect(Math.max(...all("checkpoint").map(({ keysLeft }) => keysLeft))).toBeLessThanOrEqual(1);
  expect(
    all("checkpoint")
      .flatMap(({ cursors }) => cursors)
      .at(-1).count,
  ).toBe(1);
  expect(all("sites").flatMap(({ instances }) => instances.map(({ site }) => site))).toEqual([""]);
}, 30_000);

test.each([false, true])("I1072: a faulty caller changes no key outside its prefix (ordered: %s)", (ordered) => {
  const { sites, hq } = world();
  hq.wait((done) => hq.node("n1").setBucketConfig("b", { ordered }, done));
  const mock = new MockSite(sites, "shop7", SHOP7);
  const answerTo = (key: string, sort: string): string | undefined => {
    mock.call().offer(idOf(testPrimitives, "b", key, "plain", ordered ? sort : undefined), 10);
    return mock.await("wanted")?.kind ?? mock.halt;
  };
  expect(answerTo("shop7/k", "x")).toBe("wanted");
  for (const key of ["shop8/k", "shop7", "shop", "shop77/k", "\uFEFFshop7/k"])
    expect(answerTo(key, key === "shop" ? "7/k" : "/k")).toContain("a key outside the link's prefix");
  expect(mock.call({ prefix: "" }).halt).toContain('is for b (prefix "shop7/"), but at the calling site for b');
});

test("I1075: a site of too old a release is refused before it is paired, and one of the last release is not", () => {
  const { sites } = world();
  const mock = new MockSite(sites);
  expect(mock.call({}, 2).halt).toContain("upgrade it to 0.7.0 or later");
  expect(sites.node("hq").links.list()).toMatchObject([{ state: "waiting" }]);
  expect(mock.call({}, 7).halt).toBeUndefined();
});

test("I1072: a faulty read-only caller changes no key, no setting and no name, and releases only its own hold", () => {
  const { sites, hq, till } = world();
  hq.put("n1", "k", "v");
  sites.link("till", "hq", { keepDeletesMs: 1_000 });
  sites.wait("till", "hq");
  till.stop("n1");
  hq.put("n1", "k", undefined, { context: hq.contextOf("n1", "k") });
  const before = hq.node("n1").bucketConfig("b");
  const buckets = [{ name: "b", settings: '{"conflicts":"lww","ttl":1,"sources":"00000abc"}' }];
  const mock = new MockSite(sites, "mock", { ...READ_ONLY, keepDeletesMs: 1_000 }).call({ buckets, keepDeletesMs: 0 });
  const publish = vi.spyOn(FactStore.prototype, "publish");
  mock.say({ kind: "sites", instances: [{ instance: 7, hops: 0, site: "" }] });
  sites.timeline.run(10_000);
  const facts = publish.mock.calls.map(([key]) => key);
  publish.mockRestore();
  expect([mock.halt, facts, hq.node("n1").bucketConfig("b")]).toEqual([undefined, [], before]);
  expect(hq.node("n1").cluster().tombstones).toMatchObject({ count: 1, reaped: 0 });
  expect(mock.send("k", bodyOf([version(1)]))).toContain("a change over a read-only link");
  expect(mock.call({ readOnly: false }).halt).toContain("is for b (read-only), but");
  expect(hq.values("n1", "k")).toEqual([]);
});

test("I1073: a caller refuses what could not be replicated, and keeps the foreign keys that it had", () => {
  const { sites, hq, till } = world();
  for (const key of ["k", "shop7/k"]) till.put("n1", key, "old");
  const token = sites.invite("hq", "till", SHOP7);
  expect(why(sites.add("till", "hq", token))).toContain("Keys outside its prefix stay at this site");
  expect(sites.add("till", "hq", token, { merge: true }).value).toMatchObject({ ...SHOP7, readOnly: false });
  expect(why(till.put("n1", "k", "new"))).toMatch(/^bucket-linked: .*begin with "shop7\/", so "k" can't be changed/);
  expect(why(till.put("n1", "k", undefined))).toMatch(/^bucket-linked/);
  expect(patch(till, "n1", ONE_MORE)).toBe("bucket-linked");
  sites.wait("till", "hq");
  expect([till, hq].map((site) => [site.values("n1", "k"), site.values("n1", "shop7/k")])).toEqual([
    [["old"], ["old"]],
    [[], ["old"]],
  ]);
  till.wait((done) => till.node("n1").linkAdmin.remove("hq", done));
  expect(why(till.put("n1", "k", "new"))).toBe("done");
});

test("I1074: the narrowing never changes, and a narrow caller has no wider link", () => {
  const { sites } = world();
  for (const prefix of ["shop7", "\uD800/", `${"x".repeat(256)}/`])
    expect(invite(sites, "hq", "bad", { prefix })).toMatch(/^bad-parameter/);
  const token = sites.invite("hq", "till", SHOP7);
  for (const more of [{}, { prefix: "shop8/" }, { ...SHOP7, ...READ_ONLY }])
    expect(invite(sites, "hq", "till", more)).toContain('invites another site for b (prefix "shop7/")');
  const wider = 'the link pad must be at least as narrow as hq (prefix "shop7/")';
  expect(invite(sites, "till", "pad", {})).toBe("done");
  expect(why(sites.add("till", "hq", token, { merge: true }))).toContain(wider);
  sites.site("till").wait((done) => sites.node("till").linkAdmin.remove("pad", done));
  expect(why(sites.add("till", "hq", token))).toBe("done");
  expect(invite(sites, "till", "pad", READ_ONLY)).toContain(wider);
  expect(invite(sites, "till", "pad", { prefix: "shop7/pad/" })).toBe("done");
});

test("I1074: a read-only link needs an unused bucket, and never merges", () => {
  const { sites, hq, till } = world();
  const token = sites.invite("hq", "till", READ_ONLY);
  const { context } = till.put("n1", "k", "old").value;
  expect(why(sites.add("till", "hq", token))).toMatch(/has keys here already.*`kvorum bucket b --delete`/);
  expect(why(sites.add("till", "hq", token, { merge: true }))).toContain("a read-only link can't merge");
  till.put("n1", "k", undefined, { context });
  expect(why(sites.add("till", "hq", token))).toContain("has tombstones here already");
  till.wait((done) => till.node("n1").deleteBucket("b", done));
  expect(why(sites.add("till", "hq", token))).toBe("done");
  expect(why(hq.wait((done) => hq.node("n1").linkAdmin.resync("till", true, done)))).toContain("can't merge");
});

test("I1076: a read-only caller gets only states that a majority of the inviting site has", () => {
  const { sites, hq, till } = world(3, { hints: false });
  for (const name of ["n1", "n2"]) hq.cut("n3", name);
  expect(why(hq.put("n3", "k", "v", { w: "one", sloppy: false }))).toBe("done");
  for (const name of ["n1", "n2"]) hq.heal("n3", name);
  sites.link("till", "hq", READ_ONLY);
  sites.timeline.until(() => till.values("n1", "k").length > 0, 60_000, "the copy", 5);
  expect(["n1", "n2"].flatMap((name) => hq.values(name, "k", { local: true }))).toContain("v");
});

test.each(["deleted", "expired"])(
  "I1076: a key that was %s, reaped and created again is no conflict at a read-only caller",
  (how) => {
    const { sites, hq, till } = world();
    sites.link("till", "hq", { ...READ_ONLY, keepDeletesMs: 1_000 });
    // This link never connects, and so holds the caller's dead records.
    sites.invite("till", "pad", READ_ONLY);
    const { context } = hq.put("n1", "k", "old", { ttlSeconds: how === "expired" ? 3 : 0 }).value;
    sites.wait("till", "hq");
    if (how === "deleted") hq.put("n1", "k", undefined, { context });
    sites.timeline.until(() => hq.node("n1").cluster().tombstones.reaped === 1, 200_000, "reaped", 1_000);
    expect(till.values("n1", "k")).toEqual([]);
    hq.put("n1", "k", "new");
    sites.wait("till", "hq");
    expect(till.stateOf(till.get("n1", "k")).siblings.map(({ value }) => till.text(value))).toEqual(["new"]);
    const request = till.node("n1").request(till.id("b", "k"), { via: "node", timeoutMs: 1_000 });
    expect(till.wait((done) => till.node("n1").getExpired(request, done)).value).toEqual([]);
  },
);

test("I1076: a value that --merge brings back reaches a read-only caller that still has its tombstone", () => {
  const { sites, hq, till } = world();
  const sendOld = () => expect(new MockSite(sites).call().send("k", bodyOf([version(1)]))).toBe("");
  sendOld();
  hq.wait((done) => hq.node("n1").linkAdmin.remove("mock", done));
  sites.link("till", "hq", { ...READ_ONLY, keepDeletesMs: 1_000 });
  sites.invite("till", "pad", READ_ONLY);
  hq.put("n1", "k", undefined, { context: hq.contextOf("n1", "k") });
  sites.timeline.until(() => hq.node("n1").cluster().tombstones.reaped === 1, 200_000, "reaped", 1_000);
  sendOld();
  sites.timeline.run(3_000);
  expect(sites.status("hq", "till")).toMatchObject({
    state: "syncing",
    reason: expect.stringContaining("not yet garbage-collected"),
  });
  till.wait((done) => till.node("n1").linkAdmin.remove("pad", done));
  sites.wait("till", "hq");
  expect(till.values("n1", "k")).toEqual(["v"]);
});
