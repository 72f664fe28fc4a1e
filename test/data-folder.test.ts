// tier: more
/**
 * A node refuses a data folder with one line when the folder has a newer format, is in use, or belongs to another cluster or member. A node with an
 * empty folder takes over the place of a member that is down, and gets its data from the other owners (known disaster 3).
 */
import { renameSync } from "node:fs";
import { cp, mkdir, readdir, readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Cluster, useCluster, type ClusterView } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { freePort, KvorumNode } from "./support/node.js";
import { kvorum, type Ended } from "./support/program.js";
import { until } from "./support/until.js";
import { tagOf, valueOf } from "./support/values.js";

useProcesses();

const cluster = useCluster({ flags: ["--no-read-repair", "--no-anti-entropy", "--no-hints"] });

interface Start {
  readonly name: string;
  readonly data: string;
  readonly seeds?: readonly string[];
  readonly flags?: readonly string[];
}

/** Starts a node that must end by itself. */
async function start({ name, data, seeds = [], flags = [] }: Start): Promise<Ended> {
  const node = new KvorumNode({ name, data, seeds, flags, httpPort: await freePort(), peerPort: await freePort() });
  return await kvorum([...node.args, "--gossip-interval", "200ms"]);
}

/** Expects one line with these words besides the lines of the log. */
function expectRefusal(ended: Ended, code: number, ...words: readonly string[]): void {
  const lines = ended.stderr.split("\n").filter((line) => line !== "" && !/^\d{4}-\S+Z (info|warn|error) /.test(line));
  expect(lines.length, ended.stderr).toBe(1);
  expect(lines[0]).toMatch(/^kvorum start: /);
  for (const word of words) expect(lines[0]).toContain(word);
  expect(ended.code, ended.stderr).toBe(code);
}

describe("a folder is refused with one line", () => {
  /** A cluster of one node. Each test leaves it stopped. */
  let other: Cluster;
  beforeAll(async () => {
    other = await Cluster.start({ count: 1, prefix: "other", hasAllPartitions: true });
    await other.node(0).stop();
  });
  afterAll(() => other.destroy());

  it("when a living process uses it, and that process keeps serving", async () => {
    const node = cluster().node(0);
    expectRefusal(await start({ name: "n1", data: node.options.data }), 5, node.options.data, String(node.pid));
    expect((await node.http.get("/health/ready")).status).toBe(200);
  });

  it("when its format is newer, and leaves it unchanged", async () => {
    const { name, data } = other.node(0).options;
    const file = join(data, "FORMAT");
    const written = await readFile(file, "utf8");
    const { format } = JSON.parse(written) as { format: number };
    const newer = JSON.stringify({ format: format + 1, createdBy: "kvorum 99.0.0", unknown: true });
    await writeFile(file, newer);
    expectRefusal(await start({ name, data }), 5, data, `format ${format + 1}`, "kvorum 99.0.0");
    expect(await readFile(file, "utf8")).toBe(newer);
    await writeFile(file, written);
  });

  it("when it belongs to another storage engine, which the line names", async () => {
    const { name, data } = other.node(0).options;
    const refused = await start({ name, data, flags: ["--engine", "lmdb"] });
    expectRefusal(refused, 5, data, 'engine "log"', "--engine log");
  });

  it("when it belongs to another program, and writes nothing into it", async () => {
    const data = join(cluster().folder, "not-ours");
    await mkdir(data);
    await writeFile(join(data, "letters.txt"), "mine");
    expectRefusal(await start({ name: "n9", data }), 5, data);
    expect(await readdir(data)).toEqual(["letters.txt"]);
  });

  it("when it belongs to another cluster than the seeds", async () => {
    const node = other.node(0);
    const seeds = [cluster().node(0).peer];
    expectRefusal(await start({ name: node.name, data: node.options.data, seeds }), 5, "a different cluster");
    const { members } = await cluster().node(0).http.json<ClusterView>("/v1/cluster");
    expect(members.map(({ name }) => name).toSorted()).toEqual(["n1", "n2", "n3"]);
    // The refusal left the folder usable.
    await node.start();
    await node.stop();
  });

  it("when it belongs to another member, or the cluster has other numbers of partitions or replicas", async () => {
    const { name, data } = other.node(0).options;
    expectRefusal(await start({ name: "else", data }), 2, name, "else");
    expectRefusal(await start({ name, data, flags: ["--partitions", "128"] }), 2, "256", "128");
    expectRefusal(await start({ name, data, flags: ["--replicas", "2"] }), 2, "3", "2");
  });

  it("when it is a copy of a living member's folder", async () => {
    const node = cluster().node(2);
    await node.stop();
    const copy = join(cluster().folder, "copy");
    await cp(node.options.data, copy, { recursive: true });
    await node.start();
    await cluster().settled();
    const refused = await start({ name: node.name, data: copy, seeds: [cluster().node(0).peer] });
    expectRefusal(refused, 5, `kvorum reinstate --data ${copy}`);
  });
});

