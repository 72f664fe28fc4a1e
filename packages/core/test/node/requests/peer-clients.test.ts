/** Clients of the peer port that send invalid requests, leave, or write more than the disks take (I154, I198). */
import { describe, expect, it } from "vitest";
import { ampleMemory } from "../../../src/base/memory-shares.js";
import { Hangup } from "../../../src/ports/hangup.js";
import type { MemoryEndpoint } from "../../../src/ports/memory-network.js";
import type { Message } from "../../../src/wire/messages.js";
import { TestCluster } from "../cluster.js";

const MIB = 1024 * 1024;

class Client {
  readonly answers: Message[] = [];
  readonly endpoint: MemoryEndpoint;
  #requestId = 0;

  constructor(readonly cluster: TestCluster) {
    this.endpoint = cluster.network.endpoint("client:1", {
      hello: () => ({ kind: "hello", role: "client", name: "c", instance: 0, process: 0 }),
      clusterId: () => (cluster.member("n1").endpoint as MemoryEndpoint).clusterId(),
      handler: {
        admit: () => undefined,
        receive: ({ message }) => void this.answers.push(message),
        refused: () => {},
        lost: () => {},
      },
    });
  }

  ask(message: Message): void {
    this.endpoint.send("n1:7401", { requestId: ++this.#requestId, deadlineMs: 60_000, message });
    this.cluster.timeline.run(10);
  }

  writeMebibytes(count: number): void {
    for (let i = 0; i < count; i++) this.ask(this.cluster.putCommand(`k${i}`, "", { value: new Uint8Array(MIB) }));
  }
}

it("a ping is answered without the other members", () => {
  const cluster = TestCluster.of(3);
  for (const name of ["n2", "n3"]) cluster.kill(name);
  const client = new Client(cluster);
  client.ask({ kind: "ping" });
  expect(client.answers).toMatchObject([{ kind: "status" }]);
});

it("a closed connection ends its reads, and its writes are completed", () => {
  const cluster = TestCluster.of(3);
  for (const { storage } of cluster.members.values()) storage.readDelayMs = 300;
  const client = new Client(cluster);
  client.ask({ kind: "get", id: cluster.id("b", "k"), r: "all", sloppy: false, local: false, hops: 0 });
  client.ask(cluster.putCommand("k", "v"));
  expect(cluster.node("n1").requestsInFlight).toBe(2);
  client.endpoint.close(() => {});
  cluster.timeline.run(10);
  expect(cluster.node("n1").requestsInFlight).toBe(1);
  cluster.timeline.run(1_000);
  expect(cluster.values("n2", "k")).toEqual(["v"]);
});

it("writes in progress are limited by their bytes, and taken again when they have ended", () => {
  const cluster = TestCluster.of(1);
  cluster.member("n1").storage.flushMs = 1_500;
  const client = new Client(cluster);
  client.writeMebibytes(ampleMemory.peerWritesBytesMax / MIB + 1);
  expect(client.answers).toMatchObject([{ kind: "failed", failure: { code: "overloaded", effect: "none" } }]);
  cluster.timeline.run(3_000);
  client.writeMebibytes(1);
  cluster.timeline.run(3_000);
  expect(client.answers.slice(1).filter(({ kind }) => kind !== "put-done")).toEqual([]);
});

it("a member whose disk hangs holds a limited amount of writes, and gets the others later", () => {
  const cluster = TestCluster.of(3, 1, { handoffIntervalMs: 200 });
  const { storage } = cluster.member("n3");
  const held = (): number => [...storage.disk.partitions.values()].flat().length;
  const most = ampleMemory.unflushedBytesMax / MIB;
  storage.flushMs = 1_500;
  const client = new Client(cluster);
  client.writeMebibytes(most + 3);
  expect(client.answers.filter(({ kind }) => kind === "put-done")).toHaveLength(most + 3);
  expect(held()).toBe(most);
  expect(cluster.put("n3", "own", "v")).toMatchObject({ failure: { code: "overloaded", effect: "none" } });
  storage.flushMs = 2;
  cluster.timeline.until(() => held() === most + 3, 30_000, "the hints", 100);
});

it.each([1, 3])("a write that needs its coordinator's hanging disk ends in time, with %i members", (members) => {
  const cluster = TestCluster.of(members);
  cluster.member("n1").storage.flushMs = 60_000;
  expect(cluster.put("n1", "k", "v", { w: "all" })).toMatchObject({
    failure: { code: "quorum-not-met", effect: "unknown" },
  });
});

describe("requests of clients over the peer protocol", () => {
  it.each([
    ["no bucket", "key"],
    ["an empty bucket", "/key"],
    ["a bad bucket", "a b/key"],
    ["an empty key", "b/"],
    ["a key that is too long", `b/${"k".repeat(1_025)}`],
    ["a key that is not UTF-8", new Uint8Array([0x62, 0x2f, 0xff])],
  ])('with %s fail with "bad-parameter"', (_, id) => {
    const cluster = TestCluster.of(1);
    const replies: unknown[] = [];
    const link = {
      hangup: new Hangup(),
      hello: { kind: "hello", role: "client", name: "c", instance: 0, process: 0 } as const,
      reply: (__: number, message: unknown) => void replies.push(message),
    };
    const message = { ...cluster.putCommand("k", "v"), id: typeof id === "string" ? cluster.bytes(id) : id };
    cluster.node("n1").dispatcher.receive({ requestId: 1, deadlineMs: 100, message }, link);
    expect(replies).toMatchObject([{ kind: "failed", failure: { code: "bad-parameter", effect: "none" } }]);
  });

  it("cannot store or fetch a replica's state, and cannot forge another member's reply", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", { w: "all" });
    const replies: unknown[] = [];
    const link = {
      hangup: new Hangup(),
      hello: {
        kind: "hello",
        role: "client",
        name: "c",
        instance: cluster.node("n2").membership.memberTable.members()[1]?.instance ?? 0,
        process: 0,
      } as const,
      reply: (__: number, message: unknown) => void replies.push(message),
    };
    const id = cluster.id("b", "k");
    const store = { kind: "store", id, body: id, complete: true, epoch: 1, phase: 3 } as const;
    const pull = { kind: "pull", epoch: 1, partition: 0, hashes: [0n], bytesMax: 10 } as const;
    cluster.node("n1").dispatcher.receive({ requestId: 1, deadlineMs: 100, message: store }, link);
    cluster.node("n1").dispatcher.receive({ requestId: 2, deadlineMs: 100, message: pull }, link);
    for (const name of ["n2", "n3"]) cluster.member(name).alive = false;
    let answered = false;
    cluster.begin("n1", "k", "forged", () => (answered = true));
    for (let requestId = 0; requestId < 10_000; requestId++) {
      cluster
        .node("n1")
        .dispatcher.receive({ requestId, deadlineMs: 0, message: { kind: "stored", status: "durable" } }, link);
    }
    cluster.timeline.run(50);
    expect([answered, replies]).toEqual([false, []]);
  });
});
