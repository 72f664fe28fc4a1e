/** A node inside the program: alone, as a member of a cluster, and with invalid options. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { bytes, ConfigError, connect, DataFolderError, json, open, resolvers, union, type OpenOptions } from "kvorum";

async function folder(): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), "kvorum-open-"));
  onTestFinished(() => rm(path, { recursive: true, force: true }));
  return path;
}

const rejection = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => undefined,
    (error: unknown) => error,
  );

/** The number of ports that this process listens on. */
const listeners = (): number => process.getActiveResourcesInfo().filter((name) => name.startsWith("TCPServer")).length;

const numbers = { codec: json<number>(), resolve: resolvers.max<number>() };

test("a node without a cluster has the same buckets, opens no port, and finds its data again", async () => {
  const data = await folder();
  const before = listeners();
  const first = await open({ data });
  onTestFinished(() => first.close());
  expect(listeners()).toBe(before);
  expect([first.address, first.http]).toEqual([undefined, undefined]);
  const carts = first.bucket("carts", {
    codec: json<{ items: string[] }>(),
    resolve: resolvers.merge((a, b) => ({ items: union(a.items, b.items) })),
  });
  await carts.put("alice", { items: ["a"] });
  await carts.put("alice", { items: ["b"] }, { context: null });
  await carts.update("alice", (cart) => ({ items: [...(cart?.items ?? []), "c"] }));
  expect(await carts.get("alice")).toMatchObject({ value: { items: ["a", "b", "c"] }, siblings: 1 });
  const session = first.session().bucket("numbers", numbers);
  await session.put("n", 1);
  expect((await session.get("n"))?.value).toBe(1);
  await first.close();
  expect(await rejection(carts.get("alice"))).toMatchObject({ code: "closed" });

  const second = await open({ data });
  onTestFinished(() => second.close());
  expect((await second.bucket("numbers", numbers).get("n"))?.value).toBe(1);
});

test("a data folder can be opened once at a time, and only under the same name", async () => {
  const data = await folder();
  const node = await open({ data, name: "n7" });
  expect(await rejection(open({ data, name: "n7" }))).toBeInstanceOf(DataFolderError);
  await node.close();
  expect(await rejection(open({ data, name: "n8" }))).toMatchObject({ message: expect.stringContaining("n7") });
  const again = await open({ data, name: "n7" });
  await again.close();
  // A second `close` does nothing.
  await again.close();
});

test("two members in one process return each other's writes, and a client over TCP gets them too", async () => {
  const listen = "127.0.0.1:0";
  const quick = { gossipInterval: "50ms", partitions: 64 };
  const first = await open({ data: await folder(), name: "n1", listen, ...quick });
  onTestFinished(() => first.close());
  const seeds = [first.address as string];
  const second = await open({ data: await folder(), name: "n2", listen, http: listen, seeds, ...quick });
  onTestFinished(() => second.close());
  expect(second.address).toMatch(/^127\.0\.0\.1:\d+$/);
  await first.bucket("numbers", numbers).put("n", 5);
  expect((await second.bucket("numbers", numbers).get("n"))?.value).toBe(5);
  expect((await fetch(`http://${second.http}/health/live`)).status).toBe(200);
  const kv = await connect(seeds);
  onTestFinished(() => kv.close());
  expect((await kv.bucket("numbers", numbers).get("n"))?.value).toBe(5);
});

test("the limit for values is the same over HTTP, over TCP and in the program itself", async () => {
  const listen = "127.0.0.1:0";
  const valueBytesMax = 16 * 1024 * 1024;
  const node = await open({ data: await folder(), listen, http: listen, partitions: 64, valueBytesMax });
  onTestFinished(() => node.close());
  const kv = await connect(node.address as string);
  onTestFinished(() => kv.close());
  const largest = new Uint8Array(valueBytesMax).fill(7);
  const web = `http://${node.http}/v1/kv/blobs/web`;
  expect((await fetch(web, { method: "PUT", body: largest })).status).toBe(204);
  const blobs = [node, kv].map((access) => access.bucket("blobs", { codec: bytes(), resolve: resolvers.lww() }));
  const timeout = 30_000;
  for (const [place, bucket] of blobs.entries()) {
    await bucket.put(`k${place}`, largest, { timeout });
    const tooLarge = bucket.put(`k${place}`, new Uint8Array(valueBytesMax + 1), { timeout });
    expect(await rejection(tooLarge)).toMatchObject({ code: "too-large", effect: "none" });
    for (const key of ["web", "k0"]) expect((await bucket.get(key, { timeout }))?.value.length).toBe(valueBytesMax);
  }
  expect((await (await fetch(web)).arrayBuffer()).byteLength).toBe(valueBytesMax);
});

