/**
 * Messages by which two owners find and repair their differences (Dynamo §4.7): anti-entropy, and the repair of damaged
 * records.
 */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { readFlags, readList, readOneOf, writeFlags, writeList, writeOneOf } from "./codec-parts.js";
import { reply, request, type Described } from "./descriptor.js";

/** Begins an exchange: sends the sum over all partitions that both own. */
export interface Compare {
  readonly kind: "compare";
  /** The partitions that `sum` covers, one bit each. Undefined: the receiver's own set, if its hash is `setHash`. */
  readonly set: Uint8Array | undefined;
  readonly setHash: bigint;
  readonly sum: bigint;
}

export interface Compared {
  readonly kind: "compared";
  /**
   * `differs`: the receiver expects `branch` questions. `busy`: it is in another exchange. `other-set`: it would
   * compare other partitions, those in `set`.
   */
  readonly verdict: "same" | "differs" | "busy" | "other-set";
  /** Empty except with `other-set`. */
  readonly set: Uint8Array;
}

/** A node of the hash tree that differs (merkle/prefix.ts). */
export interface BranchNode {
  readonly level: number;
  readonly path: number;
  /** Asks for the keys below the node instead of its children, because the node is a leaf of the sender's tree. */
  readonly keys: boolean;
}

/** Asks for the next level below some nodes. Without nodes it ends the exchange. */
export interface Branch {
  readonly kind: "branch";
  readonly nodes: readonly BranchNode[];
}

export interface KeyDigest {
  readonly hash: bigint;
  readonly digest: bigint;
}

/** The sums of a node's sixteen children, or the keys below the node. */
export type BranchedNode =
  | { readonly kind: "children"; readonly sums: readonly bigint[] }
  | { readonly kind: "keys"; readonly keys: readonly KeyDigest[] };

export interface Branched {
  readonly kind: "branched";
  /** In the order of the question. Empty if the receiver is no longer in an exchange with the sender. */
  readonly nodes: readonly BranchedNode[];
}

/** Asks again for the digests of keys that differed: writes that were in flight have arrived by now (known disaster 25). */
export interface Recheck {
  readonly kind: "recheck";
  readonly hashes: readonly bigint[];
}

export interface Rechecked {
  readonly kind: "rechecked";
  /** One digest for each hash of the request, in its order. 0: there is no record, or it is marked as reaped. */
  readonly digests: readonly bigint[];
}

export interface NamedState {
  readonly id: Uint8Array;
  readonly body: Uint8Array;
}

/** Sends states to merge, and asks for the states of other keys by their hashes. */
export interface Merge {
  readonly kind: "merge";
  readonly states: readonly NamedState[];
  readonly wanted: readonly bigint[];
}

export interface Merged {
  readonly kind: "merged";
  /** How many of the states were stored durably. The others met a full disk, or the receiver does not own them. */
  readonly kept: number;
  /** The receiver's states of these keys where they contain more than was sent, and the states asked for. */
  readonly states: readonly NamedState[];
  /** False if not all states asked for fitted into this reply. */
  readonly complete: boolean;
}

/** Starts anti-entropy with all other owners now (`start`), or asks for its progress. */
export interface Repair {
  readonly kind: "repair";
  readonly start: boolean;
}

export interface RepairStatus {
  readonly kind: "repair-status";
  readonly running: boolean;
  readonly exchanges: number;
  readonly keysRepaired: number;
  readonly bytesSent: number;
  /** Milliseconds since the epoch; 0 if it never finished. */
  readonly finishedAt: number;
  /** How many other owners this run has compared with, and how many there are. */
  readonly done: number;
  readonly total: number;
}

const verdicts = ["same", "differs", "busy", "other-set"] as const;
const nodeKinds = ["children", "keys"] as const;
const CHILDREN = 16;

