// tier: more
/** The data folders and backups that each release wrote open whole (I210). */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { open, text } from "kvorum";
import { describe, expect, it } from "vitest";
import type { ClusterView } from "../support/cluster.js";
import type { KvorumNode } from "../support/node.js";
import { until } from "../support/until.js";
import { runsAll } from "./releases.js";
import {
  byDot,
  clockAt,
  expectContent,
  nodeOn,
  releases,
  siblingsAt,
  started,
  succeeds,
  unpack,
  type Content,
} from "./stored.js";

/** A context that the release handed out replaces exactly the versions that it covers. */
async function expectContextWorks(node: KvorumNode, { keys }: Content): Promise<void> {
  const { context } = keys["carts/siblings"] as Content["keys"][string];
  await node.http.put("/v1/kv/carts/siblings?w=all", "unseen");
  await node.http.put("/v1/kv/carts/siblings?w=all", "merged", { "kvorum-context": context as string });
  const values = (await siblingsAt(node, "carts/siblings?r=all")).map(({ value }) => value);
  expect(values.toSorted()).toEqual(["merged", "unseen"]);
}

const checksums = (cwd: string): string =>
  execFileSync("sh", ["-c", "find backup-* -type f | sort | xargs sha256sum"], { cwd, encoding: "utf8" });

describe.each(releases)("what %s stored", (release) => {
  // A short run opens a folder and a backup of every release, and the rest only of the first and the last.
  const isWhole = runsAll(release);

  it.each(isWhole ? ["log", "lmdb"] : ["log"])(
    "a folder of the engine %s starts, also a second time",
    async (engine) => {
      const { root, singles } = unpack(release);
      const { folder, content } = singles.find((each) => each.engine === engine) as (typeof singles)[number];
      const node = await nodeOn(join(root, folder), { flags: ["--engine", engine], isProcess: true });
      await node.start();
      await expectContent(node, content);
      const { conflicts } = await node.http.json<{ conflicts: readonly { key: string }[] }>("/v1/conflicts");
      expect(conflicts.map(({ key }) => key).toSorted()).toEqual(["mixed", "siblings"]);
      await node.kill();
      node.log.length = 0;
      await node.start();
      expect(node.log.join("\n")).not.toContain("migrat");
      await expectContent(node, content);
      await expectContextWorks(node, content);
    },
  );

  it.runIf(isWhole)("a folder of open() opens", async () => {
    const { root, embedded } = unpack(release);
    const data = join(root, embedded.folder);
    const kv = await open({ data });
    expect(await kv.bucket("carts", { codec: text() }).get("one")).toMatchObject({ siblings: [{ value: "replaced" }] });
    await kv.close();
    const node = await nodeOn(data);
    await node.start();
    await expectContent(node, embedded.content);
    await expectContextWorks(node, embedded.content);
  });

  it.runIf(isWhole)("a stopped cluster starts with its members and their shares, and delivers its hints", async () => {
    const { root, cluster, writtenAt } = unpack(release);
    // An hour later, so that no hint has expired. Nothing but hints can bring the last member what it missed.
    const clock = clockAt(writtenAt + 3_600_000);
    const flags = ["--no-anti-entropy", "--no-read-repair", "--handoff-interval", "200ms"];
    const nodes = await started(
      cluster.folders.map((folder) => join(root, folder)),
      (name) => ({ ...clock(name), flags: [...flags, "--zone", `zone-${name.slice(1)}`] }),
    );
    const first = nodes[0];
    const last = nodes.at(-1) as KvorumNode;
    expect(await first.http.json("/v1/cluster")).toMatchObject({
      cluster: cluster.id,
      members: cluster.members.map(({ name, zone, ownership }) => ({ name, zone, ownership })),
    });
    let delivered = 0;
    for (const path of cluster.hinted) {
      const { preferenceList } = await first.http.json<{ preferenceList: readonly string[] }>(
        `/v1/ring?bucket=${path.replace("/", "&key=")}`,
      );
      const { siblings } = cluster.content.keys[path] as Content["keys"][string];
      if (!preferenceList.includes(last.name)) continue;
      await until(`${last.name} has ${path}`, async () => {
        expect(await siblingsAt(last, `${path}?local=true`)).toMatchObject(byDot(siblings));
        return true;
      });
      delivered++;
    }
    expect(delivered).toBeGreaterThan(10);
    await until("no hints are left", async () => {
      const { members } = await first.http.json<ClusterView>("/v1/cluster");
      return members.every(({ hints }) => hints === 0);
    });
    for (const node of [first, last]) await expectContent(node, cluster.content);
    await expectContextWorks(last, cluster.content);
  });

  it.runIf(isWhole)(
    "the backups of single members pass check, are restored as a cluster, and stay as they were",
    async () => {
      const { root, backups } = unpack(release);
      const before = checksums(root);
      for (const folder of backups.folders.slice(0, 2)) {
        expect(await succeeds(root, "check", "--data", folder)).toContain("no damage");
      }
      await Promise.all(
        backups.folders.map((folder) =>
          succeeds(root, "restore", folder, "--data", `new-${folder}`, "--new-cluster", "x"),
        ),
      );
      const joining = await succeeds(root, "restore", backups.folders[0] as string, "--data", "joining", "--json");
      expect(JSON.parse(joining)).toMatchObject({ name: "n1", mode: "member" });
      expect(checksums(root)).toBe(before);
      const [first] = await started(backups.folders.map((folder) => join(root, `new-${folder}`)));
      await expectContent(first, backups.content);
    },
  );
});

// The first release backed up single members only.
it.each(releases.filter((release) => release !== "b8fd16d"))(
  "the backups of a whole cluster that %s took are restored, also an encrypted one",
  async (release) => {
    const { root, backups } = unpack(release);
    expect(backups.places.map(({ key }) => key !== undefined)).toEqual([false, true]);
    for (const { place, key } of backups.places.slice(runsAll(release) ? 0 : -1)) {
      await succeeds(root, "restore", "--from", place, "--data", `new-${place}`, ...(key ? ["--key", key] : []));
      const nodes = await started(backups.folders.map((_, at) => join(root, `new-${place}`, `n${at + 1}`)));
      await expectContent(nodes[0], backups.content);
      await Promise.all(nodes.map((node) => node.discard()));
    }
  },
);
