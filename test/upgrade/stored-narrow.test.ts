// tier: more
/** The indexes, grant keys, narrow links and discarded values of each release open whole, from folders and from a backup (I210). */
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { until } from "../support/until.js";
import { documentOf, found, officeContent, signedIn, statusOf } from "./narrow.mjs";
import { firstAndLast, releasesFrom, runsAll } from "./releases.js";
import { send } from "./sites.mjs";
import { clockAt, forward, nodeOn, succeeds, unpack } from "./stored.js";

/** Starts the office, and compares all that it holds. The release's token and cursor still work. */
async function startedOffice(data, clock, { token, grant, cursor, content }) {
  const node = await nodeOn(data, { name: "n5", flags: ["--auth"], ...clock("n5") });
  await node.start();
  const office = { url: node.http.url, token };
  const read = await until("the indexes are built", () => officeContent(office, { ...office, token: grant }));
  expect(JSON.parse(JSON.stringify(read))).toMatchObject(content);
  expect((await found(office, "goods/byStock", { cursor })).names).toEqual(content.byStock.slice(1));

  // A write takes the merged value of the stored siblings out of the index.
  const headers = { ...signedIn(office), "kvorum-context": "current" };
  await send(office.url, "PUT", "kv/goods/pen", { stock: 1, tags: [] }, headers);
  expect((await found(office, "goods/byStock")).names).toEqual(["pen", "lamp", "ink", "counted"]);
  expect((await found(office, "goods/byTag", { equal: '["sale"]' })).names).toEqual(["ink"]);
  return { node, office };
}

describe.each(firstAndLast(releasesFrom("4c1a4222")))("what %s stored", (release) => {
  it("two killed sites start with all that they had, and send each other only what their links allow", async () => {
    const { root, narrow, endedAt } = unpack(release);
    const clock = clockAt(endedAt);
    const { node, office } = await startedOffice(join(root, narrow.office), clock, narrow);

    await forward(narrow.calledAt, node);
    const member = await nodeOn(join(root, narrow.shop), { name: "n6", ...clock("n6") });
    await member.start();
    const shop = { url: member.http.url };
    for (const key of ["sales/shop8:1", "prices/pen"]) expect(await statusOf(shop, "PUT", `kv/${key}`), key).toBe(409);
    for (const link of ["sales", "prices"]) await succeeds(root, "link", "wait", link, "--url", shop.url);
    const keysAt = async (site, bucket) =>
      (await send(site.url, "GET", `kv/${bucket}`, undefined, signedIn(site))).keys.toSorted();
    expect(await keysAt(shop, "sales")).toEqual(["shop7:1", "shop7:2"]);
    expect(await keysAt(office, "sales")).toEqual(["shop7:1", "shop7:2", "shop8:1", "shop8:2"]);
    expect(await keysAt(office, "prices")).toEqual(["ink", "pen"]);
    expect(await documentOf(shop, "prices/ink")).toEqual({ value: { price: 5 }, questions: [] });
  });

  it.runIf(runsAll(release))("a backup that builds on an earlier one is restored with all that it had", async () => {
    const { root, narrow, endedAt } = unpack(release);
    await succeeds(root, "restore", "--from", narrow.place, "--data", "restored", "--keep-tokens=all");
    // Backups have no grant keys, so the administrator reads in the user's place.
    const withoutGrant = { ...narrow, grant: narrow.token, content: { ...narrow.content, granted: {} } };
    const { office } = await startedOffice(join(root, "restored", "n5"), clockAt(endedAt), withoutGrant);
    expect(await statusOf({ ...office, token: narrow.grant }, "GET", "kv/notes/red%2Fplan")).toBe(401);
  });
});
