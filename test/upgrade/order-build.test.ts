// tier: more
/** A real node builds its order after an upgrade, a restore or damage, and says `ready` only then (I574). */
import { cpSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { open } from "kvorum";
import { beforeAll, expect, it } from "vitest";
import { lookUntil } from "../../bench/src/until.js";
import { useCluster } from "../support/cluster.js";
import { freePort, type KvorumNode } from "../support/node.js";
import { kvorum } from "../support/program.js";
import { DEADLINE_MS, until } from "../support/until.js";
import { addBatch, createOrders, expectBatches } from "./ordered-reads.js";
import { useRelease } from "./releases.js";
import { nodeOn, succeeds } from "./stored.js";

const BATCHES = 12;
/** Enough for some tens of steps, between which the node answers the test. */
const LARGE_VALUES = 80;
const release = useRelease("cddfcbf4");
const old = useCluster({ count: 1, program: release.program, hasDynamodb: true });

beforeAll(async () => {
  const node = old().node(0);
  await createOrders(node);
  for (let batch = 0; batch < BATCHES; batch++) await addBatch(node, batch);
  await node.stop();
});

async function nodeAt(name: string): Promise<KvorumNode> {
  return await nodeOn(join(old().folder, name), { dynamodbPort: await freePort() });
}

function copyOfOld(name: string): Promise<KvorumNode> {
  cpSync(old().node(0).options.data, join(old().folder, name), { recursive: true });
  return nodeAt(name);
}

async function shareOf({ http }: KvorumNode): Promise<number> {
  return Number(/^kvorum_order_built_ratio\S* (.*)/m.exec((await http.get("/metrics")).body.toString())?.[1]);
}

/** Undefined unless the readiness route names a build. */
async function percentOf({ http }: KvorumNode): Promise<number | undefined> {
  const reply = await http.get("/health/ready").catch(() => undefined);
  const percent = /has done (\d+)%/.exec(reply?.body.toString() ?? "")?.[1];
  return percent === undefined ? undefined : Number(percent);
}

const orderFilesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => /ORDER|\.run/.test(name))
    .map((name) => join(folder, name));

it("is alive but not ready during the build, and continues it after a kill and after a stop", async () => {
  const node = await copyOfOld("killed");
  await node.start({ program: release.program });
  for (let at = 0; at < LARGE_VALUES; at++) await node.http.put(`/v1/kv/large/k${at}`, Buffer.alloc(1 << 20, at));
  await node.stop();
  const closely = { deadlineMs: DEADLINE_MS, pauseMs: 1, pauseMsMax: 1 };
  let reached = 0;
  for (const end of ["kill", "stop"] as const) {
    node.log.length = 0;
    // It never gets ready.
    node.start({ program: undefined }).catch(() => {});
    expect(await lookUntil("the build shows", () => percentOf(node), closely)).toBeGreaterThanOrEqual(reached);
    reached += end === "kill" ? 25 : 1;
    await lookUntil("the build advances", async () => ((await percentOf(node)) ?? 0) >= reached, closely);
    expect((await node.http.get("/health/live")).status).toBe(200);
    expect(await node[end]()).toBe(end === "kill" ? null : 0);
    expect(node.log.filter((line) => line.startsWith("ready"))).toEqual([]);
  }
  await node.start();
  expect(await shareOf(node)).toBe(1);
  await expectBatches(node, BATCHES);
});

it("builds again when files of the order are deleted or damaged", async () => {
  const node = await copyOfOld("damaged");
  const flip = (path: string): void =>
    writeFileSync(
      path,
      readFileSync(path).map((byte, at) => (at % 1000 === 9 ? ~byte : byte)),
    );
  await node.start();
  for (const [ending, harm] of [
    [".run", rmSync],
    [".run", flip],
    ["ORDER", flip],
  ] as const) {
    await node.stop();
    const files = orderFilesIn(node.options.data).filter((path) => path.endsWith(ending));
    expect(files).not.toEqual([]);
    for (const path of files) harm(path);
    await node.start();
    await expectBatches(node, BATCHES);
  }
});

it("open() waits for the build; backups and restores leave the order out, and 0.2.0 refuses them", async () => {
  const { folder } = old();
  const node = await copyOfOld("source");
  await (await open({ name: "n1", data: node.options.data })).close();
  await node.start();
  expect(node.log.join()).not.toContain("building");
  await succeeds(folder, "backup", "--url", node.http.url, "--to", "place");
  await node.stop();
  await succeeds(folder, "backup", "--data", "source", "--to", "stopped");
  expect(["place", "stopped"].flatMap((name) => orderFilesIn(join(folder, name)))).toEqual([]);
  const restoring = (from: string): string[] => ["restore", from, "--data", `from-${from}`, "--new-cluster", "x"];
  for (const args of [node.args, restoring("place"), restoring("stopped")])
    expect((await kvorum(args, { cwd: folder, program: release.program })).stderr).toMatch(
      // It reads the catalog of a backup first, and refuses that already.
      args.includes("place") ? /has format 3, .*reads up to 2/ : /has format 7, .*reads up to 4/,
    );
  for (const from of ["place", "source"]) {
    await succeeds(folder, ...restoring(from));
    const restored = await nodeAt(`from-${from}`);
    expect(orderFilesIn(restored.options.data).filter((path) => path.endsWith(".run"))).toEqual([]);
    await restored.start();
    await expectBatches(restored, BATCHES);
  }
});

it("on a disk that is too full for the build, says so, takes deletes, and goes on when there is space", async () => {
  const node = await copyOfOld("full");
  const { data } = node.options;
  const script = `mount -t tmpfs -o size=24m kvorum ${data} && cp -a ${old().node(0).options.data}/. ${data} || exit 99
    head -c 25165824 /dev/zero > ${data}/ballast 2> /dev/null; truncate -s -200000 ${data}/ballast; exec "$@"`;
  await node.start({ wrapper: ["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh"] });
  await until("the log says so", () => node.log.join().includes("too full to build"));
  await until("it takes clients", async () => (await node.http.get("/health/ready")).status === 200);
  const ballast = `/proc/${node.pid}/root${data}/ballast`;
  const { headers } = await node.http.get("/v1/kv/names/b0");
  // The ballast has also taken the reserve that a node keeps for deletes.
  await until("a key is deleted", async () => {
    truncateSync(ballast, statSync(ballast).size - 32_768);
    return (
      (await node.http.delete("/v1/kv/names/b0", { "kvorum-context": headers["kvorum-context"] as string })).status <
      300
    );
  });
  expect(await shareOf(node)).toBeLessThan(1);
  rmSync(ballast);
  await until("the order is built", async () => (await shareOf(node)) === 1);
  await expectBatches(node, BATCHES);
});
