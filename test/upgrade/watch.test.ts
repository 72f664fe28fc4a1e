// tier: more
/** Watches in a cluster with members of today and of an earlier release. Those of 0.4.0 know no subscriptions (I1375). */
import { describe, expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import { kv } from "../support/http.js";
import type { KvorumNode } from "../support/node.js";
import { until } from "../support/until.js";
import { releasesFrom, runsAll, useRelease } from "./releases.js";

/** The events of a watch of the prefix `k`, as text that grows. */
async function watchAt({ http }: KvorumNode, cursor = ""): Promise<{ text: string }> {
  const stream = { text: "" };
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const { body } = await fetch(`${http.url}/v1/watch/b?prefix=k${cursor && `&cursor=${cursor}`}`, {
    signal: stop.signal,
  });
  const append = (chunk: string): void => void (stream.text += chunk);
  body
    ?.pipeThrough(new TextDecoderStream())
    .pipeTo(new WritableStream({ write: append }))
    .catch(() => {});
  await until("the watch is ready", () => stream.text.includes("data: {}"));
  return stream;
}

describe.each(releasesFrom("4c1a4222").filter(runsAll))("a cluster of %s", (release) => {
  // Each of four members lacks a quarter of the keys, and hears of those only from the others.
  const cluster = useCluster({ count: 4, program: useRelease(release).program });

  let written = 0;

  /** Writes new keys, and returns whether a stream has them all. */
  async function write(): Promise<(stream: { text: string }) => boolean> {
    const keys = Array.from({ length: 24 }, () => `k${written++}`);
    for (const key of keys) expect((await cluster().node(0).http.put(kv("b", key), "v")).status).toBeLessThan(300);
    return ({ text }) => keys.every((key) => text.includes(`"key":"${key}"`));
  }

  /** A watch begins at one node, and another continues from its first position. */
  async function expectChanges(first: KvorumNode, second: KvorumNode): Promise<void> {
    const begun = await watchAt(first);
    const hasAll = await write();
    const resumed = await watchAt(second, /id: (\S+)/.exec(begun.text)?.[1]);
    await until("both watches have all changes", () => hasAll(begun) && hasAll(resumed));
    expect(begun.text + resumed.text).not.toContain("event: reset");
  }

  it("I1375: old and new members serve watches from each other's changes and positions", async () => {
    const [first, second, third, old] = cluster().nodes as [KvorumNode, KvorumNode, KvorumNode, KvorumNode];
    const upgrade = async (node: KvorumNode): Promise<void> => {
      await node.stop();
      await node.start({ program: undefined });
      await cluster().settled();
    };
    await upgrade(first);
    const lasting = await watchAt(first);
    await expectChanges(old, first);
    for (const node of [second, third]) await upgrade(node);
    await expectChanges(first, old);
    // Two restarts so close together may reset it.
    const hasAll = await write();
    await until("the first watch goes on", () => hasAll(lasting) || lasting.text.includes("event: reset"));
    expect(cluster().nodes.flatMap(({ log }) => log.filter((line) => line.includes("invalid message")))).toEqual([]);
  });
});
