// tier: more
/** A real node builds its order after an upgrade, a restore or damage, and says `ready` only then (I574). */
import { cpSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { open } from "kvorum";
import { expect, it } from "vitest";
import { lookUntil } from "../../bench/src/until.js";
import { useProcesses } from "../support/node-host.js";
import { freePort, type KvorumNode } from "../support/node.js";
import { DEADLINE_MS, until } from "../support/until.js";
import { expectBatches } from "./ordered-reads.js";
import { nodeOn, succeeds, unpackCase } from "./stored.js";

useProcesses();

const BATCHES = 12;

async function nodeAt(data: string): Promise<KvorumNode> {
  return await nodeOn(data, { dynamodbPort: await freePort() });
}

/** A node on a folder of release 0.2, which had no order. */
const oldNode = (archive = "orders"): Promise<KvorumNode> => nodeAt(join(unpackCase(archive).root, "n1"));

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
  // The large values make some tens of steps, between which the node answers the test.
  const node = await oldNode("orders-and-large-values");
  const closely = { deadlineMs: DEADLINE_MS, pauseMs: 1, pauseMsMax: 1 };
  let reached = 0;
  for (const end of ["kill", "stop"] as const) {
    node.log.length = 0;
    // It never gets ready.
    node.start().catch(() => {});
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
  const node = await oldNode();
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

it("open() waits for the build; backups and restores leave the order out", async () => {
  const node = await oldNode();
  const folder = dirname(node.options.data);
  await (await open({ name: "n1", data: node.options.data })).close();
  await node.start();
  expect(node.log.join()).not.toContain("building");
  await succeeds(folder, "backup", "--url", node.http.url, "--to", "place");
  await node.stop();
  await succeeds(folder, "backup", "--data", "n1", "--to", "stopped");
  expect(["place", "stopped"].flatMap((name) => orderFilesIn(join(folder, name)))).toEqual([]);
  for (const from of ["place", "n1"]) {
    await succeeds(folder, "restore", from, "--data", `from-${from}`, "--new-cluster", "x");
    const restored = await nodeAt(join(folder, `from-${from}`));
    expect(orderFilesIn(restored.options.data).filter((path) => path.endsWith(".run"))).toEqual([]);
    await restored.start();
    await expectBatches(restored, BATCHES);
  }
});

it("on a disk that is too full for the build, says so, takes deletes, and goes on when there is space", async () => {
  const node = await oldNode();
  const { data } = node.options;
  cpSync(data, `${data}.before`, { recursive: true, preserveTimestamps: true });
  const script = `mount -t tmpfs -o size=24m kvorum ${data} && cp -a ${data}.before/. ${data} || exit 99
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
