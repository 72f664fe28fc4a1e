// tier: more
/** Writers of documents over HTTP, which only repeat a failed request, while real nodes hang, fail and restart. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { contextOf, jsonOf, kv, type Headers, type Reply } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { ownersOf } from "./support/owners.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

useProcesses();

const cluster = useCluster({ count: 3 });
const at = (key: string): string => `${kv("shop", key)}?siblings=document`;
const SAVE = { "content-type": "application/vnd.kvorum.save+json" };

/** Stores the value on all replicas, and returns these, the first one first, with the context of a read. */
async function stored(key: string, value: object): Promise<[KvorumNode, KvorumNode, KvorumNode, string]> {
  const { http } = cluster().node(0);
  expect((await http.put(`${at(key)}&w=all`, JSON.stringify(value))).status).toBe(204);
  const owners = (await ownersOf(cluster().nodes, "shop", key)) as [KvorumNode, KvorumNode, KvorumNode];
  return [...owners, contextOf(await http.get(at(key)))];
}

/** Repeats the request while it gets 503. */
function answered(send: () => Promise<Reply>): Promise<Reply> {
  return until("a response other than 503", async () => {
    const reply = await send();
    return reply.status !== 503 && reply;
  });
}

/** Sells one of 10 seats, and starts again after a 412. `first`: the headers of the first write. */
async function sell({ http }: KvorumNode, key: string, context: string, first: Headers): Promise<void> {
  for (let seats = 10, headers = first; ; headers = { "idempotency-key": randomUUID() }) {
    const body = JSON.stringify({ seats: seats - 1 });
    const all = { ...headers, "kvorum-context": context };
    const reply = await answered(() => http.put(`${at(key)}&rebase=true`, body, all));
    if (reply.status !== 412) return expect(reply.status, reply.body.toString()).toBe(204);
    seats = jsonOf<{ merged: { seats: number } }>(reply).merged.seats;
    context = contextOf(reply);
  }
}

async function expectDocument(key: string, value: object): Promise<void> {
  const reply = await answered(() =>
    cluster()
      .node(0)
      .http.get(`${at(key)}&r=all`),
  );
  expect([jsonOf(reply), reply.headers["kvorum-questions"]]).toEqual([value, "0"]);
}

const named = (attempt?: string): Headers => ({
  "idempotency-key": randomUUID(),
  ...(attempt !== undefined && { "kvorum-attempt": attempt }),
});

it.each([
  ["an idempotency key", () => named()],
  ["a numbered attempt", () => named("1")],
  ["neither", (): Headers => ({})],
])("I1590: two sellers with %s leave 8 of 10 seats while the first replica hangs", async (key, headers) => {
  const [first, , healthy, context] = await stored(key, { seats: 10 });
  const other = contextOf(await healthy.http.get(at(key)));
  process.kill(first.pid, "SIGSTOP");
  try {
    await Promise.all([sell(healthy, key, context, headers()), sell(healthy, key, other, headers())]);
  } finally {
    process.kill(first.pid, "SIGCONT");
  }
  await cluster().settled();
  await expectDocument(key, { seats: 8 });
});

it("I1590: a write that has failed in an outage keeps its condition, however its caller numbers the retry", async () => {
  const [first, second, last, context] = await stored("outage", { seats: 10 });
  await Promise.all([first.kill(), second.kill()]);
  const numbered = named("1");
  const unchanged = named();
  try {
    for (const headers of [numbered, unchanged]) {
      const all = { ...headers, "kvorum-context": context };
      expect((await last.http.put(`${at("outage")}&rebase=true&timeout=1s`, '{"seats":9}', all)).status).toBe(503);
    }
  } finally {
    await Promise.all([first.start(), second.start()]);
  }
  await cluster().settled();
  await sell(second, "outage", context, named("1"));
  await sell(last, "outage", context, { ...numbered, "kvorum-attempt": "2" });
  await expectDocument("outage", { seats: 8 });
  await sell(second, "outage", context, unchanged);
  await expectDocument("outage", { seats: 7 });
});

it("I1590: a write that is repeated at another node after its replica was killed counts once", async () => {
  const [first, second, last, context] = await stored("killed", { seats: 10 });
  const headers = named();
  await sell(first, "killed", context, headers);
  await first.kill();
  try {
    await sell(second, "killed", context, named());
    await sell(last, "killed", context, headers);
  } finally {
    await first.start();
  }
  await cluster().settled();
  await expectDocument("killed", { seats: 8 });
});

it("I1592: a cart that was open during a restart keeps what others have added", async () => {
  const [first, , , context] = await stored("cart", { items: ["book"] });
  await first.http.put(`${at("cart")}&w=all`, '{"items":["book","pen"]}', { "kvorum-context": context });
  await Promise.all(cluster().nodes.map((node) => node.kill()));
  await Promise.all(cluster().nodes.map((node) => node.start()));
  await cluster().settled();
  const body = JSON.stringify({ base: { items: ["book"] }, value: { items: ["book", "lamp"] } });
  const headers = { ...SAVE, ...named(), "kvorum-context": context };
  for (const { http } of cluster().nodes)
    expect((await answered(() => http.put(at("cart"), body, headers))).status).toBe(204);
  await expectDocument("cart", { items: ["book", "pen", "lamp"] });
});

it("I1592: a large form whose read is forgotten keeps both sides of its one conflict", async () => {
  const lines = Array.from({ length: 20_000 }, (_, n) => `line number ${n}`);
  const base = { lines, note: "a" };
  const [first, , last, context] = await stored("large", base);
  const theirs = JSON.stringify({ lines: [...lines, "theirs"], note: "b" });
  await first.http.put(`${at("large")}&w=all&timeout=50s`, theirs, { "kvorum-context": context });
  await first.kill();
  await first.start();
  await cluster().settled();
  const body = JSON.stringify({ base, value: { lines: lines.slice(0, 2_000), note: "c" } });
  const headers = { ...SAVE, ...named(), "kvorum-context": context };
  const saved = await answered(() => last.http.put(at("large"), body, headers));
  expect([saved.status, saved.headers["kvorum-questions"]]).toEqual([204, "1"]);
  expect(jsonOf(await last.http.get(at("large")))).toEqual({ lines: [...lines.slice(0, 2_000), "theirs"], note: "c" });
});

it("I1593: kvorum patch takes an initial value", async () => {
  const url = ["--url", cluster().node(0).http.url];
  await kvorum(["bucket", "stock", "--merge", "/n=sum", ...url]);
  const patch = '{"initial":{"n":100},"increment":{"/n":-1}}';
  expect((await kvorum(["patch", "stock", "pen", patch, ...url])).stdout.toString()).toContain('{"n":99}');
});

it("I1594: a watch sends its first event as a whole chunk, so that no library waits for more", async () => {
  const socket = cluster().node(0).http.connect();
  socket.write("GET /v1/watch/shop HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
  let text = "";
  while (!/data: \{\}\n\n/.test(text)) text += String((await once(socket, "data"))[0]);
  socket.destroy();
  expect(text).toMatch(/transfer-encoding: chunked[^]*\r\n\r\n[\da-f]+\r\nretry: /i);
});

it("I1595: every node lists the URLs of all", async () => {
  const nodes = cluster().nodes.map(({ name, http }) => ({ name, url: http.url }));
  for (const { http } of cluster().nodes) expect(await http.json("/v1/nodes")).toEqual({ nodes });
});
