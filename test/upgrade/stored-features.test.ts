// tier: more
/** Registers, open transactions, collections, change records, tables, indexes and streams of each release open whole (I210). */
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { until } from "../support/until.js";
import { ask, balancesOf, featuresOf, order, transfer } from "./features.mjs";
import { firstAndLast, releasesFrom, runsAll } from "./releases.js";
import { clockAt, started, succeeds, unpack } from "./stored.js";

/** Starts the members at the time of their end, so that streams and receipts have not expired. */
async function apisOf(folders, endedAt) {
  const members = await started(folders, clockAt(endedAt));
  return { http: members[0].http.url, dynamodb: members[0].dynamodb, members };
}

async function expectWholeTransfers(node, moved) {
  for (const [pair, acknowledged] of Object.entries(moved)) {
    const [plus, minus] = await until(`the pair ${pair} is read`, () => balancesOf(node, pair));
    expect(plus + minus, pair).toBe(0);
    expect(plus, pair).toBeGreaterThanOrEqual(acknowledged);
    await until(`the pair ${pair} is free`, () => transfer(node, pair, 1e6));
  }
  await until("a member has ended a transaction that was open", async () => {
    const replies = await Promise.all(node.members.map(({ http }) => http.get("/metrics")));
    return replies.some(({ body }) => /^kvorum_transaction_takeovers_total\S* [1-9]/m.test(body.toString()));
  });
}

async function expectTableGoesOn(node, { stream, orders }) {
  await ask(node, "PutItem", { TableName: "Orders", Item: order(12) });
  await until("index and stream have the new item beside the old ones", async () => {
    const now = await featuresOf(node);
    expect(now.orders.paid).toEqual([...orders.paid, order(12)]);
    expect(now.stream).toHaveLength(stream.length + 1);
    return true;
  });
}

describe.each(firstAndLast(releasesFrom("cddfcbf4")))("what %s stored", (release) => {
  it("a cluster that was killed during transactions starts with all that it had", async () => {
    const { root, features, endedAt } = unpack(release);
    const folders = features.folders.map((folder) => join(root, folder));
    const node = await apisOf(folders, endedAt);
    expect(await featuresOf(node)).toMatchObject(features.content);
    // The retry of the first transfer changes nothing. Releases up to 0.6.0 began a third, and never committed it.
    expect(await until("the retry is answered", () => transfer(node, "held", 1))).toEqual(features.first);
    expect(await until("the pair is read", () => balancesOf(node, "held"))).toEqual([2, -2]);
    await expectWholeTransfers(node, features.moved);
    await expectTableGoesOn(node, features.content);
  });

  it.runIf(runsAll(release))(
    "a backup that was taken during transactions is restored with all that it had",
    async () => {
      const { root, features, endedAt } = unpack(release);
      await succeeds(root, "restore", "--from", features.backup.place, "--data", "restored");
      const folders = features.folders.map((_, at) => join(root, "restored", `n${at + 1}`));
      const node = await apisOf(folders, endedAt);
      // Contexts, ETags and the account in ARNs belong to one cluster, and a restored cluster is a new one.
      const content = JSON.stringify(features.content, (name, value) =>
        /^(context|etag|.*Arn)$/.test(name) ? undefined : value,
      );
      expect(await featuresOf(node)).toMatchObject(JSON.parse(content));
      await expectWholeTransfers(node, features.backup.moved);
      await expectTableGoesOn(node, features.content);
    },
  );
});
