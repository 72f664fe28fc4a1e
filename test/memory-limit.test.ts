// tier: more
/** A real node with the defaults stays below a limit of 512 MiB with its workers, and says when it is close to it (I1570 to I1572). */
import { randomUUID } from "node:crypto";
import { bytes, connect } from "@kvorum/client";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { useCluster } from "./support/cluster.js";
import { createTable, dynamo, fill, floods, itemOf } from "./support/floods.js";
import { Http, kv, type Reply } from "./support/http.js";
import { LIMIT_MIB, peakMiB, residentMiB, smallMachine } from "./support/memory.js";
import { useProcesses } from "./support/node-host.js";
import { bin, kvorum } from "./support/program.js";
import { until } from "./support/until.js";

useProcesses();

const SHORT = "close to its memory limit";
const options = { count: 1, program: bin, hasDynamodb: true, env: smallMachine };
const REPLACE = { "kvorum-context": "current" };

async function patchLarge(http: Http): Promise<void> {
  const patch = JSON.stringify({ text: randomUUID().repeat(25_000) });
  const type = { "content-type": "application/merge-patch+json" };
  await until("a large patch", async () => {
    // Each attempt may have to start a worker, which takes longer than the default on a slow machine.
    const { status, body } = await http.send("PATCH", `${kv("after", "k")}?timeout=50000`, type, patch);
    if (status !== 200) throw new Error(String(body));
    return true;
  });
}

describe("under floods", () => {
  const cluster = useCluster(options);
  beforeAll(() => fill(cluster().node(0)));

  it.each(Object.entries(floods))("I1570: it stays below the limit under %s", async (_, flood) => {
    const node = cluster().node(0);
    const own = new Http(node.http.host, node.options.httpPort);
    onTestFinished(() => own.close());
    let isOver = false;
    const peak = peakMiB(node, () => flood(node)).finally(() => (isOver = true));
    const answers: string[] = [];
    // On a slow machine, a small request may time out behind the flood. It must never be refused for memory.
    const isServed = async (): Promise<boolean> => {
      const { status, body } = await own.put(kv("small", "k"), "v", REPLACE);
      answers.push(String(body));
      return status === 204;
    };
    do await until("a small write is served", isServed, 180_000);
    while (!isOver);
    expect(await peak).toBeLessThan(LIMIT_MIB);
    expect(answers.filter((answer) => answer.includes(SHORT))).toEqual([]);
  });

  it("I1570: afterwards it takes large writes and patches again", () => patchLarge(cluster().node(0).http));
});

describe("a node whose allocator has kept most of its memory", () => {
  const cluster = useCluster(options);

  it("I1570: takes one large patch after the other, also of a large document", async () => {
    const node = cluster().node(0);
    await patchLarge(node.http);
    process.kill(node.pid, "SIGWINCH");
    await until("the memory is filled", () => residentMiB(node) > 350);
    for (let round = 0; round < 2; round++) await patchLarge(node.http);
  });
});

describe("a node whose allocator has kept the room for a worker too", () => {
  const cluster = useCluster(options);

  it("I1570: returns that memory to the system, and takes large patches", async () => {
    const node = cluster().node(0);
    process.kill(node.pid, "SIGALRM");
    await until("the memory was filled", async () => (await peakMiB(node, async () => {})) > 450);
    await patchLarge(node.http);
    expect(residentMiB(node)).toBeLessThan(300);
  });
});

