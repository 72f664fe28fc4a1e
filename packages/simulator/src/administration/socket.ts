/** A socket of the client that ships, over the simulated network. So its greetings, deadlines and retries are the real ones. */
import { EventEmitter } from "node:events";
import { ClientSession, Kvorum, RawClient, stackOver, type FrameSocket } from "@kvorum/client/internal";
import { allMessages, encodeFrame, FrameParser, Writer } from "@kvorum/core";
import type { SimNetwork } from "../world/network.js";
import { SimPipe } from "../world/pipe.js";
import type { SimulatedWorld } from "../world/simulated-world.js";

export interface Connected {
  readonly kv: Kvorum;
  readonly transport: ReturnType<typeof stackOver>;
}

/**
 * A client with all members as its seeds. It adds each socket that it opens to `sockets`. With `hasUrls`, it takes them
 * for URLs, and so sends all requests to one of them.
 */
export async function connectOver(
  site: SimulatedWorld,
  name: string,
  sockets: SimSocket[] = [],
  hasUrls = false,
): Promise<Connected> {
  const dial = (address: string): SimSocket => {
    const socket = new SimSocket(site.network, name, address);
    sockets.push(socket);
    return socket;
  };
  const seeds = site.names.map((member) => site.member(member).address);
  const session = new ClientSession(site.primitives, { seeds, hasUrls, dial }, {});
  const transport = stackOver(await RawClient.over(session));
  return { kv: new Kvorum(transport), transport };
}

export class SimSocket extends EventEmitter implements FrameSocket {
  readonly connecting = false;
  bytesRead = 0;
  readonly #pipe: SimPipe;
  readonly #parser: FrameParser;
  /** During a stall: what the client has done since, in its order. */
  #stalled: (() => void)[] | undefined;
  #isClosed = false;

  constructor(
    private readonly network: SimNetwork,
    name: string,
    address: string,
  ) {
    super();
    const { primitives, frameBytesMax } = network.options;
    const host = {
      name,
      network,
      options: { name, address: name },
      isSilent: false,
      run: (task: () => void) => task(),
    };
    this.#parser = new FrameParser(allMessages, primitives.text, frameBytesMax);
    this.#pipe = new SimPipe(host, network.path(name, network.hostAt(address) ?? address), {
      frame: ({ clusterId, envelope }) => {
        const writer = new Writer(primitives.text);
        encodeFrame(allMessages, writer, clusterId, envelope);
        this.bytesRead += writer.length;
        if (!this.#isClosed) this.emit("data", writer.view());
      },
      closed: () => this.#close(),
    });
    network.connect(this.#pipe, address);
  }

  get isOpen(): boolean {
    return !this.#isClosed;
  }

  /** As TCP does after a loss, or a proxy: what the client sends arrives later, even if the client has closed the socket by then. */
  stall(forMs: number): void {
    if (this.#stalled !== undefined) return;
    const stalled: (() => void)[] = (this.#stalled = []);
    this.network.timeline.after(forMs, () => {
      this.#stalled = undefined;
      for (const step of stalled) step();
    });
  }

  write(bytes: Uint8Array, written: () => void): void {
    const copy = bytes.slice();
    this.#inOrder(() =>
      this.#parser.push(copy, ({ clusterId, envelope }) => void this.#pipe.send(clusterId, envelope)),
    );
    this.network.timeline.after(0, written);
  }

  end(): void {
    this.destroy();
  }

  destroy(): void {
    this.#inOrder(() => this.#pipe.destroy("closed by the client"));
    this.#close();
  }

  #inOrder(step: () => void): void {
    if (this.#stalled === undefined) step();
    else this.#stalled.push(step);
  }

  #close(): void {
    if (!this.#isClosed) this.network.timeline.after(0, () => this.emit("close"));
    this.#isClosed = true;
  }
}
