/**
 * Requests that a browser sends for other sites' web pages are refused on every route, unless the operator has allowed
 * the page (I120).
 */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { operations as routes } from "../../../src/api/rest/operations.js";
import { serveRest, type Harness } from "./harness.js";

const PAGE = "https://console.example";
const FURTHER = ["https://*.app.test", "http://*.localhost:5173", "capacitor://localhost", "chrome-extension://abc"];
let api: Harness;

beforeAll(async () => {
  api = await serveRest({}, 0, { origins: { hosts: ["Node1.example"], corsOrigins: [PAGE, ...FURTHER] } });
});
afterAll(() => api.api.close());

/** All routes, a path without a route, and a URL that cannot be decoded. */
const everywhere = [
  ...routes.map(({ method, path }) => [method, path.replaceAll(/:\w+/g, "x")] as const),
  ["GET", "/nowhere"],
  ["OPTIONS", "/v1/kv/b/k"],
  ["GET", "/v1/kv/b/%FF"],
] as const;

describe("a request of another site's web page is refused on every route", () => {
  const foreign = {
    "a foreign origin": { origin: "https://evil.example" },
    "a page without an origin": { origin: "null" },
    "a page of this machine's other ports": { origin: "http://127.0.0.1:3000" },
    "a simple request of another site": { "sec-fetch-site": "cross-site", "sec-fetch-mode": "no-cors" },
    "a link on another site": { "sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate" },
    "an image on a sister site": { "sec-fetch-site": "same-site", "sec-fetch-mode": "no-cors" },
    "a name that was made to lead here": { host: "evil.example:7400" },
    "such a name, as the page's own": { host: "evil.example", origin: "http://evil.example" },
    "such a name, behind a proxy": { origin: "http://evil.example", "kvorum-path": "/" },
    "another port, behind a proxy that drops ports": {
      host: "node1",
      origin: "http://node1",
      "sec-fetch-site": "same-site",
    },
    "a name that begins like a container's": { host: "host.docker.internal.evil.example" },
    "a foreign origin, under a container's name": {
      host: "host.docker.internal",
      origin: "https://evil.example",
      "sec-fetch-site": "cross-site",
    },
    "a name that ends like a known one": { host: "evil-node1.example" },
  };
  test.each(Object.entries(foreign))("if it is %s", async (_what, headers) => {
    for (const [method, path] of everywhere) {
      const isLink = "sec-fetch-mode" in headers && headers["sec-fetch-mode"] === "navigate";
      const isScript = "origin" in headers && !("host" in headers);
      if ((isLink && path === "/") || (isScript && path.startsWith("/assets/"))) continue;
      const answer = await api.ask(method, path, { headers });
      expect([method, path, answer.status]).toEqual([method, path, 403]);
      expect(answer.json()).toMatchObject({ type: "urn:kvorum:forbidden" });
      expect(answer.headers["access-control-allow-origin"]).toBeUndefined();
    }
    expect(api.node.gets).toHaveLength(0);
    expect(api.node.puts).toHaveLength(0);
  });
});

test.each([
  ["127.0.0.1"],
  ["127.0.0.1:7400"],
  ["[::1]:7400"],
  ["10.1.2.3"],
  ["localhost:7400"],
  ["app.localhost"],
  ["node1.example:7400"],
  ["NODE1.EXAMPLE."],
  ["kvorum-1:7400"],
  ["host.docker.internal:8000"],
  ["host.testcontainers.internal"],
  ["host.containers.internal"],
  ["host.minikube.internal"],
  ["db.shop.svc"],
  ["db.shop.svc.cluster.local.:8000"],
])("a client may call the node %s", async (host) => {
  expect((await api.ask("GET", "/v1/cluster", { headers: { host } })).status).toBe(200);
  const own = { host, origin: `https://${host}`, "sec-fetch-site": "same-origin" };
  expect((await api.ask("GET", "/v1/cluster", { headers: own })).status).toBe(200);
});

test("a page opens if the user typed its address or followed a link", async () => {
  const typed = { "sec-fetch-site": "none", "sec-fetch-mode": "navigate" };
  const sister = { "sec-fetch-site": "same-site", "sec-fetch-mode": "navigate" };
  const other = { "sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate" };
  for (const headers of [typed, sister, other]) expect((await api.ask("GET", "/", { headers })).status).toBe(200);
});

test.each([
  { origin: "https://db.example", "sec-fetch-site": "same-origin" },
  { origin: "http://localhost:8080", "sec-fetch-site": "same-origin" },
  { origin: "http://10.1.2.3", "kvorum-path": "/v1/cluster" },
  { origin: "http://node1.example:8080", "kvorum-path": "/v1/cluster" },
])("behind a proxy that replaces Host, the page of $origin is the node's own", async (headers) => {
  expect((await api.ask("GET", "/v1/cluster", { headers })).status).toBe(200);
});

