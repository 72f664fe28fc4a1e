// tier: more
/** Indexes across the upgrade from 0.3.0, with the real clients of both releases (I1005). */
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import { useRelease } from "./releases.js";

const release = useRelease("e7eaa80e");
const cluster = useCluster({ count: 2, program: release.program });
const indexes = { byN: { paths: ["/n"] } };

async function keysOf(results: AsyncIterable<{ readonly key: string }>): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of results) keys.push(key);
  return keys;
}

it("indexes wait for the last member, and then outlive the settings of an old program", async () => {
  const earlier = (await import(/* @vite-ignore */ pathToFileURL(release.client).href)) as typeof today;
  const peers = cluster().nodes.map(({ peer }) => peer);
  const kv = await today.connect(peers, { timeout: 60_000 });
  const old = await earlier.connect(peers, { timeout: 60_000 });
  onTestFinished(async () => void (await Promise.all([kv.close(), old.close()])));
  const documents = kv.documents("b");
  for (const n of [10, 9]) await old.documents("b").put(`k${n}`, { n });
  await expect(keysOf(documents.find("byN"))).rejects.toMatchObject({
    code: "not-found",
    message: expect.stringContaining("release 0.4"),
  });

  for (const node of cluster().nodes) {
    await expect(kv.configure("b", { indexes })).rejects.toMatchObject({ code: "bad-parameter" });
    await node.stop();
    await node.start({ program: undefined });
    await cluster().settled();
  }
  expect(await kv.configuration("b")).not.toHaveProperty("indexes");
  await kv.configure("b", { indexes });
  await old.configure("b", { ...(await old.configuration("b")), ttl: 3_600 });
  await old.documents("b").put("k1", { n: 1 });
  expect(await kv.configuration("b")).toMatchObject({ ttl: 3_600, indexes });
  expect(await keysOf(documents.find("byN", { pageSize: 2 }))).toEqual(["k1", "k9", "k10"]);
}, 180_000);
