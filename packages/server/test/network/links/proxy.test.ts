/** Links through forward proxies, and the authorities that a caller trusts (I652). */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { WebSocketServer } from "ws";
import { systemClock } from "../../../../client/src/base/system-clock.js";
import { proxyFor } from "../../../src/network/links/proxy.js";
import { LinkTransport } from "../../../src/network/links/transport.js";
import { issueAuthority, issueFor } from "../../../src/network/tls/issue.js";

const token = `kvorum_${"1f".repeat(26)}`;
const [authority, other] = await Promise.all([issueAuthority(1), issueAuthority(1)]);
const ca = authority.cert;

afterEach(() => void vi.unstubAllEnvs());

async function listening(server): Promise<number> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server.address().port;
}

const certified = async (host: string, by = authority) => {
  const { cert, key } = await issueFor({ role: "member", names: ["n1"] }, [host], by, 1);
  return createSecureServer({ cert, key });
};

/** Greets each caller. Without `host`, it has no TLS. */
async function openSite(host?: string, by = authority): Promise<number> {
  const server = host === undefined ? createServer() : await certified(host, by);
  new WebSocketServer({ server }).on("connection", (socket) => socket.send(Buffer.from("hello")));
  return await listening(server);
}

/** Leads each tunnel to `port` on this machine, for any host. A `status` of 0 leaves the caller waiting. */
async function openProxy(port: number, status = 200, server = createServer()) {
  const seen = { requests: [] as object[], bytes: "", open: 0 };
  server.on("connect", ({ url, headers }, near) => {
    seen.requests.push({ url, login: headers["proxy-authorization"] });
    seen.open++;
    near.on("error", () => {}).on("end", () => seen.open--);
    near.on("data", (bytes) => (seen.bytes += bytes.toString("latin1")));
    onTestFinished(() => void near.destroy());
    if (status === 0) return;
    near.write(`HTTP/1.1 ${status} -\r\nContent-Length: 0\r\n\r\n`);
    if (status === 200) near.pipe(connect(port, "127.0.0.1").on("error", () => {})).pipe(near);
  });
  return Object.assign(seen, { address: `127.0.0.1:${await listening(server)}` });
}

function useEnv(env: Record<string, string>): void {
  for (const name of ["http_proxy", "https_proxy", "no_proxy"]) {
    vi.stubEnv(name, "");
    vi.stubEnv(name.toUpperCase(), env[name.toUpperCase()] ?? "");
  }
}

/** What the other site says first, or why the call has ended. */
function call(target, transport = newTransport()): Promise<string> {
  return new Promise((resolve) =>
    transport.dial(
      { token, ca, ...target },
      {
        receive: (frame) => resolve(Buffer.from(frame).toString()),
        closed: (reason, isRefused) => resolve(`${isRefused ? "blocked" : "offline"}: ${reason}`),
      },
    ),
  );
}

function newTransport() {
  const transport = new LinkTransport({ clock: systemClock, faults: { report: vi.fn() }, insecure: false });
  onTestFinished(() => transport.close());
  return transport;
}

test("a link calls through HTTPS_PROXY, which resolves the name and sees no token", async () => {
  const proxy = await openProxy(await openSite("hq.localhost"));
  useEnv({ HTTPS_PROXY: `http://shop:p%40ss@${proxy.address}` });
  expect(await call({ to: "https://hq.localhost:1" })).toBe("hello");
  expect(proxy.requests).toEqual([{ url: "hq.localhost:1", login: `Basic ${btoa("shop:p@ss")}` }]);
  expect(proxy.bytes).not.toContain(token);
  expect(await call({ to: "https://other.localhost:1" })).toMatch(/^blocked.*does not match/);
});

test("in a tunnel, the certificate must name the site's address and not the proxy's", async () => {
  const proxy = await openProxy(await openSite("127.0.0.2"), 200, await certified("127.0.0.1"));
  useEnv({ HTTPS_PROXY: `https://${proxy.address}` });
  expect(await call({ to: "https://127.0.0.2:1" })).toBe("hello");
  useEnv({ HTTPS_PROXY: (await openProxy(await openSite("localhost"))).address });
  expect(await call({ to: "https://127.0.0.2:1" })).toMatch(/^blocked.*does not match/);
});

