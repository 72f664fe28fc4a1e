/** Release e6a9945 never meets a state with a change record, and its clients go on working beside such states (I278, I279). */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { RawClient } from "@kvorum/client/internal";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import type { KvorumNode } from "../support/node.js";
import { kvorum } from "../support/program.js";
import { until } from "../support/until.js";
import { useRelease } from "./releases.js";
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
  const context = (await http.get(`${path}?r=1`)).headers["kvorum-context"];
  const headers = { "content-type": "application/json", ...(context && { "kvorum-context": String(context) }) };
  expect((await http.put(`${path}?w=1`, JSON.stringify(value), headers)).status).toBe(204);
}

it("versions get records only once no member runs it, and then it stays outside", async () => {
  const [first, second] = [cluster().node(0), cluster().node(1)];
  const old = (await import(/* @vite-ignore */ pathToFileURL(release.client).href)) as typeof today;
  const run = (program: string | undefined, ...args: string[]) => kvorum(args, { cwd: cluster().folder, program });
  await expect((await connected(today, first)).configure("shop", { merge: { "/n": "sum" } })).rejects.toThrow(
    "upgrade all members",
  );

  // A member that is down still counts.
  await second.stop();
  await first.stop();
  await first.start({ program: undefined });
  for (const n of [1, 2]) await change(first, "early", { n });
  expect((await stateAt(first, "early"))[0]).toBe(1);

  await second.start({ program: undefined });
  await cluster().settled();
  for (const node of [first, second]) {
    let n = 0;
    await until(`${node.name} makes records`, async () => {
      await change(node, node.name, { n: n++ });
      return (await stateAt(node, node.name))[0] === EXTENDED;
    });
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

  const joining = await cluster().plan("late");
  await expect(joining.start()).rejects.toThrow(/0\.1\.0 cannot read; upgrade this node/);

  expect((await run(undefined, "backup", "--url", first.http.url, "--node", "--to", "backup")).code).toBe(0);
  await second.stop();
  const refusal = /has format 4, .*reads up to 3/;
  await expect(second.start({ program: release.program })).rejects.toThrow(refusal);
  const restoring = ["restore", "backup", "--data", "restored", "--new-cluster", "x"];
  expect((await run(release.program, ...restoring)).stderr).toMatch(refusal);
  expect((await run(undefined, ...restoring)).code).toBe(0);
  const restored = await nodeOn(join(cluster().folder, "restored"));
  await restored.start();
  expect(await stateAt(restored, "cart")).toEqual(stored);
});
