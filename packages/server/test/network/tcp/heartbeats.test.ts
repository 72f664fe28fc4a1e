/** Heartbeats do not wait behind data (I199). */
import type { Message } from "@kvorum/core";
import { expect, onTestFinished, test } from "vitest";
import { TcpWorld } from "./tcp-world.js";

test("gossip overtakes the data that waits for the same member", async () => {
  const world = new TcpWorld();
  onTestFinished(() => world.close());
  const a = await world.endpoint("a");
  const b = await world.endpoint("b");
  const send = (message: Message): unknown => a.network.send(b.address, { requestId: 0, deadlineMs: 0, message });
  const gossip: Message = { kind: "gossip", payload: new Uint8Array(1) };
  send(gossip);
  await world.until(() => a.network.stats.framesReceived > 0 && b.received.length === 1);
  expect(a.network.stats.outbound).toBe(1);
  const body = new Uint8Array(1_000_000);
  for (let i = 0; i < 50; i++)
    send({ kind: "store", id: new Uint8Array(3), body, complete: false, epoch: 1, phase: 3 });
  send(gossip);
  await world.until(() => b.received.length === 53);
  expect(b.received.slice(1).findIndex(({ envelope }) => envelope.message.kind === "gossip")).toBeLessThan(40);
  expect(a.losses).toEqual([]);
});
