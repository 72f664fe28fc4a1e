/** All messages between nodes, and between clients and nodes, as types. message-codecs.ts encodes them. */
import type { Failure } from "../base/failure.js";
import type { QuorumArg } from "../base/quorum-arg.js";
import type { Trace } from "../base/trace.js";
import type { AskFactsKept, FactsKeptSaid } from "./admin-messages.js";
import type { ClientReply, ClientRequest } from "./client-messages.js";
import type { Hello, Proof, Refused } from "./greeting/greeting-messages.js";
import type { HintRequest } from "./hint-messages.js";
import type { ExchangeReply, ExchangeRequest } from "./exchange-messages.js";
import type { ByAssignment, RingReply, RingRequest } from "./ring-messages.js";
import type {
  AskReport,
  AskRisk,
  AskStart,
  ReapReply,
  ReapRequest,
  ReportSaid,
  RiskSaid,
  StartSaid,
} from "./reap-messages.js";
import type { SharedReply, SharedRequest } from "./shared/shared-messages.js";
import type { ReplicaStatus, StoredStatus } from "./shared/statuses.js";

export type { Challenge, Hello, Proof, Refused } from "./greeting/greeting-messages.js";

/**
 * A message with its request id. `deadlineMs` is the time left for the request when the message is sent, rather than a
 * point in time, because clocks of machines differ; 0 means that no reply is expected.
 */
export interface Envelope {
  readonly requestId: number;
  readonly deadlineMs: number;
  readonly message: Message;
}

/** Asks a replica for its state of a key. `id` is `bucket/key` in UTF-8. */
export interface Fetch extends ByAssignment {
  readonly kind: "fetch";
  readonly id: Uint8Array;
}

export interface Fetched {
  readonly kind: "fetched";
  readonly status: ReplicaStatus;
  /** The encoded state: always present with `state`, and with `unknown` if the replica holds an incomplete one. */
  readonly body: Uint8Array | undefined;
  /**
   * With `unknown`: the key's record is damaged, though its partition is synced. `body`, if present, is all that this
   * replica can still read of it.
   */
  readonly isDamaged?: boolean;
}

/** Asks a replica for the digest of its state. */
export interface Digest extends ByAssignment {
  readonly kind: "digest";
  readonly id: Uint8Array;
}

export interface Digested {
  readonly kind: "digested";
  readonly status: ReplicaStatus;
  readonly digest: bigint;
}

/** Sends a state that a replica must merge into its own and store. */
export interface Store extends ByAssignment {
  readonly kind: "store";
  readonly id: Uint8Array;
  readonly body: Uint8Array;
  /** The state contains those of all other owners, so a record that may lack writes is complete after merging it. */
  readonly complete: boolean;
}

export interface Stored {
  readonly kind: "stored";
  readonly status: StoredStatus;
}

/**
 * Asks a replica what it remembers of a write whose version was replaced. Sent for a retry of a write that the key's
 * state shows no trace of.
 */
export interface Recall {
  readonly kind: "recall";
  readonly id: Uint8Array;
  /** 16 bytes. */
  readonly operationId: Uint8Array;
}

export interface Recalled {
  readonly kind: "recalled";
  /** Encoded by versions/past-operation.ts; empty if it remembers nothing. */
  readonly operations: Uint8Array;
}

/** A client's read, sent to the node that should coordinate it. `hops`: how often it was forwarded, at most 1. */
export interface GetCommand {
  readonly kind: "get";
  readonly id: Uint8Array;
  readonly r: QuorumArg | undefined;
  readonly sloppy: boolean;
  readonly local: boolean;
  readonly hops: number;
  /** Whether the answer must include the request's trace. */
  readonly explain?: boolean | undefined;
}

/** The merged state, including tombstones, and a context that covers it. An empty body means that the key was never written. */
export interface Got {
  readonly kind: "got";
  readonly body: Uint8Array;
  readonly context: Uint8Array;
  readonly needed: number;
  readonly received: number;
  readonly fallbacks: number;
  /** Present if the request asked for it. */
  readonly trace?: Trace;
}

