/**
 * Tests whether the node at a peer port runs Kvorum's first release. This is separate from first-release.ts, because it
 * needs TCP, which browsers lack.
 */
import { firstReleaseHello, firstReleaseIn } from "./first-release.js";
import { dial } from "../tls/dial.js";

const PROBE_MS = 2_000;

/**
 * Resolves with whether the node at `target` runs the first release. Such a node closes the connection without an error
 * message when it gets the current handshake. So this function sends the handshake of the first release's clients, and
 * inspects the response. It sends no token and no request, never rejects, and does not keep the process alive.
 */
export function runsFirstRelease(target: { readonly host: string; readonly port: number }): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = dial(target).unref();
    socket.setTimeout(PROBE_MS, () => socket.destroy());
    socket.on("error", () => {}).once("close", () => resolve(false));
    socket.once("data", (first: Buffer) => {
      resolve(firstReleaseIn(first) !== undefined);
      socket.destroy();
    });
    socket.write(firstReleaseHello());
  });
}
