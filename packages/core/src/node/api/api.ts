/** What the doors (HTTP, the peer protocol, embedding) can ask of a node. Answers come by callback, at most once each. */
import type { FaultKind, Outcome } from "../../base/failure.js";
import type { KeyId, KeyKind } from "../../base/key-id.js";
import type { ChangesSetting, MergeRules } from "../../merging/rules.js";
import type { MergeSettings } from "../../merging/settings.js";
import type { QuorumArg } from "../../base/quorum-arg.js";
import type { Moves } from "../../ring/moves.js";
import type { RiskView } from "../../replication/risk.js";
import type { ConflictReason, ContentKind } from "../../versions/reading/conflict.js";
import type { ConflictMode } from "../../versions/key-state.js";
import type { Sibling } from "../../versions/sibling.js";
import type { ClientPuts, ClientPutsSaid } from "../../wire/client-messages.js";
import type { ConflictOrder, GetCommand, Got, OperationTag, PutCommand, PutDone } from "../../wire/messages.js";
import type { Transact, Transacted } from "../../wire/transaction-messages.js";
import type { ConsensusStats } from "./consensus-stats.js";
import type { IndexReads, RangeReads } from "./ranges.js";
import type { Request, RequestOptions } from "./request.js";
import type { TransactionStats } from "./transaction-stats.js";
import type { WatchApi, WatchStats } from "./watch.js";

export type Reply<T> = (outcome: Outcome<T>) => void;

/** `available`: every write is taken, and concurrent ones are kept. `consistent`: reads and writes are linearizable. */
export const consistencies = ["available", "consistent"] as const;
export type Consistency = (typeof consistencies)[number];

export interface BucketConfig extends MergeSettings {
  /** Absent means `available`. Only an empty bucket becomes `consistent`, and it stays so until it is deleted. */
  readonly consistency?: Consistency | undefined;
  /** Whether a key has items, in the order of their sort keys. Absent means no. It is chosen under the same rules. */
  readonly ordered?: boolean | undefined;
  /** The number of replicas of each key (N). It is fixed when the cluster is founded. */
  readonly n: number;
  /** How many replies a read needs by default (R): a number, `one`, `quorum` or `all`. */
  readonly r: QuorumArg;
  /** On how many disks a write must be by default (W). */
  readonly w: QuorumArg;
  /**
   * `siblings`: concurrent writes are all kept, until a program or a person resolves them. `lww`: only the newest is
   * kept.
   */
  readonly conflicts: ConflictMode;
  /** After how many seconds values expire by default; absent if they do not. */
  readonly ttl?: number | undefined;
}

/** Fields that are left out remain unchanged. With a `ttl` of 0 or null, values do not expire by default. */
export type BucketChange = Partial<Omit<BucketConfig, "n" | "ttl" | "merge" | "changes">> & {
  /** After how many seconds values expire by default; 0 or null: never. */
  readonly ttl?: number | null;
  /** Replaces all rules; null or `{}` removes them. */
  readonly merge?: MergeRules | null;
  readonly changes?: ChangesSetting;
};

export const memberStatuses = ["up", "suspect", "down", "joining", "leaving"] as const;
export type MemberStatus = (typeof memberStatuses)[number];

/** Why the answering node considers a member up, suspect or down. */
export interface MemberHealth {
  /**
   * How unusual the member's silence is: -log10 of the probability of such a silence if the member is up. Null for the
   * answering node itself.
   */
  readonly phi: number | null;
  /**
   * Milliseconds since its last heartbeat. Null for the answering node, and for a member that it has not heard since
   * its start.
   */
  readonly heardMsAgo: number | null;
  /** The reasons as text for people. */
  readonly why: string;
}

export interface MemberView extends MemberHealth {
  readonly name: string;
  /** `host:port` of the peer door. */
  readonly address: string;
  /** `host:port` of the HTTP door. */
  readonly http: string;
  readonly zone: string;
  readonly status: MemberStatus;
  /** Its share of all replicas, from 0 to 1. */
  readonly ownership: number;
  /** Hints that this member holds for others. */
  readonly hints: number;
  /** Whether other machines can use it without a token, or read what it sends and receives (`--insecure`). */
  readonly exposed: boolean;
  /** The version of its program; null for versions that do not tell it. */
  readonly version: string | null;
}

