/**
 * The null Dynamo: the messages of reads and writes with N = 3 and R = W = 2, and nothing else. `npm run bench` shows Kvorum's speed as a share of
 * its speed; the rest is the cost of versions, ring, checks and repair.
 *
 * A read uses the node's own value and one digest. A write is stored here and on both others, and is acknowledged when two have it. Nothing is
 * compared, repaired or retried, and there are no deadlines.
 */
import { connect, createServer, type Server, type Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { frameReader, FrameWriter, operations } from "./frames.js";
import { ownersOf, partitionOf } from "./owners.js";
import type { NullStore } from "./store.js";

const DIGEST = Buffer.alloc(8);
const REDIAL_MS = 50;
const COPIES = 3;
const QUORUM = 2;

/** A client's request, kept until all asked nodes have answered. */
interface Waiting {
  readonly client: Pick<FrameWriter, "send">;
  readonly id: number;
  readonly asked: number;
  readonly value: Buffer | undefined;
  answers: number;
}

export class NullNode {
  readonly #store: NullStore;
  readonly #others: FrameWriter[] = [];
  /** With more than three members: by partition, its other owners. */
  #owners: readonly (readonly FrameWriter[])[] | undefined;
  readonly #sockets: Socket[] = [];
  #server: Server | undefined;
  readonly #waiting = new Map<number, Waiting>();
  #lastId = 0;

  constructor(store: NullStore) {
    this.#store = store;
  }

  /** Resolves when the other nodes can be reached. */
  async start(port: number, others: readonly number[]): Promise<void> {
    this.#server = createServer({ noDelay: true }, (socket) => {
      const back = new FrameWriter(socket);
      socket.on("error", () => {});
      socket.on(
        "data",
        frameReader((operation, id, key, value) => this.#request(back, operation, id, key, value)),
      );
    }).listen(port, "127.0.0.1");
    for (const other of others) {
      const socket = await reach(other);
      socket.on(
        "data",
        frameReader((_, id) => this.#answered(id)),
      );
      this.#others.push(new FrameWriter(socket));
      this.#sockets.push(socket);
    }
    if (others.length < COPIES) return;
    this.#owners = ownersOf([port, ...others]).map((owners) =>
      this.#others.filter((_, i) => owners.includes(others[i] as number)),
    );
  }

  close(): void {
    this.#server?.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #request(back: FrameWriter, operation: number, id: number, key: string, value: Buffer | undefined): void {
    switch (operation) {
      case operations.put:
        return this.put(back, id, key, value as Buffer);
      case operations.get:
        return this.#get(back, id, key);
      case operations.store:
        return this.#store.put(key, value as Buffer, () => back.send(operations.reply, id, "", undefined));
      case operations.digest:
        return back.send(operations.reply, id, "", DIGEST);
    }
  }

  put(client: Waiting["client"], id: number, key: string, value: Buffer): void {
    const asked = this.#wait({ client, id, asked: COPIES, value: undefined, answers: 0 });
    for (const other of this.#replicasOf(key)) other.send(operations.store, asked, key, value);
    this.#store.put(key, value, () => this.#answered(asked));
  }

  #get(client: FrameWriter, id: number, key: string): void {
    const asked = this.#wait({ client, id, asked: QUORUM, value: this.#store.get(key), answers: 1 });
    this.#replicasOf(key)[asked % (COPIES - 1)]?.send(operations.digest, asked, key, undefined);
  }

  #replicasOf(key: string): readonly FrameWriter[] {
    return this.#owners?.[partitionOf(key)] ?? this.#others;
  }

  #wait(waiting: Waiting): number {
    this.#lastId = (this.#lastId + 1) >>> 0;
    this.#waiting.set(this.#lastId, waiting);
    return this.#lastId;
  }

  #answered(id: number): void {
    const waiting = this.#waiting.get(id) as Waiting;
    waiting.answers++;
    if (waiting.answers === QUORUM) waiting.client.send(operations.reply, waiting.id, "", waiting.value);
    if (waiting.answers === waiting.asked) this.#waiting.delete(id);
  }
}

/** Repeats the attempt until it succeeds, because all nodes of the cluster start at the same time. */
async function reach(port: number): Promise<Socket> {
  for (;;) {
    const socket = await new Promise<Socket | undefined>((resolve) => {
      const dialled = connect({ port, host: "127.0.0.1", noDelay: true }, () => resolve(dialled));
      dialled.on("error", () => resolve(undefined));
    });
    if (socket !== undefined) return socket;
    await pause(REDIAL_MS);
  }
}
