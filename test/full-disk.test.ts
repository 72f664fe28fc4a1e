// tier: more
/** The ways out of a full disk, on real processes and a real tmpfs. `packages/store/test/full-disk.test.ts` has the variations. */
import { randomBytes, randomInt, randomUUID } from "node:crypto";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test } from "vitest";
import { count, isLong } from "../packages/core/test/counts.js";
import { Cluster, type ClusterOptions } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { onSmallDisk, type SmallDisk } from "./support/small-disk.js";
import { until } from "./support/until.js";

useProcesses();

const MEGABYTES = count(8, 64);
const WRITERS = 16;
const ADVICE = "delete keys, a bucket or a table";

async function started(options: ClusterOptions, megabytes = MEGABYTES): Promise<[Cluster, ...SmallDisk[]]> {
  const cluster = await Cluster.start(options);
  onTestFinished(async ({ task }) => {
    if (task.result?.state === "fail") cluster.show();
    await cluster.destroy();
  });
  const disks: SmallDisk[] = [];
  for (const node of cluster.nodes) disks.push(await onSmallDisk(node, megabytes));
  await cluster.settled();
  return [cluster, ...disks];
}

const kilobytes = (): string => randomBytes(randomInt(500, 2_000)).toString("hex");
const put = async (node: KvorumNode, bucket: string, key: string, value = kilobytes()): Promise<number> =>
  (await node.http.put(kv(bucket, key), value)).status;
const risk = async (node: KvorumNode): Promise<string> => (await node.http.get("/v1/risk")).body.toString();