/** The hints that the answering node stores for other members. */
export interface HintsView {
  readonly count: number;
  /** The total size of the states that belong to the hints. */
  readonly bytes: number;
  /** When the oldest hint was taken, in milliseconds since the epoch; null without hints. */
  readonly oldest: number | null;
}

export interface TransferView {
  readonly partition: number;
  readonly from: string;
  readonly to: string;
  readonly done: number;
  readonly total: number;
}

export interface ClusterView {
  /** 16 hex digits. */
  readonly cluster: string;
  readonly node: string;
  readonly partitions: number;
  readonly replicas: number;
  readonly settled: boolean;
  /** Only while a change of the ring waits for members that are down: their names, and for people, what to do. */
  readonly waitingFor?: readonly string[] | undefined;
  readonly waiting?: string | undefined;
  /** Whether the cluster has fewer members than replicas of each key. */
  readonly underReplicated: boolean;
  /** Whether there are other members, but this node has reached none since its start. Their addresses may have changed. */
  readonly isolated: boolean;
  readonly members: readonly MemberView[];
  readonly transfers: readonly TransferView[];
  readonly hints: HintsView;
  /** Those of the answering node. */
  readonly tombstones: TombstonesView;
}

export interface OldestTombstone {
  readonly bucket: string;
  readonly key: string;
  /** In an ordered bucket. */
  readonly sort?: string | undefined;
  /** When it was written: milliseconds since the epoch. */
  readonly since: number;
  /** Why it cannot be removed yet, as text for people. */
  readonly why: string;
}

/** Tombstones and expired values that a node has as an owner, and that are not removed yet. */
export interface TombstonesView {
  readonly count: number;
  /** The number that was removed since the node's start. */
  readonly reaped: number;
  /** The oldest one that this node has to remove; null if there is none. */
  readonly oldest: OldestTombstone | null;
}

export type { RiskView } from "../../replication/risk.js";

export interface RingView {
  readonly version: string;
  readonly partitions: readonly { readonly partition: number; readonly owners: readonly string[] }[];
}

export interface PlaceView {
  readonly partition: number;
  readonly preferenceList: readonly string[];
  readonly fallbacks: readonly string[];
}

export interface ReplicaView {
  readonly node: string;
  readonly role: "primary" | "fallback";
  readonly status: MemberStatus;
  readonly reply: "ok" | "not-found" | "timeout" | "error";
  /** 16 hex digits; null without a state. */
  readonly digest: string | null;
  readonly siblings: readonly { readonly dot: string; readonly timestamp: number; readonly deleted: boolean }[];
  /** Only in a consistent bucket. */
  readonly register?: RegisterView | undefined;
}

export interface RegisterView {
  /** The ETag of the value. */
  readonly version: string;
  /** Of the proposal that has brought the state, in the same form. Of two states, the greater ballot is kept. */
  readonly ballot: string;
  /** Whether the replica has accepted the state from the proposer. False for a copy that repair has brought. */
  readonly voted: boolean;
  /** Whether a transaction claims the key. */
  readonly intent: boolean;
}

export interface Explanation {
  readonly partition: number;
  readonly preferenceList: readonly string[];
  readonly coordinator: string;
  readonly replicas: readonly ReplicaView[];
  readonly agree: boolean;
}

export interface BucketCount {
  readonly name: string;
  /** The live keys of the member that has most of them. */
  readonly keys: number;
  /** The live keys in the whole cluster. */
  readonly total: number;
  /** Whether `total` is worked out from a part of the copies, because members did not answer or data is moving. */
  readonly estimated: boolean;
}

