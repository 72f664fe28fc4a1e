/**
 * Invalid requests to the HTTP server: it answers each or closes the connection, reports no fault of the node, and
 * still serves others.
 */
import { once } from "node:events";
import { afterAll, beforeAll, expect, it } from "vitest";
import { serveRest, type Harness } from "../api/rest/harness.js";
import { fuzz } from "./fuzz.js";

let harness: Harness;
beforeAll(async () => {
  harness = await serveRest();
});
afterAll(() => harness.api.close());

const heads = [
  "GET /v1/kv/b/k HTTP/1.1",
  "GET /v1/kv/b/k%2F1?r=1&timeout=10&explain=true HTTP/1.1",
  "DELETE /v1/kv/b/k HTTP/1.1\r\nKvorum-Context: AQID",
  "GET /v1/kv/b?prefix=a&limit=3&cursor=x HTTP/1.1",
  "GET /v1/conflicts?bucket=b&limit=2 HTTP/1.1",
  "GET /v1/ring?bucket=b&key=k HTTP/1.1",
  "GET /metrics HTTP/1.1\r\nAccept-Encoding: gzip",
  "GET /health/ready HTTP/1.0",
];
const bodies = [
  ["PUT /v1/kv/b/k?w=2 HTTP/1.1\r\nKvorum-TTL: 5\r\nIf-None-Match: *\r\nIdempotency-Key: one", "value"],
  ["PUT /v1/kv/b/k HTTP/1.1\r\nKvorum-Context: current\r\nKvorum-Writer: ann\r\nContent-Type: text/plain", "v"],
  ["PUT /v1/buckets/b HTTP/1.1\r\nContent-Type: application/json", '{"conflicts":"lww","r":"quorum"}'],
  ["POST /v1/conflicts/resolve HTTP/1.1\r\nContent-Type: application/json", '{"bucket":"b","key":"k","pick":1}'],
] as const;

it("answers or ends every hostile request, and serves others meanwhile", async () => {
  const host = `Host: 127.0.0.1:${harness.port}\r\nConnection: close`;
  const valid = [
    ...heads.map((head) => `${head}\r\n${host}\r\n\r\n`),
    ...bodies.map(([head, body]) => `${head}\r\n${host}\r\nContent-Length: ${body.length}\r\n\r\n${body}`),
    `PUT /v1/kv/b/k HTTP/1.1\r\n${host}\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n`,
  ].map((request) => Buffer.from(request));
  await fuzz({
    name: "http",
    valid,
    short: 400,
    async read(input) {
      const socket = harness.open();
      const received: Buffer[] = [];
      socket.on("data", (chunk: Buffer) => received.push(chunk)).on("error", () => {});
      const closed = once(socket, "close");
      // An incomplete request is cut off after a while. The test does not wait for this if the client has ended its
      // side.
      socket.end(input);
      await closed;
      expect(Buffer.concat(received).toString("latin1")).not.toMatch(/^HTTP\/1\.1 500/);
    },
  });
  expect((await harness.ask("GET", "/health/live")).status).toBe(200);
});
