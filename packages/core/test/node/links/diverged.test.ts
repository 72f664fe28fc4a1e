// tier: more
/** A site with old data stops its link, and the advice that it gives works (I649). A site that has lost data gets it again (I662). */
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { reinstate } from "../../../src/node/start/reinstating.js";
import { LinkHolds } from "../../../src/node/tombstones/link-holds.js";
import { testPrimitives } from "../../primitives.js";
import { foldersOf, startOn, storageOn } from "../folders.js";
import { Sites } from "./sites.js";

const OTHER = { hq: "shop", shop: "hq" };
const BOTH = ["hq", "shop"];
const QUIET = { gossipIntervalMs: 500 };

/** The shop calls. `early` and `late` are copies of one site's folders, from before and after the first contact. */
function linked(at: string, members = 1) {
  const sites = new Sites();
  for (const name of BOTH) sites.found(name, name === at ? members : 1, QUIET);
  const site = sites.site(at);
  const other = sites.site(OTHER[at]);
  const token = sites.invite("hq", "shop");
  sites.add("shop", "hq", token, { buckets: ["b"] });
  site.put("n1", "deleted", "old");
  const early = foldersOf(site);
  sites.wait("shop", "hq");
  const late = foldersOf(site);
  other.put("n1", "deleted", undefined, { context: other.contextOf("n1", "deleted") });
  site.put("n1", "k", "first");
  sites.wait("shop", "hq");
  return { sites, site, other, token, early, late };
}

function expectDiverged(sites: Sites, names: readonly string[], reason: string): void {
  for (const name of BOTH) sites.site(name).put("n1", "k", name);
  sites.timeline.run(25_000);
  for (const name of names) {
    expect(sites.status(name, OTHER[name])).toMatchObject({ state: "diverged", reason: expect.stringMatching(reason) });
    expect(resync(sites, name, false)).toMatchObject({ failure: { code: "link-refused" } });
  }
  for (const name of BOTH) expect(sites.site(name).values("n1", "k")).not.toContain(OTHER[name]);
}

function expectEqual(sites: Sites, values = ["first", "hq", "shop"]): void {
  for (const name of BOTH) sites.wait(name, OTHER[name]);
  for (const site of sites.all.values())
    expect([site.values("n1", "k"), site.values("n1", "deleted")]).toEqual([values, []]);
}

function resync(sites: Sites, at: string, merge: boolean) {
  return sites.site(at).wait((done) => sites.node(at).linkAdmin.resync(OTHER[at], merge, done));
}

function remove(sites: Sites, at: string): void {
  sites.site(at).wait((done) => sites.node(at).linkAdmin.remove(OTHER[at], done));
}