export interface KeyPage {
  readonly keys: readonly string[];
  /** If the page lists the items of an ordered bucket: the sort key of each. A key then appears once for each item. */
  readonly sorts?: readonly string[] | undefined;
  /** The state of each key, if the query asks for states. Empty for a key that must be read alone. */
  readonly states?: readonly Uint8Array[];
  readonly cursor: string | null;
}

export interface ConflictPage {
  readonly conflicts: readonly {
    readonly bucket: string;
    readonly key: string;
    /** In an ordered bucket. */
    readonly sort?: string | undefined;
    readonly siblings: number;
    /** Milliseconds since the epoch. */
    readonly since: number;
  }[];
  readonly cursor: string | null;
  readonly total: number;
}

/** A key in conflict, as a person sees it in a list. */
export interface ConflictView {
  readonly bucket: string;
  readonly key: string;
  /** In an ordered bucket. */
  readonly sort?: string | undefined;
  /** Versions with a value. */
  readonly siblings: number;
  /** Whether one more version is a delete that raced an update. */
  readonly deleted: boolean;
  /** Milliseconds since the epoch. */
  readonly since: number;
  readonly kind: ContentKind;
  /** The names that writers gave, each once, the oldest version's first. */
  readonly writers: readonly string[];
  readonly reason: ConflictReason;
}

export interface ConflictViews extends ConflictPage {
  readonly conflicts: readonly ConflictView[];
}

export interface ConflictQuery {
  readonly bucket?: string;
  readonly limit: number;
  readonly cursor?: string;
  /** By name unless it says otherwise. */
  readonly order?: ConflictOrder;
  /** Also keys with one value that raced a delete. */
  readonly deletes?: boolean;
  /** Only conflicts that are at least so old. */
  readonly ageMs?: number;
  /** Only these keys, or all but these. */
  readonly only?: readonly KeyId[];
  readonly except?: readonly KeyId[];
}

export interface DigestsView {
  readonly partitions: Readonly<Record<string, string>>;
}

/** The state of anti-entropy on one member. All numbers are since its start. */
export interface RepairMemberView {
  readonly node: string;
  /** False if the member did not answer. All other fields are then empty. */
  readonly reached: boolean;
  /** Whether a repair that an operator has requested is still running. */
  readonly running: boolean;
  /** Finished exchanges that this member began. */
  readonly exchanges: number;
  /** Keys that exchanges have changed on this member. */
  readonly keysRepaired: number;
  readonly bytesSent: number;
  /** When the last requested repair ended, in milliseconds since the epoch. */
  readonly finishedAt: number | null;
  /** With how many of `total` members the requested repair has finished. */
  readonly done: number;
  readonly total: number;
}

/** The sums over the members that answered. */
export interface RepairView extends Omit<RepairMemberView, "node" | "reached"> {
  readonly members: readonly RepairMemberView[];
}

/** A change of the membership that shall be previewed. */
export type MemberChange =
  | { readonly change: "join"; readonly name: string; readonly zone: string; readonly weight: number }
  | { readonly change: "leave" | "remove"; readonly name: string };

/** What a change would move. */
export interface ChangeView extends Moves {
  readonly change: MemberChange["change"];
  readonly name: string;
  /** An estimate in milliseconds. It takes longer if clients' requests slow it down. */
  readonly expectedMs: number;
  /** Members that did not report how much data they have. Partitions that only they have count as empty. */
  readonly unreached: readonly string[];
  /** What to know before making the change, a sentence each. Earlier releases do not tell. */
  readonly warnings?: readonly string[] | undefined;
  /** Members that are down, and without which some partitions cannot move. `expectedMs` counts from their return. */
  readonly waitingFor?: readonly string[] | undefined;
  /** True for a removal that needs `loseWrites`. */
  readonly losesWrites?: boolean | undefined;
}

export interface RemovalFlags {
  /** The member may be alive, and no other has to answer. */
  readonly force?: boolean | undefined;
  /** With it, most owners of a partition may be removed, so that consistent buckets may lose acknowledged writes. */
  readonly loseWrites?: boolean | undefined;
}

