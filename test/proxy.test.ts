// tier: more
/** The console in a real browser, and the command line, behind Debian's nginx. */
import { chromium, type Browser } from "playwright-core";
import { afterAll, beforeAll, expect, test, type TestContext } from "vitest";
import { BROWSER } from "./support/browser.js";
import { useCluster } from "./support/cluster.js";
import { Http, kv } from "./support/http.js";
import { runNginx } from "./support/nginx.js";
import { freePort } from "./support/node.js";
import { kvorum } from "./support/program.js";

const cluster = useCluster({ count: 1, flags: ["--replicas", "1", "--http-hosts", "db.test", "--insecure"] });
const unprotected = useCluster({ count: 1, prefix: "u", flags: ["--replicas", "1"] });
const node = () => cluster().node(0).http;

let browser: Browser;
beforeAll(async () => {
  // Under these names a page is no secure context, so the browser sends no Sec-Fetch-Site.
  const args = ["--no-sandbox", "--disable-gpu", "--no-proxy-server", "--host-resolver-rules=MAP *.test 127.0.0.1"];
  browser = await chromium.launch({ executablePath: BROWSER, args });
});
afterAll(() => browser.close());

/** Runs nginx with these lines in its `server` until the test ends, and returns its port. */
async function nginx(context: TestContext, server: string): Promise<number> {
  const port = await freePort();
  await runNginx(context, cluster().folder, port, `server { listen 127.0.0.1:${port}; ${server} }`);
  return port;
}

async function pageAt(context: TestContext, url: string) {
  const page = await browser.newPage();
  context.onTestFinished(() => page.close());
  page.setDefaultTimeout(30_000);
  await page.goto(url);
  return page;
}

test.for([
  ["127.0.0.1", "/", ""],
  ["db.test", "/", ""],
  ["localhost", "/", "proxy_set_header Host $host;"],
  ["db.test", "/", "proxy_set_header Host $host;"],
  ["db.test", "/", "proxy_set_header Host $http_host;"],
  ["db.test", "/kvorum/", "rewrite ^ $request_uri; rewrite ^/kvorum(/[^?]*) $1 break;"],
] as const)("at %s%s with `%s` the console reads, writes and shows live events", async ([host, at, lines], context) => {
  const port = await nginx(
    context,
    `location ${at} { ${lines} proxy_pass ${node().url}${at === "/" ? "" : "$uri$is_args$args"}; }`,
  );
  const key = kv(`b${port}`, "a/b");
  const page = await pageAt(context, `http://${host}:${port}${at}#/conflicts`);
  await page.getByText("No conflicts to resolve").waitFor();
  await node().put(key, '{"book":1}');
  await node().put(key, '{"book":2}');
  await page.getByRole("radio", { name: /book of version B/ }).click();
  await page.getByRole("button", { name: /Save result/ }).click();
  await page.getByText("No conflicts to resolve").waitFor();
  expect((await node().get(key)).body.toString()).toBe('{"book":2}');
  const event = await page.evaluate(`new Promise((resolve) =>
    new EventSource("v1/events").addEventListener("cluster", ({ data }) => resolve(data)))`);
  expect(event).toContain('"n1"');
});

test("another site's link and redirect open the console, but its scripts and a rebound name change nothing", async (context) => {
  const port = await nginx(context, `location / { proxy_pass ${node().url}; }`);
  const url = `http://127.0.0.1:${port}`;
  const other = await nginx(
    context,
    `location / { default_type text/html; return 200 '<a href="${url}/">link</a> <a href="/in">sign in</a>'; }
     location /in { return 302 ${url}/; }`,
  );
  for (const name of ["link", "sign in"]) {
    const page = await pageAt(context, `http://localhost:${other}/`);
    await page.getByRole("link", { name }).click();
    await page.getByRole("link", { name: "Data", exact: true }).waitFor();
  }
  const key = kv("guarded", "k");
  const put = (
    base: string,
  ) => `fetch("${base}${key}", { method: "PUT", body: "x", headers: { "Kvorum-Path": "${key}" } })
    .then(({ status }) => status, () => "blocked")`;
  const foreign = await pageAt(context, `http://other.test:${other}/`);
  expect(await foreign.evaluate(put(`http://db.test:${port}`))).toBe("blocked");
  const rebound = await pageAt(context, `http://other.test:${port}/`);
  expect(await rebound.evaluate(put(""))).toBe(403);
  expect((await node().get(key)).status).toBe(404);
});

test("no rewritten path and no wrong URL passes for an absent key, or for another key", async (context) => {
  const port = await nginx(
    context,
    `location / { proxy_pass ${node().url}/; } location /none/ { return 404; } location /any/ { return 200 hello; }`,
  );
  const url = `http://127.0.0.1:${port}`;
  for (const key of ["a", "a/b"]) await node().put(kv("paths", key), key);
  expect((await new Http("127.0.0.1", port).get(kv("paths", "a/b"))).status).toBe(400);
  const get = async (base: string, key: string) => (await kvorum(["get", "paths", key, "--url", base])).code;
  const codes = await Promise.all([
    ...["a", "absent", "a/b", "/a", "a/history"].map((key) => get(url, key)),
    ...[`${node().url}/v1`, `${url}/none`, `${url}/any`].map((base) => get(base, "a")),
  ]);
  expect(codes).toEqual([0, 3, 2, 2, 2, 2, 1, 1]);
});

test("I1771: a node with the default settings refuses what nginx forwards with its own", async (context) => {
  const port = await nginx(context, `location / { proxy_pass ${unprotected().node(0).http.url}; }`);
  const { code, stderr } = await kvorum([
    "token",
    "create",
    "eve",
    "--right",
    "administer",
    "--url",
    `http://127.0.0.1:${port}`,
  ]);
  expect([code === 0, stderr]).toEqual([false, expect.stringContaining("start it with --auth")]);
});
