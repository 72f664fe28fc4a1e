// tier: more
/** The WebSockets of links, between a real API and a real dialer: who gets in (I652), and what a faulty site can cost (I653). */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { get } from "node:https";
import { setImmediate as nextTurn } from "node:timers/promises";
import { fail, LINK_PROTOCOL, linkLimits, ok, openAccess } from "@kvorum/core";
import { expect, onTestFinished, test, vi } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import { systemClock } from "../../../../client/src/base/system-clock.js";
import { ConnectionError } from "../../../src/rest-client/connection-error.js";
import { endingOfError } from "../../../src/network/links/reasons.js";
import { LinkTransport } from "../../../src/network/links/transport.js";
import { issueAuthority, issueFor } from "../../../src/network/tls/issue.js";
import { secureServer } from "../../../src/network/tls/secure-server.js";
import { serveRest } from "../../api/rest/harness.js";

const [TOKEN, OTHER] = ["1f", "2e"].map((byte) => `kvorum_${byte.repeat(26)}`);
const FRAME = new Uint8Array(linkLimits.frameBytesMax);
const MIB = 1024 * 1024;
const authorization = `Bearer ${TOKEN}`;
const soon = (check) => vi.waitFor(check, { timeout: 30_000, interval: 5 });

/** One end of a connection, as the core would be. */
class End {
  socket;
  bytes = 0;
  signsOfLife = 0;
  ending: string | undefined;

  receive(frame): void {
    this.bytes += frame.length;
  }

  heard(): void {
    this.signsOfLife++;
  }

  closed(reason, isRefused): void {
    this.ending = `${isRefused ? "blocked" : "offline"}: ${reason}`;
  }

  send(bytes: number): void {
    for (let left = bytes; left > 0; left -= FRAME.length) this.socket.send(FRAME.subarray(0, left));
  }

  ends(pattern: RegExp) {
    return soon(() => expect(this.ending).toMatch(pattern));
  }

  gets(bytes: number) {
    return soon(() => expect([this.bytes, this.ending]).toEqual([bytes, undefined]));
  }
}

function newTransport(report = vi.fn(), clock = systemClock) {
  const transport = new LinkTransport({ clock, faults: { report }, insecure: false });
  onTestFinished(() => transport.close());
  return transport;
}

function dial(to: string, more = {}, transport = newTransport()): End {
  const end = new End();
  end.socket = transport.dial({ to, token: TOKEN, ca: undefined, ...more }, end);
  expect(end.ending).toBeUndefined();
  return end;
}

async function openSite(limits = {}, more = {}) {
  const report = vi.fn(() => "fault-1");
  const denied = vi.fn();
  const tokens = [TOKEN];
  const ends = [] as End[];
  const api = await serveRest(limits, 0, {
    linkTransport: newTransport(report),
    access: { ...openAccess, denied },
    ...more,
  });
  onTestFinished(() => api.api.close());
  const take = (socket) => ends[ends.push(Object.assign(new End(), { socket })) - 1];
  api.node.links = { admit: (token) => (tokens.includes(token) ? take : undefined) };
  const url = `http://127.0.0.1:${api.port}`;
  const accepted = (): Promise<End> => vi.waitUntil(() => ends.shift(), { timeout: 30_000, interval: 5 });
  /** A caller that the test controls frame by frame. */
  const faulty = async (perMessageDeflate = false) => {
    const socket = new WebSocket(`${url}/v1/link`, LINK_PROTOCOL, { headers: { authorization }, perMessageDeflate });
    onTestFinished(() => socket.terminate());
    await once(socket, "open");
    return { socket, end: await accepted() };
  };
  return { ...api, url, report, denied, tokens, accepted, faulty };
}

