// tier: more
/** Today's nodes refuse running members of 0.1 and 0.2, and say so before they change any data (I931, I932, I613). */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { count } from "../../packages/core/test/counts.js";
import { useCluster, type ClusterOptions } from "../support/cluster.js";
import type { KvorumNode } from "../support/node.js";
import { kvorum } from "../support/program.js";
import { until } from "../support/until.js";
import { upgradeAllAtOnce, useRelease } from "./releases.js";

const STEPS = /upgrade all members to 0\.3 first, or stop all members.*upgrading\.md/;
const AUTH = ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`];

/** The hash of each file, except LMDB's table of readers. */
function filesOf({ options: { data } }: KvorumNode): Record<string, string> {
  const files = readdirSync(data, { recursive: true, withFileTypes: true });
  const paths = files.flatMap((file) =>
    file.isFile() && file.name !== "lock.mdb" ? join(file.parentPath, file.name) : [],
  );
  return Object.fromEntries(paths.map((path) => [path, createHash("sha256").update(readFileSync(path)).digest("hex")]));
}

async function expectRefusal(node: KvorumNode, running: KvorumNode): Promise<void> {
  const { code, stderr } = await kvorum(node.args);
  expect([code, stderr]).toEqual([2, expect.stringMatching(STEPS)]);
  expect(stderr).toContain(running.peer);
}

const logs = (node: KvorumNode, text: string): Promise<unknown> =>
  until(`${node.name} logs "${text}"`, () => node.log.some((line) => line.includes(text)));

const clusters: [string, string, ClusterOptions][] = [
  ["b8fd16d", "", {}],
  ["cddfcbf4", " with tokens and TLS", { flags: AUTH, isSecure: true }],
  ["e6a9945", "", {}],
  ["cddfcbf4", "", {}],
];

describe.each(clusters.slice(0, count(2, 4)))("a cluster of %s%s", (releaseName, _, options) => {
  const { program } = useRelease(releaseName);
  const cluster = useCluster({ ...options, count: 2, program });
  const pair = () => [cluster().node(0), cluster().node(1)] as const;

  it("I931: a member is not upgraded while another runs, and starts with its old release again", async () => {
    const [first, second] = pair();
    expect((await first.http.put("/v1/kv/b/k?w=all", "kept")).status).toBe(204);
    // The founder has no seeds, so it must find the other member in its folder.
    await first.stop();
    const before = filesOf(first);
    await expectRefusal(first, second);
    expect(filesOf(first)).toEqual(before);
    await first.start();
    await cluster().settled();
  });

  it("I931: a new node does not join, and makes no folder", async () => {
    if (options.isSecure === true) await cluster().certify("node", "new");
    const joining = await cluster().plan("new");
    cluster().nodes.pop();
    await expectRefusal(joining, cluster().node(0));
    expect(existsSync(joining.options.data)).toBe(false);
  });

  it("I932: a member that returns with its old release is refused until it is upgraded", async () => {
    const [first, second] = pair();
    await Promise.all([first.stop(), second.stop()]);
    await first.start({ program: undefined });
    await second.start();
    await logs(first, "met a release that cannot work");
    if (releaseName !== "b8fd16d") await logs(second, "n2 runs kvorum 0.2 or earlier");
    for (const { http } of [first, second]) expect((await http.get("/v1/kv/b/k?r=all")).status).toBe(503);
    await upgradeAllAtOnce(cluster());
    expect((await second.http.get("/v1/kv/b/k?r=all")).body.toString()).toBe("kept");
  });

  it.skipIf(releaseName === "b8fd16d")("I613: a node of the old release does not join afterwards", async () => {
    if (options.isSecure === true) await cluster().certify("node", "late");
    const { stderr } = await kvorum((await cluster().plan("late")).args, { program });
    expect(stderr).toMatch(/cannot read; upgrade this node/);
  });
});

describe("a cluster in the middle of its upgrade from 0.2 to 0.3", () => {
  const release02 = useRelease("cddfcbf4");
  const release03 = useRelease("e7eaa80e");
  const cluster = useCluster({ count: 2, program: release02.program });

  it("I931: takes no node of today before that upgrade has ended", async () => {
    const first = cluster().node(0);
    const second = cluster().node(1);
    await first.stop();
    await first.start({ program: release03.program });
    await cluster().settled();
    await first.stop();
    const before = filesOf(first);
    await expectRefusal(first, second);
    expect(filesOf(first)).toEqual(before);
    await first.start();
    await cluster().settled();

    const joining = await cluster().plan("new");
    const { code, stderr } = await kvorum(joining.args);
    expect([code, stderr]).toEqual([2, expect.stringContaining("with members of 0.2 or earlier (n2)")]);
    await second.stop();
    await second.start({ program: release03.program });
    await until("the node joins", () => joining.start({ program: undefined }).then(() => true));
    await cluster().settled();
  });
});
