/** The calls of an embedded node that has left its cluster or failed. */
import { expect, onTestFinished, test } from "vitest";
import { text } from "@kvorum/client";
import { limits } from "@kvorum/core";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { EmbeddedKvorum } from "../../../src/api/embedded/embedded.js";

async function embedded() {
  const { node, receive, primitives, close } = await memoryNode();
  let depart!: (how: "departed") => void;
  let fail!: (error: Error) => void;
  const departed = new Promise<"departed">((resolve) => (depart = resolve));
  const failed = new Promise<Error>((resolve) => (fail = resolve));
  const ends = { cluster: () => node.cluster(), stop: close, departed, failed };
  const kv = new EmbeddedKvorum(
    { receive, primitives, valueBytesMax: limits.valueBytesMax, peerAddress: "", httpAddress: "", ...ends },
    { timeout: 60_000 },
  );
  onTestFinished(() => kv.close());
  return { kv, node, depart, fail, texts: kv.consistentBucket("texts", { codec: text() }) };
}

const ended = (why: string): object => ({ code: "stopping", effect: "none", message: expect.stringContaining(why) });

test("watches end when the node has left", async () => {
  const { texts, depart } = await embedded();
  const watch = texts.watch();
  await watch.next();
  const waiting = watch.next();
  await new Promise(setImmediate);
  depart("departed");
  await expect(waiting).rejects.toMatchObject(ended("has left the cluster"));
  await expect(texts.watch().next()).rejects.toMatchObject(ended("has left the cluster"));
});

test("calls and waits for a lock are not repeated when the node has failed", async () => {
  const { kv, node, texts, fail } = await embedded();
  await kv.lock("job");
  const waiting = kv.lock("job").catch((error: unknown) => error);
  await texts.put("a", "1");
  await new Promise<void>((resolve) => node.stop(resolve));
  fail(new Error("n4 was removed"));
  expect(await waiting).toMatchObject(ended("n4 was removed"));
  await expect(texts.get("a")).rejects.toMatchObject(ended("n4 was removed"));
  await expect(kv.transaction((tx) => tx.put(texts, "a", "2"))).rejects.toMatchObject(ended("n4 was removed"));
});
