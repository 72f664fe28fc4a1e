/**
 * Messages by which two owners find and repair their differences (Dynamo §4.7): anti-entropy, and the repair of damaged
 * records.
 */
import { MalformedError, type Reader } from "../base/bytes.js";
import { declared, reply, request, type Described } from "./descriptor.js";
import { blob, fields, flag, list, oneOf, optional, u64, u8, uvarint, type Field, type ValueOf } from "./fields.js";

/**
 * Identifies a node of the Merkle tree whose hash differs between the two replicas in an anti-entropy exchange, by its
 * level and its path from the root (merkle/prefix.ts).
 */
const branchNode = fields({
  level: u8,
  path: uvarint,
  /**
   * If true, asks for the keys below this Merkle tree node instead of its children, because it is a leaf in the
   * sender's tree.
   */
  keys: flag,
});
export type BranchNode = ValueOf<typeof branchNode>;

const keyDigests = list(fields({ hash: u64, digest: u64 }));
export type KeyDigest = ValueOf<typeof keyDigests>[number];

/**
 * What a replica reports about one Merkle tree node: either the sums (hashes) of the node's sixteen children, or the
 * keys below the node.
 */
export type BranchedNode =
  | { readonly kind: "children"; readonly sums: readonly bigint[] }
  | { readonly kind: "keys"; readonly keys: readonly KeyDigest[] };

const nodeKind = oneOf(["children", "keys"]);
const CHILDREN = 16;

/**
 * Encodes a {@link BranchedNode}. Many of a node's sixteen children are empty, so only non-zero sums are sent, after a
 * bit mask that says which they are.
 */
const branchedNode: Field<BranchedNode> = {
  write(writer, node) {
    nodeKind.write(writer, node.kind);
    if (node.kind === "keys") return keyDigests.write(writer, node.keys);
    writer.u16(node.sums.reduce((mask, sum, index) => (sum === 0n ? mask : mask | (1 << index)), 0));
    for (const sum of node.sums) if (sum !== 0n) writer.u64(sum);
  },
  read(reader) {
    if (nodeKind.read(reader) === "keys") return { kind: "keys", keys: keyDigests.read(reader) };
    const mask = reader.u16();
    const sums = Array.from({ length: CHILDREN }, (_, index) => (((mask >> index) & 1) === 1 ? givenSum(reader) : 0n));
    return { kind: "children", sums };
  },
};

function givenSum(reader: Reader): bigint {
  const sum = reader.u64();
  // A sum is the hash of a child of a Merkle tree node. The encoder leaves out the children whose sum is 0, so refuse a
  // 0 that was sent: each message has only one valid encoding.
  if (sum === 0n) throw new MalformedError("a sum of 0 that is announced");
  return sum;
}

const namedState = fields({ id: blob, body: blob });
export type NamedState = ValueOf<typeof namedState>;

export const exchangeMessages = declared({
  /**
   * Begins an anti-entropy exchange. It sends the sum of the Merkle tree roots of all partitions that both members own.
   */
  compare: request({
    number: 60,
    size: "small",
    carries: "no-state",
    ...fields({
      /**
       * The partitions whose Merkle tree roots were added up to give `sum`, one bit each. To save bytes, this may be
       * undefined. The receiver then uses the partitions that it believes both members own, provided that their set has
       * the hash `setHash`.
       */
      set: optional(blob),
      setHash: u64,
      sum: u64,
    }),
  }),
  compared: reply({
    number: 61,
    size: "small",
    ...fields({
      /**
       * The result of comparing the sums.
       * - `same`: the sums are equal.
       * - `differs`: they are not, and the responding member now expects `branch` requests.
       * - `busy`: the responding member is in another exchange.
       * - `other-set`: it would compare different partitions, which it lists in `set`.
       */
      verdict: oneOf(["same", "differs", "busy", "other-set"]),
      /**
       * The partitions whose Merkle trees the responding member would compare in this anti-entropy exchange, one bit
       * each. It is empty unless they differ from the requester's (the verdict `other-set`).
       */
      set: blob,
    }),
  }),
  /** Asks for the next level of the Merkle tree below the given tree nodes. An empty list ends the exchange. */
  branch: request({
    number: 62,
    size: "list",
    carries: "no-state",
    ...fields({ nodes: list(branchNode) }),
    check: ({ nodes }, valid) => valid.treeNodes(nodes.length),
  }),
  /**
   * The response to `branch`, with one entry for each requested tree node, in the same order. Empty if the responding
   * member is no longer in an exchange with the requester.
   */
  branched: reply({ number: 63, size: "list", ...fields({ nodes: list(branchedNode) }) }),
  /**
   * Asks again for the digests of keys that differed. A difference may only have been a write in flight, which has
   * arrived by now and needs no repair (known disaster 25).
   */
  recheck: request({
    number: 64,
    size: "list",
    carries: "no-state",
    ...fields({ hashes: list(u64) }),
    check: ({ hashes }, valid) => valid.hashes(hashes),
  }),
  /**
   * The response to `recheck`, by which anti-entropy asks again for the digests of keys that differed. It has one
   * digest for each key hash in the request, in the same order. A digest of 0 means that the key has no record, or only
   * a tombstone that is already marked for removal.
   */
  rechecked: reply({ number: 65, size: "list", ...fields({ digests: list(u64) }) }),
  /** Sends states to merge, and asks for the states of other keys by their hashes. */
  merge: request({
    number: 66,
    size: "any",
    carries: "states",
    ...fields({ states: list(namedState), wanted: list(u64) }),
    check: ({ states, wanted }, valid) => valid.ids(states) ?? valid.hashes(wanted),
  }),
  merged: reply({
    number: 67,
    size: "any",
    ...fields({
      /**
       * How many of the request's states were stored durably. The others were not, because the disk was full or the
       * responding member does not own their keys.
       */
      kept: uvarint,
      /**
       * The states that the request asked for in `wanted`, and the responding member's state of each key for which it
       * knows more than the request contained.
       */
      states: list(namedState),
      /**
       * False if some of the states that the anti-entropy request `merge` has asked for did not fit into this response.
       */
      complete: flag,
    }),
    check: ({ states }, valid) => valid.ids(states),
  }),
  /**
   * With `start`, makes the receiver begin anti-entropy with all other owners now. Without it, only asks for the
   * progress of that repair.
   */
  repair: request({ number: 68, size: "small", carries: "no-state", ...fields({ start: flag }) }),
  "repair-status": reply({
    number: 69,
    size: "small",
    ...fields({
      running: flag,
      exchanges: uvarint,
      keysRepaired: uvarint,
      bytesSent: uvarint,
      /** When the last repair finished, in milliseconds since the epoch; 0 if none has finished. */
      finishedAt: uvarint,
      /**
       * A requested repair runs anti-entropy with each other owner of this member's partitions. `done` is how many of
       * them it has finished with so far, out of `total`.
       */
      done: uvarint,
      total: uvarint,
    }),
  }),
});

export type Merge = ValueOf<typeof exchangeMessages.merge>;
export type RepairStatus = ValueOf<(typeof exchangeMessages)["repair-status"]>;
export type ExchangeRequest = Described<typeof exchangeMessages, "handler">;
