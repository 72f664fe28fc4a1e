/** What the APIs (HTTP, the peer protocol, embedding) can ask of a node. Answers come by callback, at most once each. */
import type { MayList } from "../../access/rights.js";
import type { Outcome } from "../../base/failure.js";
import type { Stamp } from "../../base/hlc.js";
import type { KeyId, KeyKind } from "../../base/key-id.js";
import type { Discard } from "../../merging/write/discard-codec.js";
import type { ChangesSetting, MergeRules } from "../../merging/values/rules.js";
import type { MergeSettings } from "../../merging/read/settings.js";
import type { QuorumArg } from "../../base/quorum-arg.js";
import type { Requester } from "../../base/requester.js";
import type { RiskView } from "../../replication/risk.js";
import type { ConflictMode } from "../../versions/key-state.js";
import type { Sibling } from "../../versions/sibling.js";
import type { ClientPuts, ClientPutsSaid } from "../../wire/client-messages.js";
import type { GetCommand, Got, OperationTag, PutCommand, PutDone } from "../../wire/messages.js";
import type { Transact, Transacted } from "../../wire/transaction-messages.js";
import type { Attempts } from "./attempts.js";
import type { BackupPauseApi } from "./backup-pause.js";
import type { FindQuery, FoundPage, IndexListQuery, IndexView } from "./bucket-indexes.js";
import type { CutApi } from "./cuts.js";
import type { Functions } from "./functions.js";
import type { IndexSettings } from "./index-settings.js";
import type { JobsView } from "./jobs.js";
import type { LinkAdminApi, LinkApi } from "./links.js";
import type { IndexReads, OrderProgress, RangeReads } from "./ranges.js";
import type { Names } from "./names.js";
import type { Request, RequestOptions } from "./request.js";
import type { Shares } from "./shares.js";
import type { WatchApi } from "./watch.js";
import type {
  ClusterView,
  RingView,
  PlaceView,
  DigestsView,
  RepairView,
  MemberChange,
  ChangeView,
  RemovalFlags,
  StayView,
  RemovalView,
} from "./cluster-views.js";
import type { Explanation, BucketCount, KeyPage, ConflictViews, ConflictQuery } from "./key-views.js";
import type { NodeStats } from "./node-stats.js";

export * from "./cluster-views.js";
export type * from "./key-views.js";
export type * from "./node-stats.js";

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
  /** The indexes that `find` searches, by their names; absent without any. */
  readonly indexes?: IndexSettings | undefined;
}

/** Fields that are left out remain unchanged. With a `ttl` of 0 or null, values do not expire by default. */
export type BucketChange = Partial<Omit<BucketConfig, "n" | "ttl" | "merge" | "changes" | "indexes">> & {
  /** After how many seconds values expire by default; 0 or null: never. */
  readonly ttl?: number | null;
  /** Replaces all rules; null or `{}` removes them. */
  readonly merge?: MergeRules | null;
  readonly changes?: ChangesSetting;
  /** Replaces all indexes; null or `{}` removes them. Those that stay the same are not built again. */
  readonly indexes?: IndexSettings | null | undefined;
};

/** A change that may name single rules and indexes. Then it has no `merge` or `indexes` for the same setting. */
export type BucketEdit = BucketChange & { readonly parts?: SettingParts | undefined };

/** Rules by their paths, and indexes by their names. Those that are left out remain unchanged. */
export interface SettingParts {
  /**
   * `add`: only those that the bucket lacks. `restore`: of these, only those that were lost by a deletion of the bucket.
   * `patch`: as a JSON Merge Patch.
   */
  readonly mode: "add" | "restore" | "patch";
  readonly merge?: Readonly<Record<string, unknown>> | undefined;
  readonly indexes?: Readonly<Record<string, unknown>> | undefined;
}

/** What this node's APIs know about a topic, as JSON; undefined for a topic that they don't know. */
export type ReportSource = (topic: string) => string | undefined;

/** The reports that each member's APIs make, for example about the requests of their clients. */
export interface Reports {
  /** Makes those of this node. Its API sets it. */
  source: ReportSource;
  /** Collects the reports of all members on a topic, by the member's name. Those that did not answer are missing. */
  ask(topic: string, timeoutMs: number, reply: Reply<ReadonlyMap<string, string>>): void;
}

/** An overwritten version, or a discarded candidate. That has its own value, stamp and writer, and else what the write had that discarded it. */
export interface PastVersion extends Sibling {
  /** Identifies it in the key's history. */
  readonly name: string;
  readonly discard?: Discard & { readonly byStamp: Stamp; readonly by: string | undefined };
}

/** What was overwritten in last-write-wins buckets, and what writes have discarded in other available ones. */
export interface ValueHistory {
  /** What reachable members have kept of a key, the newest first. Versions that stand now may be among them. */
  read(id: Uint8Array, timeoutMs: number, reply: Reply<readonly PastVersion[]>): void;
}

