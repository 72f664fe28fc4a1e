/**
 * Lets the connections of links, and the requests of backups to S3, pass through the forward proxy that HTTPS_PROXY or
 * HTTP_PROXY names, and decides which targets bypass that proxy.
 */
import type { Agent } from "node:http";
import { BlockList, isIP } from "node:net";
import { fail, ok, type Outcome } from "@kvorum/core";
import { endingOfError, endingOfTunnel, type Ending } from "./reasons.js";
import { hostOf, isOnLoopback } from "./target.js";
import { trustFor } from "./trust.js";

/**
 * If a host name has several IP addresses, Node.js by default gives each but the last less than a second to connect,
 * which fails on networks with a longer round trip. This allows 3 seconds.
 */
export const CONNECT_OPTIONS = { autoSelectFamilyAttemptTimeout: 3_000 } as const;

/**
 * One tunnel through a forward proxy, opened with HTTP's CONNECT. For an `https:` target, TLS runs inside the tunnel,
 * so the proxy sees neither the credentials nor the data.
 */
export class Tunnel {
  /** The HTTP status of the proxy's response to CONNECT, once it has arrived. */
  #status: number | undefined;

  private constructor(
    readonly agent: Agent,
    /** The proxy's URL without user and password, because it appears in error messages. */
    private readonly origin: string,
    /**
     * Aborts the connection to the proxy. Without this, the agent would go on waiting for a proxy that does not
     * respond.
     */
    readonly close: () => void,
  ) {
    agent.on("proxyConnect", ({ statusCode }: { readonly statusCode: number }) => (this.#status = statusCode));
  }

  static async through(proxy: URL, ca: string | undefined): Promise<Tunnel> {
    // The option `proxyEnv` of Node.js's own agents opens no tunnel to an `http:` target, which a WebSocket needs.
    const { HttpsProxyAgent } = await import("https-proxy-agent");
    const closing = new AbortController();
    const agent = new HttpsProxyAgent(proxy, { ...CONNECT_OPTIONS, ...trustFor(proxy, ca), signal: closing.signal });
    return new Tunnel(agent, proxy.origin, () => closing.abort());
  }

  /** Why the connection to `to` has failed at the proxy; undefined if the proxy was not the cause. */
  ending(to: string, error?: Error): Ending | undefined {
    if (this.#status === undefined) return error && endingOfError(`the proxy ${this.origin}`, error);
    return this.#status === 200 ? undefined : endingOfTunnel(to, this.origin, this.#status);
  }
}

/**
 * The proxy for `target`: HTTPS_PROXY for an `https:` URL, and otherwise HTTP_PROXY. A variable's name in lower case
 * takes precedence. Undefined means a direct connection: no proxy is set, NO_PROXY exempts the target, or the target is
 * on loopback and the proxy is not. An error never quotes the variable's value, which may contain a password.
 */
export function proxyFor(target: URL, env: NodeJS.ProcessEnv): Outcome<URL | undefined> {
  const valueOf = (name: string): string => (env[name.toLowerCase()] || env[name] || "").trim();
  const variable = target.protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY";
  const given = valueOf(variable);
  const exceptions = valueOf("NO_PROXY")
    .toLowerCase()
    .split(/[,\s]+/);
  if (given === "" || exceptions.some((exception) => covers(exception, target))) return ok(undefined);
  const proxy = URL.parse(given.includes("://") ? given : `http://${given}`);
  // A loopback target bypasses a proxy on another machine. That proxy would connect to its own loopback, and could read
  // the token, which may be sent to loopback without TLS.
  if (isOnLoopback(target) && (proxy === null || !isOnLoopback(proxy))) return ok(undefined);
  if (proxy !== null && /^https?:$/.test(proxy.protocol)) return ok(proxy);
  const remedy = `correct it, or add ${target.hostname} to NO_PROXY`;
  return fail(
    "link-refused",
    `${variable} is not the URL of an HTTP proxy, such as http://proxy.example:3128; ${remedy}`,
  );
}

/**
 * Whether `exception`, an entry of NO_PROXY, exempts `target` from the proxy. An entry is `*`, a domain with its
 * subdomains, an address or a CIDR range, and may have a port.
 */
function covers(exception: string, target: URL): boolean {
  if (exception === "*") return true;
  const [, place = exception, port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(exception) ?? [];
  if (port !== undefined && port !== (target.port || (target.protocol === "https:" ? "443" : "80"))) return false;
  const host = hostOf(target);
  if (isIP(host) !== 0) return isInRange(host, place.replace(/[[\]]/g, ""));
  const domain = place.replace(/^\*?\./, "");
  return domain !== "" && (host === domain || host.endsWith(`.${domain}`));
}

function isInRange(address: string, range: string): boolean {
  const [family, bitsMax] = isIP(address) === 4 ? (["ipv4", 32] as const) : (["ipv6", 128] as const);
  const [, network = "", bits = bitsMax] = /^([^/]*)(?:\/(\d+))?$/.exec(range) ?? [];
  if (isIP(network) !== isIP(address) || Number(bits) > bitsMax) return false;
  const addresses = new BlockList();
  addresses.addSubnet(network, Number(bits), family);
  return addresses.check(address, family);
}
