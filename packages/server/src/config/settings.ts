/**
 * All settings of `kvorum start`: the name of each is its flag, its key in a configuration file and, in capitals, its
 * environment variable. schema.ts says which values are allowed.
 */

export interface Setting {
  /** What follows the flag in the help text, such as `<path>`. Undefined for a switch. */
  readonly argument?: string;
  readonly help: string;
  /** The default, as a user would write it. */
  readonly fallback?: string;
  /**
   * Set for settings that differ between nodes, or that matter only when a cluster is founded. `kvorum dev` chooses
   * them itself and passes all others on to its nodes.
   */
  readonly own?: true;
  /** Its value is shown nowhere. */
  readonly secret?: true;
}

const address = "<host:port>";
const interval = "<duration>";

export const settings = {
  name: {
    argument: "<name>",
    help: "the member's name, unique in the cluster (a folder with data knows it)",
    own: true,
  },
  data: { argument: "<dir>", help: "the data folder; made when missing", own: true },
  http: { argument: address, help: "where HTTP is served", fallback: "127.0.0.1:7400", own: true },
  listen: { argument: address, help: "where peers and clients are served", fallback: "127.0.0.1:7401", own: true },
  dynamodb: {
    argument: address,
    help: "where DynamoDB's API is served, such as 127.0.0.1:7402; without it, it is not",
    own: true,
  },
  "dynamodb-provided": {
    argument: "<what,…>",
    help: "states that the disks are encrypted (encryption) or that backups are taken (recovery), so that tables take and show these settings",
  },
  "dynamodb-account": {
    argument: "<digits>",
    help: "the account in ARNs, the same on all members (default: made from the cluster's id)",
  },
  seeds: {
    argument: "<host:port,…>",
    help: "peer addresses to join through; without any a new folder founds a cluster, and new nodes that all have the same list found one together",
    own: true,
  },
  zone: { argument: "<zone>", help: "replicas are spread over zones", fallback: "default", own: true },
  "change-zone": {
    help: "move a member that has joined in another zone to --zone; replicas move with it",
    own: true,
  },
  processes: {
    argument: "<count>",
    help: "run this many members on this machine, or auto: one for each core (docs/guide/operating.md)",
    own: true,
  },
  partitions: {
    argument: "<count>",
    help: "at founding only: partitions of the ring, a power of two (default 256)",
    own: true,
  },
  replicas: { argument: "<count>", help: "at founding only: replicas of each key, N (default 3)", own: true },
  advertise: { argument: address, help: "where peers reach this node, when it is not --listen", own: true },
  "http-advertise": {
    argument: address,
    help: "where HTTP clients reach this node, when it is not --http",
    own: true,
  },
  "http-hosts": {
    argument: "<name,…>",
    help: "further names by which HTTP clients call this node, such as a load balancer's",
  },
  "cors-origin": {
    argument: "<url,…>",
    help: "web pages that may use this node over HTTP, such as https://app.example; all others are refused",
  },
  auth: {
    help: "ask for tokens; once one member was started with it, the whole cluster does so for good",
  },
  tls: {
    argument: "<dir>",
    help: "encrypt HTTP and the peer port, with the files ca.crt, tls.crt and tls.key of this folder: `kvorum certs node NAME` makes them",
    own: true,
  },
  "tls-optional": {
    help: "also accept connections without TLS, while a running cluster turns it on member by member",
  },
  insecure: {
    help: "let other machines use this node without tokens or TLS, and its links call them without TLS; otherwise both are refused",
    own: true,
  },
  "join-token": {
    argument: "<token>",
    help: "admits this node to a cluster that asks for tokens: `kvorum join-token NAME` gives one; with --processes one for each, with commas",
    own: true,
    secret: true,
  },
  "new-admin-token": {
    help: "write another administrator's token into the data folder, if all others are lost",
    own: true,
  },
  memory: {
    argument: "<size>",
    help: "one budget for all caches and buffers of each node, such as 512mb; Node.js and the index of keys come on top (default: follows the container's limit, or the machine's memory)",
  },
  engine: { argument: "<engine>", help: "what the data folder is made for: log or lmdb", fallback: "log" },
  "gossip-interval": { argument: interval, help: "time between gossip rounds", fallback: "1s" },
  "anti-entropy-interval": {
    argument: interval,
    help: "time between exchanges of hash trees with the other owners",
    fallback: "1m",
  },
  "handoff-interval": {
    argument: interval,
    help: "time between tries to hand hints over",
    fallback: "10s",
  },
  "slow-request": {
    argument: interval,
    help: "a request that takes longer is written to the log, with who was asked and when each answered",
    fallback: "500ms",
  },
  drain: {
    argument: interval,
    help: "on SIGTERM and at the end of a leave, go on answering until no request has come for this long: load balancers see that the node is not ready, and each answer closes its connection",
    fallback: "0s",
  },
  "log-format": { argument: "<format>", help: "text, or json for programs that collect logs", fallback: "text" },
  "log-level": {
    argument: "<level>",
    help: "the least important lines to write: debug (each HTTP request), info, warn or error",
    fallback: "info",
  },
  "hint-ttl": {
    argument: interval,
    help: "how long a hint waits for the member that it names, before any owner may take it; it never expires",
    fallback: "3h",
  },
  "reap-interval": { argument: interval, help: "time between looks for tombstones that can go", fallback: "10s" },
  "message-life": {
    argument: interval,
    help: "how long a message that was given up may still arrive: reaping waits for it; the same on all members",
    fallback: "20s",
  },
  "lww-history": {
    argument: interval,
    help: "how long discarded candidates of documents, and overwritten values of last-write-wins buckets, can be viewed and restored; 0 keeps none",
    fallback: "24h",
  },
  "order-cache-bytes": {
    argument: "<bytes>",
    help: "memory for the order of ranges, lists and indexes, in place of its share of --memory",
  },
  "request-timeout": { argument: interval, help: "how long a request may take unless it says so", fallback: "5s" },
  "value-bytes-max": {
    argument: "<bytes>",
    help: "the largest value that is taken, such as 4MiB; the same on all members",
    fallback: "1MiB",
  },
  "siblings-max": {
    argument: "<count>",
    help: "a key with this many siblings accepts no further put without a context",
    fallback: "256",
  },
  "siblings-bytes-max": {
    argument: "<bytes>",
    help: "the same for the bytes of all siblings except the largest",
    fallback: "8MiB",
  },
  "no-hints": { help: "no fallbacks and no hinted handoff: every quorum is strict" },
  "no-read-repair": { help: "no repair of replicas that a read finds behind" },
  "no-anti-entropy": { help: "no exchange of hash trees but on demand" },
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

/** The value as the user wrote it, for the table of `kvorum config`. */
export interface RawSetting {
  readonly value: unknown;
  /** Where the value comes from: `--http`, `KVORUM_HTTP`, `http in kvorum.toml` or `default`. */
  readonly origin: string;
}
