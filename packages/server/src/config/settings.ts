/**
 * All settings of `kvorum start`. A setting's name, such as `gossip-interval`, is its flag and its key in a
 * configuration file, and gives the name of its environment variable (`KVORUM_GOSSIP_INTERVAL`). schema.ts says which
 * values are allowed.
 */

export interface Setting {
  /** What follows the flag in the help text, such as `<path>`. Undefined for a switch. */
  readonly argument?: string;
  readonly help: string;
  /** The default value, as a user would write it. */
  readonly fallback?: string;
  /**
   * Set for a setting that `kvorum dev`, which runs a local cluster, does not simply pass on to all its nodes. Examples
   * are those that differ between nodes, and those that matter only when a cluster is bootstrapped.
   */
  readonly own?: true;
  /** Set for a setting whose value must not appear in messages or in the output of `kvorum config`. */
  readonly secret?: true;
}

const address = "<host:port>";
const interval = "<duration>";

export const settings = {
  name: {
    argument: "<name>",
    help: "the node's name, unique in the cluster; optional once the data directory exists",
    own: true,
  },
  data: { argument: "<dir>", help: "the data directory; created if it does not exist", own: true },
  http: {
    argument: address,
    help: "the address of the HTTP API and the console",
    fallback: "127.0.0.1:7400",
    own: true,
  },
  listen: {
    argument: address,
    help: "the address of the peer port, which other nodes and the TypeScript client use",
    fallback: "127.0.0.1:7401",
    own: true,
  },
  dynamodb: {
    argument: address,
    help: "the address of the DynamoDB API, such as 127.0.0.1:7402; the API is off unless you set this",
    own: true,
  },
  "dynamodb-provided": {
    argument: "<what,…>",
    help:
      "declare that you encrypt the disks (encryption) or take backups (recovery), so that DynamoDB tables " +
      "accept and report these settings",
  },
  "dynamodb-account": {
    argument: "<digits>",
    help: "the account ID in ARNs; must be the same on all nodes (default: derived from the cluster ID)",
  },
  seeds: {
    argument: "<host:port,…>",
    help:
      "the peer addresses of nodes to join through; without seeds, a new node bootstraps its own cluster, and " +
      "new nodes with the same list bootstrap one together",
    own: true,
  },
  zone: {
    argument: "<zone>",
    help: "the node's failure domain, such as a rack or an availability zone; replicas are spread across zones",
    fallback: "default",
    own: true,
  },
  "change-zone": {
    help: "move a node that joined in another zone to --zone; replicas are rebalanced accordingly",
    own: true,
  },
  weight: {
    argument: "<weight>",
    help: "the node's capacity: with weight N, it gets N times the data and requests of a node with weight 1 (default 1)",
    own: true,
  },
  "change-weight": {
    help: "give --weight to a node that joined with another weight; replicas are rebalanced accordingly",
    own: true,
  },
  processes: {
    argument: "<count>",
    help: "run this many nodes on this machine, or auto for one per CPU core (docs/guide/sizing.md)",
    own: true,
  },
  partitions: {
    argument: "<count>",
    help: "the number of partitions in the ring, a power of two; applies only to a new cluster (default 256)",
    own: true,
  },
  replicas: {
    argument: "<count>",
    help: "the number of replicas of each key, N; applies only to a new cluster (default 3)",
    own: true,
  },
  advertise: {
    argument: address,
    help: "the address at which other nodes reach this one, if it differs from --listen",
    own: true,
  },
  "http-advertise": {
    argument: address,
    help: "the address at which HTTP clients reach this node, if it differs from --http",
    own: true,
  },
  "http-hosts": {
    argument: "<name,…>",
    help: "additional host names that HTTP clients may use for this node, such as that of a load balancer; needs --auth or --insecure",
  },
  "cors-origin": {
    argument: "<url,…>",
    help: "the web origins that may use this node over HTTP (CORS), such as https://app.example; all others are rejected",
  },
  auth: {
    help:
      "require authentication with tokens; once one node starts with this, it applies to the whole cluster " +
      "permanently",
  },
  tls: {
    argument: "<dir>",
    help:
      "encrypt HTTP and the peer port, using ca.crt, tls.crt and tls.key from this directory; `kvorum certs node " +
      "NAME` creates them",
    own: true,
  },
  "tls-optional": {
    help: "also accept unencrypted connections, so that you can turn on TLS one node at a time",
  },
  insecure: {
    help: "allow other machines to use this node without tokens or TLS, and allow its links to connect without TLS",
    own: true,
  },
  "join-token": {
    argument: "<token>",
    help:
      "the token for joining a cluster that requires authentication, from `kvorum join-token NAME`; with " +
      "--processes, a comma-separated token for each node",
    own: true,
    secret: true,
  },
  "new-admin-token": {
    help: "write a new administrator token to the data directory, in case all others are lost",
    own: true,
  },
  memory: {
    argument: "<size>",
    help:
      "the total memory for each node's caches and buffers, such as 512mb; Node.js and the key index need " +
      "additional memory (default: based on the container's limit or the machine's memory)",
  },
  engine: { argument: "<engine>", help: "the storage engine of the data directory: log or lmdb", fallback: "log" },
  "gossip-interval": { argument: interval, help: "time between gossip rounds", fallback: "1s" },
  "anti-entropy-interval": {
    argument: interval,
    help: "time between anti-entropy rounds, in which replicas compare their Merkle trees",
    fallback: "1m",
  },
  "handoff-interval": {
    argument: interval,
    help: "time between hinted handoff attempts",
    fallback: "10s",
  },
  "slow-request": {
    argument: interval,
    help: "log requests that take longer than this, with the replicas involved and their response times",
    fallback: "500ms",
  },
  drain: {
    argument: interval,
    help:
      "on SIGTERM or after a leave, keep serving until no HTTP request has arrived for this long; meanwhile the node " +
      "reports that it is not ready, and closes each connection after responding",
    fallback: "0s",
  },
  "log-format": { argument: "<format>", help: "the log format: text, or json for log collectors", fallback: "text" },
  "log-level": {
    argument: "<level>",
    help: "the minimum log level: debug (logs every HTTP request), info, warn or error",
    fallback: "info",
  },
  "hint-ttl": {
    argument: interval,
    help: "how long a hint waits for its intended node before it may go to any replica of the key; hints never expire",
    fallback: "3h",
  },
  "reap-interval": {
    argument: interval,
    help: "time between garbage collection passes over tombstones",
    fallback: "10s",
  },
  "message-life": {
    argument: interval,
    help:
      "how long a timed-out message may still be in transit; garbage collection of tombstones waits this long; " +
      "must be the same on all nodes",
    fallback: "20s",
  },
  "lww-history": {
    argument: interval,
    help:
      "how long you can view and restore discarded conflicting values of documents, and overwritten values in " +
      "last-write-wins buckets; 0 turns this off",
    fallback: "24h",
  },
  "order-cache-bytes": {
    argument: "<bytes>",
    help: "memory for the sorted index behind ranges, listings and secondary indexes; overrides its share of --memory",
  },
  "request-timeout": { argument: interval, help: "the timeout for requests that do not set their own", fallback: "5s" },
  "value-bytes-max": {
    argument: "<bytes>",
    help: "the maximum size of a value, such as 4MiB; must be the same on all nodes",
    fallback: "1MiB",
  },
  "siblings-max": {
    argument: "<count>",
    help: "once a key has this many siblings, puts without a causal context are rejected",
    fallback: "256",
  },
  "siblings-bytes-max": {
    argument: "<bytes>",
    help: "like --siblings-max, but limits the total size of all siblings except the largest",
    fallback: "8MiB",
  },
  "no-hints": { help: "turn off fallback replicas and hinted handoff, which makes every quorum strict" },
  "no-read-repair": { help: "turn off read repair, which updates stale replicas that a read finds" },
  "no-anti-entropy": { help: "turn off periodic anti-entropy; kvorum repair still works" },
} as const satisfies Record<string, Setting>;

export type SettingName = keyof typeof settings;
export const settingNames = Object.keys(settings) as readonly SettingName[];

export function settingOf(name: SettingName): Setting {
  return settings[name];
}

/** The environment variable of a setting: for `gossip-interval` it is `KVORUM_GOSSIP_INTERVAL`. */
export function environmentName(setting: string): string {
  return `KVORUM_${setting.toUpperCase().replaceAll("-", "_")}`;
}

/** A setting's value as the user wrote it, for error messages and the table of `kvorum config`. */
export interface RawSetting {
  readonly value: unknown;
  /** Where the value comes from: `--http`, `KVORUM_HTTP`, `http in kvorum.toml` or `default`. */
  readonly origin: string;
}
