/**
 * Lets clients with grants connect to the node of a fake, the in-memory Kvorum for tests (I1286). They use the real
 * protocol over a pair of in-memory sockets, so the node's own code checks each handshake and each request.
 */
import {
  allMessages,
  hashOfToken,
  HeldFrames,
  limits,
  Session,
  type Access,
  type Pipe,
  type Primitives,
  type SessionOwner,
  type Starter,
  type StartOptions,
} from "@kvorum/core";
import { hmacSha256 } from "#platform";
import type { Dialer } from "../connection/dialer.js";
import { FrameConnection } from "../connection/frame-connection.js";
import type { FrameSocket } from "../base/platform/frame-socket.js";
import { SendTurn } from "../connection/send-turn.js";
import { SlabPool } from "../connection/slab-pool.js";

const TOKEN_ID = "0".repeat(12);

/**
 * The access control settings of the node of a fake, the in-memory Kvorum for tests. They use a constant in place of
 * the cluster's secret key, so that all fakes have the same key for signing grants, and a program under test can read
 * that key once at its start.
 */
export const accessOptions: NonNullable<StartOptions["access"]> = {
  isWanted: true,
  joinToken: undefined,
  memberKey: undefined,
  keepMemberKey: (_key, done) => done(true),
  hmac: (key, text) => hmacSha256(typeof key === "string" ? key : "fake", text),
};

/**
 * Adds an access token that may sign grants to the in-memory node for tests, and returns the key with which those
 * grants are signed.
 */
export function addSigner(access: Access, primitives: Primitives): Promise<string> {
  const token = {
    ...({ kind: "access", name: "fake", rights: ["read", "list", "write"], buckets: [], grants: true } as const),
    id: TOKEN_ID,
    hash: hashOfToken(primitives, ""),
    expiresAtMs: 0,
  };
  return new Promise((resolve, reject) =>
    access.addOwnToken(token, (outcome) =>
      outcome.ok ? resolve(access.grantKeyOf(token) as string) : reject(new Error(outcome.failure.detail)),
    ),
  );
}

/**
 * Returns a dialer, from which a client gets its sockets. This one connects to the in-memory node for tests, through
 * sockets that are in memory too. It acts like a connection to a URL: there is one address, and the client does not
 * route by the ring.
 */
export function dialerOf(starter: Starter, { text }: Primitives): Dialer {
  const options = {
    messages: allMessages,
    slabs: new SlabPool(text),
    turn: new SendTurn(),
    frameBytesMax: limits.frameBytesMax,
    queueBytesMax: limits.peerQueueBytesMax,
  };
  const ignore = (): void => {};
  const owner: SessionOwner<Pipe> = {
    clusterId: () => starter.clusterId(),
    hello: (to) => starter.hello(to),
    admit: (...greeting) => starter.admit(...greeting),
    receive: (envelope, session) => starter.receive(envelope, session),
    greeted: ignore,
    refused: ignore,
    replyLost: ignore,
    ended: ignore,
  };
  const dial = (address: string): FrameSocket => {
    const near = new MemorySocket();
    const more = { isWebSocket: true, hold: () => new HeldFrames(text, options) };
    void new Session("acceptor", address, owner, (handler) =>
      Object.assign(new FrameConnection(near.other, options, handler), more),
    );
    return near;
  };
  return { seeds: ["fake"], hasUrls: true, dial };
}

class MemorySocket implements FrameSocket {
  readonly connecting = false;
  readonly other: MemorySocket;
  bytesRead = 0;
  readonly #listeners: { readonly event: string; readonly listener: (detail: never) => void }[] = [];

  constructor(other?: MemorySocket) {
    this.other = other ?? new MemorySocket(this);
  }

  on(event: string, listener: (detail: never) => void): void {
    this.#listeners.push({ event, listener });
  }

  write(bytes: Uint8Array, written: () => void): void {
    this.other.#emit("data", bytes.slice());
    void Promise.resolve().then(written);
  }

  end(): void {
    this.#emit("close");
  }

  destroy(): void {
    this.#listeners.length = 0;
    this.other.#emit("close");
  }

  /** Calls the listeners asynchronously. It uses a promise, because a test may have faked `queueMicrotask`. */
  #emit(event: string, chunk?: Uint8Array): void {
    void Promise.resolve().then(() => {
      this.bytesRead += chunk?.length ?? 0;
      for (const each of this.#listeners) if (each.event === event) each.listener(chunk as never);
    });
  }
}