/** The answer to a cancelled leave. */
export interface StayView {
  readonly name: string;
  /** False if it was not leaving, so that nothing has changed. */
  readonly wasLeaving: boolean;
}

export interface RemovalView extends ChangeView {
  /** Keys that have fewer than N replicas until they are copied. */
  readonly keysBelowN: number;
  /** Partitions with so few reachable owners that acknowledged writes may be missing. */
  readonly partitionsAtRisk: number;
}

/** Counters and gauges for the metrics page. */
export interface NodeStats {
  /** How many members this node considers up, suspect and so on, itself included. */
  readonly members: Readonly<Record<MemberStatus, number>>;
  readonly settled: boolean;
  /** How many bytes a second background work may move now, and how many pieces of it wait for their turn. */
  readonly backgroundBytesPerSecond: number;
  readonly backgroundWaiting: number;
  readonly consensus: Readonly<ConsensusStats>;
  readonly transactions: Readonly<TransactionStats>;
  readonly watch: Readonly<WatchStats>;
  /** The memory of the sorted keys of collections, and that of indexes. */
  readonly orderCacheBytes: number;
  readonly indexBytes: number;
  readonly readRepairs: number;
  readonly antiEntropyBytesSent: number;
  readonly antiEntropyKeysRepaired: number;
  /** Damaged records that were repaired from other owners, and those of which no other owner had a copy. */
  readonly healedRecords: number;
  readonly lostRecords: number;
  /** Hash trees that differed from the store and were built again. */
  readonly treeMismatches: number;
  readonly gossipBytesSent: number;
  readonly damagedRecords: number;
  /** Records that the scrub has read since the start. */
  readonly scrubbedRecords: number;
  readonly divergentStates: number;
  readonly siblingWarnings: number;
  readonly retiredActors: number;
  readonly conflicts: number;
  readonly liveKeys: number;
  readonly transferKeys: number;
  readonly requestsInFlight: number;
  /** For how many milliseconds the disk has finished nothing although writes are waiting. */
  readonly diskStalledMs: number;
  /** What went wrong on this node since it was started, by kind. */
  readonly faults: Readonly<Record<FaultKind, number>>;
  /** How far this machine's wall clock is ahead of the cluster's time; 0 while it agrees. */
  readonly clockAheadMs: number;
  readonly hintsPending: number;
  /** Bytes of the states that hints name. */
  readonly hintBytes: number;
  /** Milliseconds since the oldest hint was taken; 0 without hints. */
  readonly oldestHintAgeMs: number;
  /** Hints that an owner confirmed. */
  readonly hintsReplayed: number;
  /** Hints for which there was no space, and hints whose state was damaged before it could be handed over. */
  readonly hintsRefused: number;
  readonly hintsLost: number;
  /** Tombstones and expired values that this node has as an owner, and those that it has removed. */
  readonly tombstones: number;
  readonly tombstonesReaped: number;
  /** Milliseconds since the epoch; 0 without one. */
  readonly oldestTombstoneMs: number;
}

/** What this node's doors know about a topic, as JSON; undefined for a topic that they don't know. */
export type ReportSource = (topic: string) => string | undefined;

/** The reports that each member's doors make, for example about the requests of their clients. */
export interface Reports {
  /** Makes those of this node. Its door sets it. */
  source: ReportSource;
  /** Collects the reports of all members on a topic, by the member's name. Those that did not answer are missing. */
  ask(topic: string, timeoutMs: number, reply: Reply<ReadonlyMap<string, string>>): void;
}

/** What was overwritten in last-write-wins buckets. */
export interface ValueHistory {
  /** The values of a key that reachable members have overwritten, the newest first. Those that stand now may be among them. */
  read(id: Uint8Array, timeoutMs: number, reply: Reply<readonly Sibling[]>): void;
}