/** Identifies a write, so that its retries are recognised. */
export interface OperationTag {
  /** 16 bytes: a hash of the client's idempotency key. */
  readonly id: Uint8Array;
  /** A hash of the write's kind, key, context and value. The same id with another `check` is an error of the client. */
  readonly check: bigint;
  /** False if the client marked this as its first attempt: then owners need not be asked about an earlier one. */
  readonly maybeRetry: boolean;
}

/** A client's write. `value: undefined` deletes the key. With an empty context the write replaces no existing version. */
export interface PutCommand {
  readonly kind: "put";
  readonly id: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly contentType: string;
  /** Seconds until the value expires; 0 for never; undefined for the bucket's default. */
  readonly ttlSeconds?: number | undefined;
  /** When the value expires, in milliseconds since the epoch; instead of `ttlSeconds`. */
  readonly expiresAtMs?: number | undefined;
  /** Empty: the write replaces nothing. `CURRENT_CONTEXT`: it replaces what a quorum sees now. */
  readonly context: Uint8Array;
  /** Also replaces earlier writes of the same client: those whose operation id has the same client part, and a lower count. */
  readonly replacesOwn?: boolean | undefined;
  readonly w: QuorumArg | undefined;
  readonly sloppy: boolean;
  readonly ifAbsent: boolean;
  readonly operation: OperationTag | undefined;
  /** The client's name, to be stored with the version. */
  readonly writer?: string | undefined;
  readonly hops: number;
  /** Whether the answer must include the request's trace. */
  readonly explain?: boolean | undefined;
}

export interface PutDone {
  readonly kind: "put-done";
  readonly context: Uint8Array;
  /** Values that the coordinator now holds of the key. */
  readonly siblings: number;
  readonly needed: number;
  readonly received: number;
  readonly fallbacks: number;
  /** Present if the request asked for it. */
  readonly trace?: Trace;
}

export interface Failed {
  readonly kind: "failed";
  readonly failure: Failure;
}

/** A member's clocks, sent with each gossip message: milliseconds since the epoch. */
export interface ClockSaid {
  /** The wall clock of its machine. */
  readonly wallMs: number;
  /** The time that the cluster agrees on, as far as this member knows; 0 if it doesn't. */
  readonly clusterMs: number;
}

/** One of the three messages of a gossip round, encoded by gossip/codec.ts. */
export interface Gossip {
  readonly kind: "gossip";
  readonly payload: Uint8Array;
  readonly clock?: ClockSaid;
}

/** Asks to become a member, or to replace a member of this name that is down. */
export interface Join {
  readonly kind: "join";
  readonly name: string;
  readonly instance: number;
  readonly zone: string;
  readonly weight: number;
}

/** Accepts a new member. Contains what never changes (cluster id, secret, Q, N, the key by which members know each other) and all current facts, as encoded gossip. */
export interface Welcome {
  readonly kind: "welcome";
  readonly clusterId: bigint;
  readonly secret: Uint8Array;
  readonly partitions: number;
  readonly replicas: number;
  readonly gossip: Uint8Array;
  /** The current assignments of all partitions, encoded. A new member needs them to know which members to ask. */
  readonly owners: Uint8Array;
  readonly memberKey?: Uint8Array | undefined;
}

/** The answer of a node that belongs to no cluster either and is still asking its seeds. */
export interface Waiting {
  readonly kind: "waiting";
  readonly instance: number;
  /** The instance that it found at the first of its seeds; 0 if none answered. */
  readonly first: number;
  /** Sorted, without repetitions. */
  readonly seeds: readonly string[];
}

/** Asks for a page of a partition's keys, ordered by (hash, id), after the given position. `prefix` is `bucket/prefix` in UTF-8. */
export interface ListKeys {
  readonly kind: "list";
  readonly partition: number;
  readonly prefix: Uint8Array;
  readonly fromHash: bigint;
  /** The last id of the page before at `fromHash`; empty for the first page. */
  readonly afterId: Uint8Array;
  readonly limit: number;
}

export interface ListedKey {
  readonly id: Uint8Array;
  readonly digest: bigint;
  /** The number of siblings with a value. */
  readonly live: number;
  /** The state, if a node lists its own records for an export. It is not sent. */
  readonly body?: Uint8Array | undefined;
}

export interface Listed {
  readonly kind: "listed";
  readonly status: "ok" | "unknown";
  readonly keys: readonly ListedKey[];
  readonly more: boolean;
}

