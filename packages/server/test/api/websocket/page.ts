/** A client over a WebSocket that the test controls byte by byte. */
import { once } from "node:events";
import type { Socket } from "node:net";
import { nodeText } from "@kvorum/client/internal";
import { allMessages, encodeFrame, FrameParser, Writer, type Hello, type Message } from "@kvorum/core";
import { onTestFinished, vi } from "vitest";
import { WebSocket, type ClientOptions } from "ws";

export const CLIENT: Hello = { kind: "hello", role: "client", name: "page", instance: 0, process: 4 };

export const soon = <T>(check: () => T): Promise<T> => vi.waitFor(check, { timeout: 30_000, interval: 2 });

export function frameOf(message: Message, requestId = 0, clusterId = 0n): Uint8Array {
  const writer = new Writer(nodeText, 256);
  encodeFrame(allMessages, writer, clusterId, { requestId, deadlineMs: requestId === 0 ? 0 : 30_000, message });
  return writer.view();
}

export class Page {
  readonly socket: WebSocket;
  /** The connection below the WebSocket. */
  carrier!: Socket;
  readonly received: { requestId: number; message: Message }[] = [];
  readonly pieces: Buffer[] = [];
  readonly closed: Promise<unknown>;
  clusterId = 0n;
  #lastId = 0;

  /** Rejects if the node refuses the request. */
  static async open(url: string, options: ClientOptions = {}): Promise<Page> {
    const page = new Page(url, options);
    await once(page.socket, "open");
    return page;
  }

  private constructor(url: string, options: ClientOptions) {
    const parser = new FrameParser(allMessages, nodeText, Infinity);
    this.socket = new WebSocket(url, "kvorum-client.1", options);
    onTestFinished(() => this.socket.terminate());
    this.closed = new Promise((resolve) => this.socket.on("close", resolve).on("error", () => {}));
    this.socket.on("upgrade", ({ socket }) => (this.carrier = socket));
    this.socket.on("message", (piece: Buffer) => {
      this.pieces.push(piece);
      parser.push(piece, ({ envelope, clusterId }) => {
        this.received.push(envelope);
        this.clusterId = clusterId;
      });
    });
  }

  send(bytes: Uint8Array, pieceBytes = 64 * 1024): void {
    for (let at = 0; at < bytes.length; at += pieceBytes) this.socket.send(bytes.subarray(at, at + pieceBytes));
  }

  greet(hello: Partial<Hello> = {}, clusterId = 0n): Promise<Message> {
    this.send(frameOf({ ...CLIENT, ...hello }, 0, clusterId));
    return this.replyTo(0);
  }

  ask(message: Message, pieceBytes?: number): Promise<Message> {
    this.send(frameOf(message, ++this.#lastId), pieceBytes);
    return this.replyTo(this.#lastId);
  }

  async replyTo(id: number): Promise<Message> {
    const find = () => this.received.find(({ requestId }) => requestId === id);
    return (await vi.waitUntil(find, { timeout: 30_000, interval: 2 })).message;
  }
}