describe("a site with old data", { timeout: 60_000 }, () => {
  test.each([
    ["hq", "late", "hq", 3],
    ["hq", "early", "shop", 1],
    ["shop", "late", "hq", 1],
    ["shop", "early", "shop", 1],
  ])("%s is rolled back to its %s copy, and %s merges", (at, copy, merger, members) => {
    const { sites, site, ...copies } = linked(at, members);
    startOn(site, copies[copy]);
    expectDiverged(sites, BOTH, `${at === "hq" ? "inviting" : "calling"} site runs on an old copy.*resync --merge`);
    resync(sites, merger, true);
    expectEqual(sites);
  });

  test.each([
    ["late", "hq"],
    ["late", "shop"],
    ["early", "hq"],
  ])("the inviting site is restored from its %s backup, and %s merges", (copy, merger) => {
    const { sites, site, ...copies } = linked("hq");
    startOn(site, copies[copy], "restored");
    expectDiverged(sites, BOTH, "inviting site was restored.*resync --merge");
    resync(sites, merger, true);
    expectEqual(sites);
  });

  test("a restored caller stays silent until it is given the token", () => {
    const { sites, site, late, token } = linked("shop", 3);
    sites.bytes = 0;
    sites.isCut = true;
    startOn(site, late, "restored");
    sites.timeline.run(100);
    sites.isCut = false;
    expectDiverged(sites, ["shop"], "calling site was restored.*add --merge --to hq --link-token");
    expect(sites.bytes).toBe(0);
    expect(resync(sites, "shop", true)).toMatchObject({ failure: { detail: expect.stringContaining("--link-token") } });
    expect(sites.add("shop", "hq", token, { merge: true }).ok).toBe(true);
    expectEqual(sites);
  });

  test("a caller that is restored from before its first contact diverges when it gets a new token", () => {
    const { sites, site, early } = linked("shop");
    startOn(site, early, "restored");
    sites.link("shop", "hq");
    expectDiverged(sites, BOTH, "calling site was restored");
    resync(sites, "shop", true);
    expectEqual(sites);
  });

  test.each(BOTH)("a merge at %s counts once: the twin of a merged copy diverges too", (at) => {
    const { sites, site, late } = linked("shop");
    startOn(site, late);
    site.put("n1", "k", "twin");
    resync(sites, at, true);
    expectEqual(sites, ["first", "twin"]);
    startOn(site, late);
    expectDiverged(sites, BOTH, "old copy");
    resync(sites, at, true);
    expectEqual(sites, ["first", "hq", "shop", "twin"]);
  });

  test("a plain resync before the first call hides no rollback", () => {
    const { sites, site, late } = linked("shop");
    sites.isCut = true;
    startOn(site, late);
    for (const name of BOTH) expect(resync(sites, name, false).ok).toBe(true);
    sites.isCut = false;
    expectDiverged(sites, BOTH, "old copy");
  });

  test.each(BOTH)("%s may instead delete its bucket, and call a new link", (at) => {
    const { sites, site, late } = linked(at);
    startOn(site, late, "restored");
    for (const name of BOTH) remove(sites, name);
    expect(site.wait((done) => site.node("n1").deleteBucket("b", done))).toMatchObject({ ok: true });
    sites.link(at, OTHER[at]);
    sites.timeline.run(120_000);
    expectEqual(sites, ["first"]);
  });

  test("a link that was made again needs a merge, on either side", () => {
    const { sites } = linked("hq");
    remove(sites, "hq");
    const token = sites.invite("hq", "shop");
    sites.add("shop", "hq", token);
    expectDiverged(sites, BOTH, "made it again");
    resync(sites, "hq", true);
    expectEqual(sites);

    remove(sites, "shop");
    expect(sites.add("shop", "hq", token)).toMatchObject({ failure: { code: "link-refused" } });
    sites.add("shop", "hq", token, { merge: true });
    expectEqual(sites);
  });
});