test("the metrics count requests over the peer protocol and from the program itself, like those over HTTP", async () => {
  const listen = "127.0.0.1:0";
  const node = await open({ data: await folder(), listen, http: listen, partitions: 64 });
  onTestFinished(() => node.close());
  const kv = await connect(node.address as string);
  onTestFinished(() => kv.close());
  for (const access of [node, kv]) {
    const bucket = access.bucket("numbers", numbers);
    expect(await bucket.get("n")).toBeUndefined();
    await bucket.put("n", 1);
    await bucket.get("n");
    expect(await rejection(bucket.put("n", 1, { ifAbsent: true }))).toMatchObject({ code: "exists" });
    await bucket.delete("n");
    for await (const key of bucket.keys()) expect(key).toBe("none stands");
  }
  const lines = (await (await fetch(`http://${node.http}/metrics`)).text()).split("\n");
  for (const line of [
    'kvorum_requests_total{op="get",result="not-found"} 2',
    'kvorum_requests_total{op="get",result="ok"} 2',
    'kvorum_requests_total{op="put",result="ok"} 2',
    'kvorum_requests_total{op="put",result="exists"} 2',
    'kvorum_requests_total{op="delete",result="ok"} 2',
    'kvorum_requests_total{op="list",result="ok"} 2',
    'kvorum_request_seconds_count{op="put"} 4',
    'kvorum_request_seconds_bucket{le="+Inf",op="put"} 4',
    "kvorum_siblings_count 2",
  ]) {
    expect(lines).toContain(line);
  }
});

test("an aborted call rejects with the signal's reason", async () => {
  const node = await open({ data: await folder() });
  onTestFinished(() => node.close());
  const bucket = node.bucket("numbers", numbers);
  const reason = new Error("enough");
  expect(await rejection(bucket.put("n", 1, { signal: AbortSignal.abort(reason) }))).toBe(reason);
  const stop = new AbortController();
  const writing = bucket.put("n", 2, { signal: stop.signal });
  stop.abort(reason);
  expect(await rejection(writing)).toBe(reason);
  expect(await rejection(bucket.get("n", { timeout: 0 }))).toMatchObject({ code: "bad-parameter" });
});

test.each<[Partial<OpenOptions>, string]>([
  [{ name: "a b" }, "name"],
  [{ listen: "nowhere" }, "listen"],
  [{ seeds: ["127.0.0.1:7401"] }, "listen"],
  [{ listen: "0.0.0.0:0" }, "advertise"],
  [{ listen: "10.0.0.1:0" }, "insecure"],
  [{ engine: "paper" as "log" }, "engine"],
  [{ partitions: 100 }, "partitions"],
  [{ gossipInterval: "soon", listen: "127.0.0.1:0" }, "gossipInterval"],
  [{ data: undefined } as object, "data is missing"],
])("invalid options %j are refused with a line that names the option", async (options, named) => {
  const error = await rejection(open({ data: await folder(), ...options }));
  expect(error).toBeInstanceOf(ConfigError);
  expect(String(error)).toContain(named);
});

test("an option that is none of Kvorum's is refused", async () => {
  await expect(open({ data: await folder(), gossip_interval: "1s" } as OpenOptions)).rejects.toThrow(
    "open() has no option gossip_interval; did you mean gossipInterval?",
  );
});

test("an update may be as large as the node's setting allows", async () => {
  const kv = await open({ data: await folder(), valueBytesMax: "2MiB" });
  onTestFinished(() => kv.close());
  const blobs = kv.bucket("blobs", { codec: bytes() });
  expect((await blobs.update("k", () => new Uint8Array(2 ** 21))).value.length).toBe(2 ** 21);
  expect(await rejection(blobs.update("k", () => new Uint8Array(2 ** 21 + 1)))).toMatchObject({ code: "too-large" });
});
