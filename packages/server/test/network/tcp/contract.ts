/** The tests that every network must pass, over TCP or in memory. */
import {
  NO_CLUSTER,
  refusalWords,
  type Envelope,
  type Hello,
  type Link,
  type Message,
  type Network,
} from "@kvorum/core";
import { isDeepStrictEqual } from "node:util";
import { afterEach, describe, expect, test } from "vitest";
import { PROTOCOL_VERSION } from "@kvorum/core";

export const CLUSTER = 0x1122_3344_5566_7788n;

let processes = 0;

/** A greeting of a member with a new process. */
export function memberHello(name: string): Hello {
  return { kind: "hello", role: "member", name, instance: 0xabcdef, process: ++processes };
}

/** One node's side of the network, with all messages that it received. */
export interface TestEndpoint {
  readonly address: string;
  readonly network: Network & { forget(address: string): void };
  readonly received: { readonly envelope: Envelope; readonly link: Link }[];
  readonly refusals: string[];
  readonly losses: { readonly to: string; readonly sent: boolean }[];
  clusterId: bigint;
  hello: Hello;
  admits: (hello: Hello) => string | undefined;
  onReceive: (envelope: Envelope, link: Link) => void;
}

export interface NetworkWorld {
  endpoint(name: string): Promise<TestEndpoint>;
  /** Stops the node at this address without closing its connections properly. */
  kill(endpoint: TestEndpoint): Promise<void>;
  /** Starts another node at the same address. */
  revive(endpoint: TestEndpoint): Promise<TestEndpoint>;
  /** Waits until `condition` holds, and fails after a deadline. */
  until(condition: () => boolean): Promise<void>;
  /** Waits until all sent messages have arrived. */
  settle(): Promise<void>;
  close(): Promise<void>;
}

export const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);

export function ask(
  requestId: number,
  message: Message = { kind: "fetch", id: bytesOf("b/k"), epoch: 1, phase: 3 },
): Envelope {
  return { requestId, deadlineMs: 1_000, message };
}

/** The messages that joining nodes and clients may send. */
const firstOf = {
  joiner: { kind: "join", name: "n9", instance: 9, zone: "default", weight: 1 },
  client: { kind: "ring" },
} as const;

/** A message of about `size` bytes. */
function large(size: number): Message {
  const body = new Uint8Array(size).map((_, i) => i % 251);
  return { kind: "store", id: bytesOf("b/k"), body, complete: false, epoch: 1, phase: 3 };
}

