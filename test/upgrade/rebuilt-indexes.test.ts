// tier: more
/** The rolling upgrade from 0.4.0 raises the folders' format and builds the indexes again, while finds go on (I1015). */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { connect, json } from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import type { KvorumNode } from "../support/node.js";
import { kvorum } from "../support/program.js";
import { until } from "../support/until.js";
import { useRelease } from "./releases.js";

const release = useRelease("4c1a4222");
const cluster = useCluster({ program: release.program });
const formatOf = ({ options }: KvorumNode): number =>
  (JSON.parse(readFileSync(join(options.data, "FORMAT"), "utf8")) as { format: number }).format;

it("finds work through nodes of both releases, and the earlier one refuses an upgraded folder", async () => {
  const { nodes } = cluster();
  const kv = await connect(
    nodes.map(({ peer }) => peer),
    { timeout: 60_000 },
  );
  onTestFinished(() => kv.close());
  await kv.configure("orders", { indexes: { bySku: { paths: ["/lines/*/sku"] } }, w: "all" });
  await kv.documents("orders").put("o1", { lines: { first: { sku: "pen" } } });
  await kv.configure("b", { merge: { "/n": "sum" }, indexes: { byN: { paths: ["/n"] } }, w: "all" });
  const documents = kv.documents("b");
  const expected = Array.from({ length: 30 }, (_, n) => `k${n}`);
  for (const [n, key] of expected.entries()) await documents.put(key, { n });
  // Both siblings are above all other documents, and their merge is below them.
  await documents.put("merged", { n: 101 });
  const { context } = (await documents.get("merged")) as { context: string };
  for (const n of [50, 49]) await documents.put("merged", { n }, { context, idempotencyKey: `to ${n}` });
  expected.unshift("merged");

  // With `r=all`, a find needs the entries of both releases.
  const expectFound = async (): Promise<void> => {
    for (const { name, http } of nodes) {
      await until(`${name} knows that all nodes have built the index`, async () => {
        const { indexes } = await http.json("/v1/indexes/b?progress=true");
        return indexes[0].ready && indexes[0].members.every(({ progress }) => progress === 1);
      });
      const { entries } = await http.json<{ entries: readonly { key: string }[] }>("/v1/indexes/b/byN?r=all");
      expect([name, entries.map(({ key }) => key)]).toEqual([name, expected]);
    }
  };
  await expectFound();
  await expect(documents.patch("missing", { n: 1 }, { ifExists: true })).rejects.toThrow("to run release 0.5");
  for (const node of nodes) {
    expect(formatOf(node)).toBe(6);
    await node.stop();
    await node.start({ program: undefined });
    expect(formatOf(node)).toBe(7);
    await cluster().settled();
    await until("no risk is left", async () => (await kvorum(["risk", "--check", "--url", node.http.url])).code === 0);
    // One document moves to the end, so the nodes of both releases have to remove its entry.
    expected.push(...expected.splice(1, 1));
    await documents.patch(expected.at(-1) as string, { increment: { "/n": 30 } });
    await expectFound();
    // A node of either release may get this patch, or forward it. Neither creates the key (I1220).
    await expect(documents.patch("missing", { n: 1 }, { ifExists: true })).rejects.toThrow(/release 0.5|has no value/);
  }
  for (const each of [documents, kv.bucket("b", { codec: json() })]) {
    await expect(each.patch("missing", { n: 1 }, { ifExists: true })).rejects.toMatchObject({ code: "not-found" });
    await each.update("k0", (same) => same, { ifExists: true });
  }

  // The earlier release gave this document no entry (I1241).
  const withPen: string[] = [];
  for await (const { key } of kv.documents("orders").find("bySku", { equal: ["pen"] })) withPen.push(key);
  expect(withPen).toEqual(["o1"]);

  const last = cluster().node(2);
  await last.stop();
  const refusal = spawnSync(process.execPath, [release.program, "check", "--data", last.options.data]);
  expect(String(refusal.stderr)).toMatch(/has format 7, .*reads up to 6/);
});