describe("a node whose memory is used up", () => {
  const cluster = useCluster(options);
  const LARGE = JSON.stringify({ text: "x".repeat(200_000) });
  const JSON_TYPE = { "content-type": "application/json" };
  const said = async (command: string): Promise<string> =>
    String((await kvorum([command, "--url", cluster().node(0).http.url])).stdout);
  const metrics = async (): Promise<string> => String((await cluster().node(0).http.get("/metrics")).body);

  beforeAll(async () => {
    const node = cluster().node(0);
    await node.http.put(kv("b", "large"), LARGE, JSON_TYPE);
    await node.http.send("PATCH", "/v1/buckets/items", {}, '{"ordered":true}');
    await node.http.put(`${kv("items", "a")}?sort=1`, LARGE, JSON_TYPE);
    // A node that is so short of memory takes no new keys either, so the writes below go to existing ones.
    for (const key of ["small", "replicated", "TCP", "a URL"]) await node.http.put(kv("b", key), "v");
    await createTable(node);
    await dynamo(node, "PutItem", { TableName: "table", Item: itemOf(0) });
    expect(await said("risk")).not.toContain("memory");
    expect(await metrics()).toContain("kvorum_memory_short 0\n");
    process.kill(node.pid, "SIGURG");
    await until("it is short of memory", async () => (await metrics()).includes("kvorum_memory_short 1\n"));
    await until("its memory is full", async () => (await said("risk")).includes("the memory of n1 is full"));
  });

  it("I1571: refuses large requests over HTTP without an effect, and serves small ones", async () => {
    const { http } = cluster().node(0);
    const batch = JSON.stringify({ operations: [{ op: "put", bucket: "b", key: "new", value: LARGE }] });
    const requests: Record<string, () => Promise<Reply>> = {
      upload: () => http.put(kv("b", "new"), LARGE),
      batch: () => http.send("POST", "/v1/batch", JSON_TYPE, batch),
      patch: () => http.send("PATCH", kv("b", "large"), { "content-type": "application/merge-patch+json" }, '{"a":1}'),
      read: () => http.get(kv("b", "large")),
      range: () => http.get("/v1/ranges/items/a"),
    };
    for (const [name, request] of Object.entries(requests)) {
      const { status, headers, body } = await request();
      expect([status, headers["retry-after"]], name).toEqual([503, "1"]);
      // The problem of a read names no effect.
      const { type, detail, effect = ["read", "range"].includes(name) && "none" } = JSON.parse(String(body));
      expect([type, detail, effect], name).toEqual(["urn:kvorum:overloaded", expect.stringContaining(SHORT), "none"]);
    }
    expect((await http.get(kv("b", "new"))).status).toBe(404);
    expect((await http.put(kv("b", "small"), "v")).status).toBe(204);
    expect((await http.put(kv("b", "new"), "v")).status).toBe(507);
  });

  it.each(["TCP", "a URL"])("I1571: does the same for a client over %s", async (way) => {
    const node = cluster().node(0);
    const client = await connect(way === "TCP" ? node.peer : node.http.url);
    onTestFinished(() => client.close());
    const bucket = client.bucket("b", { codec: bytes() });
    // The client retries until its timeout, and may then report that instead.
    for (const call of [
      () => bucket.put("new", Buffer.from(LARGE), { timeout: 1_000 }),
      () => bucket.get("large", { timeout: 1_000 }),
    ]) {
      const errorOf = (): Promise<unknown> =>
        call().then(
          () => "served",
          (error: unknown) => error,
        );
      await expect.poll(errorOf, { timeout: 60_000 }).toMatchObject({ code: "overloaded", effect: "none" });
    }
    await bucket.put(way, Buffer.from("v"));
    expect((await node.http.get(kv("b", "new"))).status).toBe(404);
  });

  it("I1571: does the same for DynamoDB's API", async () => {
    const call = (operation: string, body: object) =>
      dynamo(cluster().node(0), operation, { TableName: "table", ...body });
    const refused = await Promise.all([
      call("PutItem", { Item: itemOf(1) }),
      call("GetItem", { Key: { id: { S: "k0" } } }),
    ]);
    for (const { text } of refused) expect(text).toContain("ThrottlingException");
    expect(await call("GetItem", { Key: { id: { S: "k1" } } })).toEqual({ status: 200, text: "{}" });
  });

  it("I1572: says so in `status`, `risk` and the metrics", async () => {
    expect(await said("status")).toMatch(/^resident .* 512\.0 MiB .*with its workers; short of memory/m);
    expect(await said("risk")).toMatch(/^n1 is short of memory.* of 512 MiB/m);
    const page = await metrics();
    expect(Number(/^kvorum_memory_resident_bytes (.*)/m.exec(page)?.[1])).toBeGreaterThan(LIMIT_MIB * 2 ** 20);
    expect(page).toMatch(/^kvorum_memory_refusals_total [1-9]/m);
  });

  it("I1571: still transfers large values, and stores them for other members", async () => {
    const other = await cluster().plan("n2");
    await other.start();
    await cluster().settled();
    expect(String((await other.http.get(`${kv("b", "large")}?r=all`)).body)).toBe(LARGE);
    expect((await other.http.put(`${kv("b", "replicated")}?w=all`, LARGE)).status).toBe(204);
    expect(await other.http.json("/v1/risk")).toMatchObject({ membersShortOfMemory: ["n1"] });
  });

  it("I1570: collects its garbage, and then takes large requests again", async () => {
    const { http, pid } = cluster().node(0);
    process.kill(pid, "SIGURG");
    await until("it takes a large write", async () => (await http.put(kv("b", "new"), LARGE)).status === 204);
  });
});
