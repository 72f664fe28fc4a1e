/**
 * Converts the options with which `open` embeds a node to that node's configuration. Each field of `NodeOptions` is a
 * setting of `kvorum start`, with its name in camel case.
 */
import { ConfigError } from "./config-error.js";
import type { Address } from "./address.js";
import type { Engine } from "./engine.js";
import { refuseExposure } from "./exposure.js";
import { invalidSetting, withReachableAddresses } from "./resolve-config.js";
import { schema, toNodeConfig } from "./schema.js";
import type { NodeConfig } from "./node-config.js";
import { settingNames, settingOf, type SettingName } from "./settings.js";

/**
 * The settings of an embedded node. Durations are texts such as `200ms`, `10s` or `3h`. Addresses are `host:port`. In
 * an address to listen on, port 0 lets the system choose a free one.
 */
export interface NodeOptions {
  /** The data directory. It is created if it does not exist. Only one process at a time can open it. */
  readonly data: string;
  /** The node's name (default `n1`). A data directory must always be opened under the same name. */
  readonly name?: string | undefined;
  /**
   * The address of the peer port, at which other nodes and clients reach this node. Without it the node forms a cluster
   * of one, and opens no peer port. It can still connect to other clusters, to replicate buckets with them (`links`).
   */
  readonly listen?: string | undefined;
  /** The address for HTTP, including metrics. Without it the node does not serve HTTP. */
  readonly http?: string | undefined;
  /** The address for the DynamoDB API. Without it the node does not serve that API. */
  readonly dynamodb?: string | undefined;
  /**
   * Declares that you encrypt the disks (`encryption`) or take backups (`recovery`) yourself. DynamoDB tables then
   * accept and report Amazon's settings for encryption at rest and for point-in-time recovery, respectively.
   */
  readonly dynamodbProvided?: readonly ("encryption" | "recovery")[] | undefined;
  /** The twelve digits of the account id in ARNs (default: derived from the cluster's id). */
  readonly dynamodbAccount?: string | undefined;
  /**
   * The peer addresses of nodes through which a new node joins their cluster. Without seeds, a node with a new data
   * directory bootstraps its own cluster.
   */
  readonly seeds?: readonly string[] | undefined;
  /**
   * Host names by which HTTP clients reach this node besides its own, such as a load balancer's. To prevent DNS
   * rebinding, the node refuses a request whose `Host` is an unknown name that anyone could have registered in the DNS.
   */
  readonly httpHosts?: readonly string[] | undefined;
  /** Origins of web pages that may use this node over HTTP, such as `https://app.example`. */
  readonly corsOrigin?: readonly string[] | undefined;
  readonly zone?: string | undefined;
  /**
   * The node's capacity, as a whole number (default 1). With weight N, it gets about N times the data of a node with
   * weight 1, but never more than one replica of each key.
   */
  readonly weight?: number | undefined;
  /**
   * Applies the option `weight` to a node that has joined its cluster with another weight, which moves replicas.
   * Without `changeWeight`, the node keeps the weight that it has.
   */
  readonly changeWeight?: boolean | undefined;
  /** The peer address that this node tells the other nodes, if they cannot reach it at `listen`. */
  readonly advertise?: string | undefined;
  readonly httpAdvertise?: string | undefined;
  /**
   * The number of partitions of the ring (default 256). Like `replicas`, the number of replicas of each key (N, default
   * 3), it applies only to a new cluster. Opening an existing data directory with another number fails.
   */
  readonly partitions?: number | undefined;
  readonly replicas?: number | undefined;
  /**
   * Requires authentication with tokens. Once one node has started with this, it applies to the whole cluster
   * permanently.
   */
  readonly auth?: boolean | undefined;
  /**
   * Encrypts HTTP, the DynamoDB API and the peer port with TLS, using `ca.crt`, `tls.crt` and `tls.key` from this
   * directory.
   */
  readonly tls?: string | undefined;
  /**
   * Also accepts connections without TLS, so that a running cluster can turn TLS on one node at a time. With this, an
   * address that other machines can reach needs `insecure`.
   */
  readonly tlsOptional?: boolean | undefined;
  /**
   * Lets other machines use this node without tokens or TLS. Without this option, `open` accepts an address that they
   * can reach only if the node requires both tokens (`auth` or `joinToken`) and TLS (`tls` without `tlsOptional`), and
   * accepts `httpHosts` only if it requires tokens. It also lets the node's links connect to other machines without
   * TLS.
   */
  readonly insecure?: boolean | undefined;
  /** The token with which a new node joins a cluster that requires authentication. */
  readonly joinToken?: string | undefined;
  /** The storage engine (default `log`). A data directory must always be opened with the engine that created it. */
  readonly engine?: Engine | undefined;
  /**
   * One memory budget for all caches and buffers: a number of bytes, or a text such as `512mb`; at least 64 MiB. The
   * index of keys needs additional memory. The default depends on the container's limit, or on the machine's memory.
   */
  readonly memory?: number | string | undefined;
  /**
   * The maximum size of a value that a client writes: a number of bytes, or a text such as `4MiB`. The items of
   * DynamoDB tables have Amazon's limit instead.
   */
  readonly valueBytesMax?: number | string | undefined;
  readonly siblingsMax?: number | undefined;
  /**
   * Limits the total size of a key's siblings, not counting the largest one. If `valueBytesMax` is higher, that is the
   * limit instead. A write is rejected if it adds a third or later sibling and the total would exceed the limit. The
   * undo of a conflict's resolution may exceed it.
   */
  readonly siblingsBytesMax?: number | string | undefined;
  readonly gossipInterval?: string | undefined;
  readonly antiEntropyInterval?: string | undefined;
  readonly handoffInterval?: string | undefined;
  readonly hintTtl?: string | undefined;
  /**
   * How long you can view and restore the values that were overwritten in last-write-wins buckets, and the conflicting
   * values of documents that a write has discarded without its writer having seen them (default `24h`). `0` turns that
   * off.
   */
  readonly lwwHistory?: string | 0 | undefined;
}