export function networkContract(
  name: string,
  makeWorld: (queueBytesMax: number, frameBytesMax: number) => NetworkWorld,
): void {
  describe(`${name} keeps the contract of the network port`, () => {
    const QUEUE = 4 * 1024 * 1024;
    const FRAME = 2 * 1024 * 1024;
    let world: NetworkWorld;

    const pair = async (): Promise<[TestEndpoint, TestEndpoint]> => {
      world = makeWorld(QUEUE, FRAME);
      return [await world.endpoint("a"), await world.endpoint("b")];
    };
    afterEach(() => world.close());

    test("a request arrives unchanged, and the receiver knows its sender", async () => {
      const [a, b] = await pair();
      expect(a.network.send(b.address, ask(7))).toBe("taken");
      await world.until(() => b.received.length === 1);
      expect(b.received[0]?.envelope).toEqual(ask(7));
      expect(b.received[0]?.link.hello).toEqual({ ...a.hello, protocol: PROTOCOL_VERSION });
    });

    test("a reply returns to the sender with the request's id", async () => {
      const [a, b] = await pair();
      b.onReceive = (envelope, link) => link.reply(envelope.requestId, { kind: "stored", status: "durable" });
      a.network.send(b.address, ask(0xffff_ffff));
      await world.until(() => a.received.length === 1);
      expect(a.received[0]?.envelope).toEqual({
        requestId: 0xffff_ffff,
        deadlineMs: 0,
        message: { kind: "stored", status: "durable" },
      });
      expect(a.received[0]?.link.hello).toEqual({ ...b.hello, protocol: PROTOCOL_VERSION });
    });

    test("frames to one address arrive once and in order, also large ones", async () => {
      const [a, b] = await pair();
      const sizes = Array.from({ length: 200 }, (_, i) => (i % 50 === 49 ? 300_000 : (i * 37) % 4_000));
      sizes.forEach((size, i) => expect(a.network.send(b.address, ask(i, large(size)))).toBe("taken"));
      await world.until(() => b.received.length >= sizes.length);
      await world.settle();
      const same = b.received.map(({ envelope }, i) => isDeepStrictEqual(envelope, ask(i, large(sizes[i] ?? 0))));
      expect(same).toEqual(sizes.map(() => true));
    });

    test("both sides may send requests at the same time", async () => {
      const [a, b] = await pair();
      for (const side of [a, b]) {
        side.onReceive = (envelope, link) => {
          if (envelope.message.kind === "fetch") link.reply(envelope.requestId, { kind: "stored", status: "durable" });
        };
      }
      for (let i = 0; i < 100; i++) {
        a.network.send(b.address, ask(i));
        b.network.send(a.address, ask(i));
      }
      const replies = (side: TestEndpoint): number[] =>
        side.received.filter((r) => r.envelope.message.kind === "stored").map((r) => r.envelope.requestId);
      await world.until(() => replies(a).length === 100 && replies(b).length === 100);
      expect(replies(a)).toEqual(Array.from({ length: 100 }, (_, i) => i));
      expect(replies(b)).toEqual(replies(a));
    });

    test("nothing is delivered before `send` returns", async () => {
      const [a, b] = await pair();
      a.network.send(b.address, ask(1));
      expect(b.received).toEqual([]);
    });

    test("frames that do not fit into the queue are refused, and accepted ones still arrive", async () => {
      const [a, b] = await pair();
      const taken: number[] = [];
      for (let i = 0; i < 10; i++) {
        const result = a.network.send(b.address, ask(i, large(1_000_000)));
        if (result === "taken") taken.push(i);
        else expect(result).toBe("full");
      }
      expect(taken).toEqual([0, 1, 2, 3]);
      await world.until(() => b.received.length === taken.length);
      expect(a.network.send(b.address, ask(99))).toBe("taken");
      await world.until(() => b.received.length === taken.length + 1);
      expect(b.received.map(({ envelope }) => envelope.requestId)).toEqual([...taken, 99]);
    });

    test("a frame that is too large is refused, and the others still arrive", async () => {
      const [a, b] = await pair();
      expect(a.network.send(b.address, ask(1))).toBe("taken");
      expect(a.network.send(b.address, ask(2, large(FRAME)))).toBe("too-large");
      expect(a.network.send(b.address, ask(3))).toBe("taken");
      await world.until(() => b.received.length === 2);
      expect(b.received.map(({ envelope }) => envelope.requestId)).toEqual([1, 3]);
    });

    test("the connection lives on if its opener can't send an answer to gossip", async () => {
      const [a, b] = await pair();
      b.onReceive = ({ requestId }, link) => requestId === 1 && link.reply(0, { kind: "gossip", payload: bytesOf("") });
      a.onReceive = (_, link) => {
        link.reply(0, { kind: "gossip", payload: new Uint8Array(FRAME) });
        a.network.send(b.address, ask(2));
      };
      a.network.send(b.address, ask(1));
      await world.until(() => b.received.length + a.losses.length >= 2);
      expect(b.received.map(({ envelope }) => envelope.requestId)).toEqual([1, 2]);
    });

    test("a refused greeting: the sender gets the reason, and nothing is delivered", async () => {
      const [a, b] = await pair();
      b.admits = (hello) => `instance ${hello.instance} was removed`;
      a.network.send(b.address, ask(1));
      await world.until(() => a.refusals.length > 0);
      await world.settle();
      expect(a.refusals).toEqual([`${b.address}: instance ${a.hello.instance} was removed`]);
      expect(b.received).toEqual([]);
    });

    test("a node that connects to itself is told so, and gets no request", async () => {
      const [a] = await pair();
      a.admits = () => "this folder was copied";
      a.network.send(a.address, ask(1));
      await world.until(() => a.losses.length > 0);
      expect([a.refusals, a.losses]).toEqual([
        [`${a.address}: ${refusalWords["own-process"]}`],
        [{ to: a.address, sent: false }],
      ]);
      expect(a.received).toEqual([]);
    });

    test("a member of another cluster is refused, and told the ids of both clusters", async () => {
      const [a, b] = await pair();
      a.clusterId = 0x99n;
      a.network.send(b.address, ask(1));
      await world.until(() => a.refusals.length > 0);
      expect(a.refusals[0]?.slice(b.address.length + 2).startsWith(refusalWords["foreign-cluster"])).toBe(true);
      expect(a.refusals[0]).toContain("1122334455667788");
      expect(a.refusals[0]).toContain("0000000000000099");
      expect(b.received).toEqual([]);
    });

    test("a member without a cluster is refused, while joining nodes and clients are served", async () => {
      const [a, b] = await pair();
      b.onReceive = (envelope, link) => link.reply(envelope.requestId, { kind: "stored", status: "durable" });
      a.clusterId = NO_CLUSTER;
      for (const role of ["joiner", "client"] as const) {
        const other = await world.endpoint(role);
        other.clusterId = NO_CLUSTER;
        other.hello = { ...other.hello, role };
        other.network.send(b.address, ask(1, firstOf[role]));
        await world.until(() => other.received.length === 1);
      }
      const heard = b.received.length;
      a.network.send(b.address, ask(2));
      await world.until(() => a.refusals.length === 1);
      expect(b.received.length).toBe(heard);
    });

    test("a node that has no cluster yet refuses members", async () => {
      const [a, b] = await pair();
      b.clusterId = NO_CLUSTER;
      a.network.send(b.address, ask(1));
      await world.until(() => a.refusals.length > 0);
      expect(a.refusals[0]).toContain("no cluster yet");
    });

    test("a node that has joined opens a new connection as a member", async () => {
      const [a, b] = await pair();
      a.clusterId = NO_CLUSTER;
      a.hello = { ...a.hello, role: "joiner" };
      a.network.send(b.address, ask(1, firstOf.joiner));
      await world.until(() => b.received.length === 1);
      a.clusterId = CLUSTER;
      a.hello = { ...a.hello, role: "member" };
      a.network.send(b.address, ask(2));
      await world.until(() => b.received.length === 2);
      expect(b.received.map(({ link }) => link.hello.role)).toEqual(["joiner", "member"]);
      await world.settle();
      expect(a.losses).toEqual([]);
    });

    test("frames to a stopped node are lost, and later ones arrive when it runs again", async () => {
      const [a, b] = await pair();
      a.network.send(b.address, ask(1));
      await world.until(() => b.received.length === 1);
      await world.kill(b);
      a.network.send(b.address, ask(2));
      await world.settle();
      a.network.send(b.address, ask(3));
      await world.settle();
      const back = await world.revive(b);
      let id = 10;
      await world.until(() => {
        if (back.received.length === 0) a.network.send(b.address, ask(id++));
        return back.received.length > 0;
      });
      expect(back.received[0]?.envelope.requestId).toBeGreaterThanOrEqual(10);
    });

    test("after `forget`, the next frame opens a new connection", async () => {
      const [a, b] = await pair();
      const links = new Set<Link>();
      b.onReceive = (_, link) => links.add(link);
      a.network.send(b.address, ask(1));
      await world.until(() => b.received.length === 1);
      a.network.forget(b.address);
      a.network.send(b.address, ask(2));
      await world.until(() => b.received.length === 2);
      expect(links.size).toBe(2);
    });

    test("when a connection breaks, its user is told once that the frames may have arrived", async () => {
      const [a, b] = await pair();
      a.network.send(b.address, ask(1));
      await world.until(() => b.received.length === 1);
      await world.kill(b);
      await world.until(() => a.losses.length > 0);
      await world.settle();
      expect(a.losses).toEqual([{ to: b.address, sent: true }]);
    });

    test("when no connection is possible, its user is told that nothing arrived", async () => {
      const [a, b] = await pair();
      await world.kill(b);
      expect(a.network.send(b.address, ask(1))).toBe("taken");
      await world.until(() => a.losses.length > 0);
      expect(a.losses).toEqual([{ to: b.address, sent: false }]);
    });

    test("when a greeting is refused, its user is told that no frame after it was handled", async () => {
      const [a, b] = await pair();
      b.admits = () => "no";
      a.network.send(b.address, ask(1));
      await world.until(() => a.losses.length > 0);
      expect(a.losses).toEqual([{ to: b.address, sent: false }]);
    });

    test("the loss is reported before a new connection accepts frames, so that new ones do not count as lost", async () => {
      const [a, b] = await pair();
      a.network.send(b.address, ask(1));
      await world.until(() => b.received.length === 1);
      a.network.forget(b.address);
      expect(a.losses).toEqual([{ to: b.address, sent: true }]);
      a.network.send(b.address, ask(2));
      await world.until(() => b.received.length === 2);
      await world.settle();
      expect(a.losses.length).toBe(1);
    });

    test("a reply is ignored if the connection is gone", async () => {
      const [a, b] = await pair();
      a.network.send(b.address, ask(1));
      await world.until(() => b.received.length === 1);
      await world.kill(a);
      await world.settle();
      b.received[0]?.link.reply(1, { kind: "stored", status: "durable" });
      await world.settle();
      expect(a.received).toEqual([]);
    });

    test("a closed network sends and delivers nothing, and its address is free", async () => {
      const [a, b] = await pair();
      a.network.send(b.address, ask(1));
      await world.until(() => b.received.length === 1);
      let closed = 0;
      b.network.close(() => closed++);
      b.network.close(() => closed++);
      await world.until(() => closed === 2);
      expect(b.network.send(a.address, ask(2))).toBe("closed");
      a.network.send(b.address, ask(3));
      await world.settle();
      expect(b.received.length).toBe(1);
      await world.revive(b);
    });
  });
}