export interface NodeApi {
  readonly doorReports: Reports;
  /** Lets a door remove what it keeps about a bucket. The deletion is answered when it calls `done`. */
  afterDeletion?: (bucket: string, done: () => void) => void;
  readonly valueHistory: ValueHistory;
  readonly watches: WatchApi;
  readonly ranges: RangeReads;
  readonly indexes: IndexReads;
  /** The address of a key. The caller must have checked the names (base/names.ts). `kind`: by default that of the bucket. */
  keyOf(bucket: string, key: string, kind?: KeyKind, sort?: string): KeyId;
  /**
   * The identity of a write for an idempotency key. `attempt` is 1 for the first attempt; undefined means that earlier
   * attempts are possible.
   */
  operationOf(idempotencyKey: string, write: Omit<PutCommand, "operation" | "kind">, attempt?: number): OperationTag;

  /**
   * Creates the object that accompanies a read or write through the node. Each caller makes one and passes it to {@link
   * get} or {@link put}.
   */
  request(id: Uint8Array, options: RequestOptions): Request;
  /**
   * Reads a key: as its coordinator, or by forwarding the request to another node (Dynamo §4.5). Failures are returned,
   * never thrown.
   */
  get(request: Request, command: GetCommand, reply: Reply<Got>): void;
  /** Writes or deletes a key. */
  put(request: Request, command: PutCommand, reply: Reply<PutDone>): void;

  /** Runs operations on keys of consistent buckets: all of them at one moment, or none. Checks its input itself. */
  transact(command: Transact, options: RequestOptions, reply: Reply<Transacted>): void;

  /** Writes many small values at once. The results say which keys need a put of their own. */
  putMany(batch: ClientPuts, timeoutMs: number, reply: Reply<ClientPutsSaid>): void;

  /** Keys of a bucket over the whole cluster; `cursor` is an earlier page's. */
  listKeys(
    query: {
      readonly bucket: string;
      readonly prefix: string;
      readonly limit: number;
      readonly cursor?: string;
      /** False when the client is gone: then the list ends. */
      readonly isWanted?: () => boolean;
      /** After this time the page ends with the keys that were found. */
      readonly withinMs?: number;
    },
    timeoutMs: number,
    reply: Reply<KeyPage>,
  ): void;
  listConflicts(query: ConflictQuery, timeoutMs: number, reply: Reply<ConflictViews>): void;
  /** Names of all buckets that are configured or hold a key. */
  listBuckets(timeoutMs: number, reply: Reply<readonly BucketCount[]>): void;
  bucketConfig(bucket: string): BucketConfig;
  /** Answers when the change is on this node's disk. Gossip then tells the other members. */
  setBucketConfig(bucket: string, config: BucketChange, reply: Reply<BucketConfig>): void;
  /** Deletes the bucket's keys and settings. Answers with the default settings, when a majority of members has the change. */
  deleteBucket(bucket: string, reply: Reply<BucketConfig>): void;

  /** Returns the state of the key on every replica. Changes nothing. */
  explain(id: Uint8Array, timeoutMs: number, reply: Reply<Explanation>): void;
  place(id: Uint8Array): PlaceView;
  ringView(): RingView;
  /** The root of each hash tree on this node, as 16 hex digits by partition. */
  digests(): DigestsView;
  /** Tells all members to compare their hash trees now, and returns their progress. */
  repair(reply: Reply<RepairView>): void;
  repairStatus(reply: Reply<RepairView>): void;
  cluster(): ClusterView;
  /** What could be lost right now in the whole cluster. */
  risk(timeoutMs: number, reply: Reply<RiskView>): void;
  /** What a change of the membership would move. Changes nothing. */
  planChange(change: MemberChange, reply: Reply<ChangeView>): void;
  /** Asks a member to leave. It gives its data to the others first. */
  leave(name: string, reply: Reply<ChangeView>): void;
  cancelLeave(name: string, reply: Reply<StayView>): void;
  /** Removes a member that is down. */
  remove(name: string, flags: RemovalFlags, reply: Reply<RemovalView>): void;
  /** Whether this node can serve requests: it is a member, its data folder is not an old copy, and its disk works. */
  ready(): boolean;
  stats(): NodeStats;
}
