/**
 * The null Dynamo, with which Kvorum is compared, does the same basic work: it writes three copies, and answers when
 * two of them are stored.
 */
import { setTimeout as pause } from "node:timers/promises";
import { afterAll, expect, test } from "vitest";
import { NullClient } from "../../../../../bench/src/null/client.js";
import { NullNode } from "../../../../../bench/src/null/node.js";
import { MemoryStore } from "../../../../../bench/src/null/store.js";
import { freePorts } from "../../../../../bench/src/ports.js";

/** Writes are stored only when the test says so. */
class HeldStore extends MemoryStore {
  readonly held: (() => void)[] = [];

  override put(key: string, value: Buffer, done: () => void): void {
    super.put(key, value, () => void this.held.push(done));
  }
}

const base = await freePorts();
const ports = [base, base + 1, base + 2];
const stores = ports.map(() => new HeldStore(4));
const nodes = ports.map((_, i) => new NullNode(stores[i] as HeldStore));
await Promise.all(
  nodes.map((node, i) =>
    node.start(
      ports[i] as number,
      ports.filter((port) => port !== ports[i]),
    ),
  ),
);
const client = await NullClient.connect(ports);
afterAll(() => {
  client.close();
  for (const node of nodes) node.close();
});

test("a write goes to all three nodes and is answered when two have stored it; then every node returns the value", async () => {
  let isAnswered = false;
  const written = client.put("user1", Buffer.from("abcd")).then(() => (isAnswered = true));
  await expect.poll(() => stores.map(({ held }) => held.length)).toEqual([1, 1, 1]);
  stores[2]?.held.pop()?.();
  await pause(20);
  expect(isAnswered).toBe(false);
  stores[0]?.held.pop()?.();
  await written;
  for (let i = 0; i < 3; i++) expect((await client.get("user1"))?.toString()).toBe("abcd");
  stores[1]?.held.pop()?.();
});
