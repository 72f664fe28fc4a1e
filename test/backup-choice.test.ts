// tier: more
/**
 * Backups of four real members in a folder, when files are lost, members are down and the cluster is replaced: what the
 * commands say, and which backup comes back.
 */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { chmod, mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { isLong } from "../packages/core/test/counts.js";
import { Cluster, useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { kvorum, spawnKvorum } from "./support/program.js";
import { until } from "./support/until.js";

useProcesses("n2", "n3", "n4");

const cluster = useCluster({ count: 4, flags: ["--partitions", "64"] });
const KEYS = 60;
const path = (...names: readonly string[]): string => join(cluster().folder, ...names);

interface Said {
  readonly code: number | null;
  readonly stderr: string;
  readonly name: string;
  readonly cluster: string;
  readonly state: string;
  readonly backups: readonly Said[];
}

async function run(...args: readonly string[]): Promise<Said> {
  const { code, stdout, stderr } = await kvorum([...args, "--json"], { env: { TMPDIR: path("tmp") } });
  return { ...(JSON.parse(stdout.toString()) as Said), code, stderr };
}

const backUp = (of = cluster(), keep = 2): Promise<Said> =>
  run("backup", "--url", `http://127.0.0.1:${of.node(0).options.httpPort}`, "--to", path("place"), `--keep=${keep}`);
const restore = (...flags: readonly string[]): Promise<Said> => run("restore", "--from", path("place"), ...flags);
const states = async (): Promise<string[]> => (await run("backups", path("place"))).backups.map(({ state }) => state);

let whole: Said;
let partial: Said;

beforeAll(async () => {
  await mkdir(path("tmp"));
  for (let i = 0; i < KEYS; i++)
    await cluster()
      .node(0)
      .http.put(`${kv("b", `k${i}`)}?w=all`, "v".repeat(5_000));
  // A node closes its segment when it stops.
  await cluster().node(0).stop();
  await cluster().node(0).start();
  await cluster().settled();
});

it("a file that is gone is stored again, and two runs at once are both whole", async () => {
  const first = await backUp();
  const folder = path("place", "files", first.name, "1-n1");
  await rm(join(folder, (await readdir(folder)).find((name) => name.endsWith(".idx")) as string));
  expect(await states()).toEqual(["partial"]);
  const both = await Promise.all([backUp(), backUp()]);
  expect(both).toMatchObject([{ code: 0 }, { code: 0 }]);
  whole = await backUp();
  expect(await states()).toEqual(["whole", "whole"]);
});

it("a member is restored by the backup's name into an empty mount point, also after a killed restore", async () => {
  const data = path("volumes", "n2");
  for (const name of ["lost+found", ".restoring/received", "log"]) await mkdir(join(data, name), { recursive: true });
  await chmod(path("volumes"), 0o555);
  const flags = ["--at", whole.name, "--member", "n2", "--new-cluster", "label", "--data", data];
  onTestFinished(() => chmod(path("volumes"), 0o755));
  const restored = await restore(...flags);
  expect(restored).toMatchObject({ code: 0, name: "n2", data, backup: whole.name });
  expect(await readdir(data)).toEqual(["FORMAT", "log", "lost+found", "restored-tokens"]);
  expect((await run("check", "--data", data)).code).toBe(0);
  expect(await restore(...flags)).toMatchObject({ code: 5, stderr: expect.stringContaining("already exists") });
});

it("a restore that fails at one member makes no folder for the others", async () => {
  await mkdir(path("half", "n3"), { recursive: true });
  await writeFile(path("half", "n3", "notes"), "");
  expect((await restore("--data", path("half"))).code).toBe(5);
  expect(await readdir(path("half"), { recursive: true })).toEqual(["n3", "n3/notes"]);
});

it("a partial backup exits with 6, and its rehearsal counts every key", async () => {
  await cluster().node(3).kill();
  partial = await backUp();
  expect(partial).toMatchObject({ code: 6, state: "partial", missing: [{ name: "n4" }] });
  expect(await states()).toEqual(["whole", "whole", "partial"]);
  const rehearsal = await restore("--rehearse");
  expect(rehearsal).toMatchObject({ code: 1, backup: partial.name, buckets: [{ name: "b", keys: KEYS }] });
  expect(rehearsal.stderr).toMatch(/lacks n4[^]*starting 3 members/);
  expect(await readdir(path("tmp"))).toEqual([]);
});

it.runIf(isLong).each(["SIGKILL", "SIGINT"] as const)("a rehearsal leaves nothing after %s", async (signal) => {
  const child = spawnKvorum(["restore", "--from", path("place"), "--rehearse"], { env: { TMPDIR: path("tmp") } });
  child.stderr.on("data", (said: Buffer) => said.includes("checking n1") && child.kill(signal));
  await once(child, "close");
  await until("the temporary folder is gone", async () => (await readdir(path("tmp"))).length === 0);
});

it("a fragment is restored only by its name", async () => {
  await Promise.all([1, 2].map((at) => cluster().node(at).kill()));
  const fragment = await backUp();
  expect(fragment).toMatchObject({ code: 6, state: "fragment" });
  const chosen = await restore("--data", path("chosen"));
  expect(chosen).toMatchObject({ code: 0, backup: partial.name });
  expect(chosen.stderr).toContain(`skipping ${fragment.name}`);
  const asked = await restore("--rehearse", "--at", fragment.name);
  expect(asked).toMatchObject({ code: 1, state: "fragment", buckets: [{ name: "b" }] });
  expect(asked.stderr).toContain("64 of 64 partitions, and has nothing of 16");
});

it("an empty cluster displaces no backup of the lost one, and restore names both", async () => {
  const empty = await Cluster.start({ count: 1 });
  onTestFinished(() => empty.destroy());
  await backUp(empty, 1);
  const newest = await backUp(empty, 1);
  expect(await states()).toEqual(["whole", "whole", "partial", "fragment", "whole"]);
  const refused = await restore("--data", path("lost"));
  expect(refused.code).toBe(2);
  expect(refused.stderr).toMatch(new RegExp(`${newest.cluster}.*${whole.cluster}.*--cluster`));
  expect(await restore("--data", path("lost"), "--cluster", whole.cluster)).toMatchObject({ backup: partial.name });
});

it("a node of another cluster at a member's address is not backed up in its place", async () => {
  const two = await Cluster.start({ count: 2, flags: ["--partitions", "64"] });
  onTestFinished(() => two.destroy());
  await two.node(1).kill();
  await two.node(1).start({ data: join(two.folder, "other"), seeds: [] });
  expect(await backUp(two)).toMatchObject({ code: 6, members: ["n1"] });
});

it("a backup that holds another node as a member is refused", async () => {
  const catalog = path("place", "backups", `${whole.name}.json`);
  const swapped = (await readFile(catalog, "utf8")).replace(whole.cluster, "0").replace(/,"check":"\w+"}\n/, "}");
  const check = createHash("sha256").update(swapped).digest("hex");
  await writeFile(catalog, `${swapped.slice(0, -1)},"check":"${check}"}`);
  const refused = await restore("--at", whole.name, "--data", path("swapped"));
  expect(refused).toMatchObject({ code: 5, stderr: expect.stringContaining(`is n1 of cluster ${whole.cluster}`) });
});
