/** An embedded node stores a content type above the limit in an available bucket, as programs for 0.1.0 may expect. */
import { expect, test } from "vitest";
import { limits } from "@kvorum/core";
import { EmbeddedKvorum, resolvers, type StoredForm } from "kvorum";
import { useServedNodes } from "../../dynamodb/served.js";

const events: string[] = [];
const served = useServedNodes({ count: 2, replicas: 1, log: (_, event) => void events.push(event) });

test("a long content type is stored whole, and no owner closes its connection over it", async () => {
  const contentType = "x".repeat(limits.contentTypeBytesMax + 1);
  const codec = {
    contentType,
    encode: () => Uint8Array.of(1),
    decode: (_: unknown, form: StoredForm) => form.contentType,
  };
  // Each key has one owner, so one of the two members does not own it.
  const buckets = served.nodes.map((node) =>
    new EmbeddedKvorum({ ...node, valueBytesMax: limits.valueBytesMax }, {}).bucket("b", {
      codec,
      resolve: resolvers.max<string>(),
    }),
  );
  for (const bucket of buckets) await bucket.put("k", "", { context: null });
  for (const bucket of buckets)
    await expect.poll(() => bucket.get("k"), { timeout: 60_000 }).toMatchObject({ value: contentType, siblings: 2 });

  const strict = await Promise.allSettled(buckets.map((bucket) => bucket.put("strict", "", { sloppy: false })));
  expect(strict.filter(({ status }) => status === "rejected")).toMatchObject([
    { reason: { code: "bad-parameter", effect: "none" } },
  ]);
  expect(events).not.toContain("a connection sent an invalid message");
});
