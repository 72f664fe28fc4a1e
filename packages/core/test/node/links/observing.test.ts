/** What people see of links: the names of sites (I657), and the risk report (I658). */
import { expect, test } from "vitest";
import { Reader, Writer } from "../../../src/base/bytes.js";
import { readLinkMessage, writeLinkMessage } from "../../../src/links/messages.js";
import { withWriters } from "../../../src/merging/read/settings.js";
import { decodeState } from "../../../src/versions/state-codec.js";
import { testPrimitives } from "../../primitives.js";
import { Sites } from "./sites.js";

const { text } = testPrimitives;

/** The site of each value of the key `k`. */
function named(site, member = "n1") {
  const { body, merging } = site.get(member, "k").value;
  const versions = withWriters(decodeState(new Reader(text, body)).siblings, merging);
  return Object.fromEntries(versions.map(({ value, origin }) => [Buffer.from(value).toString(), origin.site]));
}

test("each member names all sites of a star, also one that came later, and after a restart without a connection", () => {
  const sites = new Sites();
  const hq = sites.found("hq", 4);
  const a = sites.found("a", 1);
  const b = sites.found("b", 1);
  hq.put("n1", "k", "1");
  hq.put("n2", "k", "2");
  expect(hq.get("n1", "k").value.merging).toBeUndefined();
  for (const name of ["a", "b"]) {
    sites.link(name, "hq");
    sites.site(name).put("n1", "k", `of ${name}`);
    sites.wait(name, "hq");
  }
  sites.wait("a", "hq");
  const all = { 1: "hq", 2: "hq", "of a": "a", "of b": "b" };
  for (const member of hq.members.keys()) expect(named(hq, member)).toEqual(all);
  expect(named(a)).toEqual(all);

  a.start("n2");
  a.settle();
  a.put("n2", "k", "of a new member");
  sites.wait("a", "hq");
  sites.wait("b", "hq");
  sites.isCut = true;
  b.stop("n1");
  b.start("n1");
  b.settle();
  expect(named(b)).toEqual({ ...all, "of a new member": "a" });
});

test("sites that have one name for their link are still told apart", () => {
  const sites = new Sites();
  const hq = sites.found("hq", 1);
  const till = sites.found("till", 1);
  sites.add("till", "hq", sites.invite("hq", "hq"));
  hq.put("n1", "k", "far");
  till.put("n1", "k", "near");
  sites.wait("till", "hq");
  expect(named(till)).toEqual({ far: "hq", near: "this site" });
});

test.for([
  [1, "\u001b[2J"],
  [2_049, "shop"],
])("%i instances of the site %j are refused", ([length, site]) => {
  const writer = new Writer(text);
  writeLinkMessage(writer, {
    kind: "sites",
    instances: Array.from({ length }, () => ({ instance: 1, hops: 1, site })),
  });
  expect(() => readLinkMessage(new Reader(text, writer.take()))).toThrow();
});

test("a link that holds tombstones is named, and is a risk only while it is behind", () => {
  const sites = new Sites();
  const hq = sites.found("hq");
  sites.found("till", 1);
  const risk = () => hq.wait((done) => hq.node("n2").risk(2_000, done)).value;
  sites.link("till", "hq");
  hq.put("n1", "k", "1");
  sites.wait("hq", "till");
  expect(risk()).toMatchObject({ ok: true, conflicts: 0, lines: [expect.stringMatching(/^nothing/)] });
  // The saved position is no key to users.
  expect(hq.node("n1").stats().liveKeys).toBe(1);

  hq.put("n1", "k", undefined, { context: hq.contextOf("n1", "k") });
  sites.wait("hq", "till");
  expect(risk().lines).toEqual([expect.stringMatching(/^nothing/), expect.stringContaining("till holds tombstones")]);

  sites.isCut = true;
  sites.timeline.run(20_000);
  const lines = [expect.stringMatching(/till is offline, lags by .* holds tombstones.*kvorum link remove till/)];
  expect(risk()).toMatchObject({ ok: false, okWithoutLinks: true, linksAtRisk: ["till"], lines });
});

test("a connection that is lost without a reset is not blamed on the other site", () => {
  const sites = new Sites();
  const hq = sites.found("hq", 1);
  sites.found("till", 1);
  hq.put("n1", "k", "1");
  sites.link("till", "hq");
  sites.timeline.until(() => sites.status("hq", "till").via !== "", 10_000, "a connection", 1);
  sites.isCut = true;
  sites.timeline.run(10_000);
  expect(sites.status("hq", "till").reason).toMatch(/silent for \d+ s; the connection may be lost/);

  hq.stop("n1");
  hq.start("n1");
  hq.settle();
  expect(sites.status("hq", "till")).toMatchObject({ state: "offline", reason: "the other site has not called again" });
});
