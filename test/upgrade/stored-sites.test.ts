// tier: more
/** The links, journals and open questions of each release open whole, from folders and from a backup (I210). */
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { until } from "../support/until.js";
import { firstAndLast, releasesFrom, runsAll } from "./releases.js";
import { contentAt, documentAt, edit, namedWrites } from "./sites.mjs";
import { clockAt, forward, nodeOn, started, succeeds, unpack } from "./stored.js";

/** Neither retry takes effect, although only the journal knows of its first attempt. */
async function expectContent(office, { content, firstTicket }) {
  expect(await until("the retry is answered", () => namedWrites.ticket(office))).toEqual(firstTicket);
  await namedWrites.cart(office);
  expect(await contentAt(office)).toEqual(content);
}

describe.each(firstAndLast(releasesFrom("e7eaa80e")))("what %s stored", (release) => {
  it("two linked sites that were killed start, send what the other lacks, and resolve their conflict", async () => {
    const { root, sites, endedAt } = unpack(release);
    const clock = clockAt(endedAt);
    const [first] = await started(
      sites.folders.map((folder) => join(root, folder)),
      clock,
    );
    await expectContent(first.http.url, sites);

    await forward(sites.calledAt, first);
    const shop = await nodeOn(join(root, sites.shop), { name: "n4", ...clock("n4") });
    await shop.start();
    const synced = () => succeeds(root, "link", "wait", "office", "--url", shop.http.url);
    const bothRead = async (key, document) => {
      for (const { http } of [first, shop]) expect(await documentAt(http.url, key), key).toEqual(document);
    };
    await synced();
    await bothRead("shelf/pen", { value: { count: 117 }, questions: [] });
    await bothRead("shelf/gone", undefined);
    for (const key of ["shelf/title", "shelf/set"]) await bothRead(key, sites.content[key]);

    await edit(shop.http.url, "shelf/title", { title: "Biro" });
    await synced();
    await bothRead("shelf/title", { value: { title: "Biro", price: 3 }, questions: [] });
  });

  it.runIf(runsAll(release))(
    "the backup of a linked site is restored with its questions, its journal and its link",
    async () => {
      const { root, sites, endedAt } = unpack(release);
      await succeeds(root, "restore", "--from", sites.place, "--data", "restored");
      const folders = sites.folders.map((_, at) => join(root, "restored", `n${at + 1}`));
      const [{ http }] = await started(folders, clockAt(endedAt));
      await expectContent(http.url, sites);
      expect(await http.json("/v1/links")).toMatchObject({ links: [{ name: "shop", buckets: ["shelf"] }] });
    },
  );
});
