/** The addresses of a node: binds those at which it listens, and chooses those that it advertises. */
import { once } from "node:events";
import { createServer } from "node:net";
import { hostname } from "node:os";
import { ConfigError } from "../config/config-error.js";
import { formatAddress, isWildcard, type Address } from "../config/address.js";
import type { RunConfig } from "./running-node.js";
import { called } from "./promises.js";

/**
 * Listens on an address. Returns the address with the port that was bound. If that fails, the error names `setting`,
 * the option with which the operator can change the address.
 */
export async function bound(
  address: Address,
  setting: string,
  listen: (host: string, port: number) => Promise<{ readonly port: number }>,
): Promise<Address> {
  try {
    const { port } = await listen(address.host, address.port);
    return { host: address.host, port };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const why =
      code === "EADDRINUSE"
        ? "another program listens there; stop it, or give another port (for all nodes: kvorum dev --port-base 8400)"
        : message;
    throw new ConfigError(`${setting} ${formatAddress(address)} can't be bound: ${why}`, { cause: error });
  }
}

/**
 * Refuses an HTTP address that is in use, before the node starts. The HTTP server itself is bound later, when a new
 * node has already bootstrapped or joined a cluster. If the start failed only then, it would leave a member behind in
 * the data directory, and the next attempt would not be a first start.
 */
export async function refuseTaken(address: Address | undefined, setting: string): Promise<void> {
  if (address === undefined) return;
  const probe = createServer();
  await bound(address, setting, async (host, port) => {
    probe.listen({ host, port });
    await once(probe, "listening");
    return { port };
  });
  await called((done) => probe.close(() => done()));
}

/**
 * The address to advertise for a bound address. A wildcard address becomes the loopback address, which works for nodes
 * on the same machine.
 */
export function reachable(address: Address): Address {
  return isWildcard(address) ? { host: "127.0.0.1", port: address.port } : address;
}

export function addressText(address: Address | undefined): string {
  return address === undefined ? "" : formatAddress(address);
}

/**
 * The host names that HTTP clients may use for this node, besides IP addresses and local names, such as those without a
 * dot. Other names are refused, unless the TLS certificate lists them, because a hostile web page could have pointed
 * its own domain at this node (DNS rebinding, I120).
 */
export function hostsOf({ http, dynamodb, listen, advertise, httpAdvertise, httpHosts }: RunConfig): readonly string[] {
  const hosts = [http, dynamodb, listen, advertise, httpAdvertise].flatMap((address) => address?.host ?? []);
  return [...hosts, hostname(), ...httpHosts];
}