/** Writes under random keys until each writer was refused several times in a row. Gives the keys that were written. */
async function fill(write: (key: string) => Promise<boolean>): Promise<string[]> {
  const keys: string[] = [];
  const writer = async (): Promise<void> => {
    for (let refusals = 0; refusals < 5;) {
      const key = randomUUID();
      refusals = (await write(key)) ? 0 : refusals + 1;
      if (refusals === 0) keys.push(key);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
  return keys;
}

const fillBucket = (node: KvorumNode, bucket: string, value = kilobytes): Promise<string[]> =>
  fill(async (key) => (await put(node, bucket, key, value())) === 204);

async function spaceIsBack(node: KvorumNode, ...disks: SmallDisk[]): Promise<void> {
  for (const disk of disks)
    await until("a third of the disk is free", () => disk.freeBytes() > MEGABYTES * 350_000, 240_000);
  await until("a write is taken", async () => (await put(node, "other", randomUUID())) === 204);
}

test.each([
  ["kilobytes", "{}", kilobytes],
  ...(isLong ? [["a consistent bucket", '{"consistency":"consistent"}', kilobytes] as const] : []),
  ...(isLong ? [["tiny values", "{}", () => "v"] as const] : []),
])(
  "I941: deleting the bucket frees a disk that is full of %s, also across a kill",
  async (_, settings, value) => {
    const [cluster, disk] = await started({ count: 1 });
    const node = cluster.node(0);
    expect((await node.http.put("/v1/buckets/big", settings)).status).toBe(200);
    expect(await put(node, "other", "kept", "value")).toBe(204);
    const keys = await fillBucket(node, "big", value);
    expect(keys.length).toBeGreaterThan(MEGABYTES * 200);
    // A compaction can take the last free bytes for a moment.
    const backup = await node.http.persist("GET", "/v1/backup");
    expect(backup.status, backup.body.subarray(0, 500).toString()).toBe(200);
    expect((await node.http.delete("/v1/buckets/big")).status).toBe(204);
    await node.kill();
    await node.start();
    expect((await node.http.get(kv("other", "kept"))).body.toString()).toBe("value");
    await spaceIsBack(node, disk!);
  },
  900_000,
);

test("I940, I943: a cluster whose disks are all full takes deletes in random order, while a program goes on writing", async () => {
  const [cluster, ...disks] = await started({ count: 3 });
  const node = cluster.node(0);
  expect((await node.http.put("/v1/buckets/big", '{"conflicts":"lww"}')).status).toBe(200);
  const keys = (await fillBucket(node, "big", () => "v".repeat(40_000))).toSorted();
  const refused = await node.http.put(kv("big", "more"), "v".repeat(900_000));
  expect([refused.status, refused.body.toString()]).toEqual([507, expect.stringContaining(ADVICE)]);
  const deleter = async (): Promise<void> => {
    for (let key; (key = keys.pop());) {
      const [deleted] = await Promise.all([
        node.http.delete(kv("big", key)),
        put(node, "big", "one", "v".repeat(20_000)),
      ]);
      expect(deleted.status, deleted.body.toString()).toBe(204);
    }
  };
  await Promise.all(Array.from({ length: 4 }, deleter));
  await spaceIsBack(node, ...disks);
});

test("I941: deleting a table with indexes and a stream frees a full disk", async () => {
  const [cluster, disk] = await started({ count: 1, hasDynamodb: true });
  const node = cluster.node(0);
  const credentials = { accessKeyId: "a", secretAccessKey: "b" };
  const db = new DynamoDB({ endpoint: node.dynamodb, region: "local", credentials, maxAttempts: 1 });
  onTestFinished(() => db.destroy());
  const TableName = "big";
  const names = ["pk", "a", "b"];
  const keyedBy = (AttributeName: string) => [{ AttributeName, KeyType: "HASH" as const }];
  await db.createTable({
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    KeySchema: keyedBy("pk"),
    AttributeDefinitions: names.map((AttributeName) => ({ AttributeName, AttributeType: "S" })),
    GlobalSecondaryIndexes: names
      .slice(1)
      .map((name) => ({ IndexName: `by-${name}`, KeySchema: keyedBy(name), Projection: { ProjectionType: "ALL" } })),
    StreamSpecification: { StreamEnabled: true, StreamViewType: "NEW_IMAGE" },
  });
  let refusal = "";
  await fill((key) =>
    db
      .putItem({
        TableName,
        Item: { pk: { S: key }, a: { S: randomUUID() }, b: { S: key.repeat(20) }, v: { S: kilobytes() } },
      })
      .then(
        () => true,
        (error: Error) => ((refusal = error.message), false),
      ),
  );
  expect(refusal).toContain(ADVICE);
  await db.deleteTable({ TableName });
  // The stream must go too. How much of the disk it has taken differs from run to run, so the free bytes may not tell.
  await until("only the table's name is left", async () => {
    const metrics = (await node.http.get("/metrics")).body.toString();
    return Number(/^kvorum_store_live_bytes{kind="records"} (\d+)$/m.exec(metrics)?.[1]) < 10_000;
  });
  await spaceIsBack(node, disk!);
});

// An expired value stays for a minute, in case that clocks differ.
test.runIf(isLong)(
  "I941: expiry frees a full disk",
  async () => {
    const [cluster, disk] = await started({ count: 1, flags: ["--reap-interval", "1s"] });
    const node = cluster.node(0);
    expect((await node.http.put("/v1/buckets/big", '{"ttl":1}')).status).toBe(200);
    await fillBucket(node, "big", () => "v".repeat(randomInt(40_000)));
    await spaceIsBack(node, disk!);
  },
  300_000,
);

test.runIf(isLong)(
  "I1165: so does that of named writes in a linked bucket, at both sites",
  async () => {
    const flags = ["--reap-interval", "1s"];
    const [hq, hqDisk] = await started({ count: 1, flags });
    const [shop, shopDisk] = await started({ count: 1, flags });
    const node = hq.node(0);
    const invited = await node.http.put("/v1/links/shop", '{"buckets":["big"]}');
    const link = { to: node.http.url, token: JSON.parse(invited.body.toString()).token, insecure: true };
    expect((await shop.node(0).http.put("/v1/links/hq", JSON.stringify(link))).status).toBeLessThan(300);
    await fill(async (key) => {
      const headers = { "Kvorum-TTL": "20", "Idempotency-Key": key };
      return (await node.http.put(kv("big", key), "v".repeat(20_000), headers)).status === 204;
    });
    await spaceIsBack(node, hqDisk!, shopDisk!);
  },
  400_000,
);

test.each([
  ["its reserve", [], 3],
  ...(isLong ? [["no reserve", [], 3] as const] : []),
  ["no reserve", [], 1],
  ["LMDB", ["--engine", "lmdb"], 1],
])(
  "I942, I945: with %s %j and no free byte, %i members start, serve reads, and write again",
  async (kind, flags, members) => {
    const [cluster, ...disks] = await started({ count: members, flags });
    const node = cluster.node(0);
    expect((await node.http.put("/v1/buckets/bank", '{"consistency":"consistent"}')).status).toBe(200);
    expect(await put(node, "bank", "kept", "value")).toBe(204);
    expect((await node.http.put(`${kv("b", "kept")}?w=all`, "value")).status).toBe(204);
    // Without a record of its start, a member talks to no other.
    const isAlone = kind === "no reserve" && members > 1;
    for (let round = 0; round < 2; round++) {
      for (const [at, each] of cluster.nodes.entries()) {
        await each.kill();
        if (kind === "no reserve") rmSync(join(disks[at]!.path, "log", "RESERVE"), { force: true });
        disks[at]!.crowd();
        expect(disks[at]!.freeBytes()).toBe(0);
        each.log.length = 0;
        await each.start();
      }
      for (const target of isAlone ? [`${kv("b", "kept")}?r=1`] : [kv("b", "kept"), kv("bank", "kept")])
        await until(`${target} is read`, async () => (await node.http.get(target)).body.toString() === "value");
      if (!isAlone) expect((await node.http.get("/v1/kv/b")).body.toString()).toContain("kept");
      if (!isAlone)
        expect((await node.http.put(kv("b", "more"), "v".repeat(500_000))).body.toString()).toContain(ADVICE);
      expect(node.log.join()).toContain(ADVICE);
      expect(await risk(node)).toContain(ADVICE);
    }
    for (const disk of disks) disk.uncrowd();
    await until("a write is taken", async () => (await put(node, "bank", "kept")) === 204);
    await until("no risk is shown", async () => !(await risk(node)).includes(ADVICE));
    // No member takes another for an old copy.
    await node.kill();
    await node.start();
    await cluster.settled();
    expect(cluster.running).toHaveLength(members);
  },
);

test("I947: a start warns of a missing run", async () => {
  const cluster = await Cluster.start({ count: 1 });
  onTestFinished(() => cluster.destroy());
  const node = cluster.node(0);
  expect(await put(node, "b", "k")).toBe(204);
  await node.stop();
  await node.start();
  expect(node.log.join()).not.toContain("damaged");
  await node.stop();
  const log = join(node.options.data, "log");
  rmSync(
    join(
      log,
      readdirSync(log).find((name) => name.endsWith(".run"))!,
    ),
  );
  await node.start();
  expect(node.log.filter((line) => line.includes("sorted index is missing or damaged"))).toEqual([
    expect.stringMatching(/warn/i),
  ]);
});
