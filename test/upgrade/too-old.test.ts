// tier: more
/** Nodes and clients of the release before the last are refused, told what to do, and change nothing (I216, I613, I931, I932). */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { useCluster, type ClusterView } from "../support/cluster.js";
import type { KvorumNode } from "../support/node.js";
import { kvorum } from "../support/program.js";
import { until } from "../support/until.js";
import { clientOf, LAST_RELEASE, REFUSED_RELEASE, upgradeAllAtOnce, useRelease } from "./releases.js";
import { add, documentAt, send } from "./sites.mjs";

const release = useRelease(REFUSED_RELEASE);
const { program } = release;
const last = useRelease(LAST_RELEASE);
/** A refusal names the last release, its upgrade step and the guide. */
const STEP = new RegExp(`${LAST_RELEASE.replaceAll(".", "\\.")}.*: (roll|install|upgrade) .*upgrading\\.md`);

/** The hash of each file. */
function filesOf({ options: { data } }: KvorumNode): Record<string, string> {
  const files = readdirSync(data, { recursive: true, withFileTypes: true });
  const paths = files.flatMap((file) => (file.isFile() ? join(file.parentPath, file.name) : []));
  return Object.fromEntries(paths.map((path) => [path, createHash("sha256").update(readFileSync(path)).digest("hex")]));
}

const logsStep = (node: KvorumNode): Promise<unknown> =>
  until(`${node.name} logs the upgrade step`, () => node.log.some((line) => STEP.test(line)));

const membersAt = async ({ http }: KvorumNode): Promise<string[]> =>
  (await http.json<ClusterView>("/v1/cluster")).members.map(({ name }) => name);

async function expectRefusal(node: KvorumNode, running: KvorumNode): Promise<void> {
  const { code, stderr } = await kvorum(node.args);
  expect([code, stderr]).toEqual([2, expect.stringMatching(STEP)]);
  expect(stderr).toContain(running.peer);
}

describe(`a cluster of ${REFUSED_RELEASE}`, () => {
  // With tokens and TLS, because a node must get through both to learn another's release.
  const flags = ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`];
  const cluster = useCluster({ count: 2, program, flags, isSecure: true });
  const pair = () => [cluster().node(0), cluster().node(1)] as const;

  /** A node that is not one of the cluster's. */
  async function newcomer(name: string): Promise<KvorumNode> {
    await cluster().certify("node", name);
    await cluster().plan(name);
    return cluster().nodes.pop() as KvorumNode;
  }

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

  it("I931: a node of today does not join, and makes no folder", async () => {
    const joining = await newcomer("new");
    await expectRefusal(joining, cluster().node(0));
    expect(existsSync(joining.options.data)).toBe(false);
    expect(await membersAt(cluster().node(0))).toEqual(["n1", "n2"]);
  });

  it("I932: a member that returns with its old release after a full stop is refused until it is upgraded", async () => {
    const [first, second] = pair();
    await Promise.all([first.stop(), second.stop()]);
    for (const { log } of pair()) log.length = 0;
    await first.start({ program: undefined });
    await second.start();
    for (const node of pair()) await logsStep(node);
    for (const { http } of pair()) expect((await http.get("/v1/kv/b/k?r=all")).status).toBe(503);
    await upgradeAllAtOnce(cluster());
    expect((await second.http.get("/v1/kv/b/k?r=all")).body.toString()).toBe("kept");
  });

  it("I613: a node of the old release does not join afterwards", async () => {
    const { code, stderr } = await kvorum((await newcomer("late")).args, { program });
    expect(stderr).toMatch(STEP);
    expect(code).toBeGreaterThan(0);
    expect(await membersAt(cluster().node(0))).toEqual(["n1", "n2"]);
  });
});

describe(`a cluster in the middle of its upgrade from ${REFUSED_RELEASE} to ${LAST_RELEASE}`, () => {
  const cluster = useCluster({ count: 2, program });

  it("I931: takes no node of today before that upgrade has ended", async () => {
    const first = cluster().node(0);
    const second = cluster().node(1);
    await first.stop();
    await first.start({ program: last.program });
    await cluster().settled();
    await first.stop();
    const before = filesOf(first);
    await expectRefusal(first, second);
    expect(filesOf(first)).toEqual(before);
    await first.start();
    await cluster().settled();

    const joining = await cluster().plan("new");
    const { code, stderr } = await kvorum(joining.args);
    expect([code, stderr]).toEqual([2, expect.stringMatching(STEP)]);
    expect(stderr).toContain(`runs on ${second.name}`);
    // The seed has admitted it, so the operator lets it join later.
    await second.stop();
    await second.start({ program: last.program });
    await until("the node joins", () => joining.start({ program: undefined }).then(() => true));
    await cluster().settled();
  });
});

describe(`two linked sites of ${REFUSED_RELEASE}, of which one is upgraded`, () => {
  const sites = ["office", "shop"].map((prefix) => useCluster({ count: 1, prefix, program }));
  const pair = () => sites.map((site) => site().node(0)) as [KvorumNode, KvorumNode];
  /** One link for each direction of the call. Each has the name of its bucket. */
  const LINKS = ["office-calls", "shop-calls"];

  async function link(name: string, caller: KvorumNode, host: KvorumNode): Promise<void> {
    const { token } = await send(host.http.url, "PUT", `links/${name}`, { buckets: [name] });
    await send(caller.http.url, "PUT", `links/${name}`, { to: host.http.url, token });
  }

  const countsAt = ({ http }: KvorumNode): Promise<unknown[]> =>
    Promise.all(LINKS.map(async (name) => (await documentAt(http.url, `${name}/k`))?.value.count));

  const bothCount = (count: number): Promise<unknown> =>
    until(`both sites count ${count}`, async () =>
      (await Promise.all(pair().map(countsAt))).flat().every((each) => each === count),
    );

  it("refuse each other, name the upgrade step, and catch up once both are upgraded", async () => {
    const [office, shop] = pair();
    for (const { http } of pair())
      for (const name of LINKS) await send(http.url, "PUT", `buckets/${name}`, { merge: { "/count": "sum" } });
    await link("office-calls", office, shop);
    await link("shop-calls", shop, office);
    for (const name of LINKS) await add(office.http.url, `${name}/k`, 1);
    await bothCount(1);

    await upgradeAllAtOnce(sites[0]!());
    for (const name of LINKS) {
      await add(office.http.url, `${name}/k`, 10);
      await add(shop.http.url, `${name}/k`, 100);
    }
    await until("the upgraded site names the step", async () =>
      STEP.test((await office.http.get("/v1/links")).body.toString()),
    );
    expect(await countsAt(shop)).toEqual([101, 101]);
    await upgradeAllAtOnce(sites[1]!());
    await bothCount(111);
  });

  it("the upgraded one refuses the old client, over TCP and over a URL", async () => {
    const [{ peer, http }] = pair();
    const { connect } = await clientOf(release);
    for (const seed of [peer, http.url]) {
      const write = async (): Promise<void> => {
        await using kv = await connect([seed], { timeout: 1_000 });
        await kv.documents("b").put("k", { n: 1 });
      };
      // That client tries again until its timeout. On a busy machine, a short one can end before the first refusal.
      await until(`${seed} has refused`, () =>
        expect(write())
          .rejects.toThrow(STEP)
          .then(() => true),
      );
    }
    expect((await http.get("/v1/kv/b/k")).status).toBe(404);
  });
});
