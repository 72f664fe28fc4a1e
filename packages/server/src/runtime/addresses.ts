/** The addresses of a node: binds those at which it listens, and chooses those that it advertises. */
import { once } from "node:events";
import { createServer } from "node:net";
import { hostname } from "node:os";
import { ConfigError } from "../config/config-error.js";
import { formatAddress, isWildcard, type Address } from "../config/address.js";
import type { RunConfig } from "./running-node.js";
import { called } from "./promises.js";

/** Listens on an address. If that fails, the error names the setting, because the operator can change it. */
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
 * node has already bootstrapped or joined a cluster. If it failed only then, the data directory would no longer be
 * empty at the next attempt.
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
 * The host names that HTTP clients may use for this node. Requests for other names are refused, because a web page
 * could have pointed its own name at this node (I120).
 */
export function hostsOf({ http, dynamodb, listen, advertise, httpAdvertise, httpHosts }: RunConfig): readonly string[] {
  const hosts = [http, dynamodb, listen, advertise, httpAdvertise].flatMap((address) => address?.host ?? []);
  return [...hosts, hostname(), ...httpHosts];
}