async function serve(answer) {
  const server = createServer(answer).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

test("the largest messages cross in both directions at once, and closing sends what waits", async () => {
  const site = await openSite();
  const patient = { monotonicMs: () => 0, after: () => () => {} };
  const near = dial(site.url, {}, newTransport(vi.fn(), patient));
  near.send(80 * MIB);
  const far = await site.accepted();
  far.send(80 * MIB);
  await Promise.all([near.gets(80 * MIB), far.gets(80 * MIB)]);
  near.send(MIB / 2);
  near.socket.close();
  await far.ends(/^offline/);
  expect([far.bytes, near.ending]).toEqual([80.5 * MIB, undefined]);
});

test("an open cluster still asks for the token, and each refusal is an audited problem", async () => {
  const site = await openSite();
  const upgrade = { authorization, connection: "Upgrade", upgrade: "websocket" };
  for (const [headers, type, detail] of [
    [{}, "unauthorized", "needs a token"],
    [{ ...upgrade, authorization: `Bearer ${OTHER}` }, "unauthorized", "no link here"],
    [{ authorization }, "bad-parameter", "a proxy must"],
    [{ authorization, upgrade: "websocket" }, "bad-parameter", "a proxy must"],
    [{ ...upgrade, "sec-websocket-protocol": "kvorum-link.99" }, "link-refused", LINK_PROTOCOL],
    [{ ...upgrade, "sec-websocket-protocol": LINK_PROTOCOL }, "bad-parameter", "Sec-WebSocket-Key"],
  ]) {
    const answer = await site.ask("GET", "/v1/link", { headers });
    expect(answer.json()).toMatchObject({
      type: `urn:kvorum:${type as string}`,
      detail: expect.stringContaining(detail),
    });
    expect(site.denied.mock.calls.splice(0)).toMatchObject([[{ path: "/v1/link", why: type }]]);
  }
  expect((await site.ask("GET", "/v1/link?nonsense=1", { headers: upgrade })).json().detail).toContain("no parameters");
});

test("a member refuses a token only when it has heard a majority", async () => {
  const site = await openSite();
  await dial(site.url, { token: OTHER }).ends(/^blocked.*401: no link here has this token/);
  site.node.confirm = (_, reply) => reply(fail("quorum-not-met", "no majority"));
  await dial(site.url, { token: OTHER }).ends(/^offline.*503: no majority/);
  site.node.confirm = (_, reply) => reply(ok(site.tokens.push(OTHER) > 0));
  dial(site.url, { token: OTHER });
  await site.accepted();
});

test("other offers of an upgrade are ignored, and their connection goes on", async () => {
  const site = await openSite();
  const socket = site.open();
  for (const [line, protocol, body] of [
    ["PUT /v1/kv/b/k", "h2c", "value"],
    ["GET /health/live", "websocket", ""],
    ["GET /health/live", "h2c", ""],
  ]) {
    socket.write(
      `${line} HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: ${protocol}\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
    );
    expect(String(await once(socket, "data"))).toMatch(/^HTTP\/1.1 20.*keep-alive/s);
  }
  socket.destroy();
  expect(site.node.puts).toHaveLength(1);
});

test("an upgrade behind an unanswered request ends only its connection", async () => {
  const site = await openSite();
  const upgrade = "GET /v1/link HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n";
  await site.raw(`GET /v1/kv/b/k HTTP/1.1\r\nHost: a\r\n\r\n${upgrade}`);
  expect(await site.raw(upgrade)).toMatch(/^HTTP\/1.1 401/);
});

test("a link outlasts idle connections, and does not hold up a stop", async () => {
  const site = await openSite({ httpConnectionsMax: 2, httpIdleTimeoutMs: 100, httpStopGraceMs: 3_600_000 });
  const { socket, end } = await site.faulty();
  const idle = async () => {
    const other = site.open();
    other.write("GET /health/live HTTP/1.1\r\nHost: a\r\n\r\n");
    await once(other, "data");
    return other;
  };
  await idle();
  await once(await idle(), "close");
  socket.send(FRAME);
  await end.gets(FRAME.length);
  socket.pause();
  end.send(64 * MIB);
  await site.api.close();
  await end.ends(/^offline/);
});

test.each([
  ["text", (socket) => socket.send("hello"), /sent text/],
  [
    "too large a frame",
    (socket) => socket.send(new Uint8Array(2 * FRAME.length), { compress: false }),
    /invalid frame/,
  ],
  ["a frame that inflates too far", (socket) => socket.send(new Uint8Array(2 * FRAME.length)), /invalid frame/],
  ["endless fragments", (socket) => socket.send(Uint8Array.of(1), { fin: false }), /invalid frame/],
  ["pings", (socket) => socket.ping(), /too many pings/],
  ["pongs", (socket) => socket.pong(), /too many pings/],
])("a site that sends %s is cut off", async (_, send, reason) => {
  const { socket, end } = await (await openSite()).faulty(true);
  for (let count = 0; count < 200; count++) send(socket);
  await end.ends(reason);
  expect(end.bytes).toBe(0);
});

test("I1065: each frame is compressed alone, if the other site can", async () => {
  const site = await openSite();
  const text = Buffer.from('{"item":"pen"}'.repeat(1_000));
  const random = randomBytes(FRAME.length);
  const wireBytes = async (isOffered: boolean, frames: Buffer[]): Promise<number[]> => {
    const { socket, end } = await site.faulty(isOffered);
    const sizes: number[] = [];
    for (const frame of frames) {
      const before = socket._socket.bytesRead;
      end.socket.send(frame);
      expect((await once(socket, "message"))[0].equals(frame)).toBe(true);
      sizes.push(socket._socket.bytesRead - before);
    }
    return sizes;
  };
  const secret = random.subarray(0, 1_000);
  const [ofText, first, again] = await wireBytes(true, [text, secret, secret]);
  expect([ofText < 200, again]).toEqual([true, first]);
  expect(await wireBytes(false, [text])).toEqual([text.length + 4]);
  dial(site.url).socket.send(random);
  await (await site.accepted()).gets(random.length);
});

test("I1060: a part of a frame is a sign of life, at both ends", async () => {
  const site = await openSite();
  const part = Uint8Array.of(0x82, 126, 255, 255);
  const { socket, end } = await site.faulty();
  socket._socket.write(part.with(1, 0x80 | 126));
  await soon(() => expect([end.signsOfLife > 0, end.bytes]).toEqual([true, 0]));

  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => server.close());
  await once(server, "listening");
  const near = dial(`http://127.0.0.1:${server.address().port}`);
  const [far, request] = await once(server, "connection");
  far.send(Uint8Array.of(1));
  await near.gets(1);
  near.signsOfLife = 0;
  request.socket.write(part);
  await soon(() => expect([near.signsOfLife > 0, near.bytes]).toEqual([true, 1]));
});

test("sites that do not read are cut off, alone and together", async () => {
  const site = await openSite();
  const all = [await site.faulty(), await site.faulty(), await site.faulty()];
  for (const { socket } of all) socket.pause();
  const [steady, ...large] = all.map(({ end }) => end);
  for (let count = 0; count < 64; count++) await nextTurn(steady.send(MIB));
  expect(steady.ending).toMatch(/does not read/);
  for (const end of large) await nextTurn(end.send(80 * MIB));
  expect(large.flatMap(({ ending }) => ending ?? [])).toEqual([steady.ending]);
});

test("one unread message does not wait for ever", async () => {
  let nowMs = 0;
  const site = await openSite({}, { linkTransport: newTransport(vi.fn(), { monotonicMs: () => nowMs }) });
  const { socket, end } = await site.faulty();
  socket.pause();
  await nextTurn(end.send(64 * MIB));
  expect(end.ending).toBeUndefined();
  await soon(() => {
    nowMs += 3_600_000;
    end.send(1);
    expect(end.ending).toMatch(/does not read/);
  });
});

test("an exception of the listener is a fault, and ends only its connection", async () => {
  const site = await openSite();
  const near = dial(site.url);
  const far = await site.accepted();
  far.receive = () => JSON.parse("{");
  near.send(MIB);
  await Promise.all([far.ends(/internal error.*fault-1/), near.ends(/^offline/)]);
  site.node.links.admit = () => (socket) => far.receive(socket);
  await dial(site.url).ends(/^offline/);
  expect(site.report).toHaveBeenCalledTimes(2);
});

const OLD = JSON.stringify({ type: "urn:kvorum:any", detail: "its\u001b words" });

test.each([
  [404, OLD, /^blocked.*a wrong path/],
  [401, OLD, /^blocked.*a wrong path/],
  [403, OLD, /^blocked.*403: its {2}words$/],
  [200, "null", /^blocked.*not as Kvorum does/],
  [307, "", /^blocked.*follows no redirect.*\/elsewhere/],
  [502, "<html>".repeat(1_000), /^offline.*502: a proxy there reaches no member/],
])("an answer %i below a prefix is explained", async (status, body, reason) => {
  const asked: string[] = [];
  const url = await serve((request, response) => {
    asked.push(request.url);
    response.writeHead(status, { location: "/elsewhere" }).write(body);
    if (status !== 502) response.end();
  });
  await dial(`${url}/db`).ends(reason);
  expect(asked).toEqual(["/db/v1/link"]);
});

test("calls that get no answer are explained", async () => {
  const site = await openSite();
  await dial(site.url.replace("http", "https")).ends(/^blocked.*does not respond with TLS/);
  await dial(site.url, { token: "a\nb" }).ends(/^blocked.*can't be called/);
  // This leads to the same API, but is not written as loopback.
  await dial(`http://[::ffff:127.0.0.1]:${site.port}`).ends(/^blocked.*needs TLS/);
  await site.api.close();
  await dial(site.url).ends(/^offline.*nothing listens/);
  const hasty = { after: (_, run) => systemClock.after(20, run) };
  await dial(await serve(() => {}), {}, newTransport(vi.fn(), hasty)).ends(/^offline.*is not responding/);
  expect(endingOfError("a", { code: "ENOTFOUND", syscall: "getaddrinfo" })).toEqual({
    reason: expect.stringContaining("DNS"),
    isRefused: false,
  });
});

test.each([false, true])("certificates are checked, also with --insecure (TLS is optional: %s)", async (isOptional) => {
  const authority = await issueAuthority(1);
  const own = await issueFor({ role: "member", names: ["n1"] }, ["127.0.0.1"], authority, 1);
  const watcher = { accepted() {}, handshakeFailed: vi.fn() };
  const secure = (server) => secureServer(server, { follow: (use) => use(own), isOptional }, watcher);
  const site = await openSite({}, { secure });
  const to = `https://127.0.0.1:${site.port}`;
  const ca = authority.cert;
  await dial(to, { insecure: true }).ends(/^blocked.*not trusted.*--ca/);
  await dial(`https://localhost:${site.port}`, { ca }).ends(/^blocked.*does not match/);
  await dial(to, { ca, token: OTHER }).ends(/^blocked.*401/);
  if (!isOptional) await dial(site.url).ends(/call it with https/);
  for (const url of isOptional ? [to, site.url] : [to]) {
    dial(url, { ca }).send(MIB);
    await (await site.accepted()).gets(MIB);
  }
  await site.api.close();
  expect(watcher.handshakeFailed.mock.calls.map(([{ code }]) => code)).not.toContain("ERR_TLS_HANDSHAKE_TIMEOUT");
});

test.each([
  ["not yet valid", 3],
  ["has expired", -30],
])("I984: a link and a command name the clock for a certificate that is refused as: %s", async (words, hours) => {
  const authority = await issueAuthority(1);
  const now = vi.spyOn(Date, "now").mockReturnValue(Date.now() + hours * 3_600_000);
  const own = await issueFor({ role: "member", names: ["n1"] }, ["127.0.0.1"], authority, 1).finally(() =>
    now.mockRestore(),
  );
  const watcher = { accepted() {}, handshakeFailed() {} };
  const secure = (server) => secureServer(server, { follow: (use) => use(own), isOptional: false }, watcher);
  const to = `https://127.0.0.1:${(await openSite({}, { secure })).port}`;
  const ca = authority.cert;
  const named = new RegExp(`certificate.*${words}.*clock.*shows \\d{4}-`);
  await dial(to, { ca }).ends(named);
  const [error] = await once(get(to, { ca }), "error");
  expect(new ConnectionError(to, error, "none").message).toMatch(named);
});
