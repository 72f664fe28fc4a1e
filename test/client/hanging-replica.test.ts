// tier: more
/** Two updates of one document, whose first replica hangs between their reads and their writes (I1720). */
import { connect } from "@kvorum/client";
import { expect, it } from "vitest";
import { useCluster } from "../support/cluster.js";
import { useProcesses } from "../support/node-host.js";
import type { KvorumNode } from "../support/node.js";
import { ownersOf } from "../support/owners.js";

useProcesses();

const cluster = useCluster({ count: 3 });

it.each(["peer", "url"])("two sales of 10 seats leave 8, over the %s of a healthy node", async (key) => {
  const [first, , healthy] = (await ownersOf(cluster().nodes, "shows", key)) as [KvorumNode, KvorumNode, KvorumNode];
  const open = () => connect(key === "peer" ? healthy.peer : healthy.http.url, { timeout: 60_000 });
  await using ada = await open();
  await using bob = await open();
  const sellers = [ada, bob].map((kv) => kv.documents<{ seats: number }>("shows"));
  await sellers[0]!.put(key, { seats: 10 }, { w: "all" });

  let reads = 0;
  let goOn = (): void => {};
  const bothHaveRead = new Promise<void>((resolve) => (goOn = resolve));
  const sell = async (show: { seats: number } | undefined) => {
    if (++reads === sellers.length) {
      process.kill(first.pid, "SIGSTOP");
      goOn();
    }
    await bothHaveRead;
    return { seats: show!.seats - 1 };
  };
  try {
    await Promise.all(sellers.map((shows) => shows.update(key, sell)));
  } finally {
    process.kill(first.pid, "SIGCONT");
  }
  await cluster().settled();
  expect(await sellers[0]!.get(key, { r: "all" })).toMatchObject({ value: { seats: 8 }, questions: [] });
});
