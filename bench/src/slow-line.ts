/** A TCP load balancer behind a line with a round trip and a speed, which a test or benchmark can break. Each connection goes to the next port. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";

/** A packet takes a tenth of a second at most. */
const PACKET = { bytes: 8 * 1024, ms: 100 };

export class SlowLine implements Disposable {
  roundTripMs = 0;
  bytesPerMs = Infinity;
  /** Each connection is cut after this time. */
  lifeMs = Infinity;
  /** What has crossed, in both directions. */
  bytes = 0;
  /** While it is set, connections are reset at once. */
  isOffline = false;
  /** The connections that were accepted so far. */
  dials = 0;
  /** Called with each chunk from a server. If it returns true, the chunk is lost with its connection. */
  losesResponse: ((chunk: Buffer) => boolean) | undefined;
  readonly #sockets = new Set<Socket>();
  readonly #frozen = new WeakSet<Socket>();
  readonly #server = createServer({ noDelay: true, allowHalfOpen: true }, (client) => this.#accept(client));

  private constructor(readonly ports: readonly number[]) {}

  static to(...ports: readonly number[]): Promise<SlowLine> {
    return SlowLine.at(0, ...ports);
  }

  static async at(port: number, ...ports: readonly number[]): Promise<SlowLine> {
    const line = new SlowLine(ports);
    await once(line.#server.listen(port, "127.0.0.1"), "listening");
    return line;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** The open connections carry nothing from now on, not even their end, as after a laptop has slept. */
  freeze(): void {
    for (const socket of this.#sockets) this.#frozen.add(socket);
  }

  [Symbol.dispose](): void {
    this.#server.close();
    this.cut();
  }

  #accept(client: Socket): void {
    const port = this.ports[this.dials++ % this.ports.length] as number;
    if (this.isOffline) return void client.resetAndDestroy();
    const server = connect({ host: "127.0.0.1", port, noDelay: true, allowHalfOpen: true });
    if (this.lifeMs !== Infinity) setTimeout(() => [client, server].map((end) => end.destroy()), this.lifeMs).unref();
    // TCP's own handshake takes one round trip.
    this.#carry(client, server, performance.now() + this.roundTripMs, () => false);
    this.#carry(server, client, 0, (chunk) => this.losesResponse?.(chunk) === true);
  }

  #carry(from: Socket, to: Socket, freeAtMs: number, loses: (chunk: Buffer) => boolean): void {
    let last = Promise.resolve();
    const pass = (bytes: number, deliver: () => void): void => {
      freeAtMs = Math.max(freeAtMs, performance.now()) + bytes / this.bytesPerMs;
      const arrivesMs = freeAtMs + this.roundTripMs / 2;
      last = last.then(async () => {
        const leftMs = to.destroyed ? 0 : arrivesMs - performance.now();
        if (leftMs > 0) await new Promise((resolve) => setTimeout(resolve, leftMs));
        if (!this.#frozen.has(from) && !to.destroyed) deliver();
      });
    };
    this.#sockets.add(from);
    from.on("error", () => {});
    from.on("data", (chunk: Buffer) => {
      if (loses(chunk)) return void from.destroy();
      const size = Math.min(PACKET.bytes, Math.ceil(this.bytesPerMs * PACKET.ms));
      for (let at = 0; at < chunk.length; at += size) {
        const packet = chunk.subarray(at, at + size);
        pass(packet.length, () => {
          this.bytes += packet.length;
          to.write(packet);
        });
      }
    });
    from.on("end", () => pass(0, () => to.end()));
    from.on("close", () => {
      this.#sockets.delete(from);
      pass(0, () => to.destroySoon());
    });
  }
}
