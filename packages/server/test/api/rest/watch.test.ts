/** `GET /v1/watch` and `kvorum watch`, on a real node in memory. */
import { once } from "node:events";
import { get, type IncomingMessage, type OutgoingHttpHeaders } from "node:http";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { openAccess, type Caller } from "@kvorum/core";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { CliProcess, runCli } from "../../cli/run-cli.js";
import { serveRest, type Harness } from "./harness.js";

const PATIENCE = { timeout: 30_000, interval: 5 };
const revoked = new Set<string>();
/** A token is the list of its rights. Without one, a request may do everything. */
const access = {
  ...openAccess,
  identify: ({ token = "read list write configure" }): Caller | undefined =>
    revoked.has(token)
      ? undefined
      : { name: token, isValid: true, buckets: undefined, may: (right) => token.includes(right) },
};

let memory: Awaited<ReturnType<typeof memoryNode>>;
let api: Harness;
const open = (port = 0): Promise<Harness> =>
  serveRest({}, port, { access, node: memory.node, primitives: memory.primitives });
beforeAll(async () => {
  memory = await memoryNode();
  api = await open();
});
afterAll(async () => {
  await api.api.close();
  await memory.close();
});

const put = (path: string, body: string) => api.ask("PUT", `/v1/kv/${path}`, { body });

async function watch(path: string, headers: OutgoingHttpHeaders = {}, { port } = api) {
  const request = get({ port, host: "127.0.0.1", path: `/v1/watch/${path}`, headers, agent: false }).on(
    "error",
    () => {},
  );
  onTestFinished(() => void request.destroy());
  const [response] = (await once(request, "response")) as [IncomingMessage];
  let text = "";
  response
    .setEncoding("utf8")
    .on("error", () => {})
    .on("data", (chunk: string) => (text += chunk));
  const all = () =>
    [...text.matchAll(/^event: (\w+)\nid: (.+)\ndata: (.+)\n\n/gm)].map(([, event, id = "", data = ""]) => ({
      event,
      id,
      data: JSON.parse(data) as Record<string, unknown>,
    }));
  const events = async (count: number) => {
    await expect.poll(() => all().length, PATIENCE).toBeGreaterThanOrEqual(count);
    return all();
  };
  return { response, events, ended: new Promise((resolve) => response.on("close", resolve)) };
}

test("ready comes first, then each change with its context, and Last-Event-ID continues", async () => {
  const first = await watch("notes?prefix=a");
  expect(first.response.headers["content-type"]).toBe("text/event-stream");
  await put("notes/b", "other");
  await put("notes/a%0A%0Aevent:%20reset", "one\n\n");
  const [ready, change] = await first.events(2);
  expect([ready?.event, change?.event]).toEqual(["ready", "change"]);
  const key = "a\n\nevent: reset";
  expect(change?.data).toMatchObject({ key, deleted: false, siblings: [{ value: "one\n\n", encoding: "utf8" }] });
  first.response.destroy();
  const headers = { "kvorum-context": String(change?.data["context"]) };
  await api.ask("DELETE", `/v1/kv/notes/${encodeURIComponent(key)}`, { headers });
  const second = await watch("notes?prefix=a", { "last-event-id": change?.id });
  expect(await second.events(2)).toMatchObject([{ event: "ready" }, { data: { key, deleted: true, siblings: [] } }]);
});

test("an item of a consistent bucket comes with its sort key and its ETag, and the bucket's deletion as a reset", async () => {
  await api.ask("PUT", "/v1/buckets/orders", { body: '{"ordered":true,"consistency":"consistent"}' });
  const { events } = await watch("orders?key=ada");
  const { headers } = await put("orders/ada?sort=1", "pen");
  expect((await events(2))[1]?.data).toMatchObject({ key: "ada", sort: "1", etag: headers.etag });
  await api.ask("DELETE", "/v1/buckets/orders");
  expect((await events(3))[2]?.event).toBe("reset");
});

