/**
 * The null Dynamo's client: one connection to each node, used in turns if all three own every key, and else that of the key's first owner.
 * An answer is matched with its request by number.
 */
import { connect, type Socket } from "node:net";
import { frameReader, FrameWriter, operations } from "./frames.js";
import { ownersOf, partitionOf } from "./owners.js";

type Settle = (value: Buffer | undefined) => void;

export class NullClient {
  readonly #sockets: Socket[] = [];
  readonly #nodes: FrameWriter[] = [];
  readonly #waiting = new Map<number, Settle>();
  /** By partition, the index of the node to ask. */
  #coordinators: readonly number[] | undefined;
  #lastId = 0;

  static async connect(ports: readonly number[]): Promise<NullClient> {
    const client = new NullClient();
    for (const port of ports) await client.#dial(port);
    if (ports.length > 3) client.#coordinators = ownersOf(ports).map(([first]) => ports.indexOf(first as number));
    return client;
  }

  get(key: string): Promise<Buffer | undefined> {
    return this.#ask(operations.get, key, undefined);
  }

  async put(key: string, value: Buffer): Promise<void> {
    await this.#ask(operations.put, key, value);
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #ask(operation: number, key: string, value: Buffer | undefined): Promise<Buffer | undefined> {
    return new Promise((resolve) => {
      const id = (this.#lastId = (this.#lastId + 1) >>> 0);
      this.#waiting.set(id, resolve);
      this.#nodes[this.#coordinators?.[partitionOf(key)] ?? id % this.#nodes.length]?.send(operation, id, key, value);
    });
  }

  #dial(port: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const socket = connect({ port, host: "127.0.0.1", noDelay: true }, resolve);
      socket.on("error", reject);
      socket.on(
        "data",
        frameReader((_, id, _key, value) => {
          const settle = this.#waiting.get(id);
          this.#waiting.delete(id);
          settle?.(value);
        }),
      );
      this.#sockets.push(socket);
      this.#nodes.push(new FrameWriter(socket));
    });
  }
}
