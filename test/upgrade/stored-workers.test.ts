// tier: more
/** The schemas, purges and subscriptions of each release open whole (I210). */
import { join } from "node:path";
import { expect, it } from "vitest";
import { connect } from "kvorum";
import { releasesFrom } from "./releases.js";
import { clockAt, started, unpack } from "./stored.js";

it.each(releasesFrom("0.7.0"))("the schema of %s still holds, and its subscription goes on", async (release) => {
  const { root, endedAt, workers } = unpack(release);
  const [node] = await started([join(root, workers.folder)], clockAt(endedAt));
  await using kv = await connect([node.peer], { timeout: 60_000 });
  const invoices = kv.documents("invoices");
  await expect(invoices.put("refund", { total: -1 })).rejects.toMatchObject({ issues: [{ path: "/total" }] });
  expect(await invoices.get("purged")).toBeUndefined();

  const stop = new AbortController();
  const handled: string[] = [];
  const handle = ({ key }: { key: string }): void => {
    handled.push(key);
    if (key === "waiting") stop.abort();
  };
  // With `from: "now"`, a subscription that was lost would never deliver the waiting change.
  await invoices.subscribe("mailer", handle, { signal: stop.signal, from: "now" });
  expect(handled).toEqual(["waiting"]);
});
