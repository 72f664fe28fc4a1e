/** Finds free ports for clusters on this machine. */
import { createServer, type Server } from "node:net";

const BASE_FIRST = 17_400;
const BASE_LAST = 27_400;
const APART = 100;
/** Long enough for the caller's servers to start, and so to hold the ports themselves. */
const CLAIM_MS = 60_000;

/**
 * Returns the first of `count` free ports in a row. The port before them stays open for a while as a claim, because
 * another run would find the same ports free until the caller listens on them.
 */
export async function freePorts(count = 16): Promise<number> {
  const places = (BASE_LAST - BASE_FIRST) / APART;
  const start = Math.floor(Math.random() * places);
  for (let tried = 0; tried < places; tried++) {
    const base = BASE_FIRST + ((start + tried) % places) * APART;
    const claim = await listen(base - 1);
    if (claim === undefined) continue;
    setTimeout(() => claim.close(), CLAIM_MS).unref();
    claim.unref();
    const ports = Array.from({ length: count }, (_, i) => base + i);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return base;
  }
  throw new Error(`no free ports from ${BASE_FIRST} to ${BASE_LAST}`);
}

async function isFree(port: number): Promise<boolean> {
  const server = await listen(port);
  if (server === undefined) return false;
  await new Promise((resolve) => server.close(resolve));
  return true;
}

/** Undefined if the port is in use. */
function listen(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(undefined));
    server.listen({ host: "127.0.0.1", port }, () => resolve(server));
  });
}
