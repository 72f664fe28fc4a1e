/**
 * How a client connects: it waits for members that have not started yet, but not for one that accepts the connection
 * and says nothing.
 */
import { createServer, type AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { connect } from "@kvorum/client";
import { RawClient } from "@kvorum/client/internal";
import { FakeClock } from "../fake-clock.js";
import { answerAll, bytes, cluster, connected } from "../fake-cluster.js";
import { FakeNode, ringOf } from "../fake-node.js";
import { rejection } from "../rejection.js";

/** The address of a server that accepts connections and never sends anything. */
async function silent(): Promise<string> {
  const server = createServer((socket) => void socket.on("error", () => {}));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** A port on which nothing listens until a node starts there. */
async function nowhere(): Promise<number> {
  const node = await FakeNode.start();
  await node.kill();
  return node.port;
}

test("connecting waits for a cluster that starts later, up to the client's timeout", async () => {
  const port = await nowhere();
  const connecting = RawClient.connect([`127.0.0.1:${port}`], { timeoutMs: 20_000 });
  await sleep(400);
  const node = await FakeNode.start(port);
  onTestFinished(() => node.kill());
  node.ring = ringOf([node]);
  const client = await connecting;
  await client.close();
});

test("connecting fails at its timeout if no cluster starts, and the error says how to start one", async () => {
  const port = await nowhere();
  const startedMs = performance.now();
  const error = await rejection(RawClient.connect([`127.0.0.1:${port}`], { timeoutMs: 600 }));
  expect(performance.now() - startedMs).toBeGreaterThanOrEqual(600);
  expect(error).toMatchObject({ code: "unreachable", effect: "none" });
  expect(String(error)).toMatch(/ECONNREFUSED.*600 ms.*npx kvorum dev/);
});

test("connecting ends with the signal's reason when it is aborted, also before it has begun", async () => {
  const port = await nowhere();
  const aborting = new AbortController();
  const connecting = rejection(connect(`127.0.0.1:${port}`, { timeout: 60_000, signal: aborting.signal }));
  await sleep(50);
  const reason = new Error("the user has left");
  aborting.abort(reason);
  expect(await connecting).toBe(reason);
  expect(await rejection(connect(`127.0.0.1:${port}`, { signal: aborting.signal }))).toBe(reason);
});

test("connecting fails at once if the port speaks another protocol, such as HTTP", async () => {
  const server = createServer((socket) =>
    socket.on("error", () => {}).end("HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n"),
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const error = await rejection(RawClient.connect([`127.0.0.1:${port}`], { timeoutMs: 60_000 }));
  expect(error).toMatchObject({ code: "protocol" });
  expect(String(error)).toContain("HTTP port");
});

test("four silent seeds delay the connection to the fifth by less than three seconds", async () => {
  const [node] = (await cluster(1)) as [FakeNode];
  const seeds = [...(await Promise.all(Array.from({ length: 4 }, silent))), node.address];
  const startedMs = performance.now();
  const client = await RawClient.connect(seeds, { timeoutMs: 60_000 });
  onTestFinished(() => client.close());
  // One after the other, they would take a second each.
  expect(performance.now() - startedMs).toBeLessThan(3_000);
});

test("calls do not wait for a silent member, and use it as soon as it has sent its greeting", async () => {
  const [node] = (await cluster(1)) as [FakeNode];
  const port = await nowhere();
  const address = await silent();
  const later = { address: `127.0.0.1:${port}` } as FakeNode;
  node.ring = ringOf([{ address } as FakeNode, later, node]);
  answerAll([node]);
  const clock = new FakeClock();
  const client = await connected([node], { clock });
  // No time passes on the client's clock, so a call that waited for a timeout would never end.
  for (let i = 0; i < 50; i++) expect((await client.get("b", `k${i}`)).context).toEqual(bytes(0));
  const started = await FakeNode.start(port);
  onTestFinished(() => started.kill());
  answerAll([node, started]);
  clock.advance(10_000);
  await expect.poll(async () => (await client.get("b", "k")).context).toEqual(bytes(1));
});
