/** Finds free ports for clusters on this machine. */
import { createServer } from "node:net";

const BASE_FIRST = 17_400;
const BASE_LAST = 27_400;
const APART = 100;

/**
 * Returns the first of `count` free ports in a row. The search begins at a random port, so that two runs that start together do not
 * choose the same ones.
 */
export async function freePorts(count = 16): Promise<number> {
  const places = (BASE_LAST - BASE_FIRST) / APART;
  const start = Math.floor(Math.random() * places);
  for (let tried = 0; tried < places; tried++) {
    const base = BASE_FIRST + ((start + tried) % places) * APART;
    const ports = Array.from({ length: count }, (_, i) => base + i);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return base;
  }
  throw new Error(`no free ports from ${BASE_FIRST} to ${BASE_LAST}`);
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen({ host: "127.0.0.1", port }, () => server.close(() => resolve(true)));
  });
}
