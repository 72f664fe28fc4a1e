// tier: more
/** A rolling restart as the Helm chart does it: one node after the other, while clients send 500 requests a second through the service. */
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { restartAll, ServiceClients } from "./support/service.js";

const cluster = useCluster({ flags: ["--drain", "1s", "--slow-request", "1m"] });
const RATE = 500;

it("a rolling restart loses no request, although no client repeats one", async () => {
  const { nodes } = cluster();
  const ready = new Set(nodes);
  const startedMs = performance.now();
  const clients = new ServiceClients(ready, RATE);
  await restartAll(nodes, ready, { delayMs: 300, readyMs: 1000 });
  await clients.stop();
  // A busy machine may be too slow for the rate, which is no fault of the cluster. So the rate is reported, and only a loss fails the test.
  const rate = Math.round((clients.answered * 1000) / (performance.now() - startedMs));
  console.info(`${rate} of ${RATE} requests a second, ${clients.late} of ${clients.answered} sent late`);
  expect(clients.failures).toEqual([]);
  expect(clients.answered).toBeGreaterThan(nodes.length);
});
