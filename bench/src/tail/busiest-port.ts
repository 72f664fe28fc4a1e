/** Finds out which node a client with several URLs is using. The client does not tell, so this watches the sockets of the process. */
import { subscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../cluster.js";

const WATCH_MS = 250;

const sockets = new Set<Socket>();
subscribe("net.client.socket", (message) => {
  const { socket } = message as { socket: Socket };
  sockets.add(socket.once("close", () => sockets.delete(socket)));
});

/** The remote port of the socket that sends the most, among those that `isWatched` selects. */
export function busiestPort(isWatched: (socket: Socket) => boolean): Promise<number> {
  return until("the client with URLs sends a request", async () => {
    const before = [...sockets].filter(isWatched).map((socket) => ({ socket, bytes: socket.bytesWritten }));
    await sleep(WATCH_MS);
    const sent = before.map(({ socket, bytes }) => ({ port: socket.remotePort, bytes: socket.bytesWritten - bytes }));
    return sent.filter(({ bytes }) => bytes > 0).sort((a, b) => b.bytes - a.bytes)[0]?.port;
  });
}
