/** Batches and transactions over HTTP read no more than their answer can use, and share a limit of memory (I489). */
import { expect, test } from "vitest";
import { ok } from "@kvorum/core";
import { gotOf, openDoor } from "./harness.js";

const KIB = 1024;
const operations = Array.from({ length: 20 }, (_, n) => ({ op: "get", bucket: "b", key: `k${n}` }));
const batch = { body: JSON.stringify({ operations }), headers: { "content-type": "application/json" } };
const statusesOf = (json: Record<string, unknown>): number[] =>
  (json["results"] as { status: number }[]).map(({ status }) => status);

test("a batch stops reading when its answer is full, and frees its memory for the next", async () => {
  const door = await openDoor({ batchBytesMax: 1000 * KIB, httpReadsBytesMax: 1000 * KIB });
  door.node.got = ok(gotOf({ value: "v".repeat(300 * KIB) }));
  for (const reads of [4, 8]) {
    const statuses = statusesOf((await door.ask("POST", "/v1/batch", batch)).json());
    expect(statuses).toEqual(operations.map((_, at) => (at < 4 ? 200 : 413)));
    expect(door.node.gets).toHaveLength(reads);
  }
  await door.door.close();
});
