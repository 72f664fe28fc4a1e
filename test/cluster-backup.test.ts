// tier: more
/**
 * Backups of a whole cluster to a bucket of SeaweedFS with Object Lock, while clients write. After all data folders are lost, a restore brings back
 * every write that was acknowledged before the backup began, and nothing that was deleted before.
 */
import { once } from "node:events";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { PutObjectLockConfigurationCommand } from "@aws-sdk/client-s3";
import { afterAll, beforeEach, expect, it } from "vitest";
import { count, isLong } from "../packages/core/test/counts.js";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { kvorum, spawnKvorum } from "./support/program.js";
import { startS3, type S3Server } from "./support/s3-server.js";
import { until } from "./support/until.js";

const cluster = useCluster();
const BUCKET = "my.backups";
const PLACE = `s3://${BUCKET}/./kvorum`;
const KEYS = Array.from({ length: 60 }, (_, i) => `k${i}`);
const third = (rest: number): readonly string[] => KEYS.filter((_, i) => i % 3 === rest);

let server: S3Server | undefined;
let env: Readonly<Record<string, string>>;
let keyFile: string;

beforeEach(async (context) => {
  if (server !== undefined) return;
  server = await startS3(join(cluster().folder, "s3"), BUCKET, context);
  const Rule = { DefaultRetention: { Mode: "COMPLIANCE", Days: 1 } } as const;
  const ObjectLockConfiguration = { ObjectLockEnabled: "Enabled", Rule } as const;
  await server.client.send(new PutObjectLockConfigurationCommand({ Bucket: BUCKET, ObjectLockConfiguration }));
  env = server.env;
  keyFile = join(cluster().folder, "backup.key");
});
afterAll(() => server?.stop());

async function json<T>(...args: readonly string[]): Promise<T> {
  const { code, stdout, stderr } = await kvorum([...args, "--json"], { env });
  expect(code, `${stdout.toString()}\n${stderr}`).toBe(0);
  return JSON.parse(stdout.toString()) as T;
}

interface Report {
  readonly name: string;
  readonly at: number;
  readonly members: readonly string[];
  readonly bytes: number;
  readonly newBytes: number;
}

/** Clients that write new keys, and delete every third one again, until `stop`. */
class Traffic {
  readonly kept: string[] = [];
  readonly deleted: string[] = [];
  readonly #ended: Promise<unknown>;
  #isStopped = false;

  /** `name` begins all its keys. */
  constructor(readonly name: string) {
    this.#ended = Promise.all([0, 1, 2].map((client) => this.#run(client)));
  }

  async #run(client: number): Promise<void> {
    const { http } = cluster().node(client);
    for (let i = 0; !this.#isStopped; i++) {
      // Writers that never rest would take the processor from the backup.
      await sleep(count(30, 0));
      const key = `${this.name}${client}-${i}`;
      if ((await http.put(kv("traffic", key), key)).status !== 204) continue;
      if (i % 3 > 0) this.kept.push(key);
      else if ((await http.delete(kv("traffic", key))).status === 204) this.deleted.push(key);
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#ended;
  }
}

/** Backs up during traffic. Returns what had been acknowledged when the command began. */
async function backUp(
  name: string,
  ...flags: readonly string[]
): Promise<{ report: Report; kept: string[]; deleted: string[] }> {
  const traffic = new Traffic(name);
  await until("clients have written and deleted", () => traffic.deleted.length > count(5, 20));
  const before = { kept: [...traffic.kept], deleted: [...traffic.deleted] };
  const url = `http://127.0.0.1:${cluster().node(0).options.httpPort}`;
  let report: Report;
  try {
    report = await json<Report>("backup", "--url", url, "--to", PLACE, ...flags);
  } finally {
    await traffic.stop();
  }
  expect(report.members.toSorted()).toEqual(["n1", "n2", "n3"]);
  return { report, ...before };
}

/** Deletes all data, and starts the cluster with that of a backup: of all members at once, or of one after the other, as on their own machines. */
async function loseAndRestore(
  folder: string,
  how: "together" | "one by one",
  ...flags: readonly string[]
): Promise<void> {
  const { nodes } = cluster();
  await Promise.all(nodes.map((node) => node.discard()));
  for (const { options } of nodes) await rm(options.data, { recursive: true });
  const data = join(cluster().folder, folder);
  const restore = ["restore", "--from", PLACE, "--key", keyFile, ...flags];
  if (how === "together") await json(...restore, "--data", data);
  else
    for (const { name } of nodes)
      await json(...restore, "--member", name, "--data", join(data, name), "--new-cluster", "label");
  await Promise.all(nodes.map((node) => node.start({ data: join(data, node.name), seeds: [] })));
  await cluster().settled();
}

