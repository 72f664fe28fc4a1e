/** A fake member with a real TCP port on loopback. A test decides what it answers. */
import { createServer, type AddressInfo, type Server } from "node:net";
import {
  allMessages,
  limits,
  Session,
  type Envelope,
  type Failure,
  type Hello,
  type Message,
  type MessageKind,
  type MessageOf,
  type RingTable,
} from "@kvorum/core";
import { FrameConnection, SendTurn, SlabPool, nodeText } from "@kvorum/client/internal";

class PeerConnection extends FrameConnection {
  hold(): never {
    throw new Error("this member asks for no proofs, so nothing has to wait for one");
  }
}

type PeerSession = Session<PeerConnection>;

/** A message that arrived, and the functions to answer it. */
export interface Arrival {
  readonly node: FakeNode;
  readonly envelope: Envelope;
  readonly from: Hello;
  readonly reply: (message: Message) => void;
  readonly fail: (failure: Partial<Failure> & Pick<Failure, "code">) => void;
  /** Closes the connection on which it arrived, as if the member's process had been killed. */
  readonly cut: () => void;
}

/** Handles each message that arrives. Without one, messages are stored in the inbox for the test. */
export type Behaviour = (arrival: Arrival) => void;

/** The unanswered messages of one or several fake members. */
export class Inbox {
  readonly arrivals: Arrival[] = [];
  readonly #wanted: { readonly kind: MessageKind; readonly found: (arrival: Arrival) => void }[] = [];

  /** Returns the first message of this kind that the test has not taken yet. Waits until one arrives. */
  take<K extends MessageKind>(kind: K): Promise<Arrival & { readonly message: MessageOf<K> }> {
    return new Promise((resolve) => {
      const found = (arrival: Arrival): void =>
        resolve({ ...arrival, message: arrival.envelope.message as MessageOf<K> });
      const place = this.arrivals.findIndex((arrival) => arrival.envelope.message.kind === kind);
      const [arrival] = place < 0 ? [] : this.arrivals.splice(place, 1);
      if (arrival === undefined) this.#wanted.push({ kind, found });
      else found(arrival);
    });
  }

  put(arrival: Arrival): void {
    const place = this.#wanted.findIndex((wanted) => wanted.kind === arrival.envelope.message.kind);
    const [wanted] = place < 0 ? [] : this.#wanted.splice(place, 1);
    if (wanted === undefined) this.arrivals.push(arrival);
    else wanted.found(arrival);
  }
}

const slabs = new SlabPool(nodeText);
const turn = new SendTurn();
const frames = {
  messages: allMessages,
  slabs,
  turn,
  frameBytesMax: limits.frameBytesMax,
  queueBytesMax: limits.peerQueueBytesMax,
};

export class FakeNode {
  /** The greetings of all connections so far. */
  readonly greeted: Hello[] = [];
  ring: RingTable | undefined;
  behaviour: Behaviour | undefined;
  /** The answer to pings. Without one, they are stored in the inbox. */
  status: Message | undefined = { kind: "pong" };
  clusterId = 7n;
  /** Returns the reason to refuse a greeting. */
  admit: (hello: Hello) => string | undefined = () => undefined;
  readonly #server: Server;
  readonly #sessions = new Set<PeerSession>();

  private constructor(
    server: Server,
    readonly inbox: Inbox,
    readonly port: number,
  ) {
    this.#server = server;
    server.on("connection", (socket) => {
      const session: PeerSession = new Session<PeerConnection>("acceptor", "client", this.#owner(), (handler) => {
        return new PeerConnection(socket, frames, handler);
      });
      this.#sessions.add(session);
    });
  }

  static async start(port = 0, inbox = new Inbox()): Promise<FakeNode> {
    const server = createServer({ noDelay: true });
    await new Promise<void>((resolve) => server.listen({ host: "127.0.0.1", port }, resolve));
    return new FakeNode(server, inbox, (server.address() as AddressInfo).port);
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  get connections(): number {
    return this.#sessions.size;
  }

  /** Closes all connections, and accepts new ones. */
  cut(): void {
    for (const session of this.#sessions) session.pipe.destroy("cut");
  }

  /** Closes the port and all connections, so that the system refuses new ones. */
  async kill(): Promise<void> {
    this.cut();
    await new Promise<void>((resolve) => this.#server.close(() => resolve()));
  }

  #owner(): ConstructorParameters<typeof Session<PeerConnection>>[2] {
    return {
      clusterId: () => this.clusterId,
      admit: (hello) => this.admit(hello),
      hello: () => ({ kind: "hello", role: "member", name: "fake", instance: 1, process: 0 }),
      greeted: (session) => void this.greeted.push(session.hello),
      receive: (envelope, session) => this.#receive(envelope, session),
      refused: () => {},
      replyLost: () => {},
      ended: (session) => void this.#sessions.delete(session),
    };
  }

  #receive(envelope: Envelope, session: PeerSession): void {
    const arrival: Arrival = {
      node: this,
      envelope,
      from: session.hello,
      reply: (message) => session.reply(envelope.requestId, message),
      fail: (failure) =>
        session.reply(envelope.requestId, {
          kind: "failed",
          failure: { detail: "told to", effect: "none", ...failure },
        }),
      cut: () => session.pipe.destroy("cut"),
    };
    const { kind } = envelope.message;
    if (kind === "ring" && this.ring !== undefined) return arrival.reply(this.ring);
    if (kind === "ping") return this.status === undefined ? this.inbox.put(arrival) : arrival.reply(this.status);
    if (this.behaviour !== undefined) this.behaviour(arrival);
    else this.inbox.put(arrival);
  }
}

/** A ring in which every partition is owned by all these members, in this order. */
export function ringOf(nodes: readonly FakeNode[], version = "1", partitions = 64): RingTable {
  const members = nodes.map((node, place) => ({ name: `n${place + 1}`, address: node.address }));
  const owners = Array.from({ length: partitions }, () => members.map((_, place) => place));
  return { kind: "ring-table", version, members, owners, valueBytesMax: limits.valueBytesMax };
}

/** Starts fake members with the same ring and one inbox. */
export async function startNodes(count: number): Promise<FakeNode[]> {
  const inbox = new Inbox();
  const nodes = await Promise.all(Array.from({ length: count }, () => FakeNode.start(0, inbox)));
  for (const node of nodes) node.ring = ringOf(nodes);
  return nodes;
}

export const got = (body: Uint8Array, context: Uint8Array = new Uint8Array([1])): MessageOf<"got"> => ({
  kind: "got",
  body,
  context,
  needed: 2,
  received: 2,
  fallbacks: 0,
});

export const putDone = (context: Uint8Array = new Uint8Array([2])): MessageOf<"put-done"> => ({
  kind: "put-done",
  context,
  siblings: 1,
  needed: 2,
  received: 3,
  fallbacks: 0,
});