test.each(["b?key=k&prefix=p", "b?cursor=17", `b?key=${"k".repeat(1025)}`, "b?sort=1", "b%20b"])(
  "refuses %.20s",
  async (path) => {
    expect((await api.ask("GET", `/v1/watch/${path}`)).json()).toMatchObject({ type: "urn:kvorum:bad-parameter" });
  },
);

test("I430: only a token that may list can watch more than one key, and a revoked one gets nothing more", async () => {
  const reader = { authorization: "Bearer read" };
  expect((await api.ask("GET", "/v1/watch/secrets?prefix=k", { headers: reader })).status).toBe(403);
  const { events, ended } = await watch("secrets?key=k", reader);
  await events(1);
  revoked.add("read");
  await put("secrets/k", "new");
  await ended;
  expect((await events(1)).map(({ event }) => event)).toEqual(["ready"]);
});

test("I427: a client that does not read stops its pages, and gets every key when it reads again", async () => {
  const keys = Array.from({ length: 40 }, (_, at) => `k${at}`);
  const { response } = await watch("large");
  response.removeAllListeners("data").pause();
  const sentBefore = memory.node.stats().watch.changesSent;
  for (const key of keys) expect((await put(`large/${key}`, "v".repeat(1_000_000))).status).toBe(204);
  await expect.poll(() => memory.node.stats().watch.watchers, PATIENCE).toBe(0);
  // The system's buffers take some megabytes.
  expect(memory.node.stats().watch.changesSent - sentBefore).toBeLessThan(keys.length / 2);
  response.resume();
  await expect.poll(() => memory.node.stats().watch.changesSent - sentBefore, PATIENCE).toBe(keys.length);
});

test("watchers leave room for other requests", async () => {
  const small = await serveRest({ httpWatchersMax: 1 }, 0, { node: memory.node, primitives: memory.primitives });
  onTestFinished(() => small.api.close());
  const { response } = await watch("notes", {}, small);
  expect((await small.ask("GET", "/v1/watch/notes")).json()).toMatchObject({ type: "urn:kvorum:overloaded" });
  response.destroy();
  await expect.poll(async () => (await watch("notes", {}, small)).response.statusCode, PATIENCE).toBe(200);
});

test("a node that is about to stop ends its streams", async () => {
  const leaving = await open();
  const { ended, response } = await watch("notes", {}, leaving);
  await leaving.api.leave(1);
  await ended;
  expect(response.complete).toBe(true);
  await leaving.api.close();
});

test("kvorum watch prints changes, and resumes without a gap when its node is back", async () => {
  const first = await open();
  const cli = new CliProcess(["watch", "lines", "--url", `127.0.0.1:${first.port}`, "--limit", "3"]);
  await expect.poll(() => cli.err, PATIENCE).toContain("watching");
  await put("lines/a", "1");
  await expect.poll(() => cli.out, PATIENCE).toBe("put\ta\t1\n");
  await first.api.close();
  await api.ask("DELETE", "/v1/kv/lines/a");
  await put("lines/b", "2");
  const second = await open(first.port);
  onTestFinished(() => second.api.close());
  expect(await cli.done).toMatchObject({ exit: 0, out: "put\ta\t1\ndelete\ta\nput\tb\t2\n" });
});

test("kvorum watch --json prints a document for each event until a signal, and a refusal ends the command", async () => {
  const url = ["--url", `127.0.0.1:${api.port}`];
  const cli = new CliProcess(["watch", "lines", "k", "--json", ...url]);
  await expect.poll(() => cli.out, PATIENCE).toContain("ready");
  cli.signals.send();
  expect(await cli.done).toMatchObject({ exit: 0, err: "", json: { event: "ready", id: expect.any(String) } });
  expect(await runCli(["watch", "lines", "--cursor", "17", ...url])).toMatchObject({ exit: 2 });
});