describe("a folder that was refused as a copy", () => {
  it("works with all its data once an operator has reinstated it, and from then on the other folder is refused", async () => {
    const node = cluster().node(2);
    const own = node.options.data;
    const copy = join(cluster().folder, "copy");
    for (const [key, data, other] of [
      ["by the copy", copy, own],
      ["by the original", own, copy],
    ] as const) {
      expectRefusal(await start({ name: node.name, data }), 5, "refused before", `kvorum reinstate --data ${data}`);
      await node.stop();
      const lifted = await kvorum(["reinstate", "--data", data, "--json"]);
      expect([lifted.code, JSON.parse(lifted.stdout.toString())]).toMatchObject([0, { reinstated: true, name: "n3" }]);
      await node.start({ data });
      await cluster().settled();
      expect((await node.http.put(`${kv("reinstated", key)}?w=all`, "v")).status).toBe(204);
      expectRefusal(await start({ name: node.name, data: other }), 5, `kvorum reinstate --data ${other}`);
    }
    const again = await kvorum(["reinstate", "--data", cluster().node(0).options.data]);
    expect([again.code, again.stderr]).toEqual([5, expect.stringContaining("in use")]);
  });
});

describe("an old copy of a folder that was restored by hand", () => {
  it("is refused at every start, and the member's own folder works afterwards with all its data", async () => {
    const first = cluster().node(0);
    const node = cluster().node(1);
    const { data } = node.options;
    const put = async (key: string, value: string): Promise<void> => {
      expect((await node.http.put(`${kv("copied", key)}?w=all`, value)).status).toBe(204);
    };
    await put("gone", "v");
    await node.stop();
    const copy = join(cluster().folder, "old-copy");
    const own = join(cluster().folder, "own");
    await cp(data, copy, { recursive: true });
    await node.start();
    await cluster().settled();
    await put("k", "written after the copy");
    expect((await node.http.delete(`${kv("copied", "gone")}?w=all`)).status).toBe(204);
    await node.kill();

    await rename(data, own);
    await rename(copy, data);
    // The start must fail before the node prints `ready`. The first refusal is stored in the folder, so the second start is refused too.
    for (const attempt of ["at once", "and again"]) {
      const refused = await kvorum(node.args);
      expect([refused.code, refused.stdout.toString()], `${attempt}: ${refused.stderr}`).toEqual([5, ""]);
      expect(refused.stderr, attempt).toContain("the data directory was copied or restored");
    }
    expect((await first.http.get(kv("copied", "k"))).body.toString()).toBe("written after the copy");
    expect((await first.http.get(kv("copied", "gone"))).status).toBe(404);

    await rename(data, copy);
    await rename(own, data);
    await node.start();
    await cluster().settled();
    expect((await node.http.get(`${kv("copied", "k")}?local=true`)).body.toString()).toBe("written after the copy");
    expect((await node.http.get(`${kv("copied", "gone")}?local=true`)).status).toBe(404);
  });
});

