/** One URL in front of fake members. Each WebSocket leads to the next of them. It is closed after the test that created it. */
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { onTestFinished } from "vitest";
import { createWebSocketStream, WebSocketServer } from "ws";
import type { FakeNode } from "./fake-node.js";

export interface FakeBalancer {
  readonly url: string;
  /** The requests for a WebSocket so far. */
  readonly dials: IncomingMessage[];
  /** While it is set, they get 502. */
  isDown: boolean;
  /** While it is set, they get no response, and wait here. */
  held: (() => void)[] | undefined;
}

export async function balancer(nodes: readonly FakeNode[]): Promise<FakeBalancer> {
  const verifyClient = ({ req }, done: (isOpen: boolean, status: number) => void): void => {
    fake.dials.push(req);
    if (fake.held === undefined) done(!fake.isDown, 502);
    else fake.held.push(() => done(true, 0));
  };
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0, verifyClient });
  let turn = 0;
  server.on("connection", (socket) => {
    const client = createWebSocketStream(socket);
    const member = connect(nodes[turn++ % nodes.length]!.port, "127.0.0.1");
    client.pipe(member.setNoDelay()).pipe(client);
    client.on("error", () => {}).on("close", () => member.destroy());
    member.on("error", () => client.destroy());
  });
  await once(server, "listening");
  onTestFinished(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const fake: FakeBalancer = { url, dials: [], isDown: false, held: undefined };
  return fake;
}
