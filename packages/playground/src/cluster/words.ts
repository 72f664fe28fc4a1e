/** Says in words what a message between nodes means, by topic. Each function returns undefined for messages of other topics. */
import { count } from "@kvorum/console";
import type { Sibling } from "@kvorum/core";
import { cartOfBytes, cartText } from "./cart.js";
import type { Cluster } from "./cluster.js";
import type { Flight } from "./traffic.js";

/** The cart, or how many siblings it has. */
export function versionsText(versions: readonly Sibling[]): string {
  const [first] = versions;
  if (first === undefined) return "no cart";
  return versions.length > 1 ? `${versions.length} siblings` : cartText(cartOfBytes(first.value));
}

/** Reads, writes and hints. */
export function ofRequests(cluster: Cluster, { message }: Flight): string | undefined {
  const held = (body: Uint8Array = new Uint8Array()): string => versionsText(cluster.versionsIn(body));
  switch (message.kind) {
    case "put":
      return `${message.hops > 0 ? "Forwarded write" : "Write"}: ${message.value && cartText(cartOfBytes(message.value))}`;
    case "put-done":
      return `Written, on ${count(message.received, "disk")} so far`;
    case "get":
      return message.hops > 0 ? "Forwarded read" : "Read the cart";
    case "got":
      return `From ${count(message.received, "replica")}: ${held(message.body)}`;
    case "failed":
      return `Failed: ${message.failure.detail}`;
    case "store":
      return `Store a copy: ${held(message.body)}`;
    case "stores":
      return `Store a copy: ${message.states.map(({ body }) => held(body)).join("; ")}`;
    case "store-hint":
      return `Keep this for ${message.name}: ${held(message.body)}`;
    case "stored":
    case "stores-said":
      return (message.kind === "stored" ? [message.status] : message.statuses).every((status) => status === "durable")
        ? "It is on my disk"
        : "I could not store it";
    case "digest":
    case "digests":
      return "What is the hash of your copy?";
    case "digested":
    case "digests-said":
      return (message.kind === "digested" ? [message] : message.digests)
        .map(({ status, digest }) =>
          status === "state" ? `My copy has the hash ${shortHash(digest)}` : "I have no reliable copy",
        )
        .join("; ");
    case "fetch":
    case "peek":
      return "Send me your copy";
    case "fetched":
      return `I have ${held(message.body)}`;
    default:
      return undefined;
  }
}

/** Joins, and the data that moves to new owners. */
export function ofTransfers({ message }: Flight): string | undefined {
  switch (message.kind) {
    case "join":
      return "May I join?";
    case "welcome":
      return "Welcome. These are the members and their partitions";
    case "pull":
      return `Send me ${count(message.hashes.length, "key")} of partition ${message.partition}`;
    case "pulled":
      return `Here ${message.states.length === 1 ? "is" : "are"} ${count(message.states.length, "key")}`;
    default:
      return undefined;
  }
}

/** A comparison of Merkle trees, from the moment at which it has found a difference. */
export function ofRepair({ message }: Flight): string | undefined {
  switch (message.kind) {
    case "compared":
      return message.verdict === "differs" ? "My root hash differs from yours" : undefined;
    case "branch": {
      const [first] = message.nodes;
      if (first === undefined) return "We are done";
      if (first.level === 0) return "Send the hashes below your root";
      return first.keys
        ? `List the keys in ${count(message.nodes.length, "leaf", "leaves")}`
        : `Send the hashes below ${count(message.nodes.length, "branch", "branches")}`;
    }
    case "branched": {
      const hashes = message.nodes.flatMap((node) => (node.kind === "keys" ? [] : node.sums)).length;
      const keys = message.nodes.flatMap((node) => (node.kind === "keys" ? node.keys : [])).length;
      return hashes > 0 ? count(hashes, "hash", "hashes") : `${count(keys, "key")}, each with its hash`;
    }
    case "recheck":
      return `Check ${count(message.hashes.length, "key")} again, in case a write was in flight`;
    case "rechecked":
      return "These are their hashes now";
    case "merge":
      return `Merge my copies of ${count(message.states.length, "key")} with yours`;
    case "merged":
      return message.states.length > 0 ? `Merged. You need ${count(message.states.length, "key")} of mine` : "Merged";
    default:
      return undefined;
  }
}

export function shortHash(hash: bigint): string {
  return hash.toString(16).padStart(16, "0").slice(0, 4);
}

const LABELS: Partial<Record<Flight["message"]["kind"], string>> = {
  put: "PUT",
  "put-done": "done",
  get: "GET",
  got: "cart",
  pull: "ask",
  pulled: "keys",
  gossip: "heartbeat",
  store: "copy",
  stores: "copy",
  "store-hint": "copy + hint",
  stored: "stored",
  "stores-said": "stored",
  digest: "hash?",
  digests: "hash?",
  digested: "hash",
  "digests-said": "hash",
  fetch: "copy?",
  peek: "copy?",
  fetched: "copy",
  compared: "differs",
  branch: "below?",
  branched: "hashes",
};

/** A word that fits on the message while it flies. */
export function labelOf({ message }: Flight): string {
  return LABELS[message.kind] ?? message.kind;
}
