/** Each link is a job, which tells operators what it waits for and why it last failed. */
import { expect, test, vi } from "vitest";
import { Jobs } from "../../../src/node/jobs.js";
import { Sites } from "./sites.js";

/** Founds a site of one member, and returns a function that finds one of its jobs. */
function found(sites: Sites, name: string) {
  const spy = vi.spyOn(Jobs.prototype, "scope");
  try {
    sites.found(name, 1);
    const jobs = spy.mock.contexts.at(-1) as Jobs;
    return (job: string) => jobs.view().find((each) => each.name === job);
  } finally {
    spy.mockRestore();
  }
}

test("a link's job follows its connection, and ends with the link", () => {
  const sites = new Sites();
  const atHq = found(sites, "hq");
  const atShop = found(sites, "shop");
  const token = sites.invite("hq", "shop");
  sites.timeline.run(5_000);
  const uncalled = atHq("link shop");
  expect(uncalled).toMatchObject({ waitsFor: "a call of the other site", lastFailure: null });
  expect(sites.node("hq").links.nowMs() - uncalled.since).toBeGreaterThan(4_000);

  sites.add("shop", "hq", token);
  sites.wait("shop", "hq");
  sites.timeline.until(() => atShop("link hq").waitsFor === "changes on n1", 5_000, "an idle connection", 10);

  sites.isCut = true;
  sites.timeline.until(() => atShop("link hq").waitsFor === "its next call of the other site", 60_000, "the end", 10);
  expect(atShop("link hq").lastFailure.reason).toBe("the other site is not responding");
  sites.timeline.until(() => atShop("link hq").waitsFor === `the other site's message "hello"`, 5_000, "a call", 10);

  sites.site("shop").wait((done) => sites.node("shop").linkAdmin.remove("hq", done));
  sites.timeline.run(1_000);
  expect(atShop("link hq")).toBeUndefined();
});

test("a member that stops ends its connections before its other jobs", () => {
  const sites = new Sites();
  found(sites, "hq");
  const atShop = found(sites, "shop");
  sites.link("shop", "hq");
  sites.wait("shop", "hq");
  const shop = sites.site("shop");
  const node = sites.node("shop");
  const id = shop.id("b", "k");
  node.put(node.request(id, { via: "node", timeoutMs: 1_000 }), shop.putCommand("k", "v"), () => {});
  node.stop(() => {});
  expect(atShop("link hq")).toBeUndefined();
  expect(atShop("numbering for links").waitsFor).toBeNull();

  sites.timeline.run(500);
  expect(sites.status("hq", "shop")).toMatchObject({ state: "offline", reason: "a member has stopped" });
  expect(atShop("numbering for links").tasks).toBe(0);
  expect(atShop("feeds for links").tasks).toBe(0);
});

test("I930: a member whose jobs have stopped neither shows nor stores copies for a link", () => {
  const sites = new Sites();
  const hq = sites.found("hq", 1);
  const shop = sites.found("shop", 3);
  sites.link("shop", "hq");
  sites.wait("shop", "hq");
  // The requests of the member that has the link are still on their way to another one when that stops.
  const held = new Map<string, ((reply: (answer: unknown) => void) => void)[]>();
  for (const name of shop.members.keys()) {
    const { dispatcher } = shop.node(name);
    const receive = dispatcher.receive.bind(dispatcher);
    dispatcher.receive = (envelope, link) => {
      if (!["link-copies", "link-store"].includes(envelope.message.kind)) return receive(envelope, link);
      held.set(name, [...(held.get(name) ?? []), (reply) => receive(envelope, { ...link, hello: link.hello, reply })]);
    };
  }
  hq.put("n1", "k", "v");
  sites.timeline.until(() => held.size > 0, 10_000, "a request for a link's copies");
  const [[name, requests]] = held;
  const { storage } = shop.member(name);
  shop.wait<void>((done) => shop.node(name).stop(done));
  const apply = vi.spyOn(storage, "apply");
  const replies = vi.fn();
  for (const deliver of requests) deliver(replies);
  sites.timeline.run(100);
  expect([apply.mock.calls.length, replies.mock.calls.length]).toEqual([0, 0]);
});