export interface NodeApi {
  readonly apiReports: Reports;
  /** Lets an API remove what it keeps about a bucket. The deletion is answered when it calls `done`. */
  afterDeletion?: (bucket: string, done: () => void) => void;
  readonly valueHistory: ValueHistory;
  readonly watches: WatchApi;
  readonly shares: Shares;
  readonly links: LinkApi;
  readonly linkAdmin: LinkAdminApi;
  readonly cuts: CutApi;
  readonly backupPauses: BackupPauseApi;
  readonly ranges: RangeReads;
  readonly indexes: IndexReads;
  /** The address of a key. The caller must have checked the names (base/names.ts). `kind`: by default that of the bucket. */
  keyOf(bucket: string, key: string, kind?: KeyKind, sort?: string): KeyId;
  /** The context of a read that found no trace of the key with this id (I1130). */
  contextOfNothing(id: Uint8Array): Uint8Array;
  /**
   * The identity of a write for an idempotency key. `attempt` is 1 for the first attempt; undefined means that earlier
   * attempts are possible.
   */
  operationOf(idempotencyKey: string, write: Omit<PutCommand, "operation" | "kind">, attempt?: number): OperationTag;
  readonly names: Names;
  readonly functions: Functions;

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
  /** The expired versions that the owners of a key in an available bucket still hold. No client may be shown them. */
  getExpired(request: Request, reply: Reply<readonly Sibling[]>): void;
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
  /**
   * A page of the documents that match in an index of the bucket's settings. It checks its input itself, but not the caller's rights
   * (`rightsToFind`). It fails with `not-found` for an unknown index, with `overloaded` while the index is being built, and with
   * `bad-parameter` for a query that does not suit the index, or a cursor of another query.
   */
  find(query: FindQuery, options: RequestOptions, reply: Reply<FoundPage>): void;
  /** The indexes in the bucket's settings, with the progress of their builds. It waits at most a second for other members, and does not fail without them. */
  listIndexes(query: IndexListQuery, timeoutMs: number, reply: Reply<readonly IndexView[]>): void;
  listConflicts(query: ConflictQuery, timeoutMs: number, reply: Reply<ConflictViews>): void;
  /** Names of all buckets that are configured or hold a key. */
  listBuckets(timeoutMs: number, reply: Reply<readonly BucketCount[]>): void;
  bucketConfig(bucket: string): BucketConfig;
  /** The same for a client that asks: see {@link NodeApi.whenCaughtUp}. It waits for at most half of the time. */
  readBucketConfig(bucket: string, timeoutMs: number, reply: Reply<BucketConfig>): void;
  /** Answers when a majority of members has the change. Like every administrative change, it is not made once `requester` has given up. */
  setBucketConfig(bucket: string, config: BucketEdit, reply: Reply<BucketConfig>, requester?: Requester): void;
  /** Deletes the bucket's keys and settings. Answers with the default settings, when a majority of members has the change. */
  deleteBucket(bucket: string, reply: Reply<BucketConfig>, requester?: Requester): void;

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
  /** What each member's background jobs wait for, and why they last failed. */
  jobs(timeoutMs: number, reply: Reply<JobsView>): void;
  /** What could be lost right now in the whole cluster. It names keys only of the buckets that `mayList` allows. */
  risk(timeoutMs: number, reply: Reply<RiskView>, mayList?: MayList): void;
  /** What a change of the membership would move. Changes nothing. */
  planChange(change: MemberChange, reply: Reply<ChangeView>): void;
  /** Asks a member to leave. It gives its data to the others first. */
  leave(name: string, reply: Reply<ChangeView>, requester?: Requester): void;
  cancelLeave(name: string, reply: Reply<StayView>, requester?: Requester): void;
  /** Removes a member that is down. */
  remove(name: string, flags: RemovalFlags, reply: Reply<RemovalView>, requester?: Requester): void;
  /** Whether this node can serve requests: it is a member, its data folder is not an old copy, its disk works, and its order is built. */
  ready(): boolean;
  /** The cause and the remedy, while this node serves nothing because another cluster misses a member at its address (I1160). */
  whyAside?(): string | undefined;
  /** Undefined unless the node is building its order or an index. */
  orderProgress(): OrderProgress | undefined;
  /**
   * Calls `run` at once, unless this node has just started or was paused. Then it first asks the others for the changes
   * of buckets and tables that it has missed, for up to a second or `withinMs`.
   */
  whenCaughtUp(run: () => void, withinMs?: number): void;
  /** Whether {@link NodeApi.whenCaughtUp} would not wait. */
  isCaughtUp(): boolean;
  /** Tells which attempts come too late. */
  readonly attempts: Attempts;
  /** Whether this node has settings or keys of the bucket. */
  knowsBucket(bucket: string): boolean;
  /** Hears a majority of the members. Afterwards this node knows each table, setting and token that was acknowledged before. */
  confirm(timeoutMs: number, reply: Reply<true>): void;
  stats(): NodeStats;
}
