/** The network between the sites: a relay of TCP that can be cut. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { pipeline } from "node:stream";

export class Cable {
  readonly #sockets = new Set<Socket>();
  url = "";
  isCut = false;

  static async to(target: URL): Promise<Cable> {
    const cable = new Cable();
    const server = createServer((near) => cable.#relay(near, target)).listen(0, "127.0.0.1");
    await once(server, "listening");
    cable.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return cable;
  }

  cut(): void {
    this.isCut = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  restore(): void {
    this.isCut = false;
  }

  #relay(near: Socket, { port, hostname }: URL): void {
    if (this.isCut) return void near.destroy();
    this.#sockets.add(near);
    pipeline(near, connect(Number(port), hostname), near, () => this.#sockets.delete(near));
  }
}
