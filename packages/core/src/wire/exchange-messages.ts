/**
 * Messages by which two owners find and repair their differences (Dynamo §4.7): anti-entropy, and the repair of damaged
 * records.
 */
import { MalformedError, type Reader } from "../base/bytes.js";
import { declared, reply, request, type Described } from "./descriptor.js";
import { blob, fields, flag, list, oneOf, optional, u64, u8, uvarint, type Field, type ValueOf } from "./fields.js";

/** A node of the hash tree that differs (merkle/prefix.ts). */
const branchNode = fields({
  level: u8,
  path: uvarint,
  /** Asks for the keys below the node instead of its children, because the node is a leaf of the sender's tree. */
  keys: flag,
});
export type BranchNode = ValueOf<typeof branchNode>;

const keyDigests = list(fields({ hash: u64, digest: u64 }));
export type KeyDigest = ValueOf<typeof keyDigests>[number];

/** The sums of a node's sixteen children, or the keys below the node. */
export type BranchedNode =
  | { readonly kind: "children"; readonly sums: readonly bigint[] }
  | { readonly kind: "keys"; readonly keys: readonly KeyDigest[] };

const nodeKind = oneOf(["children", "keys"]);
const CHILDREN = 16;

/** Many of the sixteen children are empty: a bit mask says which sums follow. */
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
  // Refuse a sum of 0, which must be left out: each message has only one encoding.
  if (sum === 0n) throw new MalformedError("a sum of 0 that is announced");
  return sum;
}

const namedState = fields({ id: blob, body: blob });
export type NamedState = ValueOf<typeof namedState>;

export const exchangeMessages = declared({
  /** Begins an exchange: sends the sum over all partitions that both own. */
  compare: request({
    number: 60,
    size: "small",
    carries: "no-state",
    ...fields({
      /** The partitions that `sum` covers, one bit each. Undefined: the receiver's own set, if its hash is `setHash`. */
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
       * `differs`: the receiver expects `branch` questions. `busy`: it is in another exchange. `other-set`: it would
       * compare other partitions, those in `set`.
       */
      verdict: oneOf(["same", "differs", "busy", "other-set"]),
      /** Empty except with `other-set`. */
      set: blob,
    }),
  }),
  /** Asks for the next level below some nodes. Without nodes it ends the exchange. */
  branch: request({
    number: 62,
    size: "list",
    carries: "no-state",
    ...fields({ nodes: list(branchNode) }),
    check: ({ nodes }, valid) => valid.treeNodes(nodes.length),
  }),
  /** In the order of the question. Empty if the receiver is no longer in an exchange with the sender. */
  branched: reply({ number: 63, size: "list", ...fields({ nodes: list(branchedNode) }) }),
  /** Asks again for the digests of keys that differed: writes that were in flight have arrived by now (known disaster 25). */
  recheck: request({
    number: 64,
    size: "list",
    carries: "no-state",
    ...fields({ hashes: list(u64) }),
    check: ({ hashes }, valid) => valid.hashes(hashes),
  }),
  /** One digest for each hash of the request, in its order. 0: there is no record, or it is marked as reaped. */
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
      /** How many of the states were stored durably. The others met a full disk, or the receiver does not own them. */
      kept: uvarint,
      /** The receiver's states of these keys where they contain more than was sent, and the states asked for. */
      states: list(namedState),
      /** False if not all states asked for fitted into this reply. */
      complete: flag,
    }),
    check: ({ states }, valid) => valid.ids(states),
  }),
  /** Starts anti-entropy with all other owners now (`start`), or asks for its progress. */
  repair: request({ number: 68, size: "small", carries: "no-state", ...fields({ start: flag }) }),
  "repair-status": reply({
    number: 69,
    size: "small",
    ...fields({
      running: flag,
      exchanges: uvarint,
      keysRepaired: uvarint,
      bytesSent: uvarint,
      /** Milliseconds since the epoch; 0 if it never finished. */
      finishedAt: uvarint,
      /** How many other owners this run has compared with, and how many there are. */
      done: uvarint,
      total: uvarint,
    }),
  }),
});

export type Merge = ValueOf<typeof exchangeMessages.merge>;
export type RepairStatus = ValueOf<(typeof exchangeMessages)["repair-status"]>;
export type ExchangeRequest = Described<typeof exchangeMessages, "handler">;