test("a link without TLS takes HTTP_PROXY, and NO_PROXY makes the call direct", async () => {
  const port = await openSite();
  const proxy = await openProxy(port);
  const to = `http://127.0.0.1:${port}`;
  for (const env of [{ HTTPS_PROXY: proxy.address }, { HTTP_PROXY: proxy.address, NO_PROXY: "127.0.0.1" }]) {
    useEnv(env);
    expect([await call({ to }), proxy.requests.length]).toEqual(["hello", 0]);
  }
  useEnv({ HTTP_PROXY: proxy.address });
  expect([await call({ to }), proxy.requests.length]).toEqual(["hello", 1]);
});

test.each([
  [407, /^blocked: the proxy http:\/\/127\.0\.0\.1:\d+ responds with 407: .*login/],
  [403, /^blocked: the proxy .* responds with 403: .*NO_PROXY/],
  [302, /^blocked: the proxy .* responds with 302/],
  [503, /^offline: the proxy .* responds with 503: it can't reach https:\/\/localhost:1/],
])("a proxy's %i is explained, without its password", async (status, reason) => {
  useEnv({ HTTPS_PROXY: `shop:secret@${(await openProxy(0, status)).address}` });
  const said = await call({ to: "https://localhost:1" });
  expect(said).toMatch(reason);
  expect(said).not.toContain("secret");
});

test("a proxy that is down is named, and a silent one keeps no socket", async () => {
  useEnv({ HTTPS_PROXY: "127.0.0.1:1" });
  expect(await call({ to: "https://localhost:2" })).toMatch(/^offline: the proxy http:\/\/127.0.0.1:1 refuses/);
  const proxy = await openProxy(0, 0);
  const transport = newTransport();
  useEnv({ HTTPS_PROXY: proxy.address });
  void call({ to: "https://localhost:2" }, transport);
  await vi.waitUntil(() => proxy.open === 1, 30_000);
  transport.close();
  await vi.waitUntil(() => proxy.open === 0, 30_000);
});

test.each([
  ["https://hq.corp.example", "", true],
  ["https://hq.corp.example", "*", false],
  ["https://hq.corp.example", "a.example, CORP.example", false],
  ["https://corp.example", ".corp.example", false],
  ["https://hq.corp.example", "*.corp.example", false],
  ["https://hq.mycorp.example", "corp.example,", true],
  ["https://hq.example", "hq.example:443", false],
  ["https://hq.example:7400", "hq.example:443", true],
  ["https://192.0.2.7", "192.0.2.0/24", false],
  ["https://192.0.2.7", "2.7,192.0.2.70,192.0.3.0/24,192.0.2.0/99,::1", true],
  ["https://[2001:db8::7]:7400", "[2001:db8::7]:7400", false],
  ["https://[2001:db8::7]", "2001:db8::/32", false],
  ["https://localhost", "", false],
])("%s with NO_PROXY=%s takes the proxy: %s", (to, NO_PROXY, isProxied) => {
  const { value } = proxyFor(new URL(to), { https_proxy: "proxy.example:3128", NO_PROXY });
  expect(value?.origin).toBe(isProxied ? "http://proxy.example:3128" : undefined);
});

test("a proxy of another kind is refused, and not bypassed", () => {
  const { failure } = proxyFor(new URL("https://hq.example"), { HTTPS_PROXY: "socks5://shop:secret@proxy.example" });
  expect(failure.detail).toMatch(/^HTTPS_PROXY is not the URL of an HTTP proxy.*hq\.example to NO_PROXY/);
  expect(failure.detail).not.toContain("secret");
});

test("a link's ca is trusted in addition to what Node.js trusts, and only by that link", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-trust-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, "system.crt"), other.cert);
  const bySystem = await openSite("127.0.0.1", other);
  const byLink = await openSite("127.0.0.1");
  // Node.js reads its default authorities when it starts.
  const program = `
    import { connect } from "node:tls";
    import { trustFor } from ${JSON.stringify(new URL("../../../dist/network/links/trust.js", import.meta.url))};
    const ca = ${JSON.stringify(ca)};
    for (const [port, given] of [[${bySystem}, ca], [${byLink}, ca], [${byLink}, undefined]]) {
      const socket = connect({ host: "127.0.0.1", port, ...trustFor(new URL("https://127.0.0.1"), given) });
      console.log(await new Promise((said) => socket.on("secureConnect", () => said("trusted")).on("error", () => said("refused"))));
      socket.destroy();
    }`;
  const file = join(folder, "system.crt");
  for (const env of [{ NODE_EXTRA_CA_CERTS: file }, { NODE_OPTIONS: "--use-openssl-ca", SSL_CERT_FILE: file }]) {
    const run = promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], { env });
    expect((await run).stdout, Object.keys(env).join()).toBe("trusted\ntrusted\nrefused\n");
  }
});
