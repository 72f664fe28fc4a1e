/** A TCP proxy on this machine that delays all bytes, as a line between two sites does. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";

export interface SlowLine {
  readonly url: string;
  /** What has crossed, in both directions. */
  bytes: number;
}

/** `delayMs`: each way. */
export async function slowLine(toPort: number, delayMs: number): Promise<SlowLine> {
  const pass = (from: Socket, to: Socket): void => {
    from.on("data", (chunk: Buffer) => {
      line.bytes += chunk.length;
      setTimeout(() => to.write(chunk), delayMs);
    });
    from.on("error", () => {}).on("close", () => setTimeout(() => to.end(), delayMs));
  };
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ port: toPort, host: "127.0.0.1", noDelay: true });
    pass(near, far);
    pass(far, near);
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  const line = { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, bytes: 0 };
  return line;
}
