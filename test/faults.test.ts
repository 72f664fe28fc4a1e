// tier: more
/**
 * Faults of one member's machine on real processes: a hanging disk, a failed flush, a full disk, no file descriptors. The
 * others go on, the fault is reported, no acknowledged write is lost, and the member recovers when the cause is gone.
 */
import { execFileSync } from "node:child_process";

import { rm } from "node:fs/promises";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test } from "vitest";
import { Cluster, useCluster } from "./support/cluster.js";
import { Http, kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

useProcesses();

/** More than a start makes, and fewer than a node makes before it starts its thread for commits. */
const FLUSHES_OF_A_START = 30;
/** Only the thread for commits makes this many. */
const FLUSHES_OF_A_BUSY_NODE = 100;
const cluster = useCluster();
const written = new Map<string, string>();

/** Writes through the members that have no fault. Every answer must be an acknowledgement. */
async function write(count: number, bytes = 10): Promise<void> {
  for (let i = 0; i < count; i++) {
    const key = `k${written.size}`;
    const value = `${written.size}`.padEnd(bytes, ".");
    expect(
      (
        await cluster()
          .node(i % 2)
          .http.send("PUT", kv("b", key), {}, value)
      ).status,
    ).toBe(204);
    written.set(key, value);
  }
}

/** A slow member flushes many writes at once, so no fixed number of writes is sure to reach the flush with the fault. */
async function writeUntil(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  await until(what, async () => {
    await write(10);
    return holds();
  });
}

async function isReady(node: KvorumNode): Promise<boolean> {
  return (await node.http.get("/health/ready")).status === 200;
}

async function metric(node: KvorumNode, line: RegExp): Promise<boolean> {
  return line.test((await node.http.get("/metrics")).body.toString());
}

async function risk(): Promise<string> {
  return (await cluster().node(0).http.get("/v1/risk")).body.toString();
}

/** The member is ready, and has every acknowledged write itself. */
async function recovered(node: KvorumNode): Promise<void> {
  await until(`${node.name} is ready`, () => isReady(node));
  for (const [key, value] of written)
    await until(`${node.name} has ${key}`, async () => {
      const reply = await node.http.get(`${kv("b", key)}?local=true`);
      return reply.status === 200 && reply.body.toString() === value;
    });
}

/** Starts the node again, under a strace that changes its flushes. */
async function restart(node: KvorumNode, fault: string): Promise<void> {
  await node.stop();
  // strace counts the flushes of each thread, so the thread pool gets only one.
  const env = { UV_THREADPOOL_SIZE: "1" };
  const strace = ["strace", "-D", "--seccomp-bpf", "-f", "-qq", "-o", `${node.options.data}.strace`];
  await node.start({ env, wrapper: [...strace, "-e", "trace=fdatasync", "-e", `inject=fdatasync:${fault}`] });
}

test("a member without file descriptors says so, and accepts connections again when it has some", async () => {
  const node = cluster().node(2);
  const limit = (soft: string): unknown => execFileSync("prlimit", ["--pid", `${node.pid}`, `--nofile=${soft}:`]);
  limit("8");
  await until("it reports the fault", () => node.log.some((line) => line.includes("no file descriptors left")));
  await write(20);
  expect(await risk()).toMatch(/n3 failed because of a fault in the node/);
  limit("4096");
  await recovered(node);
  const other = new Http("127.0.0.1", node.options.httpPort);
  expect((await other.get("/health/ready")).status).toBe(200);
  other.close();
});

test("a member whose disk hangs is not ready, and gets what it missed when the disk goes on", async () => {
  const node = cluster().node(2);
  // One flush takes eight seconds. The node writes nothing meanwhile.
  await restart(node, `delay_enter=8000000:when=${FLUSHES_OF_A_START}`);
  await writeUntil("it is not ready", async () => !(await isReady(node)));
  await until("the others know", async () => (await risk()).includes("n3"));
  expect(await metric(node, /^kvorum_disk_stalled_seconds [1-9]/m)).toBe(true);
  await write(20);
  await recovered(node);
});

test.each([
  ["in the thread pool", FLUSHES_OF_A_START],
  ["in the thread for commits", FLUSHES_OF_A_BUSY_NODE],
])("a member whose flush fails %s ends, and has every acknowledged write after a restart", async (_, flush) => {
  const node = cluster().node(2);
  await restart(node, `error=EIO:when=${flush}+`);
  const ended = node.ended();
  await writeUntil("it ends", () => !node.isRunning);
  expect(await ended).not.toBe(0);
  expect(node.log.join("\n")).toMatch(/an fsync failed|disk/);
  await node.start({ wrapper: [], env: {} });
  await recovered(node);
});

/** Restarts the node on a small file system of its own, and fills that. Returns the file that takes the space. */
async function filled(node: KvorumNode, bytes = 24_000_000): Promise<string> {
  const { data } = node.options;
  await node.stop();
  const mount = `cp -a ${data} ${data}.copy && mount -t tmpfs -o size=24m kvorum ${data} && cp -a ${data}.copy/. ${data} && exec "$@"`;
  await node.start({ wrapper: ["unshare", "--map-root-user", "--mount", "sh", "-c", mount, "sh"] });
  const ballast = `/proc/${node.pid}/root${data}/ballast`;
  execFileSync("sh", ["-c", `head -c ${bytes} /dev/zero > ${ballast} || true`], { stdio: "ignore" });
  return ballast;
}

test("a member whose disk is full is not ready, and gets what it missed when there is space", async () => {
  const node = cluster().node(2);
  const ballast = await filled(node);
  await write(40, 20_000);
  await until("it is not ready", async () => !(await isReady(node)));
  expect(node.log.some((line) => line.includes("the disk is full"))).toBe(true);
  expect(await metric(node, /^kvorum_faults_total\{kind="disk-full"\} [1-9]/m)).toBe(true);
  expect(await risk()).toContain("the disk of n3 is full");
  await rm(ballast);
  await recovered(node);
});

test("I488: a disk that is full of data takes deletes of keys, items and tables, and then writes again", async () => {
  const alone = await Cluster.start({ count: 1, hasDynamodb: true });
  onTestFinished(() => alone.destroy());
  const node = alone.node(0);
  await filled(node, 12_000_000);
  const credentials = { accessKeyId: "a", secretAccessKey: "b" };
  const db = new DynamoDB({ endpoint: node.dynamodb, region: "local", credentials });
  onTestFinished(() => db.destroy());
  const TableName = "big";
  await db.createTable({
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    KeySchema: [{ AttributeName: "pk", KeyType: "HASH" }],
    AttributeDefinitions: [{ AttributeName: "pk", AttributeType: "S" }],
  });
  const value = "v".repeat(30_000);
  for (let i = 0; i < 80; i++) await db.putItem({ TableName, Item: { pk: { S: `${i}` }, v: { S: value } } });
  const put = async (key: string): Promise<number> => (await node.http.send("PUT", kv("b", key), {}, value)).status;
  for (let i = 0; (await put(`k${i}`)) === 204; i++);
  // Merging may still find room for a small value.
  expect((await node.http.send("PUT", kv("b", "more"), {}, "v".repeat(1_000_000))).status).toBe(507);
  expect((await node.http.send("DELETE", kv("b", "k0"))).status).toBe(204);
  await db.deleteItem({ TableName, Key: { pk: { S: "0" } } });
  expect((await node.http.get("/v1/risk")).body.toString()).toContain("the disk of n1 is full");
  await db.deleteTable({ TableName });
  await until("a write is taken", async () => (await put("more")) === 204);
});

test("when all disks are full, members are ready, and reads and backups go on", async () => {
  const alone = await Cluster.start({ count: 1 });
  onTestFinished(() => alone.destroy());
  const node = alone.node(0);
  const put = async (key: string): Promise<number> =>
    (await node.http.send("PUT", kv("b", key), {}, "v".repeat(200_000))).status;
  expect(await put("kept")).toBe(204);
  await filled(node);
  let count = 0;
  await until("a write is refused", async () => (await put(`k${count++}`)) === 507);
  await until("it is ready", () => isReady(node));
  expect((await node.http.get(kv("b", "kept"))).body).toHaveLength(200_000);
  const backup = await kvorum(["backup", "--url", node.http.url, "--to", `${alone.folder}/backups`]);
  expect(backup.code, backup.stderr).toBe(0);
  expect(await node.stop()).not.toBeNull();
});
