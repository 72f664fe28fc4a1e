/** The console over HTTP: its files with their policy, caching and compression, and the live data that its pages get. */
import { once } from "node:events";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, test } from "vitest";
import { serveRest, type Harness } from "./harness.js";

let api: Harness;
beforeAll(async () => {
  api = await serveRest();
});
afterAll(() => api.api.close());

test("the page may run only its own script files, and browsers ask for it each time", async () => {
  const { status, headers, body } = await api.ask("GET", "/");
  expect(status).toBe(200);
  expect(headers["content-type"]).toBe("text/html; charset=utf-8");
  expect(headers["cache-control"]).toBe("no-cache");
  const policy = String(headers["content-security-policy"]);
  expect(policy).toContain("default-src 'none'");
  expect(policy).toContain("script-src 'self'");
  expect(policy).not.toMatch(/unsafe|https?:|\*/);
  expect(body.toString()).not.toMatch(/<script(?![^>]*src=)|<style|https?:\/\//);
});

test("all files of the page exist, may be cached forever, and have less than 200 kB together when compressed", async () => {
  const page = (await api.ask("GET", "/")).body.toString();
  const links = [...page.matchAll(/(?:href|src)="\.([^"]+)"/g)].map(([, link]) => link as string);
  expect(links.length).toBeGreaterThan(2);
  let bytes = 0;
  for (const link of links) {
    const plain = await api.ask("GET", link);
    const packed = await api.ask("GET", link, { headers: { "accept-encoding": "br, gzip;q=0.8" } });
    expect(plain.headers["cache-control"]).toContain("immutable");
    expect(packed.headers["content-encoding"]).toBe("gzip");
    expect(gunzipSync(packed.body)).toEqual(plain.body);
    bytes += packed.body.length;
  }
  expect(bytes).toBeLessThan(200_000);
  expect(
    (await api.ask("GET", links[0] as string, { headers: { "accept-encoding": "gzip;q=0" } })).headers,
  ).not.toHaveProperty("content-encoding");
});

test.each(["/assets/none.js", "/assets/..%2Findex.html", "/assets/..%2F..%2F..%2Fpackage.json"])(
  "%s is not a file of the console",
  async (path) => {
    expect((await api.ask("GET", path)).status).toBe(404);
  },
);

test("an open page gets each event at once, and again when its content has changed; I295: the count is the cluster's", async () => {
  const socket = api.open();
  let text = "";
  socket.on("data", (chunk: Buffer) => (text += chunk.toString()));
  socket.write("GET /v1/events HTTP/1.1\r\nHost: localhost\r\n\r\n");
  const has = async (part: string): Promise<void> => {
    while (!text.includes(part)) await once(socket, "data");
  };
  await has("event: cluster\ndata: {");
  await has("event: ring\ndata: {");
  await has('event: counts\ndata: {"conflicts":');
  api.node.conflictPage = {
    ok: true,
    value: { conflicts: [], cursor: null, total: 4_000, others: 700, unchecked: 11 },
  };
  await has('event: counts\ndata: {"conflicts":4711,"undecided":4000,"unchecked":11}');
  expect(text.match(/event: ring/g)).toHaveLength(1);
  socket.destroy();
});

test("the number of open pages is limited, and all are closed when the node stops", async () => {
  const own = await serveRest({ httpEventStreamsMax: 1 });
  const socket = own.open();
  socket.write("GET /v1/events HTTP/1.1\r\nHost: localhost\r\n\r\n");
  await once(socket, "data");
  expect((await own.ask("GET", "/v1/events")).status).toBe(503);
  const closed = once(socket, "close");
  await own.api.close();
  await closed;
});