/** Asks for the number of live keys that a node holds, by bucket. */
export interface Inventory {
  readonly kind: "inventory";
}

export interface Inventoried {
  readonly kind: "inventoried";
  readonly buckets: readonly { readonly name: string; readonly keys: number }[];
}

export const conflictOrders = ["key", "newest", "oldest"] as const;
export type ConflictOrder = (typeof conflictOrders)[number];
/** Which keys a list has: all, only those named, or all others. */
export const conflictScopes = ["all", "only", "except"] as const;

/** Asks for a page of the keys in conflict that a node holds. */
export interface ListConflicts {
  readonly kind: "conflicts";
  /** Empty for all buckets. */
  readonly bucket: string;
  readonly order: ConflictOrder;
  /** Also keys with one value that raced a delete. */
  readonly deletes: boolean;
  /** Only conflicts that began at this time or earlier: milliseconds since the epoch. */
  readonly untilMs: number;
  readonly scope: (typeof conflictScopes)[number];
  /** The hashes of the keys that `scope` is about. */
  readonly hashes: readonly bigint[];
  /** The last conflict of the page before; an empty id for the first page. */
  readonly afterMs: number;
  readonly afterId: Uint8Array;
  readonly limit: number;
}

export interface ConflictEntry {
  readonly id: Uint8Array;
  /** Values that are shown. */
  readonly siblings: number;
  /** Whether a delete raced an update. */
  readonly deleted: boolean;
  /** When the conflict began, that is when the second oldest version was written: milliseconds since the epoch. */
  readonly sinceMs: number;
  /** As in versions/reading/conflict.ts; a reader takes words that it does not know for `mixed` and `unknown`. */
  readonly content: string;
  readonly reason: string;
  readonly writers: readonly string[];
}

export interface ListedConflicts {
  readonly kind: "conflicts-listed";
  readonly conflicts: readonly ConflictEntry[];
  readonly more: boolean;
  /** How many conflicts there are on all pages, by partition. Owners of a partition count the same ones. */
  readonly counts: readonly { readonly partition: number; readonly count: number }[];
}

/** Asks for the states of some keys of a partition, by their hashes. Sent by a replica that syncs the partition. */
export interface Pull {
  readonly kind: "pull";
  readonly partition: number;
  /** In ascending order. */
  readonly hashes: readonly bigint[];
  readonly bytesMax: number;
}

export interface Pulled {
  readonly kind: "pulled";
  readonly states: readonly { readonly id: Uint8Array; readonly body: Uint8Array }[];
  /** Not all states fitted. Ask again for the hashes above the last one in `states`. */
  readonly more: boolean;
}

/** Asks for the owners of all partitions, so that a client can send requests directly to a replica. */
export interface AskRing {
  readonly kind: "ring";
}

export interface RingTable {
  readonly kind: "ring-table";
  readonly version: string;
  readonly members: readonly { readonly name: string; readonly address: string }[];
  /** By partition, its owners as indexes into `members`. */
  readonly owners: readonly (readonly number[])[];
  /** The maximum size of a value in bytes. */
  readonly valueBytesMax: number;
}

export type Message =
  | Hello
  | Proof
  | Refused
  | Fetch
  | Fetched
  | Digest
  | Digested
  | Store
  | Stored
  | Recall
  | Recalled
  | GetCommand
  | Got
  | PutCommand
  | PutDone
  | Failed
  | Gossip
  | Join
  | Welcome
  | Waiting
  | ListKeys
  | Listed
  | Inventory
  | Inventoried
  | ListConflicts
  | ListedConflicts
  | Pull
  | Pulled
  | AskRing
  | RingTable
  | HintRequest
  | RingRequest
  | RingReply
  | ClientRequest
  | ClientReply
  | ExchangeRequest
  | ExchangeReply
  | ReapRequest
  | ReapReply
  | AskFactsKept
  | FactsKeptSaid
  | AskReport
  | ReportSaid
  | AskRisk
  | RiskSaid
  | AskStart
  | StartSaid
  | SharedRequest
  | SharedReply;

export type MessageKind = Message["kind"];
export type MessageOf<K extends MessageKind> = Extract<Message, { readonly kind: K }>;
