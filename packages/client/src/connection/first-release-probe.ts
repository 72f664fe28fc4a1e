/** Asks a peer port whether it is one of the first release. Apart from first-release.ts, because pages have no TCP. */
import { firstReleaseHello, firstReleaseIn } from "./first-release.js";
import { dial } from "../tls/dial.js";

const PROBE_MS = 2_000;

/**
 * A member of the first release closes the connection without a word when it gets today's greeting. So this greets it as its own clients did,
 * and looks at the answer. It sends no token and no request. Never rejects, and does not keep the process alive.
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
