// tier: more
/** Watchers on real processes: they are away while a node is killed, and end with the same state as a fresh list (I426). */
import { setTimeout as sleep } from "node:timers/promises";
import { connect, text } from "@kvorum/client";
import { startCluster } from "kvorum/testing";
import { it } from "vitest";
import { count } from "../packages/core/test/counts.js";
import { useProcesses } from "./support/node-host.js";
import { seedsOf } from "./support/seeds.js";

useProcesses();

it("a watcher resumes on another member, without a reset, whichever member dies", async () => {
  await using cluster = await startCluster(3);
  await using kv = await connect(seedsOf(cluster), { timeout: 30_000 });
  const seats = kv.consistentBucket("seats", { codec: text() });
  const events = seats.watch();
  const copy = new Map<string, string>();
  const followUntil = async (mark: string): Promise<void> => {
    await seats.put("mark", mark);
    const listed = new Map<string, string>();
    for await (const { key, value } of seats.entries()) listed.set(key, value);
    while (copy.size !== listed.size || [...listed].some(([key, value]) => copy.get(key) !== value)) {
      const { value: event } = await events.next();
      if (event?.type !== "change") throw new Error(`the watcher got ${event?.type}`);
      if (event.deleted) copy.delete(event.key);
      else copy.set(event.key, event.value);
    }
  };
  await events.next();
  for (const node of cluster.nodes) {
    await seats.put(`before-${node.name}`, "taken");
    await followUntil(`${node.name} runs`);
    await node.kill();
    await seats.delete(`before-${node.name}`);
    await seats.putMany(Array.from({ length: 50 }, (_, at) => ({ key: `seat-${at}`, value: node.name })));
    await sleep(node.name === "n1" ? count(0, 60_000) : 0);
    await followUntil(`${node.name} is down`);
    await node.start();
    await cluster.settled();
    // The watcher must hear all members before the next one goes.
    for (const endMs = performance.now() + 8_000; performance.now() < endMs; await sleep(200))
      await followUntil(String(performance.now()));
  }
}, 300_000);
