/**
 * Reserves ports for the nodes of test clusters. A node binds its ports only a second later, and releases them while it
 * is stopped. So they lie below the range from which the system hands out ports to other sockets, and a listener on the
 * port before them tells other test clusters, also those of other processes, that they are taken.
 */
import { randomInt } from "node:crypto";
import { createServer, type Server } from "node:net";

const FIRST_PORT = 28_000;
const BLOCKS = 1_000;
/** A block has the port that marks it as taken, and those of one node. */
const BLOCK_PORTS = 4;

export interface ReservedPorts {
  readonly http: number;
  readonly peer: number;
  readonly dynamodb: number;
  release(): void;
}

export async function reservePorts(start = randomInt(BLOCKS)): Promise<ReservedPorts> {
  for (let tried = 0; tried < BLOCKS; tried++) {
    const base = FIRST_PORT + ((start + tried) % BLOCKS) * BLOCK_PORTS;
    const mark = await listen(base);
    if (mark === undefined) continue;
    const ports = { http: base + 1, peer: base + 2, dynamodb: base + 3 };
    const areFree = await Promise.all(Object.values(ports).map(isFree));
    if (areFree.every(Boolean)) return { ...ports, release: () => void mark.close() };
    mark.close();
  }
  throw new Error(`no ports are free from ${FIRST_PORT} to ${FIRST_PORT + BLOCKS * BLOCK_PORTS - 1}`);
}

async function isFree(port: number): Promise<boolean> {
  const server = await listen(port);
  await server?.[Symbol.asyncDispose]();
  return server !== undefined;
}

/** Undefined if the port cannot be bound. The listener does not keep the process alive. */
function listen(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).unref();
    server.once("error", () => resolve(undefined));
    server.listen(port, "127.0.0.1", () => resolve(server));
  });
}
