/** A client whose seeds are URLs, with fake members behind a load balancer: whom it dials, when it dials again, and how long it waits. */
import { getEventListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { connect } from "@kvorum/client";
import { RawClient, RetryingTransport, type ClientOptions } from "@kvorum/client/internal";
import { globalWebSockets } from "../../src/base/platform/global-web-sockets.js";
import { peerSockets } from "../../src/base/platform/web.js";
import { UrlSocket } from "../../src/connection/url-socket.js";
import { balancer } from "../fake-balancer.js";
import { FakeClock } from "../fake-clock.js";
import { answerAll, bytes, cluster, inboxOf } from "../fake-cluster.js";
import { got, putDone, type FakeNode } from "../fake-node.js";
import { rejection } from "../rejection.js";

const A_GET = { message: { kind: "get" } } as never;

const TOKEN = `kvorum_${"1f".repeat(26)}`;
const KIB = 1024;
const WATCH = { bucket: "b", key: "k", prefix: "", cursor: "", waitMs: 5_000 };
const soon = <T>(look: () => T) => expect.poll(look, { timeout: 60_000, interval: 5 });

async function connectTo(urls: readonly string[], options: ClientOptions = {}): Promise<RawClient> {
  const raw = await RawClient.connect(urls, { timeoutMs: 60_000, ...options });
  onTestFinished(() => raw.close());
  return raw;
}

/** No time passes for this client unless the test moves its clock. */
async function behindOneUrl(count: number) {
  const clock = new FakeClock();
  const nodes = await cluster(count);
  const front = await balancer(nodes);
  const raw = await connectTo([front.url], { clock });
  return { clock, nodes, front, raw, inbox: inboxOf(nodes), client: new RetryingTransport(raw, 60_000) };
}

describe("a seed that is a URL (I1045)", () => {
  test.each([
    ["http", "", "/v1/client"],
    ["WS", "/", "/v1/client"],
    ["http", "/db/eu//", "/db/eu/v1/client"],
    ["ws", "/db/v1/client", "/db/v1/client"],
  ])("with %s and the path '%s' opens %s, and has its token only in the greeting", async (scheme, prefix, path) => {
    const nodes = await cluster(1);
    const { url, dials } = await balancer(nodes);
    await connectTo([url.replace("http", scheme) + prefix], { token: TOKEN });
    expect(dials.map((dial) => [dial.url, dial.headers["sec-websocket-protocol"]])).toEqual([
      [path, "kvorum-client.1"],
    ]);
    expect(dials[0]?.rawHeaders.join()).not.toContain(TOKEN);
    expect(nodes[0]?.greeted).toMatchObject([{ role: "client", credential: TOKEN }]);
  });

  test.each([
    [["ftp://127.0.0.1"], {}, "must look like https://db.example"],
    [["http://"], {}, "must look like https://db.example"],
    [["http://127.0.0.1:99999"], {}, "must look like https://db.example"],
    [["http://127.0.0.1:1/?token=secret"], {}, "cannot have a user, password, query or fragment"],
    [["http://ada:secret@127.0.0.1:1"], {}, "cannot have a user, password, query or fragment"],
    [["http://127.0.0.1:1", "127.0.0.1:1"], {}, "not some of each"],
    [["http://127.0.0.1:1"], { tls: { ca: "" } }, "must begin with https://"],
  ])("%j is refused before anything is dialled", async (seeds, options, text) => {
    const error = await rejection(connect(seeds, options));
    expect(error).toMatchObject({ code: "bad-parameter", message: expect.stringContaining(text) });
    expect(String(error)).not.toContain("secret");
  });

  test("a token for a URL without TLS causes a warning, unless it stays on this machine", async () => {
    const warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    onTestFinished(() => warned.mockRestore());
    const signal = AbortSignal.abort();
    for (const url of ["http://localhost:1", "ws://[::1]:1", "https://db.invalid", "http://db.invalid"])
      expect(await rejection(connect(url, { token: TOKEN, signal }))).toBe(signal.reason);
    expect(warned.mock.calls.map(([text]) => text)).toEqual([expect.stringContaining("unencrypted to db.invalid")]);
  });

  test("a runtime without TCP, or without a WebSocket, says what to do", async () => {
    await expect(peerSockets()).rejects.toThrow("give the URL of a node's HTTP port");
    vi.stubGlobal("WebSocket", undefined);
    onTestFinished(() => void vi.unstubAllGlobals());
    expect(() => globalWebSockets(undefined, "install ws")).toThrow("this runtime lacks: install ws");
  });

  test("an opening that fails names the likely causes, once for all URLs", async () => {
    const front = await balancer([]);
    front.isDown = true;
    const urls = [front.url, `${front.url}/db`];
    await soon(async () => String(await rejection(connect(urls, { timeout: 300 })))).toMatch(
      /did not open \(.*502\); \S+ the WebSocket did not open \(.*502\); tried .*--cors-origin.*proxy/,
    );
  });

  test("an outage after the client has worked gives no advice on the setup", async () => {
    const { nodes, front, raw } = await behindOneUrl(1);
    front.isDown = true;
    nodes[0]?.cut();
    await soon(async () => String(await rejection(raw.get("b", "k")))).toMatch(/did not open \(.*502\)$/);
  });

  test("is all that the client dials, also if a ring names members", async () => {
    const { nodes, raw } = await behindOneUrl(3);
    answerAll(nodes);
    await raw.refreshRing();
    await Promise.all(Array.from({ length: 200 }, (_, at) => raw.put("b", `k${at}`, bytes(1))));
    expect(nodes.map(({ greeted }) => greeted.length)).toEqual([1, 0, 0]);
  });
});

describe("where it would choose another member, the client dials again (I1046)", () => {
  test.each(["overloaded", "quorum-not-met", "stopping", "not-owner", "storage-failed"] as const)(
    "after %s; its watch moves too, and the other requests are still answered",
    async (code) => {
      const { clock, nodes, inbox, raw, client } = await behindOneUrl(2);
      void raw.watch(WATCH).catch(() => {});
      const slow = raw.get("b", "slow");
      const refused = client.put("b", "k", bytes(1), {});
      await inbox.take("client-watch");
      const waiting = await inbox.take("get");
      const first = await inbox.take("put");
      first.fail({ code, effect: "unknown" });
      const again = await inbox.take("put");
      expect(again.node).toBe(nodes[1]);
      expect(again.message.operation).toMatchObject({ id: first.message.operation?.id, maybeRetry: true });
      again.reply(putDone());
      await refused;
      clock.advance(50);
      expect((await inbox.take("client-watch")).node).toBe(nodes[1]);
      waiting.reply(got(bytes()));
      await slow;
      clock.advance(50);
      await soon(() => nodes.map(({ connections }) => connections)).toEqual([0, 1]);
    },
  );

  test("after a member has let an attempt expire, although it answers other requests", async () => {
    const { clock, nodes, inbox, raw } = await behindOneUrl(2);
    const called = new RetryingTransport(raw, 60_000).put("b", "k", bytes(1), { consistent: true });
    await inbox.take("put");
    for (let step = 0; step < 3; step++) {
      clock.advance(350);
      await raw.refreshRing();
    }
    clock.advance(100);
    const again = await inbox.take("put");
    expect(again.node).toBe(nodes[1]);
    again.reply(putDone());
    await called;
  });

  test("but not for a mistake in the request, and less and less often if all members refuse", async () => {
    const { clock, nodes, front, raw } = await behindOneUrl(2);
    const refuse = async (code: "overloaded" | "forbidden"): Promise<void> => {
      for (const node of nodes) node.behaviour = ({ fail }) => fail({ code });
      for (let step = 0; step < 100; step++, clock.advance(100))
        expect(await rejection(raw.get("b", "k"))).toMatchObject({ code });
    };
    await refuse("forbidden");
    expect(front.dials.length).toBe(1);
    await refuse("overloaded");
    expect(front.dials.length).toBeGreaterThan(5);
    expect(front.dials.length).toBeLessThan(12);
  });

  test("with several URLs, it passes one that does not open, and does not return to one that has failed", async () => {
    const nodes = await cluster(2);
    const fronts = await Promise.all([[], [nodes[0]!], [nodes[1]!]].map(balancer));
    fronts[0]!.held = [];
    const raw = await connectTo(fronts.map(({ url }) => url));
    const client = new RetryingTransport(raw, 60_000);
    answerAll(nodes);
    await soon(() => nodes.map(({ greeted }) => greeted.length)).toEqual([1, 1]);
    const asked = async () => (await client.get("b", "k", {})).context[0] as number;
    await soon(() => raw.session.next(A_GET, [raw.session.next(A_GET, [])!])?.ready).toBe(true);
    const first = await asked();
    (nodes[first] as FakeNode).behaviour = ({ fail }) => fail({ code: "quorum-not-met" });
    expect(await asked()).toBe(1 - first);
    answerAll(nodes);
    for (let i = 0; i < 20; i++) expect(await asked()).toBe(1 - first);
  });
});

describe("a URL that is down (I1047)", () => {
  test("is dialled with growing pauses, however many calls fail, and serves again soon after it is back", async () => {
    const { clock, nodes, front, raw } = await behindOneUrl(1);
    front.isDown = true;
    nodes[0]?.cut();
    for (let step = 0; step < 200; step++, clock.advance(100)) {
      const errors = await Promise.all([1, 2, 3].map(() => rejection(raw.put("b", "k", bytes(1)))));
      if (step > 0)
        expect(errors[0]).toMatchObject({ code: "unreachable", effect: "none", message: expect.stringMatching(/502/) });
    }
    expect(front.dials.length).toBeGreaterThan(10);
    expect(front.dials.length).toBeLessThan(25);
    front.isDown = false;
    answerAll(nodes);
    clock.advance(3_000);
    await raw.get("b", "k");
  });

  test("keeps a connection that is still opening when a request's time ends, and never sends that request", async () => {
    const { clock, nodes, front, inbox, raw } = await behindOneUrl(1);
    front.held = [];
    nodes[0]?.cut();
    await soon(() => raw.session.next(A_GET, [])?.ready).toBe(false);
    const early = rejection(raw.put("b", "early", bytes(1), { timeoutMs: 1_000 }));
    const late = raw.put("b", "late", bytes(2), { timeoutMs: 4_000, limitMs: 60_000 });
    await soon(() => front.held?.length).toBe(1);
    clock.advance(3_900);
    expect(await early).toMatchObject({
      code: "unreachable",
      effect: "none",
      message: expect.stringMatching(/has not opened/),
    });
    front.held[0]?.();
    const put = await inbox.take("put");
    expect([put.message.value, put.envelope.deadlineMs, front.dials.length]).toEqual([bytes(2), 4_000, 2]);
    put.reply(putDone());
    await late;
  });

  test("I1287: gives a temporary error if it opens just after a request's deadline", async () => {
    const { clock, nodes, front, raw } = await behindOneUrl(1);
    front.held = [];
    nodes[0]?.cut();
    await soon(() => raw.session.next(A_GET, [])?.ready).toBe(false);
    const called = rejection(raw.put("b", "k", bytes(1), { timeoutMs: 1_000 }));
    await soon(() => front.held?.length).toBe(1);
    clock.advance(1_010);
    front.held[0]?.();
    expect(await called).toMatchObject({ code: "unreachable", effect: "none" });
  });
});

describe("in a browser (I1288)", () => {
  /** A client whose connection has just broken. */
  async function page() {
    const window = new EventTarget();
    const document = Object.assign(new EventTarget(), { visibilityState: "hidden" });
    const navigator = { onLine: false };
    onTestFinished(() => void vi.unstubAllGlobals());
    vi.stubGlobal("navigator", navigator).stubGlobal("document", document);
    for (const name of ["addEventListener", "removeEventListener"]) vi.stubGlobal(name, window[name].bind(window));
    const made = await behindOneUrl(1);
    const member = made.raw.session.next(A_GET, [])!;
    made.front.isDown = true;
    made.nodes[0]?.cut();
    await soon(() => member.ready).toBe(false);
    answerAll(made.nodes);
    const failFor = async (seconds: number): Promise<void> => {
      for (let step = 0; step < 2 * seconds; step++) {
        made.clock.advance(500);
        await rejection(made.raw.refreshRing());
      }
    };
    return { ...made, window, document, navigator, member, failFor };
  }

  test("it hardly dials while offline, but still finds a node on its own machine", async () => {
    const { clock, front, raw, failFor } = await page();
    await failFor(120);
    expect(front.dials.length).toBeLessThan(16);
    front.isDown = false;
    clock.advance(30_000);
    await raw.get("b", "k");
  });

  test.each(["online", "visibilitychange"])("it dials at once after the event %s, until it is closed", async (type) => {
    const { front, raw, window, document, member, failFor } = await page();
    const target = type === "online" ? window : document;
    await failFor(10);
    front.isDown = false;
    document.dispatchEvent(new Event("visibilitychange"));
    expect([member.healthy, member.dialling]).toEqual([false, false]);
    document.visibilityState = "visible";
    target.dispatchEvent(new Event(type));
    expect(member.dialling).toBe(true);
    await raw.get("b", "k");
    target.dispatchEvent(new Event(type));
    expect(member.ready).toBe(true);
    await raw.close();
    expect(getEventListeners(target, type)).toEqual([]);
  });

  test("it gives up an attempt that hangs when the network returns, and the call takes the new one", async () => {
    const { clock, front, raw, window } = await page();
    front.isDown = false;
    front.held = [];
    const called = raw.get("b", "k");
    await soon(() => front.held?.length).toBe(1);
    front.held = undefined;
    window.dispatchEvent(new Event("online"));
    clock.advance(50);
    await called;
  });
});

describe("timers (I1048)", () => {
  /** The member greets after `roundTripMs` on the client's clock. */
  async function farAway(roundTripMs: number, overUrl = true) {
    const clock = new FakeClock();
    const nodes = await cluster(1);
    const [node] = nodes as [FakeNode];
    node.admit = () => (clock.advance(roundTripMs), undefined);
    const raw = await connectTo([overUrl ? (await balancer(nodes)).url : node.address], { clock });
    node.ring = undefined;
    return { clock, node, raw, inbox: inboxOf(nodes), client: new RetryingTransport(raw) };
  }

  test.each([
    [300, true],
    [1_000, true],
    [1_000, false],
  ])("with round trips of %i ms (URL: %s), a member keeps its time for a consistent write", async (ms, overUrl) => {
    const { clock, node, inbox, client } = await farAway(ms, overUrl);
    const trace = { target: undefined, retries: 0, hedged: false };
    const called = client.put("b", "k", bytes(1), { consistent: true, trace });
    const put = await inbox.take("put");
    clock.advance(ms + 1_000);
    put.reply(putDone());
    await called;
    expect([trace.retries, node.greeted.length]).toEqual([0, 1]);
  });

  test("the default timeout grows with the round trip, and shrinks with it; a member's share does not", async () => {
    const { clock, inbox, raw, client } = await farAway(300);
    expect(raw.defaultTimeoutMs).toBe(17_000);
    const called = client.get("b", "k", {});
    const get = await inbox.take("get");
    expect(get.envelope.deadlineMs).toBe(2_500);
    clock.advance(50);
    get.reply(got(bytes()));
    await called;
    expect(raw.defaultTimeoutMs).toBe(7_000);
  });

  test("a timeout that the program has set is not stretched, not even for a large value", async () => {
    const { clock, inbox, raw } = await farAway(1_000);
    const called = rejection(raw.put("b", "k", new Uint8Array(900 * KIB), { timeoutMs: 500 }));
    await inbox.take("put");
    clock.advance(650);
    expect(await called).toMatchObject({ code: "timeout", effect: "unknown" });
  });

  test("a client that only watches wakes twice a second, and is exact again for its next call", async () => {
    const { clock, inbox, raw } = await farAway(0);
    void raw.watch(WATCH).catch(() => {});
    await inbox.take("client-watch");
    const timers = vi.spyOn(clock, "after");
    clock.advance(2_100);
    expect(timers).toHaveBeenCalledTimes(5);
    const called = rejection(raw.get("b", "k", { timeoutMs: 100 }));
    clock.advance(200);
    expect(await called).toMatchObject({ code: "timeout" });
  });

  test("an upload gets the time of a slow line, and no more", async () => {
    const { clock, node, inbox, raw } = await farAway(0);
    const put = raw.put("b", "k", new Uint8Array(320_000), { timeoutMs: 1_000, limitMs: 60_000, isImpatient: true });
    const ended = vi.fn();
    put.catch(ended);
    await inbox.take("put");
    // At 256 kbit/s, it takes 10 s without any header, and the first piece of a large response 2 s more.
    clock.advance(14_000);
    await sleep(0);
    expect([ended.mock.calls.length, node.connections]).toEqual([0, 1]);
    clock.advance(7_000);
    expect(await rejection(put)).toMatchObject({ code: "timeout" });
  });
});

describe("the bytes of a WebSocket (I1049)", () => {
  function opened() {
    const events = new EventTarget();
    const sent: Uint8Array[] = [];
    const web = {
      binaryType: "blob",
      bufferedAmount: 0,
      close: vi.fn(),
      addEventListener: events.addEventListener.bind(events),
      send: (piece: Uint8Array) => void (sent.push(piece), (web.bufferedAmount += piece.length)),
    };
    const socket = new UrlSocket(() => web as never);
    onTestFinished(() => socket.destroy());
    events.dispatchEvent(new Event("open"));
    const receive = (data: unknown) => events.dispatchEvent(Object.assign(new Event("message"), { data }));
    return { socket, web, sent, receive };
  }

  test("leave at once, as copies of at most 64 KiB", () => {
    const { socket, sent } = opened();
    const slab = new Uint8Array(150 * KIB).fill(1);
    socket.write(slab, () => slab.fill(2));
    expect([slab[0], sent.map(({ length }) => length / KIB)]).toEqual([2, [64, 64, 22]]);
    expect(sent.every((piece) => !piece.includes(2))).toBe(true);
  });

  test("wait while the buffer is full, and go on at the next message, or else at a timer", async () => {
    const { socket, web, sent, receive } = opened();
    const written = vi.fn();
    socket.write(new Uint8Array(3 * 1024 * KIB), written);
    expect(sent.length).toBe(16);
    web.bufferedAmount = 0;
    receive(new ArrayBuffer(1));
    expect([sent.length, written.mock.calls.length]).toEqual([32, 0]);
    web.bufferedAmount = 0;
    await soon(() => [sent.length, written.mock.calls.length]).toEqual([48, 1]);
  });

  test("a WebSocket that a browser refuses to create ends like one that does not open", async () => {
    const socket = new UrlSocket(() => {
      throw new Error("mixed content");
    });
    const error = await new Promise((resolve) => socket.on("error", resolve));
    expect(String(error)).toContain("did not open (mixed content)");
  });
});