describe("an empty folder under a member's name", () => {
  it("is refused while that member is up, and the member keeps serving", async () => {
    const first = cluster().node(0);
    const second = cluster().node(1);
    const data = join(cluster().folder, "usurper");
    expectRefusal(await start({ name: second.name, data, seeds: [first.peer] }), 2, "refused", second.name);
    expect((await second.http.get("/health/ready")).status).toBe(200);
    expect((await second.http.put(`${kv("up", "k")}?w=all`, "v")).status).toBe(204);
  });

  it("takes over the place of a member that is down, gets its data from the others, and then holds every key", async () => {
    const first = cluster().node(0);
    const lost = cluster().node(2);
    const keys = Array.from({ length: 500 }, (_, i) => `k${i}`);
    await Promise.all(
      keys.map(async (key, i) => {
        expect(
          (
            await cluster()
              .node(i % 3)
              .http.put(kv("refilled", key), valueOf(key, 300))
          ).status,
        ).toBe(204);
      }),
    );
    await first.http.put(kv("refilled", "deleted"), "x");
    expect((await first.http.delete(kv("refilled", "deleted"))).status).toBe(204);
    // The folder goes away under the running node, which notices it although it gets no write.
    const old = join(cluster().folder, "n3-old");
    const ended = lost.ended();
    await rename(lost.options.data, old);
    expect(await ended).toBe(5);
    expect(lost.log.join("\n")).toContain("was deleted or moved while the node ran");
    // Writes while the member is down: its old folder never had these keys.
    for (let i = 0; i < 50; i++) {
      keys.push(`away${i}`);
      expect((await first.http.put(kv("refilled", `away${i}`), valueOf(`away${i}`))).status).toBe(204);
    }
    // It waits by itself until the others see the old one down.
    await lost.start({ seeds: [first.peer] });
    await cluster().settled();

    const wrong: string[] = [];
    for (const key of keys) {
      const reply = await lost.http.get(`${kv("refilled", key)}?local=true`);
      if (reply.status !== 200 || tagOf(reply.body) !== key) wrong.push(`${key}: ${reply.status}`);
    }
    expect(wrong).toEqual([]);
    expect((await lost.http.get(`${kv("refilled", "deleted")}?local=true`)).status).toBe(404);
    const { members } = await first.http.json<ClusterView>("/v1/cluster");
    expect(members.map(({ name }) => name).toSorted()).toEqual(["n1", "n2", "n3"]);

    // The old folder belongs to an instance that was replaced: every member refuses it.
    expectRefusal(await start({ name: lost.name, data: old, seeds: [first.peer] }), 5);
    expect((await lost.http.put(`${kv("refilled", "after")}?w=all`, "v")).status).toBe(204);
  });
});

it.each([
  ["log", ""],
  ["lmdb", "lmdb"],
])("an idle node with the engine %s ends when its folder or subfolder is swapped", async (engine, subfolder) => {
  const data = join(cluster().folder, `swapped-${engine}`);
  const ports = { httpPort: await freePort(), peerPort: await freePort() };
  const node = new KvorumNode({ name: "alone", data, flags: ["--engine", engine], ...ports });
  await node.start();
  const swapped = join(data, subfolder);
  await cp(swapped, `${data}.copy`, { recursive: true });
  const ended = node.ended();
  renameSync(swapped, `${data}.old`);
  renameSync(`${data}.copy`, swapped);
  expect(await ended).toBe(5);
  expect(node.log.join("\n")).toContain("was deleted or moved while the node ran");
  await node.start({ flags: ["--engine", engine, "--zone", "moved", "--change-zone"] });
  await until("the member is in its new zone", async () =>
    JSON.stringify(await node.http.json("/v1/cluster")).includes('"zone":"moved"'),
  );
  await node.stop();
});
