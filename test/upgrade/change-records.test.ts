// tier: more
/** Release e6a9945 never meets a state with a change record, and after the upgrade its clients go on working beside such states. The same holds for registers (I278, I279, I355). */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { RawClient } from "@kvorum/client/internal";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import type { KvorumNode } from "../support/node.js";
import { kvorum } from "../support/program.js";
import { until } from "../support/until.js";
import { upgradeAllAtOnce, useRelease } from "./releases.js";
import { nodeOn } from "./stored.js";

const PATIENT = { timeout: 60_000 };
const EXTENDED = 3;

const release = useRelease("e6a9945");
const cluster = useCluster({ count: 2, program: release.program });

async function connected(client: typeof today, node: KvorumNode): Promise<today.Kvorum> {
  const kv = await client.connect([node.peer], PATIENT);
  onTestFinished(() => kv.close());
  return kv;
}

/** The encoded state of a key, as today's client gets it. */
async function stateAt(node: KvorumNode, key: string): Promise<Uint8Array> {
  const raw = await RawClient.connect([node.peer], { timeoutMs: PATIENT.timeout });
  try {
    return (await raw.get("shop", key, { r: 1 })).body.slice();
  } finally {
    await raw.close();
  }
}

/** Changes a key as a program does that uses plain HTTP. */
async function change({ http }: KvorumNode, key: string, value: object): Promise<void> {
  const path = `/v1/kv/shop/${key}`;
  const read = await http.get(`${path}?r=1`);
  expect([200, 404]).toContain(read.status);
  const context = read.headers["kvorum-context"];
  const headers = { "content-type": "application/json", ...(context && { "kvorum-context": String(context) }) };
  expect((await http.put(`${path}?w=1`, JSON.stringify(value), headers)).status).toBe(204);
}

function makeConsistent({ http }: KvorumNode) {
  return http.put("/v1/buckets/locks", '{"consistency":"consistent"}', { "content-type": "application/json" });
}

it("today's command line merges the siblings of a node that cannot merge", async () => {
  const { http } = cluster().node(0);
  for (const value of ['{"a":1}', '{"b":2}'])
    await http.put("/v1/kv/shop/both", value, { "content-type": "application/json" });
  const { code, stderr } = await kvorum(["resolve", "shop", "both", "--merge", "--url", http.url], {
    cwd: cluster().folder,
  });
  expect([code, stderr]).toEqual([0, expect.stringContaining("2 became one")]);
  expect(await http.json("/v1/kv/shop/both")).toEqual({ a: 1, b: 2 });
});

it("today's commands that look for a table of a bucket's name work with a node that has no tables", async () => {
  for (const line of ["keys empty", "conflicts empty", "bucket empty", "explain empty k", "ring empty k"]) {
    const { code, stderr } = await kvorum([...line.split(" "), "--url", cluster().node(0).http.url]);
    expect(code, `${line}: ${stderr}`).toBe(0);
  }
});

it("versions get records after the upgrade, and then it stays outside", async () => {
  const first = cluster().node(0);
  const second = cluster().node(1);
  const old = (await import(/* @vite-ignore */ pathToFileURL(release.client).href)) as typeof today;
  const run = (program: string | undefined, ...args: string[]) => kvorum(args, { cwd: cluster().folder, program });
  await expect((await connected(today, first)).configure("shop", { merge: { "/n": "sum" } })).rejects.toThrow(
    "upgrade all members",
  );

  await change(first, "early", { n: 1 });
  await upgradeAllAtOnce(cluster());
  expect((await stateAt(first, "early"))[0]).toBe(1);
  expect((await makeConsistent(first)).status).toBe(200);
  for (const node of [first, second]) {
    for (const n of [1, 2]) await change(node, node.name, { n });
    expect((await stateAt(node, node.name))[0]).toBe(EXTENDED);
  }

  // Its clients decode states themselves.
  const shop = (await connected(old, first)).bucket("shop", { codec: old.json<{ n: number; by?: string }>() });
  await shop.put("cart", { n: 1 }, { w: "all" });
  for (const by of ["old", "older"]) await shop.update("cart", (cart) => ({ n: (cart?.n ?? 0) + 1, by }), { w: "all" });
  const stored = await stateAt(first, "cart");
  expect(stored[0]).toBe(EXTENDED);
  expect((await shop.get("cart"))?.siblings.map(({ value }) => value)).toEqual([{ n: 3, by: "older" }]);
  const exported = async (program: string | undefined): Promise<string[]> => {
    const { code, stdout, stderr } = await run(program, "export", "shop", "--url", first.http.url, "--prefix", "cart");
    expect(code, stderr).toBe(0);
    return stdout.toString().trimEnd().split("\n");
  };
  expect(await exported(release.program)).toEqual([expect.stringContaining('{"n":3,"by":"older"}')]);
  expect(await exported(undefined)).toEqual(await exported(release.program));

  const locks = (await connected(old, first)).bucket("locks", { codec: old.json() });
  await expect(locks.put("k", 1)).rejects.toThrow("the bucket locks is consistent");
  expect((await first.http.put("/v1/kv/locks/k", "held")).status).toBe(204);

  const restoring = (name: string): string[] => [
    "restore",
    `of-${name}`,
    "--data",
    `new-${name}`,
    "--new-cluster",
    "x",
  ];
  const restored: KvorumNode[] = [];
  for (const { name, http } of [first, second]) {
    expect((await run(undefined, "backup", "--url", http.url, "--node", "--to", `of-${name}`)).code).toBe(0);
    const seeds = restored.map(({ peer }) => peer);
    restored.push(await nodeOn(join(cluster().folder, `new-${name}`), { name, seeds }));
  }
  await second.stop();
  for (const args of [second.args, restoring(first.name)])
    expect((await run(release.program, ...args)).stderr).toMatch(/has format 7, .*reads up to 3/);

  for (const { name } of restored) expect((await run(undefined, ...restoring(name))).code).toBe(0);
  await Promise.all(restored.map((node) => node.start()));
  await until("the restored cluster has the record", async () => {
    expect(await stateAt(restored[0] as KvorumNode, "cart")).toEqual(stored);
    expect((await (restored[0] as KvorumNode).http.get("/v1/kv/locks/k")).body.toString()).toBe("held");
    return true;
  });
});