/** The configuration that results from {@link NodeOptions}. */
export type OpenConfig = Omit<NodeConfig, "http" | "listen"> & {
  readonly http: Address | undefined;
  readonly listen: Address | undefined;
};

export const nodeOptionNames = settingNames.map(optionName);

/**
 * Validates the options of `open`.
 * @throws ConfigError if an option is missing or invalid, or if the options do not fit together
 */
export function openConfigOf(options: NodeOptions): OpenConfig {
  const given = new Map<string, unknown>(Object.entries(options).filter(([, value]) => value !== undefined));
  const settings: Record<string, unknown> = { name: "n1" };
  for (const name of settingNames) {
    const value = given.get(optionName(name)) ?? settingOf(name).fallback;
    if (value !== undefined) settings[name] = value;
  }
  // A program may compute `memory` as a share of the machine's, such as a third. The schema accepts only whole numbers,
  // so it is rounded down.
  if (typeof options.memory === "number") settings["memory"] = Math.floor(options.memory);
  const parsed = schema.safeParse(settings);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    const name = String(issue?.path[0] ?? "data") as SettingName;
    const option = optionName(name);
    if (!given.has(option)) throw new ConfigError(`${option} is missing`);
    throw invalidSetting(name, { origin: option, value: given.get(option) }, issue?.message);
  }
  if (options.listen === undefined && (options.seeds?.length ?? 0) > 0) {
    throw new ConfigError(
      "seeds requires listen, because the other nodes must be able to reach this one; give listen as HOST:PORT",
    );
  }
  // `settings` has the default `listen` and `http` addresses of `kvorum start` if none were given. Those are removed
  // below, because an embedded node opens only the ports that were asked for.
  const asked = toNodeConfig(parsed.data);
  if (asked.changesWeight === true && asked.weight === undefined)
    throw new ConfigError("changeWeight requires weight, the new weight of this node");
  const config = options.listen === undefined ? asked : withReachableAddresses(asked);
  const opened = {
    ...config,
    listen: options.listen === undefined ? undefined : config.listen,
    http: options.http === undefined ? undefined : config.http,
  };
  refuseExposure(opened);
  return opened;
}

/** Converts `gossip-interval` to `gossipInterval`. */
function optionName(setting: string): string {
  return setting.replaceAll(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
