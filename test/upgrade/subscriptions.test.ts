// tier: more
/** Subscriptions go on while the members of the last release are upgraded one by one, with workers of both releases. */
import * as today from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import { jsonOf } from "../support/http.js";
import { until } from "../support/until.js";
import { clientOf, LAST_RELEASE, useRelease } from "./releases.js";

const release = useRelease(LAST_RELEASE);
const cluster = useCluster({ count: 3, program: release.program });
/** Their leaders are on different members. */
const NAMES = ["a", "b", "c", "d"];

it("each change arrives, and members of both releases list the failing key", { timeout: 300_000 }, async () => {
  const peers = cluster().nodes.map(({ peer }) => peer);
  await using kv = await today.connect(peers, { timeout: 60_000 });
  await using old = await (await clientOf(release)).connect(peers, { timeout: 60_000 });
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const seen = new Set<string>();
  const workers = NAMES.flatMap((name) =>
    [kv, old].map((client) => {
      const handle = ({ key }: { key: string }): void => {
        if (key === "bad") throw new Error("no mailbox");
        seen.add(`${name} ${key}`);
      };
      return client.documents("orders").subscribe(name, handle, { signal: stop.signal, onError: () => {} });
    }),
  );
  await kv.documents("orders").put("bad", 1);
  for (const upgraded of cluster().nodes) {
    await upgraded.stop();
    await upgraded.start({ program: undefined });
    await cluster().settled();
    await kv.documents("orders").put(upgraded.name, 1);
    await until("each subscription has the key", () => NAMES.every((name) => seen.has(`${name} ${upgraded.name}`)));
    for (const { name, http } of cluster().nodes)
      await until(`${name} lists the failing key, and no other`, async () => {
        const { subscriptions = [] } = jsonOf(await http.get("/v1/subscriptions"));
        const right = subscriptions.filter(
          ({ backlog, failingKeys }) => backlog === 1 && failingKeys[0]?.key === "bad",
        );
        return right.length === NAMES.length;
      });
  }
  stop.abort();
  await Promise.all(workers);
  expect(seen.size).toBe(NAMES.length * peers.length);
});
