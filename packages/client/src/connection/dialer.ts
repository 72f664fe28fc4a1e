/**
 * Checks the seeds of a client, and chooses how it reaches members: over TCP at their peer ports, or over WebSockets at
 * URLs.
 */
import type { Address } from "@kvorum/core/client";
import { peerSockets, warn, webSockets } from "#platform";
import { parseAddress } from "./address.js";
import { reasonOf, ValidationError } from "../base/errors.js";
import type { FrameSocket } from "../base/platform/frame-socket.js";
import type { TlsOptions } from "../base/tls/tls-options.js";
import { UrlSocket } from "./url-socket.js";

const CLIENT_PATH = "/v1/client";
const CLIENT_PROTOCOL = "kvorum-client.1";
const LOOPBACK = /^(127(\.\d+){3}|\[::1\]|(.+\.)?localhost)$/;

export interface Dialer {
  readonly seeds: readonly Address[];
  /**
   * Whether the seeds are URLs. A URL may belong to a load balancer, so each connection to it may reach a different
   * member.
   */
  readonly hasUrls: boolean;
  dial(address: Address): FrameSocket;
}

/**
 * Returns the dialer for the `given` seeds.
 * @throws ValidationError if a seed is invalid, or if the seeds cannot be used in this runtime or with the option
 * `tls`.
 */
export async function dialerFor(
  given: readonly string[],
  tls: TlsOptions | undefined,
  hasToken: boolean,
): Promise<Dialer> {
  const seeds = [...new Set(given)];
  if (seeds.length === 0) refuse("at least one seed is needed, as HOST:PORT or as a URL");
  if (!seeds.some(isUrl)) {
    const open = await peerSockets(tls, hasToken).catch(refuse);
    for (const seed of seeds) parseAddress(seed);
    return { seeds, hasUrls: false, dial: (address) => open(parseAddress(address)) };
  }
  if (!seeds.every(isUrl)) refuse("the seeds are either all URLs or all HOST:PORT, not some of each");
  const plain = seeds.map(socketUrlOf).filter(({ protocol }) => protocol === "ws:");
  if (tls !== undefined && plain.length > 0) refuse("with the tls option, the URL must begin with https://");
  // Warn if the token would leave this machine unencrypted. That is no error, because as over TCP, the node decides
  // whether it accepts connections without TLS. The warning is needed because a node behind a proxy cannot see whether
  // the connection from the client to the proxy is encrypted.
  const exposed = hasToken && plain.find(({ hostname }) => !LOOPBACK.test(hostname));
  if (exposed) warn("KVORUM_PLAIN_TOKEN", `the token travels unencrypted to ${exposed.host}; use a URL with https://`);
  const open = await webSockets(tls, hasToken).catch(refuse);
  return { seeds, hasUrls: true, dial: (seed) => new UrlSocket(() => open(socketUrlOf(seed).href, CLIENT_PROTOCOL)) };
}

/** Whether a seed is a URL, that is, has the form `scheme://…`. No valid `HOST:PORT` has that form. */
function isUrl(seed: string): boolean {
  return /^[a-z]+:\/\//i.test(seed);
}

function socketUrlOf(seed: string): URL {
  // Reject a user, password, query or fragment first. These parts of a URL may contain secrets, and the general error
  // below quotes the seed.
  if (/[@?#]/.test(seed))
    refuse("a seed URL cannot have a user, password, query or fragment; pass a token with the token option");
  try {
    if (/^(http|ws)s?:\/\/[^\s/\\][^\s\\]*$/i.test(seed)) {
      const url = new URL(seed.replace(/^http/i, "ws"));
      const path = url.pathname.replace(/\/+$/, "");
      url.pathname = path.endsWith(CLIENT_PATH) ? path : path + CLIENT_PATH;
      return url;
    }
  } catch {
    // The URL cannot be parsed. The error below reports that.
  }
  return refuse(`a seed URL must look like https://db.example or http://127.0.0.1:7400, not ${JSON.stringify(seed)}`);
}

function refuse(problem: unknown): never {
  throw new ValidationError("bad-parameter", reasonOf(problem));
}
