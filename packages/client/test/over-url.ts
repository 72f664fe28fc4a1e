/**
 * In the project `url-unit`, the tests of the typed client import this in place of the fake. Their node is then a real one, which the client
 * reaches over a WebSocket (I1045).
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Clock } from "@kvorum/core";
import { open } from "kvorum";
import type { ClientDefaults } from "../src/options/buckets.js";
import { RawClient } from "../src/connection/raw-client.js";
import { FakeKvorum, openFake as openInMemory } from "../src/testing.js";
import { startMemoryNode as startInMemory } from "../src/testing/memory-node.js";
import type { Transport } from "../src/port/transport.js";

export * from "../src/testing.js";
export { memoryNode } from "../src/testing/memory-node.js";

/** Some tests replace the original. */
const connect = RawClient.connect.bind(RawClient);

/** A test with a clock of its own is about the node, which stays in memory. */
export async function startMemoryNode(clock?: Clock): Promise<Transport> {
  if (clock !== undefined) return startInMemory(clock);
  const data = await mkdtemp(join(tmpdir(), "kvorum-url-"));
  const node = await open({ name: "memory", data, http: "127.0.0.1:0", partitions: 64, log: () => {} });
  const client = await connect([`http://${node.http}`]);
  const close = client.close.bind(client);
  client.close = async () => {
    await close();
    await node.close();
    await rm(data, { recursive: true, force: true });
  };
  return client;
}

export async function openFake(defaults?: ClientDefaults): Promise<FakeKvorum> {
  // It checks the options, and warns of unknown ones.
  if (defaults !== undefined) await (await openInMemory(defaults)).close();
  return new FakeKvorum(await startMemoryNode(), defaults ?? {}, {} as never);
}