describe("a staging copy of the calling site (I1755)", { timeout: 60_000 }, () => {
  /** The copy has deleted a key that the two real sites need. */
  function withStaging() {
    const { sites, site, token } = linked("hq", 3);
    const staging = sites.found("staging", 1, QUIET);
    startOn(staging, foldersOf(sites.site("shop")), "staging");
    staging.put("n1", "k", undefined, { context: staging.contextOf("n1", "k") });
    return { sites, hq: site, token };
  }

  test("is first advised to remove its link, and can't add it while the original is connected", () => {
    const { sites, hq, token } = withStaging();
    expect(/`kvorum ([^`]*)`/.exec(sites.status("staging", "hq").reason)?.[1]).toBe("link remove hq");
    const added = sites.add("staging", "hq", token, { merge: true });
    sites.timeline.run(10_000);
    expect(hq.values("n1", "k")).toEqual(["first"]);
    expect(added).toMatchObject({ failure: { code: "link-refused", detail: expect.stringContaining("another copy") } });
    expect(sites.status("shop", "hq").state).toBe("live");
  });

  test("stays refused at each member when the original disconnects later, until the merge is ordered again", () => {
    const { sites, hq, token } = withStaging();
    // With its buckets named, the link is stored without asking the other site.
    const merge = () => sites.add("staging", "hq", token, { merge: true, buckets: ["b"] });
    expect(merge().ok).toBe(true);
    sites.timeline.run(5_000);
    expect(sites.status("hq", "shop").state).toBe("live");
    sites.site("shop").kill("n1");
    hq.kill("n1");
    sites.timeline.run(40_000);
    expect(hq.values("n2", "k")).toEqual(["first"]);
    expect(sites.status("staging", "hq")).toMatchObject({ reason: expect.stringContaining("another copy") });
    merge();
    sites.wait("staging", "hq");
    expect(hq.values("n2", "k")).toEqual([]);
  });
});

describe("a site that loses data", { timeout: 60_000 }, () => {
  const LOST = { records: true, facts: false };

  test("does not diverge by a member that has lost records, is reinstated, or is wiped", () => {
    const { sites, site, late } = linked("shop", 3);
    const startAgain = (storage) => {
      site.kill("n2");
      site.start("n2", storage);
      site.settle();
      expectEqual(sites, ["first"]);
    };
    const lacking = Object.assign(storageOn(site, site.member("n2").storage.disk), { lost: LOST });
    lacking.disk.apply({ records: ["k", "deleted"].map((key) => ({ ...site.place(key), value: undefined })) });
    startAgain(lacking);

    site.kill("n2");
    const refused = site.start("n2", storageOn(site, late.get("n2")!));
    sites.timeline.until(() => refused.fatal !== undefined, 10_000, "the copy is refused");
    sites.timeline.run(100);
    const storage = storageOn(site, refused.storage.disk);
    site.wait((done) => reinstate(testPrimitives, storage, 1_700_000_000_000, done));
    startAgain(storage);

    startAgain(site.emptyStorage());
    expect(site.log.filter((line) => line.includes("diverged"))).toEqual([]);
  });

  test.each(["lost", "damaged"])("gets a %s record again, if it is a lone node", (how) => {
    const { sites, site } = linked("shop");
    sites.timeline.run(5_000);
    const storage = storageOn(site, site.member("n1").storage.disk);
    if (how === "damaged") storage.damage(site.place("k"));
    else Object.assign(storage, { lost: LOST }).disk.apply({ records: [{ ...site.place("k"), value: undefined }] });
    site.kill("n1");
    site.start("n1", storage);
    site.settle();
    site.get("n1", "k");
    sites.timeline.run(10_000);
    expectEqual(sites, ["first"]);
  });

  test("gets a key again whose only holders were wiped", () => {
    const { sites, site } = linked("shop", 3);
    sites.timeline.run(5_000);
    for (const name of ["n2", "n3"]) site.kill(name);
    site.member("n1").storage.disk.apply({ records: [{ ...site.place("k"), value: undefined }] });
    for (const name of ["n2", "n3"]) site.start(name, site.emptyStorage());
    site.settle();
    expectEqual(sites, ["first"]);
  });
});

test("an old connection that another has overtaken does not take the other site for an old copy", () => {
  const sites = new Sites();
  for (const name of BOTH) sites.found(name, 1, QUIET);
  sites.link("shop", "hq", { keepDeletesMs: 4_000 });
  for (const name of BOTH) sites.wait(name, OTHER[name]);
  sites.timeline.run(4_000);
  // What a feed has released for a second connection. A new connection resumes from that position, unless the site has lost it.
  const released = { pass: 0, released: { number: 1n << 70n, atMs: 0 }, pending: [] };
  const releaseOf = vi.spyOn(LinkHolds.prototype, "releaseOf").mockReturnValue(released);
  onTestFinished(() => releaseOf.mockRestore());
  const states = () => BOTH.map((name) => sites.status(name, OTHER[name]).state);
  sites.timeline.until(() => states().some((state) => state !== "live"), 10_000, "the end of the connection", 10);
  expect(states()).not.toContain("diverged");
  sites.timeline.run(5_000);
  expect(states()).toEqual(["diverged", "diverged"]);
});
