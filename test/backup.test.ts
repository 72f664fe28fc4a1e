// tier: more
/**
 * `check`, `backup` and `restore` on real nodes. A backup that is taken during writes contains every write that was acknowledged before it began. One
 * restored member joins its cluster as a new instance, and does not bring back keys that were deleted since the backup. The backups of all members
 * together start a new cluster (known disaster 3).
 */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { useCluster, type ClusterView } from "./support/cluster.js";
import { cutProxy } from "./support/cut-proxy.js";
import { kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

useProcesses();

const cluster = useCluster({ flags: ["--no-read-repair", "--no-anti-entropy", "--no-hints"] });
/** The subfolder of a node's data folder that holds the snapshot while the node sends it. */
const SNAPSHOT = "backup.tmp";
const urlOf = (node: KvorumNode): string => `http://127.0.0.1:${node.options.httpPort}`;
const noise = (i: number): string => `noise ${i} ${"x".repeat(2000)}`;
const KEYS = Array.from({ length: 60 }, (_, i) => `k${i}`);
/** The pause between two background writes. */
const THINK_MS = 3;

async function json<T>(...args: readonly string[]): Promise<T> {
  const { code, stdout, stderr } = await kvorum([...args, "--json"]);
  expect(code, `${stdout.toString()}\n${stderr}`).toBe(0);
  return JSON.parse(stdout.toString()) as T;
}

interface Check {
  readonly keys: number;
  readonly damagedRecords: readonly unknown[];
  readonly problems: readonly string[];
}

/** The number of background writes that were acknowledged before the first backup began. */
let noisy = 0;

it("backups of running nodes, from the folder and over HTTP, are complete although writes continue", async () => {
  const { folder, nodes } = cluster();
  const { http: first } = cluster().node(0);
  for (const key of KEYS) expect((await first.put(`${kv("b", key)}?w=all`, `${key} one`)).status).toBe(204);
  let isWriting = true;
  let written = 0;
  const traffic = (async () => {
    for (let i = 0; isWriting; i++) {
      const { status } = await cluster()
        .node(i % 3)
        .http.put(`${kv("noise", `n${i}`)}?w=all`, noise(i));
      if (status === 204 && written === i) written++;
      // The backups and other tests share this machine.
      await pause(THINK_MS);
    }
  })();
  await until("some of it is acknowledged", () => written > 100);
  noisy = written;
  for (const node of nodes) {
    const to = join(folder, `backup-${node.name}`);
    const from = node === nodes[0] ? ["--data", node.options.data] : ["--node", "--url", urlOf(node)];
    const report = await json<{ name: string; files: number }>("backup", ...from, "--to", to);
    expect(report.name).toBe(node.name);
    const check = await json<Check>("check", "--data", to);
    expect(check.keys).toBeGreaterThanOrEqual(KEYS.length + noisy);
    expect(check.damagedRecords).toEqual([]);
    expect(check.problems).toEqual([]);
  }
  isWriting = false;
  await traffic;
});

it("a backup over HTTP goes on where it was cut off, and leaves no files if it cannot", async () => {
  const { folder } = cluster();
  const node = cluster().node(1);
  const whole = (await node.http.get("/v1/backup")).body.length;
  const isPutAway = async (): Promise<boolean> => !(await readdir(node.options.data)).includes(SNAPSHOT);
  for (const [end, how] of [
    [Math.floor(whole * 0.3), ["--node"]],
    [whole - 10, []],
  ] as const) {
    await until("the node has put its snapshot away", isPutAway);
    // It cuts every connection after so many bytes.
    const proxy = await cutProxy(node.options.httpPort, end, "cut");
    await json("backup", ...how, "--url", proxy.url, "--to", join(folder, `resumed-${end}`));
    proxy.close();
    await json("check", "--data", join(folder, `resumed-${end}`));
  }
  const proxy = await cutProxy(node.options.httpPort, 1000, "stall");
  const cut = kvorum(["backup", "--node", "--url", proxy.url, "--to", join(folder, "cut")]);
  await proxy.reached;
  await until("the command has begun its folder", async () => (await readdir(folder)).includes("cut"));
  proxy.close();
  expect(await cut).toMatchObject({ code: 1, stderr: expect.stringContaining("nothing was saved") });
  expect(await readdir(folder)).not.toContain("cut");
  await json("backup", "--node", "--url", urlOf(node), "--to", join(folder, "after-cuts"));
  await json("check", "--data", join(folder, "after-cuts"));
});

it("a node sends one backup at a time, and a restart deletes the snapshot that a killed node left behind", async () => {
  const n3 = cluster().node(2);
  const large = "x".repeat(1_000_000);
  for (let i = 0; i < 24; i++) expect((await n3.http.put(kv("large", `l${i}`), large)).status).toBe(204);
  const proxy = await cutProxy(n3.options.httpPort, 1000, "stall");
  const stalled = kvorum(["backup", "--node", "--url", proxy.url, "--to", join(cluster().folder, "stalled")]);
  await proxy.reached;
  expect(await readdir(n3.options.data)).toContain(SNAPSHOT);
  const second = await n3.http.get("/v1/backup");
  expect([second.status, JSON.parse(second.body.toString())]).toMatchObject([503, { type: "urn:kvorum:overloaded" }]);
  await n3.kill();
  proxy.close();
  expect((await stalled).code).toBe(1);
  expect(await readdir(n3.options.data)).toContain(SNAPSHOT);
  await n3.start();
  expect(await readdir(n3.options.data)).not.toContain(SNAPSHOT);
  await cluster().settled();
});

it("after backup --url U --to D, restore D and check --data D mean the member at U", async () => {
  const { folder } = cluster();
  const node = cluster().node(1);
  const { name } = node.options;
  const to = join(folder, "by-url");
  expect(await json("backup", "--url", urlOf(node), "--to", to)).toMatchObject({ to });
  expect(await json("check", "--data", to)).toMatchObject({ damagedRecords: [], problems: [] });
  expect(await json("restore", to, "--data", `${to}-member`)).toMatchObject({ name, mode: "member" });
  const data = `${to}-new`;
  expect(await json("restore", to, "--data", data, "--new-cluster", "x")).toMatchObject({
    name,
    data,
    mode: "new-cluster",
  });
});

it("backup refuses both a folder and a node, and a folder that exists", async () => {
  const { url, data } = { url: urlOf(cluster().node(0)), data: cluster().node(0).options.data };
  const both = await kvorum(["backup", "--url", url, "--data", data, "--to", join(cluster().folder, "none")]);
  expect([both.code, both.stderr]).toEqual([2, expect.stringContaining("use one or the other")]);
  const often = await kvorum(["backup", "--data", data, "--every", "1h", "--to", join(cluster().folder, "none")]);
  expect([often.code, often.stderr]).toEqual([2, expect.stringContaining("the whole cluster")]);
  const taken = await kvorum(["backup", "--node", "--url", url, "--to", cluster().folder]);
  expect([taken.code, taken.stderr]).toEqual([5, expect.stringContaining("already exists")]);
});

it("check refuses a folder in use, and backup refuses a folder that holds no Kvorum data", async () => {
  const inUse = await kvorum(["check", "--data", cluster().node(0).options.data]);
  expect([inUse.code, inUse.stderr]).toEqual([5, expect.stringContaining("in use")]);
  const none = await kvorum(["backup", "--data", cluster().folder, "--to", join(cluster().folder, "none")]);
  expect([none.code, none.stderr]).toEqual([5, expect.stringContaining("not a Kvorum data directory")]);
  expect(await readdir(cluster().folder)).not.toContain("none");
});

it("one member is restored as a new instance, and keys that were deleted since its backup stay deleted", async () => {
  const { folder } = cluster();
  const n3 = cluster().node(2);
  await n3.kill();
  await cluster().sees("n3", "down");
  const deleted = KEYS.slice(0, 20);
  for (const key of deleted) expect((await cluster().node(0).http.delete(kv("b", key))).status).toBe(204);
  const data = join(folder, "n3-restored");
  const restored = await kvorum(["restore", join(folder, "backup-n3"), "--data", data]);
  expect([restored.code, restored.stderr]).toEqual([0, expect.stringMatching(/without data.*--new-cluster/)]);
  const apis = ["--http", "127.0.0.1:0", "--listen", "127.0.0.1:0"];
  const alone = await kvorum(["start", "--name", "n3", "--data", data, ...apis]);
  expect([alone.code, alone.stderr]).toEqual([2, expect.stringContaining("--seeds")]);
  await n3.start({ data, seeds: [cluster().node(0).peer] });
  await cluster().settled();
  for (const key of KEYS) {
    const expected = deleted.includes(key) ? 404 : 200;
    await until(`n3 holds ${key} or not`, async () => {
      const { status } = await n3.http.get(`${kv("b", key)}?local=true`);
      if (status === expected) return true;
      throw new Error(`${status}`);
    });
    expect((await n3.http.get(`${kv("b", key)}?r=all`)).status).toBe(expected);
  }
});

it("the backups of all members together start a new cluster that holds every write acknowledged before them", async () => {
  const { folder, nodes } = cluster();
  const before = await cluster().node(0).http.json<ClusterView>("/v1/cluster");
  const context = (await cluster().node(0).http.get(kv("b", "k30"))).headers["kvorum-context"] as string;
  for (const node of nodes) await node.kill();
  const ids = new Set<string>();
  for (const { name } of nodes) {
    const data = join(folder, `${name}-new`);
    const { cluster: id } = await json<{ cluster: string }>(
      "restore",
      join(folder, `backup-${name}`),
      "--data",
      data,
      "--new-cluster",
      "monday",
    );
    ids.add(id);
  }
  expect(ids.size).toBe(1);
  expect(ids).not.toContain(before.cluster);
  await Promise.all(nodes.map((node) => node.start({ data: join(folder, `${node.name}-new`), seeds: [] })));
  await cluster().settled();
  for (const node of nodes) {
    expect((await node.http.json<ClusterView>("/v1/cluster")).cluster).toBe([...ids][0]);
    for (const key of KEYS) expect((await node.http.get(`${kv("b", key)}?r=all`)).body.toString()).toBe(`${key} one`);
  }
  // That each backup holds every key by itself was checked above, by the count of `check`.
  for (const node of nodes) {
    for (let i = 0; i < noisy; i++) {
      expect((await node.http.get(`${kv("noise", `n${i}`)}?local=true`)).body.toString()).toBe(noise(i));
    }
  }
  // The new cluster must refuse a context of the old one: the dots in it may name other writes here.
  const refused = await cluster().node(0).http.put(kv("b", "k30"), "two", { "Kvorum-Context": context });
  expect(refused.status).toBe(400);
  expect((await cluster().node(0).http.put(kv("b", "k30"), "two")).status).toBe(204);
});

describe("a node on LMDB", () => {
  const lmdb = useCluster({ count: 1, prefix: "l", flags: ["--engine", "lmdb"] });

  it("answers that it can't be backed up while it runs, and what to do instead", async () => {
    const node = lmdb().node(0);
    const answer = await node.http.get("/v1/backup");
    const problem = JSON.parse(answer.body.toString()) as { readonly detail: string };
    expect(answer.headers["content-type"]).toBe("application/problem+json");
    expect([answer.status, problem]).toMatchObject([501, { type: "urn:kvorum:not-supported" }]);
    const refused = await kvorum(["backup", "--node", "--url", urlOf(node), "--to", join(lmdb().folder, "none")]);
    expect([refused.code, refused.stderr]).toEqual([
      1,
      expect.stringContaining("stop the node and copy its data directory"),
    ]);
    expect(await readdir(lmdb().folder)).not.toContain("none");
  });
});
