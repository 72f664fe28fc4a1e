/** Three real nodes on which only anti-entropy repairs, and only on request, so that its cost can be measured. */
import type { RepairView } from "@kvorum/core";
import { BENCH_BUCKET } from "../../../packages/server/dist/cli/bench/cluster-setup.js";
import { Cluster, until } from "../cluster.js";

export function startRepairCluster(): Promise<Cluster> {
  return Cluster.start(3, {
    flags: ["--no-hints", "--no-read-repair", "--no-anti-entropy", "--gossip-interval", "200ms"],
  });
}

/** Starts a repair on all nodes and waits for its end. Returns by how much the counts have grown. */
export async function repair(cluster: Cluster): Promise<{ keysRepaired: number; bytesSent: number; ms: number }> {
  const startedMs = performance.now();
  const before = await cluster.json<RepairView>("n1", "/v1/repair");
  await fetch(`${cluster.url()}/v1/repair`, { method: "POST" });
  const after = await until("the repair has ended", async () => {
    const view = await cluster.json<RepairView>("n1", "/v1/repair");
    return view.running ? undefined : view;
  });
  return {
    keysRepaired: after.keysRepaired - before.keysRepaired,
    bytesSent: after.bytesSent - before.bytesSent,
    ms: performance.now() - startedMs,
  };
}

/** Compares the roots of the nodes' hash trees. All three nodes own everything. */
export async function areReplicasEqual(cluster: Cluster): Promise<boolean> {
  const documents = await Promise.all(cluster.names.map((name) => cluster.json(name, "/v1/digests")));
  return new Set(documents.map((document) => JSON.stringify(document))).size === 1;
}

/** The bytes that one node holds for a key. */
export async function held(cluster: Cluster, name: string, key: string): Promise<Uint8Array> {
  const response = await fetch(`${cluster.url(name)}/v1/kv/${BENCH_BUCKET}/${key}?local=true`);
  if (response.status !== 200) throw new Error(`${name} answered ${response.status} for ${key}`);
  return new Uint8Array(await response.arrayBuffer());
}
