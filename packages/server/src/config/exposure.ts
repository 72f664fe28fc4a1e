/**
 * Makes a node safe by default: it listens on an address that other machines can reach only if it requires both tokens
 * and TLS, or if its operator has passed `--insecure` (I162).
 */
import { formatAddress, isLoopback, type Address } from "./address.js";
import { ConfigError } from "./config-error.js";
import type { NodeConfig } from "./node-config.js";

type Exposure = Pick<NodeConfig, "dynamodb" | "auth" | "joinToken" | "tls" | "tlsOptional" | "insecure"> & {
  readonly http: Address | undefined;
  readonly listen: Address | undefined;
  readonly httpHosts?: readonly string[] | undefined;
};

const REQUIRE_AUTH = "require authentication with --auth";

/** Whether other machines can use this node without a token, or read what it sends and receives. */
export function isExposed(config: Exposure): boolean {
  return isOpenToProxy(config) || (addressForOthers(config) !== undefined && missing(config).length > 0);
}

/**
 * Refuses a configuration in which other machines could use the node without a token, or read its traffic, unless
 * `insecure` is set.
 * @throws ConfigError
 */
export function refuseExposure(config: Exposure): void {
  const address = addressForOthers(config);
  const lacks = missing(config);
  if (config.insecure || !isExposed(config)) return;
  const problem =
    address !== undefined && lacks.length > 0
      ? `other machines can reach ${formatAddress(address)}: ${lacks.join(" and ")}`
      : `--http-hosts lets other machines use this node through a proxy: ${REQUIRE_AUTH}`;
  throw new ConfigError(`${problem}, or allow unprotected access with --insecure; see docs/guide/access.md`);
}

/**
 * Whether the node would serve other machines without a token through a proxy, whose host name `--http-hosts` allows.
 * TLS is not required here, because the proxy may provide it.
 */
function isOpenToProxy(config: Exposure): boolean {
  return (config.httpHosts ?? []).length > 0 && missing(config).includes(REQUIRE_AUTH);
}

function addressForOthers({ http, listen, dynamodb }: Exposure): Address | undefined {
  return [http, listen, dynamodb].find((address) => address !== undefined && !isLoopback(address));
}

function missing({ auth, joinToken, tls, tlsOptional }: Exposure): readonly string[] {
  return [
    // A node with a join token is assumed to join a cluster that requires tokens, so it needs no `--auth`. If the
    // cluster turns out not to require them, the node's start repeats this check without the join token.
    ...(auth || joinToken !== undefined ? [] : [REQUIRE_AUTH]),
    ...(tls === undefined ? ["encrypt with --tls"] : tlsOptional ? ["leave out --tls-optional"] : []),
  ];
}