async function expectValues(bucket: string, values: Readonly<Record<string, string | undefined>>): Promise<void> {
  for (const [key, value] of Object.entries(values)) {
    const { status, body } = await cluster()
      .node(key.length % 3)
      .http.get(kv(bucket, key));
    expect([key, status, status === 200 ? body.toString() : undefined]).toEqual([
      key,
      value === undefined ? 404 : 200,
      value,
    ]);
  }
}
const all = (keys: readonly string[], value: (key: string) => string | undefined): Record<string, string | undefined> =>
  Object.fromEntries(keys.map((key) => [key, value(key)]));

it("brings back every acknowledged write of the moment, and nothing deleted", async () => {
  const recipient = (await kvorum(["backup-key", keyFile])).stdout.toString().trim();
  expect(recipient).toMatch(/^age1/);
  const { http } = cluster().node(0);
  for (const key of KEYS) expect((await http.put(kv("b", key), "one")).status).toBe(204);
  // A node closes its segment when it stops. Closed segments are sent only once.
  await cluster().node(0).stop();
  await cluster().node(0).start();
  await cluster().settled();

  const first = await backUp("first", "--encrypt-to", recipient);
  for (const key of third(1))
    expect((await http.put(kv("b", key), "two", { "Kvorum-Context": "current" })).status).toBe(204);
  for (const key of third(2)) expect((await http.delete(kv("b", key))).status).toBe(204);
  const second = await backUp("second", "--encrypt-to", recipient, "--keep", "2");
  expect(second.report.newBytes).toBeLessThan(second.report.bytes);

  await loseAndRestore("newest", "together");
  await expectValues("b", {
    ...all(third(0), () => "one"),
    ...all(third(1), () => "two"),
    ...all(third(2), () => undefined),
  });
  await expectValues("traffic", { ...all(second.kept, (key) => key), ...all(second.deleted, () => undefined) });

  if (!isLong) return;
  await loseAndRestore("earlier", "one by one", "--at", new Date(second.report.at - 1).toISOString());
  await expectValues(
    "b",
    all(KEYS, () => "one"),
  );
  await expectValues("traffic", { ...all(first.kept, (key) => key), ...all(first.deleted, () => undefined) });
});

it("a rehearsal says what a backup contains, and refuses another key", async () => {
  const rehearsal = await json<{ buckets: readonly { name: string; keys: number }[]; members: readonly unknown[] }>(
    "restore",
    "--rehearse",
    "--from",
    PLACE,
    "--key",
    keyFile,
  );
  expect(rehearsal.members).toHaveLength(3);
  expect(rehearsal).toHaveProperty("paused", true);
  expect(rehearsal.buckets).toContainEqual({ name: "b", keys: third(0).length + third(1).length });
  const other = join(cluster().folder, "other.key");
  await kvorum(["backup-key", other]);
  const refused = await kvorum(["restore", "--rehearse", "--from", PLACE, "--key", other], { env });
  expect([refused.code, refused.stderr]).toEqual([5, expect.stringContaining("encrypted for other keys")]);
});

it("one bucket comes back from there into the running cluster", async () => {
  const { http } = cluster().node(0);
  const flags = ["--from", PLACE, "--key", keyFile, "--url", http.url, "--bucket", "b", "--as", "copy"];
  expect(await json("restore", ...flags)).toMatchObject({ added: third(0).length + third(1).length });
  expect((await http.get(kv("copy", "k1"))).body.toString()).toBe("two");
});

it("goes on at intervals, keeps the newest backups, and ends with SIGTERM", async () => {
  const place = join(cluster().folder, "hourly");
  const url = `http://127.0.0.1:${cluster().node(0).options.httpPort}`;
  const backups = spawnKvorum(["backup", "--url", url, "--to", place, "--every", "500ms", "--keep", "2"]);
  const listed = async (): Promise<readonly string[]> => {
    const { backups: rows } = await json<{ backups: readonly { at: string }[] }>("backups", place);
    return rows.map(({ at }) => at);
  };
  await until("there are two backups", async () => (await listed()).length === 2);
  const [first = ""] = await listed();
  await until("the first one is gone", async () => !(await listed()).includes(first));
  backups.kill("SIGTERM");
  expect(await once(backups, "exit")).toEqual([0, null]);
  expect((await listed()).length).toBeGreaterThanOrEqual(2);
});
