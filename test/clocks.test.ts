// tier: more
/** Wall clocks that are hours or a year wrong, on real processes: expiry, locks, and the timestamps of writes made meanwhile. */
import { afterAll, beforeEach, describe, expect, test } from "vitest";
import { Clocks } from "./support/clocks.js";
import { Cluster, useCluster } from "./support/cluster.js";
import { ENVELOPE, kv, type Headers, type Http, type Problem, type Reply } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

useProcesses("n2");

const HOUR = 3_600_000;
const YEAR = 365 * 24 * HOUR;
const clocks = new Clocks();
afterAll(() => clocks.destroy());

const json = <T>({ body }: Reply): T => JSON.parse(body.toString()) as T;
const put = (http: Http, key: string, value: string, headers: Headers = {}): Promise<Reply> =>
  http.send("PUT", kv("b", key), headers, value);
const create = (http: Http, key: string): Promise<Reply> =>
  put(http, key, "stolen", { "If-None-Match": "*", "Kvorum-TTL": "600" });

async function configure(http: Http, settings: Readonly<Record<string, unknown>>): Promise<number> {
  const reply = await http.send(
    "PUT",
    "/v1/buckets/b",
    { "content-type": "application/json" },
    JSON.stringify(settings),
  );
  return reply.status;
}

describe("one wrong clock of three", () => {
  const cluster = useCluster({ env: clocks.env });
  beforeEach(async () => {
    for (const { name } of cluster().nodes) await clocks.set(name, 0);
  });

  test.each([
    ["ahead", 2 * HOUR],
    ["behind", -2 * HOUR],
  ])("two hours %s hides no live value, shows no expired one and gives no held lock away", async (word, aheadMs) => {
    const lock = `lock-${word}`;
    const brief = `brief-${word}`;
    const right = cluster().node(0).http;
    const wrong = cluster().node(1);
    expect((await put(right, lock, "held", { "Kvorum-TTL": "600" })).status).toBe(204);
    expect((await put(right, brief, "v", { "Kvorum-TTL": "3" })).status).toBe(204);
    await clocks.set(wrong.name, aheadMs);
    for (const restarts of [false, true]) {
      if (restarts) {
        await wrong.kill();
        await wrong.start();
      }
      expect((await wrong.http.get(kv("b", lock))).body.toString()).toBe("held");
      expect((await create(wrong.http, lock)).status).toBe(412);
      const listed = await wrong.http.get("/v1/kv/b?timeout=60000");
      expect([listed.status, listed.body.toString()]).toEqual([200, expect.stringContaining(lock)]);
      await until("the brief value is gone", async () => (await right.get(kv("b", brief))).status === 404);
      expect((await wrong.http.get(kv("b", brief))).status).toBe(404);
    }
    expect((await put(wrong.http, `own-${word}`, "v", { "Kvorum-TTL": "600" })).status).toBe(204);
    const stored = await right.send("GET", kv("b", `own-${word}`), { accept: ENVELOPE });
    const [sibling] = json<{ siblings: { expires: number }[] }>(stored).siblings;
    expect(Math.abs((sibling?.expires ?? 0) - Date.now() - 600_000)).toBeLessThan(30_000);
    const members = await kvorum(["members", "--url", right.url]);
    expect(members.stdout.toString()).toMatch(new RegExp(`n2 .*its clock is 2 h ${word}`));
  });

  test("refuses to decide which write is the newest, says what to do, and takes the write as soon as the clock is right", async () => {
    const right = cluster().node(0).http;
    const wrong = cluster().node(1);
    await until("the bucket is configured", async () => (await configure(right, { conflicts: "lww" })) === 200);
    await until(
      "n2 knows",
      async () => json<{ conflicts: string }>(await wrong.http.get("/v1/buckets/b")).conflicts === "lww",
    );
    await clocks.set(wrong.name, YEAR);
    const refused = await put(wrong.http, "newest", "v");
    expect([refused.status, json<Problem>(refused).type]).toEqual([503, "urn:kvorum:clock-skew"]);
    expect(json<Problem>(refused).detail).toMatch(/365 days ahead of the other members'.*operating\.md#clock-skew/);
    expect((await put(right, "newest", "v")).status).toBe(204);
    await clocks.set(wrong.name, 0);
    expect((await put(wrong.http, "newest", "w")).status).toBe(204);
    expect((await right.get(kv("b", "newest"))).body.toString()).toBe("w");
    expect(await configure(right, { conflicts: "siblings" })).toBe(200);
  });
});

test("a founder whose clock was two hours ahead from the start is corrected by those that join", async () => {
  const env = (name: string): Readonly<Record<string, string>> => {
    const own = clocks.env(name);
    clocks.prepare(name, name === "f1" ? 2 * HOUR : 0);
    return own;
  };
  const cluster = await Cluster.start({ prefix: "f", env });
  try {
    const founder = cluster.node(0).http;
    const other = cluster.node(1).http;
    await until("f1 knows that its clock is wrong", async () =>
      (await founder.get("/metrics")).body.toString().includes("kvorum_clock_ahead_seconds 72"),
    );
    expect((await put(other, "lock", "held", { "Kvorum-TTL": "600" })).status).toBe(204);
    expect((await founder.get(kv("b", "lock"))).body.toString()).toBe("held");
    expect((await create(founder, "lock")).status).toBe(412);
  } catch (error) {
    cluster.show();
    throw error;
  } finally {
    await cluster.destroy();
  }
});

test("a cluster that was founded and used a year ahead takes everything once its clock is right, with no restart", async () => {
  const env = (name: string): Readonly<Record<string, string>> => {
    const own = clocks.env(name);
    clocks.prepare(name, name === "y1" ? YEAR : 0);
    return own;
  };
  const cluster = await Cluster.start({ count: 1, prefix: "y", env });
  try {
    const [first] = cluster.nodes;
    const http = cluster.node(0).http;
    expect(await configure(http, { conflicts: "lww" })).toBe(200);
    expect((await put(http, "k", "old")).status).toBe(204);
    expect((await put(http, "lock", "old", { "Kvorum-TTL": "60" })).status).toBe(204);
    await clocks.set(first?.name ?? "", 0);
    expect((await put(http, "k", "new")).status).toBe(204);
    expect((await http.get(kv("b", "k"))).body.toString()).toBe("new");
    expect((await put(http, "lock", "new", { "Kvorum-TTL": "5" })).status).toBe(204);
    expect((await http.get(kv("b", "lock"))).body.toString()).toBe("new");
    await until("the lock has expired", async () => (await http.get(kv("b", "lock"))).status === 404);
    expect(await configure(http, { r: "one" })).toBe(200);
    const joined = await cluster.plan("y2");
    await joined.start();
    await cluster.settled();
    expect((await joined.http.get(kv("b", "k"))).body.toString()).toBe("new");
  } catch (error) {
    cluster.show();
    throw error;
  } finally {
    await cluster.destroy();
  }
});
