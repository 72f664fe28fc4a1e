// tier: more
/** Stored data keeps its meaning: for each recorded history, today's build reads what the release that wrote it read (I903). */
import { join } from "node:path";
import * as client from "@kvorum/client";
import { describe, expect, it, onTestFinished } from "vitest";
import { BEFORE_04, corrections, takeOutRacedDelete } from "./histories/corrections.mjs";
import { inBatches, MOMENTS, readingOf } from "./histories/reads.mjs";
import { runsAll } from "./releases.js";
import { clockAt, releasesIn, started, unpack } from "./stored.js";

const ARCHIVES = join(import.meta.dirname, "histories");
const releases = releasesIn(ARCHIVES);
// The client advises against `resolvers.lww()` once for each of these buckets.
process.removeAllListeners("warning");

const expires = ({ soon }) => soon.siblings?.some((sibling) => sibling.expires !== undefined);

describe.each(releases)("the histories of %s", (release) => {
  const soon = { moment: "soon", isRead: () => true, countMin: 500 };
  const later = { moment: "later", isRead: expires, countMin: 50 };
  it.each(runsAll(release) ? [soon, later] : [soon])("read the same $moment", async ({ moment, isRead, countMin }) => {
    const { root, endedAt, hasDocuments, histories } = unpack(release, ARCHIVES);
    const nowMs = endedAt + MOMENTS[moment];
    const [node] = await started([join(root, "n1"), join(root, "n2")], clockAt(nowMs));
    const kv = await client.connect([node.peer], { timeout: 60_000 });
    onTestFinished(() => kv.close());
    const site = { client, kv, http: node.http.url, dynamodb: node.dynamodb };
    const read = histories.filter(isRead);
    expect(read.length).toBeGreaterThanOrEqual(countMin);
    const readings = await inBatches(read, (history) => readingOf(site, history, hasDocuments));

    if (BEFORE_04.includes(release)) {
      const raced = read.filter((history, at) => takeOutRacedDelete(history, readings[at]));
      expect(raced.length > 0).toBe(hasDocuments);
    }
    const own = corrections.filter((each) => each.release === release);
    let corrected = "";
    for (const [at, history] of read.entries()) {
      const name = `${history.bucket}/${history.key}`;
      const expected = history[moment];
      if (own.some(({ applies }) => applies(history, expected, readings[at])))
        corrected += `${name} ${JSON.stringify(readings[at])}\n`;
      else expect.soft(readings[at], [name, ...history.story].join("\n")).toEqual(expected);
    }
    if (corrected !== "") await expect(corrected).toMatchFileSnapshot(`histories/corrected/${release}-${moment}.txt`);
  });
});
