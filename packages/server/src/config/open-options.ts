/**
 * Converts the options of `open` to the configuration of a node. They are the settings of `kvorum start`, in camel
 * case.
 */
import { ConfigError } from "./config-error.js";
import type { Address } from "./address.js";
import type { Engine } from "./engine.js";
import { refuseExposure } from "./exposure.js";
import { withReachableAddresses } from "./resolve-config.js";
import { schema, toNodeConfig } from "./schema.js";
import type { NodeConfig } from "./node-config.js";
import { settingNames, settingOf } from "./settings.js";

/**
 * Durations are texts such as `200ms`, `10s` or `3h`. Addresses are `host:port`; port 0 lets the system choose a free
 * one.
 */
export interface NodeOptions {
  /** The data folder. It is created if it does not exist. Only one process at a time can open it. */
  readonly data: string;
  /** The member's name (default `n1`). A folder must always be opened under the same name. */
  readonly name?: string | undefined;
  /**
   * The address at which members and clients reach this node. Without it the node runs alone: it opens no port and
   * connects only to the sites of its links.
   */
  readonly listen?: string | undefined;
  /** The address for HTTP, including metrics. Without it the node does not serve HTTP. */
  readonly http?: string | undefined;
  /** The address for DynamoDB's API. Without it the node does not serve that. */
  readonly dynamodb?: string | undefined;
  /** States that the disks are encrypted, or that backups are taken. Tables then take and show these settings. */
  readonly dynamodbProvided?: readonly ("encryption" | "recovery")[] | undefined;
  /** The twelve digits of the account in ARNs (default: made from the cluster's id). */
  readonly dynamodbAccount?: string | undefined;
  /**
   * Addresses of members through which a new node joins their cluster. Without seeds, a node with a new folder founds a
   * cluster.
   */
  readonly seeds?: readonly string[] | undefined;
  /** Further host names by which HTTP clients reach this node, such as a load balancer's. */
  readonly httpHosts?: readonly string[] | undefined;
  /** Origins of web pages that may use this node over HTTP, such as `https://app.example`. */
  readonly corsOrigin?: readonly string[] | undefined;
  readonly zone?: string | undefined;
  /** A whole number (default 1). With weight N, the node gets N times the share of one with weight 1. */
  readonly weight?: number | undefined;
  /** Gives `weight` to a node that has joined with another weight, which moves replicas. Without it, the node keeps its weight. */
  readonly changeWeight?: boolean | undefined;
  /** The address that this node tells others, if they cannot reach it at `listen`. */
  readonly advertise?: string | undefined;
  readonly httpAdvertise?: string | undefined;
  /**
   * Used only when a cluster is founded: the number of partitions of the ring (default 256), and of replicas of each
   * key (N, default 3).
   */
  readonly partitions?: number | undefined;
  readonly replicas?: number | undefined;
  /** Asks for tokens. Once one member was started with it, the whole cluster does so for good. */
  readonly auth?: boolean | undefined;
  /** The folder with this node's certificate (`ca.crt`, `tls.crt`, `tls.key`), for HTTP and the peer port with TLS. */
  readonly tls?: string | undefined;
  /** Also accepts connections without TLS, while a running cluster turns it on. */
  readonly tlsOptional?: boolean | undefined;
  /** Lets other machines use this node without tokens or TLS. Without it, `open` refuses addresses that they can reach. */
  readonly insecure?: boolean | undefined;
  /** Admits a new node to a cluster that asks for tokens. */
  readonly joinToken?: string | undefined;
  /** The storage engine of a new data folder (default `log`). */
  readonly engine?: Engine | undefined;
  /**
   * One budget for all caches and buffers: bytes, or a text such as `512mb`; at least 64 MiB. The index of keys comes on
   * top. The default follows the container's limit, or the machine's memory.
   */
  readonly memory?: number | string | undefined;
  /** Bytes, or a text such as `4MiB`. */
  readonly valueBytesMax?: number | string | undefined;
  readonly siblingsMax?: number | undefined;
  /** The most bytes that all siblings of a key may have together, without the largest one. */
  readonly siblingsBytesMax?: number | string | undefined;
  readonly gossipInterval?: string | undefined;
  readonly antiEntropyInterval?: string | undefined;
  readonly handoffInterval?: string | undefined;
  readonly hintTtl?: string | undefined;
  /** How long discarded candidates of documents, and overwritten values of last-write-wins buckets, can be viewed and restored (default `24h`); `0` keeps none. */
  readonly lwwHistory?: string | 0 | undefined;
}

/** The configuration that results from {@link NodeOptions}. */
export type OpenConfig = Omit<NodeConfig, "http" | "listen"> & {
  readonly http: Address | undefined;
  readonly listen: Address | undefined;
};

export const nodeOptionNames = settingNames.map(optionName);

/** @throws ConfigError with one line that names the option and what is allowed */
export function openConfigOf(options: NodeOptions): OpenConfig {
  const given = new Map<string, unknown>(Object.entries(options).filter(([, value]) => value !== undefined));
  const settings: Record<string, unknown> = { name: "n1" };
  for (const name of settingNames) {
    const value = given.get(optionName(name)) ?? settingOf(name).fallback;
    if (value !== undefined) settings[name] = value;
  }
  // A program may compute a part of its memory, which is seldom a whole number.
  if (typeof options.memory === "number") settings["memory"] = Math.floor(options.memory);
  const parsed = schema.safeParse(settings);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    const option = optionName(String(issue?.path[0] ?? "data"));
    if (!given.has(option)) throw new ConfigError(`${option} is missing`);
    throw new ConfigError(`${option} is ${JSON.stringify(given.get(option))}: ${issue?.message ?? "not allowed"}`);
  }
  if (options.listen === undefined && (options.seeds?.length ?? 0) > 0) {
    throw new ConfigError(
      "seeds requires listen, because the other nodes must be able to reach this one; give listen as HOST:PORT",
    );
  }
  // `kvorum start` has default addresses. An embedded node opens only the ports that were asked for.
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