test("the refusal names the setting that would allow the request", async () => {
  const detailOf = async (headers: Record<string, string>): Promise<unknown> =>
    (await api.ask("GET", "/v1/cluster", { headers })).json()["detail"];
  expect(await detailOf({ host: "db.internal:7400" })).toContain("--http-hosts db.internal");
  expect(await detailOf({ origin: "https://app.example" })).toContain("--cors-origin https://app.example");
  expect(await detailOf({ origin: "null" })).toContain("a local file or a sandboxed frame cannot be allowed");
});

test.each([
  ["https://a.app.test", true],
  ["https://PR-7.preview.app.test", true],
  ["http://ada.localhost:5173", true],
  ["capacitor://localhost", true],
  ["chrome-extension://abc", true],
  ["https://app.test", false],
  ["https://.app.test", false],
  ["https://*.app.test", false],
  ["https://evilapp.test", false],
  ["https://a.app.test.evil.test", false],
  ["https://evil.test/.app.test", false],
  ["http://a.app.test", false],
  ["https://a.app.test:8443", false],
  ["http://ada.localhost", false],
  ["tauri://localhost", false],
  ["chrome-extension://abd", false],
])("beside wildcards and the schemes of apps, a page of %s is allowed: %s", async (origin, isAllowed) => {
  const headers = { origin, "sec-fetch-site": "cross-site" };
  const put = await api.ask("PUT", "/v1/kv/b/of-a-page", { headers, body: "v" });
  expect([put.status, put.headers["access-control-allow-origin"]]).toEqual(
    isAllowed ? [204, origin] : [403, undefined],
  );
});

test("a wildcard that is misplaced, or covers a top-level domain, causes a warning and allows no page", async () => {
  const corsOrigins = ["https://*", "https://*.com", "https://pr-*.a.b", "https://a.*.b.c"];
  const warnings: string[] = [];
  const log = (level: string, message: string) => void (level === "warn" && warnings.push(message));
  const other = await serveRest({}, 0, { log, origins: { hosts: [], corsOrigins: [...corsOrigins, ...FURTHER] } });
  onTestFinished(() => other.api.close());
  expect(warnings).toEqual(corsOrigins.map((origin) => expect.stringContaining(`${origin} allows no page`)));
  for (const origin of ["https://evil", "https://evil.com", "https://pr-1.a.b", "https://a.x.b.c"])
    expect((await other.ask("GET", "/v1/kv/b/k", { headers: { origin } })).status).toBe(403);
});

test("a page that the operator has allowed may send all requests, and read answers and errors", async () => {
  const headers = { origin: PAGE, "sec-fetch-site": "cross-site" };
  const asked = await api.ask("OPTIONS", "/v1/kv/b/k", {
    headers: { ...headers, "access-control-request-method": "PUT", "access-control-request-headers": "authorization" },
  });
  expect([asked.status, asked.headers["access-control-allow-origin"]]).toEqual([204, PAGE]);
  expect(asked.headers["access-control-allow-methods"]).toContain("PUT");
  expect(asked.headers["access-control-allow-headers"]).toContain("Authorization");
  // It tells the node's own page from others.
  expect(asked.headers["access-control-allow-headers"]).not.toMatch(/kvorum-path/i);
  for (const path of ["/v1/cluster", "/nowhere"]) {
    const answer = await api.ask("GET", path, { headers });
    expect(answer.headers).toMatchObject({ "access-control-allow-origin": PAGE, vary: "Origin" });
    expect(answer.headers["access-control-expose-headers"]).toContain("Kvorum-Context");
    expect(answer.headers["access-control-allow-credentials"]).toBeUndefined();
  }
});

test("an allowed page may send any header but the one that marks the node's own pages", async () => {
  const names = ["traceparent", "tracestate", "baggage", "cache-control", "pragma", "x-requested-with"];
  const asked = {
    "access-control-request-method": "GET",
    "access-control-request-headers": `${names.join()}, Kvorum-Path`,
  };
  const allowedFor = async (origin: string) =>
    (await api.ask("OPTIONS", "/v1/kv/b/k", { headers: { ...asked, origin } })).headers["access-control-allow-headers"];
  expect((await allowedFor(PAGE))?.split(", ")).toEqual(expect.arrayContaining(names));
  expect(await allowedFor(PAGE)).not.toMatch(/kvorum-path/i);
  expect(await allowedFor("https://other.example")).toBeUndefined();
});
