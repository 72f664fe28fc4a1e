/**
 * Bodies that are too large or never end are refused early, with little memory, and so that the client receives the
 * answer.
 */
import { once } from "node:events";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { serveRest, untilClosed } from "./harness.js";
import type { Harness } from "./harness.js";

const MAX = 1000;
const HEAD = "PUT /v1/kv/b/k HTTP/1.1\r\nHost: x\r\n";
let api: Harness;

beforeAll(async () => {
  api = await serveRest({
    valueBytesMax: MAX,
    httpLingerBytesMax: 4 * 1024 * 1024,
    httpLingerIdleMs: 100,
  });
});
afterAll(() => api.api.close());
beforeEach(() => {
  api.node.puts.length = 0;
  api.node.waiting = undefined;
});

test("a value of exactly the limit is accepted; one byte more is refused with 413 and not written", async () => {
  expect((await api.ask("PUT", "/v1/kv/b/k", { body: "x".repeat(MAX) })).status).toBe(204);
  const answer = await api.ask("PUT", "/v1/kv/b/k", { body: "x".repeat(MAX + 1) });
  expect(answer.status).toBe(413);
  expect(answer.json()).toMatchObject({ type: "urn:kvorum:too-large", effect: "none" });
  expect(answer.json()["detail"]).toContain("1001 bytes");
  expect(api.node.puts.length).toBe(1);
});

test("a Content-Length above the limit is refused before the body arrives", async () => {
  const said = await api.raw(`${HEAD}Content-Length: 1000000000000\r\n\r\n`);
  expect(said).toMatch(/^HTTP\/1\.1 413 /);
  expect(said).toContain("Connection: close");
  expect(said).toContain('"effect":"none"');
});

test("a chunked body is refused as soon as it exceeds the limit", async () => {
  const chunk = `200\r\n${"x".repeat(0x200)}\r\n`;
  const socket = api.open();
  socket.write(`${HEAD}Transfer-Encoding: chunked\r\n\r\n${chunk}`);
  socket.write(chunk);
  const said = await untilClosed(socket);
  expect(said).toMatch(/^HTTP\/1\.1 413 /);
  expect(said).toContain("urn:kvorum:too-large");
  expect(api.node.puts.length).toBe(0);
});

test("a client that sends its whole body before it reads still gets the refusal", async () => {
  // More than the system's buffers can hold. If the server closed the connection without reading it, the client would
  // get a reset instead of the answer.
  const length = 3 * 1024 * 1024;
  const socket = api.open();
  socket.pause();
  socket.write(`${HEAD}Content-Length: ${length}\r\n\r\n`);
  await new Promise<void>((resolve, reject) =>
    socket.write(Buffer.alloc(length), (error) => (error ? reject(error) : resolve())),
  );
  const said = await untilClosed(socket.resume());
  expect(said).toMatch(/^HTTP\/1\.1 413 /);
});

test("a client that continues to send after the refusal is disconnected", async () => {
  const socket = api.open();
  socket.write(`${HEAD}Content-Length: 1000000000\r\n\r\n`);
  let sent = 0;
  // Not `once` of node:events, which rejects when an error comes first: the system may report a reset before the
  // connection closes.
  const closed = new Promise((resolve) => socket.once("close", resolve));
  socket.on("error", () => undefined);
  socket.on("data", () => undefined);
  const talk = (): void => {
    if (socket.destroyed) return;
    sent += 64 * 1024;
    socket.write(Buffer.alloc(64 * 1024), () => setImmediate(talk));
  };
  talk();
  await closed;
  expect(sent).toBeLessThan(64 * 1024 * 1024);
});

test("a refused small request keeps the connection open", async () => {
  const socket = api.open();
  socket.write(`${HEAD.replace("/b/k", "/b/%FF")}Content-Length: 3\r\n\r\nabc`);
  await once(socket, "data");
  socket.write(`${HEAD}Connection: close\r\nContent-Length: 1\r\n\r\nx`);
  expect(await untilClosed(socket)).toMatch(/^HTTP\/1\.1 204 /);
});

test("a client that sends Expect: 100-continue is told to continue, or gets the refusal before it sends the body", async () => {
  const socket = api.open();
  socket.write(`${HEAD}Connection: close\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n`);
  const [first] = (await once(socket, "data")) as [Buffer];
  expect(first.toString()).toMatch(/^HTTP\/1\.1 100 /);
  socket.write("four");
  expect(await untilClosed(socket)).toMatch(/^HTTP\/1\.1 204 /);

  const large = await api.raw(`${HEAD}Expect: 100-continue\r\nContent-Length: 5000\r\n\r\n`);
  expect(large).toMatch(/^HTTP\/1\.1 413 /);
  const bad = await api.raw(`${HEAD}Expect: 100-continue\r\nKvorum-Context: !\r\nContent-Length: 5\r\n\r\n`);
  expect(bad).toMatch(/^HTTP\/1\.1 400 /);
  expect(bad).not.toContain("100 Continue");
});

test("a client that leaves in the middle of the body writes nothing, and its memory is freed", async () => {
  for (let round = 0; round < 5; round++) {
    const socket = api.open();
    socket.write(`${HEAD}Content-Length: ${MAX}\r\n\r\npart`, () => socket.destroy());
    await once(socket, "close");
  }
  await expect.poll(async () => (await api.ask("PUT", "/v1/kv/b/k", { body: "x".repeat(MAX) })).status).toBe(204);
  expect(api.node.puts.length).toBe(1);
});