export const exchangeMessages = {
  compare: request<Compare>({
    number: 60,
    size: "small",
    carries: "no-state",
    write(writer, message) {
      writeFlags(writer, message.set !== undefined);
      if (message.set !== undefined) writer.blob(message.set);
      writer.u64(message.setHash);
      writer.u64(message.sum);
    },
    read(reader) {
      const set = readFlags(reader, 1)(0) ? reader.blob() : undefined;
      return { kind: "compare", set, setHash: reader.u64(), sum: reader.u64() };
    },
  }),
  compared: reply<Compared>({
    number: 61,
    size: "small",
    write(writer, message) {
      writeOneOf(writer, verdicts, message.verdict);
      writer.blob(message.set);
    },
    read: (reader) => ({ kind: "compared", verdict: readOneOf(reader, verdicts), set: reader.blob() }),
  }),
  branch: request<Branch>({
    number: 62,
    size: "list",
    carries: "no-state",
    check: ({ nodes }, valid) => valid.treeNodes(nodes.length),
    write(writer, message) {
      writeList(writer, message.nodes, ({ level, path, keys }) => {
        writer.u8(level);
        writer.uvarint(path);
        writeFlags(writer, keys);
      });
    },
    read: (reader) => ({
      kind: "branch",
      nodes: readList(reader, () => ({
        level: reader.u8(),
        path: reader.uvarint(),
        keys: readFlags(reader, 1)(0),
      })),
    }),
  }),
  branched: reply<Branched>({
    number: 63,
    size: "list",
    write: (writer, message) => writeList(writer, message.nodes, (node) => writeNode(writer, node)),
    read: (reader) => ({ kind: "branched", nodes: readList(reader, () => readNode(reader)) }),
  }),
  recheck: request<Recheck>({
    number: 64,
    size: "list",
    carries: "no-state",
    check: ({ hashes }, valid) => valid.hashes(hashes),
    write: (writer, message) => writeList(writer, message.hashes, (hash) => writer.u64(hash)),
    read: (reader) => ({ kind: "recheck", hashes: readList(reader, () => reader.u64()) }),
  }),
  rechecked: reply<Rechecked>({
    number: 65,
    size: "list",
    write: (writer, message) => writeList(writer, message.digests, (digest) => writer.u64(digest)),
    read: (reader) => ({ kind: "rechecked", digests: readList(reader, () => reader.u64()) }),
  }),
  merge: request<Merge>({
    number: 66,
    size: "any",
    carries: "states",
    check: ({ states, wanted }, valid) => valid.ids(states) ?? valid.hashes(wanted),
    write(writer, message) {
      writeStates(writer, message.states);
      writeList(writer, message.wanted, (hash) => writer.u64(hash));
    },
    read: (reader) => ({
      kind: "merge",
      states: readStates(reader),
      wanted: readList(reader, () => reader.u64()),
    }),
  }),
  merged: reply<Merged>({
    number: 67,
    size: "any",
    check: ({ states }, valid) => valid.ids(states),
    write(writer, message) {
      writer.uvarint(message.kept);
      writeStates(writer, message.states);
      writeFlags(writer, message.complete);
    },
    read: (reader) => ({
      kind: "merged",
      kept: reader.uvarint(),
      states: readStates(reader),
      complete: readFlags(reader, 1)(0),
    }),
  }),
  repair: request<Repair>({
    number: 68,
    size: "small",
    carries: "no-state",
    write: (writer, message) => writeFlags(writer, message.start),
    read: (reader) => ({ kind: "repair", start: readFlags(reader, 1)(0) }),
  }),
  "repair-status": reply<RepairStatus>({
    number: 69,
    size: "small",
    write(writer, message) {
      writeFlags(writer, message.running);
      const { exchanges, keysRepaired, bytesSent, finishedAt, done, total } = message;
      for (const count of [exchanges, keysRepaired, bytesSent, finishedAt, done, total]) writer.uvarint(count);
    },
    read: (reader) => ({
      kind: "repair-status",
      running: readFlags(reader, 1)(0),
      exchanges: reader.uvarint(),
      keysRepaired: reader.uvarint(),
      bytesSent: reader.uvarint(),
      finishedAt: reader.uvarint(),
      done: reader.uvarint(),
      total: reader.uvarint(),
    }),
  }),
};

export type ExchangeRequest = Described<typeof exchangeMessages, "handler">;

/** Many of the sixteen children are empty: a bit mask says which sums follow. */
function writeNode(writer: Writer, node: BranchedNode): void {
  writeOneOf(writer, nodeKinds, node.kind);
  if (node.kind === "keys") {
    writeList(writer, node.keys, ({ hash, digest }) => {
      writer.u64(hash);
      writer.u64(digest);
    });
    return;
  }
  writer.u16(node.sums.reduce((mask, sum, index) => (sum === 0n ? mask : mask | (1 << index)), 0));
  for (const sum of node.sums) if (sum !== 0n) writer.u64(sum);
}

function readNode(reader: Reader): BranchedNode {
  if (readOneOf(reader, nodeKinds) === "keys") {
    return { kind: "keys", keys: readList(reader, () => ({ hash: reader.u64(), digest: reader.u64() })) };
  }
  const mask = reader.u16();
  const sums = Array.from({ length: CHILDREN }, (_, index) => (((mask >> index) & 1) === 1 ? givenSum(reader) : 0n));
  return { kind: "children", sums };
}

function givenSum(reader: Reader): bigint {
  const sum = reader.u64();
  // Refuse a sum of 0, which must be left out: each message has only one encoding.
  if (sum === 0n) throw new MalformedError("a sum of 0 that is announced");
  return sum;
}

function writeStates(writer: Writer, states: readonly NamedState[]): void {
  writeList(writer, states, ({ id, body }) => {
    writer.blob(id);
    writer.blob(body);
  });
}

function readStates(reader: Reader): NamedState[] {
  return readList(reader, () => ({ id: reader.blob(), body: reader.blob() }));
}
