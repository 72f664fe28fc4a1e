// tier: more
/**
 * A backup each minute on real members, from the last release on: each stores little more than the logs have gained, and
 * the last one restores everything, after an upgrade, a kill and a replaced member.
 */
import { readdir, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { kvorum } from "./support/program.js";
import { LAST_RELEASE, useRelease } from "./upgrade/releases.js";

useProcesses("n2", "n3");

const { program: OLD } = useRelease(LAST_RELEASE);
const cluster = useCluster({ program: OLD });
const VALUE = "v".repeat(20_000);
const path = (...names: readonly string[]): string => join(cluster().folder, ...names);
let keys = 0;

interface Report {
  readonly name: string;
  readonly bytes: number;
  readonly newBytes: number;
  readonly stderr: string;
}

async function write(count: number): Promise<void> {
  const { http } = cluster().node(0);
  for (let i = 0; i < count; i++) expect((await http.put(`${kv("b", `k${keys++}`)}?w=all`, VALUE)).status).toBe(204);
}

async function backUp(flags: readonly string[] = [], program?: string): Promise<Report> {
  const url = `http://127.0.0.1:${cluster().node(0).options.httpPort}`;
  const args = ["backup", "--url", url, "--to", path("place"), "--json", ...flags];
  const { code, stdout, stderr } = await kvorum(args, { program });
  expect(code, stderr).toBe(0);
  return { ...(JSON.parse(stdout.toString()) as Report), stderr };
}

async function sizeOf(...folders: readonly string[]): Promise<number> {
  let bytes = 0;
  for (const folder of folders) {
    for (const name of await readdir(folder, { recursive: true })) {
      const found = await stat(join(folder, name)).catch(() => undefined);
      if (found?.isFile() === true) bytes += found.size;
    }
  }
  return bytes;
}

const logBytes = (): Promise<number> => sizeOf(...cluster().nodes.map(({ options }) => join(options.data, "log")));

async function storedBy(flags: readonly string[] = []): Promise<number> {
  const before = await sizeOf(path("place"));
  await backUp(flags);
  return (await sizeOf(path("place"))) - before;
}

const rehearse = (...flags: readonly string[]) =>
  kvorum(["restore", "--from", path("place"), "--rehearse", "--json", ...flags]);

it("members of the last release are backed up, and its backups are continued after the upgrade", async () => {
  await write(30);
  await backUp([], OLD);
  await backUp();
  for (const node of cluster().nodes) {
    await node.stop();
    await node.start({ program: undefined });
    await cluster().settled();
  }
  const { bytes, newBytes } = await backUp();
  expect(newBytes).toBeLessThan(bytes / 4);
});

it("a busy cluster stores what its logs have gained, and an idle one next to nothing", async () => {
  for (let round = 0; round < 3; round++) {
    const before = await logBytes();
    await write(5);
    const gained = (await logBytes()) - before;
    expect(await storedBy()).toBeLessThan(1.2 * gained);
  }
  expect(await storedBy()).toBeLessThan(20_000);
});

it("after a kill and a replaced member, the thinned backups restore every key", async () => {
  await write(3);
  await backUp();
  const [, killed, replaced] = cluster().nodes;
  await killed?.kill();
  await killed?.start();
  await replaced?.kill();
  await cluster().sees("n3", "down");
  await rm(path("n3"), { recursive: true });
  await replaced?.start();
  await cluster().settled();
  await write(3);
  await backUp();
  await write(3);
  await backUp(["--keep", "1", "--keep-hourly", "1", "--keep-daily", "1"]);
  expect(await readdir(path("place", "backups"))).toHaveLength(1);
  const { code, stdout, stderr } = await rehearse();
  expect([code, JSON.parse(stdout.toString())], stderr).toMatchObject([0, { buckets: [{ name: "b", keys }] }]);
});

it("a damaged piece of an earlier backup is reported by a verification and a rehearsal", async () => {
  await write(1);
  const folder = path("place", "files", (await backUp()).name, "1-n1");
  await backUp(["--keep", "1"]);
  const piece = join(folder, (await readdir(folder)).find((name) => name.endsWith(".log")) as string);
  await writeFile(piece, Buffer.alloc((await stat(piece)).size));
  for (const { code, stderr } of [await kvorum(["backups", path("place"), "--verify"]), await rehearse()])
    expect([code, stderr]).toEqual([1, expect.stringContaining(".log is damaged")]);
});
